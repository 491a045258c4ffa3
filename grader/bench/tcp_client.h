/*
 * tcp_client.h - the connections of echo.c, load.c and h2.c, on loopback.
 */
#ifndef CONCLAVE_BENCH_TCP_CLIENT_H
#define CONCLAVE_BENCH_TCP_CLIENT_H

#include <err.h>
#include <uv.h>

#define READ_BYTES (256 << 10) /* of one read */

static inline void check(int outcome, const char *what)
{
    if (outcome < 0)
        errx(1, "cannot %s: %s", what, uv_strerror(outcome));
}

static inline void on_alloc(uv_handle_t *handle, size_t size, uv_buf_t *buf)
{
    static char read_memory[READ_BYTES];

    *buf = uv_buf_init(read_memory, sizeof read_memory);
}

static inline void start_reading(uv_tcp_t *tcp, uv_read_cb on_read)
{
    uv_tcp_nodelay(tcp, 1);
    check(uv_read_start((uv_stream_t *)tcp, on_alloc, on_read), "read");
}

static inline void connect_to(int port, uv_tcp_t *tcp, uv_connect_t *connecting,
                              uv_connect_cb on_connected)
{
    struct sockaddr_in address;

    uv_ip4_addr("127.0.0.1", port, &address);
    check(uv_tcp_init(uv_default_loop(), tcp), "make a socket");
    check(uv_tcp_connect(connecting, tcp, (struct sockaddr *)&address,
                         on_connected),
          "connect");
}

#endif
