/*
 * kv_effects.c - see kv_effects.h.
 */
#include "kv_effects.h"

#include "app.h"
#include "client.h"
#include "kv_pairs.h"
#include "resp.h"
#include "store.h"

#define KEPT_ENTRIES 64  /* as many as TAIL shows */
#define VALUE_BYTES  256 /* of a value that PEEK shows */

static const struct machine *inner;

/* By index modulo KEPT_ENTRIES: the index if its entry changed no key, else 0. */
static uint64_t ineffective[KEPT_ENTRIES];

static void await_apply(uint64_t index, struct bytes entry, struct buf *result)
{
    uint64_t changes = pairs_changes();
    size_t count = pairs_count();

    inner->await_apply(index, entry, result);
    bool has_changed = pairs_changes() != changes || pairs_count() != count;
    ineffective[index % KEPT_ENTRIES] = has_changed ? 0 : index;
}

static void put_summary(struct buf *out)
{
    int count = 0;

    for (int i = 0; i < KEPT_ENTRIES; i++)
        count += ineffective[i] != 0;
    resp_array(out, 2 * 3);
    resp_text(out, "keys");
    resp_int(out, (int64_t)pairs_count());
    resp_text(out, "snapshot");
    resp_int(out, app_is_recovering() ? 0 : (int64_t)store_base_index());
    resp_text(out, "ineffective");
    resp_array(out, count);
    for (int i = 0; i < KEPT_ENTRIES; i++)
        if (ineffective[i] != 0)
            resp_int(out, (int64_t)ineffective[i]);
}

static void peek(struct client_request *request)
{
    if (request->argc == 1) {
        put_summary(request->reply);
        return;
    }
    const struct pair *pair = pair_find(request->argv[1]);
    if (!pair) {
        client_put_null(request);
        return;
    }
    struct bytes value = buf_span(&pair->value);
    if (value.len > VALUE_BYTES)
        value.len = VALUE_BYTES;
    resp_array(request->reply, 2);
    resp_bulk(request->reply, value);
    resp_int(request->reply, (int64_t)pair->version);
}

const struct machine *kv_effects_watch(const struct machine *machine)
{
    static struct machine watching;

    inner = machine;
    watching = *machine;
    watching.await_apply = await_apply;
    client_command("PEEK", 1, 2, peek);
    return &watching;
}
