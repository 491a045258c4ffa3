/*
 * lookup.c - see lookup.h.
 */
#define _GNU_SOURCE

#include "lookup.h"

#include <signal.h>

static bool is_numeric(const char *name)
{
    struct in6_addr address;

    return uv_inet_pton(AF_INET, name, &address) == 0 ||
           uv_inet_pton(AF_INET6, name, &address) == 0;
}

/* Waits for the name service, unless the name is numeric. */
static void resolve(struct lookup *lookup, uv_loop_t *loop)
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM,
                             .ai_flags = AI_NUMERICSERV};
    uv_getaddrinfo_t request;

    lookup->error = uv_getaddrinfo(loop, &request, NULL, lookup->name,
                                   lookup->port, &hints);
    lookup->addresses = lookup->error ? NULL : request.addrinfo;
}

/* The thread needs a loop of its own, because a loop is not thread-safe. */
static void run_thread(void *arg)
{
    struct lookup *lookup = arg;
    uv_loop_t loop;

    lookup->error = uv_loop_init(&loop);
    if (lookup->error == 0) {
        resolve(lookup, &loop);
        uv_loop_close(&loop);
    }
    uv_async_send(&lookup->finished);
}

/* The thread blocks all signals, because watch.c expects them in the loop's. */
static int start_thread(struct lookup *lookup)
{
    sigset_t all, previous;

    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, &previous);
    int error = uv_thread_create(&lookup->thread, run_thread, lookup);
    sigprocmask(SIG_SETMASK, &previous, NULL);
    return error;
}

static void on_finished(uv_async_t *handle)
{
    struct lookup *lookup = handle->data;

    if (lookup->has_thread)
        uv_thread_join(&lookup->thread);
    struct addrinfo *addresses = lookup->addresses;
    lookup->addresses = NULL;
    lookup->has_thread = false;
    lookup->on_done(lookup, lookup->error, addresses);
    uv_freeaddrinfo(addresses);
}

void lookup_init(struct lookup *lookup, uv_loop_t *loop,
                 lookup_done_fn *on_done, void *owner)
{
    *lookup = (struct lookup){.owner = owner, .on_done = on_done};
    uv_async_init(loop, &lookup->finished, on_finished);
    lookup->finished.data = lookup;
    uv_unref((uv_handle_t *)&lookup->finished);
}

void lookup_start(struct lookup *lookup, const char *address)
{
    lookup->error = UV_EINVAL;
    lookup->port = address_split(address, lookup->name);
    if (lookup->port && is_numeric(lookup->name)) {
        resolve(lookup, lookup->finished.loop);
    } else if (lookup->port) {
        int error = start_thread(lookup);

        lookup->has_thread = error == 0;
        if (error)
            lookup->error = error;
    }
    if (!lookup->has_thread)
        uv_async_send(&lookup->finished);
}
