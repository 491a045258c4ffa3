/*
 * node_recovery_test.c - streams that arrive while a node reads its disk
 * (handout/node/node_recovery.c). This file takes the place of fake_app.c.
 */
#include "node_recovery.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "app.h"
#include "fake_host.h"
#include "node.h"
#include "rpc.h"
#include "selftest.h"

static char upcalls[256]; /* what lab 1 has received */

#define RECORD(...)                                                       \
    snprintf(upcalls + strlen(upcalls), sizeof upcalls - strlen(upcalls), \
             __VA_ARGS__)

void app_start(void)
{
}

struct app_status app_status(void)
{
    return (struct app_status){.role = "none", .leader = NO_NODE};
}

void await_app_drain(void)
{
}

void rpc_stream_up(uint64_t stream, int peer, bool dialled)
{
    RECORD("up %d from %d; ", (int)stream, peer);
}

void rpc_stream_bytes(uint64_t stream, struct bytes bytes)
{
    RECORD("%d: %.*s; ", (int)stream, (int)bytes.len, (const char *)bytes.data);
}

void rpc_stream_down(uint64_t stream)
{
    RECORD("down %d; ", (int)stream);
}

static void begin(void *unused)
{
    app_has_begun();
    CHECK_TEXT(upcalls, ""); /* an upcall never runs inside a coroutine */
}

static void apps_without_recovery_hold_nothing(void)
{
    conclave_node()->stream_up(1, 2, false);
    CHECK_TEXT(upcalls, "up 1 from 2; ");
    upcalls[0] = '\0';
}

static void streams_wait_for_the_end_of_recovery(void)
{
    const struct node_ops *node = conclave_node();

    app_will_recover();
    node->stream_up(2, 2, false);
    node->stream_up(3, 3, false);
    node->stream_bytes(2, "ab", 2);
    node->stream_up(4, 3, false);
    node->stream_bytes(3, "lost", 4);
    node->stream_down(3);
    node->stream_bytes(2, "c", 1);
    fake_spawn(begin, NULL);
    node->stream_bytes(4, "d", 1);
    node->stream_down(2);
    CHECK_TEXT(upcalls, "up 2 from 2; 2: abc; up 4 from 3; 4: d; down 2; ");
    upcalls[0] = '\0';
}

static void held_bytes_are_limited(void)
{
    const struct node_ops *node = conclave_node();
    char *zeros = calloc(MAX_HELD_BYTES, 1);

    app_will_recover();
    for (uint64_t stream = 5; stream <= 6; stream++) {
        node->stream_up(stream, 2, false);
        node->stream_bytes(stream, zeros, MAX_HELD_BYTES);
    }
    node->stream_bytes(5, "x", 1);
    fake_spawn(begin, NULL);
    CHECK_TEXT(upcalls, "up 6 from 2; 6: ; ");
    free(zeros);
}

int main(void)
{
    fake_boot();
    TEST("an app that does not recover gets streams at once",
         apps_without_recovery_hold_nothing);
    TEST("streams and their bytes wait for the end of recovery",
         streams_wait_for_the_end_of_recovery);
    TEST("a held stream that receives too much is dropped",
         held_bytes_are_limited);
    return selftest_end();
}
