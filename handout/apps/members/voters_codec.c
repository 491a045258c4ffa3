/*
 * voters_codec.c - voters as bytes, in entries and snapshots: see membership.h.
 *
 *     | 255 | count | id | id | ...       a byte each, the ids rising
 */
#include "host.h"
#include "membership.h"

#define MARK 255 /* the first byte: other entries begin otherwise */

uint64_t get_voters_calls; /* for the command CALLCOUNTS in members_app.c */

void put_voters(struct buf *out, uint32_t voters)
{
    put_u8(out, MARK);
    put_u8(out, (uint8_t)members_count(voters));
    for (int id = 0; id < MAX_NODES; id++)
        if (members_has(voters, id))
            put_u8(out, (uint8_t)id);
}

bool get_voters(struct bytes *data, uint32_t *voters)
{
    size_t len = data->len < 2 ? 0 : 2 + (size_t)data->data[1];
    uint32_t found = 0;

    get_voters_calls++;
    if (len <= 2 || data->len < len || data->data[0] != MARK)
        return false;
    for (size_t i = 2; i < len; i++) {
        uint32_t voter = data->data[i] < MAX_NODES
                             ? UINT32_C(1) << data->data[i]
                             : 0;
        if (voter <= found) /* they rise */
            return false;
        found |= voter;
    }
    *voters = found;
    *data = bytes_of(data->data + len, data->len - len);
    return true;
}
