/*
 * kv_app.c - the node of lab 5: its two fronts, and the stages below them.
 */
#include "app.h"
#include "boot.h"
#include "kv.h"
#include "kv_backup.h"
#include "kv_clock.h"
#include "kv_front.h"
#include "kv_text.h"

void app_start(void)
{
    kv_front_start();
    kv_multi_start();
    kv_keyspace_start();
    kv_object_start();
    kv_text_start();
    kv_backup_start(BACKUP_OF_STORE, NULL);
    kv_start();
    boot_start(kv_clock_watch(&kv_machine));
}
