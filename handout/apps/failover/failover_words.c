/*
 * failover_words.c - what lab 8's node tells of itself, for people and tests.
 *
 *     VIEW      its newest view: [number, [id, life], ...], the primary first
 *     TRUSTS    of each other node: [id, 1 or 0, life, how often suspected]
 *     TRUSTS id 1 or 0: whether it trusts that node, which may be itself
 */
#include "app.h"
#include "client_table.h"
#include "co.h"
#include "detector.h"
#include "failover_app.h"
#include "node.h"
#include "view.h"

/* How often each node was suspected since this one started. */
static uint64_t suspected[MAX_NODES];
static uint64_t known[MAX_NODES]; /* the life of each, when that was told */

static void await_view_command(struct client_request *request)
{
    await_app_begun();
    const struct view *view = view_now();

    resp_array(request->reply, 1 + view->count);
    resp_int(request->reply, (int64_t)view->number);
    for (int i = 0; i < view->count; i++) {
        resp_array(request->reply, 2);
        resp_int(request->reply, view->members[i].id);
        resp_int(request->reply, (int64_t)view->members[i].life);
    }
}

static void put_trust(struct buf *reply, struct bytes word)
{
    uint64_t id;

    if (word_to_uint(word, &id) == OK && id < MAX_NODES &&
        config_find(node_config(), (int)id))
        resp_int(reply, detector_trusts((int)id));
    else
        resp_error(reply, "ERR TRUSTS takes the id of a node of this cluster");
}

static void await_trusts_command(struct client_request *request)
{
    const struct config *config = node_config();

    await_app_begun();
    if (request->argc == 2) {
        put_trust(request->reply, request->argv[1]);
        return;
    }
    resp_array(request->reply, config->node_count - 1);
    for (int i = 0; i < config->node_count; i++) {
        int id = config->nodes[i].id;

        if (id == node_id())
            continue;
        resp_array(request->reply, 4);
        resp_int(request->reply, id);
        resp_int(request->reply, detector_trusts(id));
        resp_int(request->reply, (int64_t)known[i]);
        resp_int(request->reply, (int64_t)suspected[i]);
    }
}

static void count_suspicions(void *arg)
{
    const struct config *config = node_config();
    bool trusted[MAX_NODES];

    for (int i = 0; i < config->node_count; i++)
        trusted[i] = true;
    while (await_cond(&detector_changed) == OK) {
        for (int i = 0; i < config->node_count; i++) {
            bool is_now = detector_trusts(config->nodes[i].id);

            known[i] = detector_life(config->nodes[i].id);
            suspected[i] += trusted[i] && !is_now;
            trusted[i] = is_now;
        }
    }
}

void failover_words_start(void)
{
    client_offer_command("VIEW", 1, 1, await_view_command);
    client_offer_command("TRUSTS", 1, 2, await_trusts_command);
}

void failover_suspicions_start(void)
{
    co_spawn("suspicions", count_suspicions, NULL);
}
