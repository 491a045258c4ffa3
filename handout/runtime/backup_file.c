/*
 * backup_file.c - see backup_file.h.
 */
#include "backup_file.h"

#include "outcome.h"

void backup_file_put_header(struct buf *out,
                            const struct backup_file_header *header)
{
    put_bytes(out, bytes_text(BACKUP_FILE_MAGIC));
    put_u32(out, header->version);
    put_u32(out, header->kind);
    put_u64(out, header->cluster);
    put_u64(out, header->index);
    put_u64(out, header->term);
}

int backup_file_get_header(struct bytes start,
                           struct backup_file_header *header)
{
    struct bytes magic = bytes_text(BACKUP_FILE_MAGIC);
    struct wire_in in = wire_in(start);

    if (!bytes_equal(get_bytes(&in, magic.len), magic))
        return BAD_BYTES;
    header->version = get_u32(&in);
    header->kind = get_u32(&in);
    header->cluster = get_u64(&in);
    header->index = get_u64(&in);
    header->term = get_u64(&in);
    return in.bad ? BAD_BYTES : OK;
}

uint64_t backup_file_sum(uint64_t sum, struct bytes bytes)
{
    for (size_t i = 0; i < bytes.len; i++)
        sum = (sum ^ bytes.data[i]) * 0x100000001b3u;
    return sum;
}
