/*
 * host_stream_test.c - the real host keeps what host.h says of streams,
 * clients, the alarm and the end.
 */
#define _GNU_SOURCE

#include <time.h>

#include "../../../handout/uv/stream.h"
#include "host_stream_play.h"

/* test_founding.py checks the incarnations that come from the clock. */
bool conclave_counts_from_one(void)
{
    return true;
}

/* The node is there and has dialled us. */
static int begin(void)
{
    uint8_t bytes[PREFACE_BYTES];
    struct preface preface = {0};
    start_node();
    hear("start 1 1");
    int fd = accept_dial();
    receive(fd, bytes, sizeof bytes);
    check_number("preface", OK,
                 get_preface(bytes_of(bytes, sizeof bytes), &preface));
    check_number("its cluster", CLUSTER, (long)preface.cluster);
    check_number("its from", 1, preface.from);
    check_number("its to", 2, preface.to);
    check_number("its first start", 1, identity_of(&preface).starts);
    hear("up 1 2 dialled");
    expect_bytes(fd, "hello");
    return fd;
}

static void end(void)
{
    kill(process, SIGTERM);
    hear("shut down");
    check_number("exit code", 0, end_node());
}

/* Bytes flow both ways on a stream that the node dialled; its end is told. */
static void dialled_streams(void)
{
    int fd = begin();
    send_text(fd, "e");
    hear("bytes 1 1");
    expect_bytes(fd, "e");
    close(fd);
    hear("down 1");
    end();
}

/* A preface may come in pieces, and with the first bytes. */
static void accepted_streams(void)
{
    int out = begin();
    struct buf preface = preface_to(2, 1, CLUSTER);
    put_bytes(&preface, bytes_text("12345"));
    int fd = dial(ports[0]);
    for (size_t i = 0; i < preface.len - 5; i++) {
        size_t len = i == preface.len - 6 ? 6 : 1;
        send(fd, preface.data + i, len, MSG_NOSIGNAL);
        usleep(100);
    }
    buf_free(&preface);
    hear("up 2 2 accepted");
    hear("bytes 2 5");
    send_text(fd, "e");
    hear("bytes 2 1");
    expect_bytes(fd, "e");
    shutdown(fd, SHUT_WR);
    hear("down 2");
    expect_end(fd);
    close(fd);
    close(out);
    hear("down 1");
    end();
}

/* Whoever does not say the right preface is turned away, unheard. */
static void wrong_prefaces(void)
{
    int out = begin();
    static const struct {
        uint32_t from, to; /* in the preface */
        uint64_t cluster;  /* in the preface */
        char first;        /* its first byte */
    } wrong[] = {{2, 1, CLUSTER, 'X'},
                 {2, 1, 8, 'C'},
                 {2, 3, CLUSTER, 'C'},
                 {1, 1, CLUSTER, 'C'},
                 {9, 1, CLUSTER, 'C'}};
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        struct buf preface = preface_to(wrong[i].from, wrong[i].to,
                                        wrong[i].cluster);
        preface.data[0] = (uint8_t)wrong[i].first;
        int fd = dial(ports[0]);
        send(fd, preface.data, preface.len, MSG_NOSIGNAL);
        send_text(fd, "e");
        expect_end(fd);
        close(fd);
        buf_free(&preface);
    }
    int fd = dial_as_peer("e");
    hear("up 2 2 accepted");
    hear("bytes 2 1");
    close(fd);
    hear("down 2");
    check_errors("does not begin with CNCLAVE1");
    check_errors("refused a stream for cluster 8: this is cluster 7");
    check_errors("refused a stream for node 3: this is node 1");
    check_errors("refused a stream of node 9: it is not configured");
    end();
    close(out);
}

/* Connections that say nothing do not pile up. */
static void silent_connections(void)
{
    int out = begin();
    int fds[MAX_GREETINGS + 1];
    for (int i = 0; i <= MAX_GREETINGS; i++)
        fds[i] = dial(ports[0]);
    expect_end(fds[0]);
    struct buf preface = preface_to(2, 1, CLUSTER);
    send(fds[MAX_GREETINGS], preface.data, preface.len, MSG_NOSIGNAL);
    buf_free(&preface);
    hear("up 2 2 accepted");
    end();
    for (int i = 0; i <= MAX_GREETINGS; i++)
        close(fds[i]);
    close(out);
}

/* A slow reader gets everything; a queue has its limit. */
static void large_writes(void)
{
    int out = begin();
    int fd = dial_as_peer("t");
    hear("up 2 2 accepted");
    hear("bytes 2 1");
    hear("wrote 0");
    hear("wrote 0");
    hear("wrote -21"); /* TOO_LARGE */
    send_text(fd, "e");
    hear("bytes 2 1");
    shutdown(fd, SHUT_WR); /* the node sends the rest all the same */
    hear("down 2");
    check_number("total bytes received", 2 * BIG_BYTES + 1, (long)drain(fd));
    close(fd);
    fd = dial_as_peer("c");
    hear("up 3 2 accepted");
    hear("bytes 3 1");
    hear("wrote 0");
    send_text(fd, "more that nobody reads");
    check_number("bytes before a close", BIG_BYTES, (long)drain(fd));
    close(fd);
    end(); /* no stream_down came before */
    close(out);
}

/* A peer that accepts and resets at once is not dialled in a hot loop. */
static void backoff(void)
{
    struct timespec start, now;
    char text[PREFACE_BYTES + 5];
    char line[MAX_LINE_BYTES];
    int fd = begin();
    send_text(fd, "a");
    hear("bytes 1 1");
    clock_gettime(CLOCK_MONOTONIC, &start);
    reset(fd);
    hear("down 1");
    for (int i = 2; i <= 7; i++) {
        fd = accept_dial();
        check_number("first bytes", (long)sizeof text,
                     (long)receive(fd, text, sizeof text));
        snprintf(line, sizeof line, "up %d 2 dialled", i);
        hear(line);
        reset(fd);
        snprintf(line, sizeof line, "down %d", i);
        hear(line);
    }
    clock_gettime(CLOCK_MONOTONIC, &now);
    long passed_ms = (long)(now.tv_sec - start.tv_sec) * 1000 +
                     (now.tv_nsec - start.tv_nsec) / 1000000;
    /* At least half of 10 + 20 + 40 + 80 + 160, but for rounding. */
    check_number("whether the node paused between dials", 1, passed_ms >= 145);
    check_errors("cannot be reached: the connection was closed immediately");
    end();
}

/* The alarm rings, and never early. */
static void alarms(void)
{
    int fd = begin();
    for (int i = 0; i < 20; i++) {
        send_text(fd, "w");
        hear("bytes 1 1");
        hear("rang");
    }
    end();
    close(fd);
}

/* Clients have numbers; a silent one is never heard of. */
static void clients(void)
{
    int out = begin();
    close(dial(ports[1]));
    int fd = dial(ports[1]);
    send_text(fd, "hi");
    hear("client 1 2");
    expect_bytes(fd, "hi");
    shutdown(fd, SHUT_WR);
    hear("ended 1");
    expect_bytes(fd, "bye");
    expect_end(fd);
    close(fd);
    fd = dial(ports[1]);
    send_text(fd, "quit");
    hear("client 2 4");
    expect_bytes(fd, "quit");
    expect_end(fd);
    close(fd);
    end();
    close(out);
}

/* What a client does not read waits in the node, which is told of room. */
static void slow_clients(void)
{
    char part[4096];
    int out = begin();
    int fd = dial(ports[1]);
    send_text(fd, "more");
    hear("client 1 4");
    for (size_t left = 3 * MAX_CLIENT_QUEUE_BYTES; left > 0;) {
        ssize_t len = read(fd, part, left < sizeof part ? left : sizeof part);
        check_number("bytes to read", 1, len > 0);
        left -= len > 0 ? (size_t)len : left;
    }
    hear("all written 1");
    close(fd);
    hear("ended 1");
    end();
    close(out);
}

/* A crash says what it was and who ran, and the signal stays the signal. */
static void crashes(void)
{
    int fd = begin();
    send_text(fd, "x");
    hear("bytes 1 1");
    check_number("exit status", 1000 + SIGABRT, end_node());
    check_errors("crashed: SIGABRT in coroutine 'tester'");
    close(fd);
}

/* A folder is one node's at a time, and knows how often it was started. */
static void second_starts(void)
{
    close(begin());
    hear("down 1");
    pid_t first = process;
    FILE *first_lines = lines;
    close(peer_listener);
    start_node();
    check_number("exit code of a second node", EXIT_START, end_node());
    check_errors("is in use by a running node");
    kill(first, SIGKILL);
    waitpid(first, NULL, 0);
    fclose(first_lines);
    start_node();
    hear("start 1 2");
    kill(process, SIGKILL);
    check_number("exit status", 1000 + SIGKILL, end_node());
}

/* Lab code gets every byte except the host's PONGs, wherever the bytes are cut. */
static void pongs_are_removed(void)
{
    static const char pong[] = "\x0c\0\0\0\xc5\x05\0\0hostping";
    static const char reply[] = "\x1c\0\0\0\xc5\x02\1\0somecall";
    static struct host fake;
    struct buf wire = {0}, expected = {0};

    for (int i = 0; i < 3; i++) {
        size_t start;

        put_bytes(&wire, bytes_of(pong, sizeof pong - 1));
        start = wire.len;
        put_bytes(&wire, bytes_of(reply, sizeof reply - 1));
        put_bytes(&wire, bytes_of(pong, sizeof pong - 1)); /* as a payload */
        put_bytes(&expected, bytes_of(wire.data + start, wire.len - start));
    }
    for (size_t cut = 1; cut <= wire.len; cut++) {
        struct stream stream = {.host = &fake, .keepalive.is_pinged = true};
        struct buf kept = {0};

        for (size_t at = 0; at < wire.len; at += cut) {
            size_t len = wire.len - at < cut ? wire.len - at : cut;

            put_bytes(&kept,
                      keepalive_filter(&stream, bytes_of(wire.data + at, len)));
        }
        check_number("bytes are as expected", true,
                     bytes_equal(buf_span(&expected), buf_span(&kept)));
        buf_free(&kept);
    }
    buf_free(&wire);
    buf_free(&expected);
}

/* Counts the connections that a finished lookup opens for a waiting stream. */
static long dials_after_lookup(bool is_ending)
{
    static struct host fake;
    uv_loop_t loop;
    int port;
    int listener = listen_anywhere(&port);
    struct sockaddr_in address = local(port);
    struct addrinfo found = {.ai_addr = (struct sockaddr *)&address,
                             .ai_addrlen = sizeof address};
    struct peer peer = {.host = &fake, .lookup.owner = &peer};
    struct stream stream = {.host = &fake, .peer = &peer, .state = WAITING};

    uv_loop_init(&loop);
    fake = (struct host){.loop = &loop, .ending = is_ending};
    list_init(&fake.conns.all);
    list_init(&peer.unready);
    list_add(&peer.unready, &stream.link);
    uv_timer_init(&loop, &peer.timer);

    dial_on_found(&peer.lookup, 0, &found);
    long dials = (long)fake.conns.count;
    check_number("the loop is alive", !is_ending, uv_loop_alive(&loop) != 0);

    if (stream.conn)
        conn_close(stream.conn);
    uv_close((uv_handle_t *)&peer.timer, NULL);
    uv_run(&loop, UV_RUN_DEFAULT);
    check_number("closing the loop", 0, uv_loop_close(&loop));
    close(listener);
    return dials;
}

/* A new connection or timer would keep the process alive. */
static void late_lookups(void)
{
    check_number("dials while running", 1, dials_after_lookup(false));
    check_number("dials while ending", 0, dials_after_lookup(true));
}

static const struct {
    const char *name;  /* what it proves */
    void (*run)(void); /* the test */
} tests[] = {
    {"outgoing streams work", dialled_streams},
    {"incoming streams work", accepted_streams},
    {"wrong prefaces are refused", wrong_prefaces},
    {"silent connections are limited", silent_connections},
    {"large writes arrive and oversized writes are refused", large_writes},
    {"the delay grows after each failed dial", backoff},
    {"a lookup that finishes during shutdown starts no dial", late_lookups},
    {"lab code sees none of the host's PONGs", pongs_are_removed},
    {"the alarm never fires early", alarms},
    {"clients connect and disconnect", clients},
    {"clients that read slowly", slow_clients},
    {"crashes are reported", crashes},
    {"a data directory is locked and counts node starts", second_starts},
};

int main(void)
{
    int failed = 0;
    for (size_t i = 0; i < sizeof tests / sizeof tests[0]; i++) {
        test = tests[i].name;
        has_failed = false;
        snprintf(folder, sizeof folder, "%s", P_tmpdir "/host-stream-XXXXXX");
        if (!mkdtemp(folder)) {
            printf("FAIL set-up: expected a folder, saw none\n");
            return 1;
        }
        tests[i].run();
        if (!has_failed)
            printf("ok %s\n", test);
        failed += has_failed;
        remove_folder();
    }
    return failed > 0;
}
