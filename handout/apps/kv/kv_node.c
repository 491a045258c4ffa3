/*
 * kv_node.c - see kv_node.h.
 */
#include "kv_node.h"

#include "kv.h"
#include "kv_backup.h"
#include "kv_front.h"
#include "kv_text.h"

void kv_node_start(enum backup_file_kind kind,
                   void (*put_first_entry)(struct buf *entry))
{
    kv_front_start();
    kv_multi_start();
    kv_keyspace_start();
    kv_object_start();
    kv_text_start();
    kv_backup_start(kind, put_first_entry);
    kv_start();
}
