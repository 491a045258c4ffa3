/*
 * failover_app.c - lab 8's node: how its parts begin, and what it says of itself.
 */
#include "failover_app.h"
#include "app.h"
#include "co.h"
#include "detector.h"
#include "node.h"
#include "rpc.h"
#include "server.h"
#include "view.h"

/* The stages start when the monitor knows what it has said. */
static void boot(void *arg)
{
    if (await_notes_open() != OK)
        node_fatal("cannot read the monitor's saved view; repair the disk and "
                   "restart the node");
    view_start();
    detector_start();
    failover_suspicions_start();
    if (node_id() != monitor_id())
        member_start();
    rpc_start();
    app_has_begun();
}

void app_start(void)
{
    counters_start();
    answers_start();
    front_words_start();
    failover_words_start();
    app_will_recover();
    co_spawn("boot", boot, NULL);
}

struct app_status app_status(void)
{
    if (app_is_recovering())
        return (struct app_status){.role = "none", .leader = node_id()};

    const struct view *view = view_now();
    int place = view_place(view, member_self());

    return (struct app_status){
        .role = node_id() == monitor_id() ? "monitor"
                : place == 0              ? "primary"
                : place > 0               ? "backup"
                                          : "none",
        .term = view->number,
        .leader = node_id(), /* any node serves any client */
        .commit_index = server.held,
        .last_applied = server.stamp.number,
    };
}

/* What was answered is held by others; what was not is asked again. */
void await_app_drain(void)
{
}
