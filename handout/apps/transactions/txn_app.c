/*
 * txn_app.c - the node of the elective `transactions`: that of `sharding`, in
 * which commands wait for locks, and those on several keys are transactions.
 */
#include "txn_app.h"
#include "app.h"
#include "boot.h"
#include "kv_clock.h"
#include "kv_front.h"
#include "kv_text.h"
#include "node.h"
#include "shard.h"
#include "sharding_app.h"
#include "txn_claims.h"
#include "txn_lanes.h"
#include "txn_queue.h"

void app_start(void)
{
    shard_ask_start();
    shard_route_start();
    shard_words_start();
    txn_ask_start();
    txn_claims_start();
    txn_lanes_start();
    txn_queue_start();
    txn_front_start();
    txn_words_start();
    conclave_txn_rate_start();
    kv_front_start();
    kv_multi_start();
    kv_text_start();
    kv_start();
    shard_start(config_find(node_config(), node_id())->group);
    boot_start(kv_clock_watch(txn_machine()));
}
