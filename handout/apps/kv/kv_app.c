/*
 * kv_app.c - the node of lab 5: its two fronts, and the stages below them.
 */
#include "app.h"
#include "boot.h"
#include "conclave_flush.h"
#include "kv.h"
#include "kv_clock.h"
#include "kv_node.h"

/* Lab 6's app replaces this definition. */
[[gnu::weak]]
void conclave_lease_status_start(void)
{
}

void app_start(void)
{
    kv_node_start(BACKUP_OF_STORE, NULL);
    conclave_lease_status_start();
    boot_start(kv_clock_watch(conclave_flush_start(&kv_machine)));
}
