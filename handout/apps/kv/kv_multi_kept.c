/*
 * kv_multi_kept.c - see kv_multi_kept.h.
 */
#include "kv_multi_kept.h"

#include <stdlib.h>
#include <string.h>

#include "conclave_watch.h"
#include "kv_ask.h"
#include "node.h"

void multi_unwatch(struct transaction *it)
{
    while (it->watched) {
        struct watched *next = it->watched->next;
        it->held_bytes -= sizeof *it->watched + it->watched->key.len;
        if (it->watched->token != 0 && !kv_below.await_together)
            conclave_watch_remove(it->watched->key, it->watched->token);
        free(it->watched);
        it->watched = next;
    }
    it->watched_count = 0;
}

/* Back to where nothing has been begun. */
void multi_forget(struct transaction *it)
{
    for (int i = 0; i < it->count; i++)
        free(it->kept[i]);
    free(it->kept);
    multi_unwatch(it);
    *it = (struct transaction){0};
}

static void drop(void *kept)
{
    multi_forget(kept);
    free(kept);
}

void *multi_memory(size_t len)
{
    void *memory = calloc(1, len);

    if (!memory)
        node_fatal("out of memory for a transaction of %zu bytes", len);
    return memory;
}

struct transaction *multi_of(struct client *client)
{
    struct client_profile *profile = client_profile(client);

    if (!profile->kept) {
        profile->kept = multi_memory(sizeof(struct transaction));
        profile->drop = drop;
    }
    return profile->kept;
}

struct client_request *multi_copy(const struct client_request *request,
                                  size_t len)
{
    size_t words = (size_t)request->argc * sizeof(struct bytes);
    struct client_request *copy = multi_memory(sizeof *copy + words + len);
    uint8_t *at = (uint8_t *)(copy + 1) + words;

    *copy = *request;
    copy->argv = (void *)(copy + 1);
    for (int i = 0; i < request->argc; i++) {
        copy->argv[i] = bytes_of(at, request->argv[i].len);
        if (request->argv[i].len > 0)
            memcpy(at, request->argv[i].data, request->argv[i].len);
        at += request->argv[i].len;
    }
    return copy;
}
