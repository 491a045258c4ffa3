/*
 * boot_refusal.c - what a client is told whose command was not executed: see
 * boot.h. Nodes that hold no elections say it in the same words.
 */
#include "app.h"
#include "boot.h"
#include "client_cluster.h"
#include "conclave_wait.h"
#include "node.h"
#include "resp.h"

/* Says where the leader is, or that there is none. */
static void answer_not_leader(struct buf *out)
{
    int id = app_status().leader;
    const struct config_node *leader = config_find(node_config(), id);

    if (leader && id != node_id())
        client_put_moved(out, leader, bytes_text(""));
    else
        resp_error(out, "CLUSTERDOWN no leader is known; try again%s",
                   conclave_describe_wait(": "));
}

void boot_answer_refusal(struct buf *out, enum proposed proposed)
{
    switch (proposed) {
    case PROPOSED_NOT_LEADER:
        answer_not_leader(out);
        break;
    case PROPOSED_BUSY:
        resp_error(out, "BUSY %u proposals are waiting; try again later%s",
                   node_config()->proposals_max, conclave_describe_wait(": "));
        break;
    case PROPOSED_TOO_LARGE:
        resp_error(out, "TOOLARGE a command has at most %d bytes",
                   MAX_COMMAND_BYTES);
        break;
    case PROPOSED_CANCELLED:
        resp_error(out,
                   "LOST nothing has been committed for a long time; this "
                   "may yet take effect, or never%s",
                   conclave_describe_wait("; "));
        break;
    default:
        resp_error(out,
                   "LOST the leadership ended first; this may yet take "
                   "effect, or never%s",
                   conclave_describe_wait("; "));
        break;
    }
}
