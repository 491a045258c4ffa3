/*
 * cipher.h - encrypts every byte that its includer writes, zeros included. The
 * key stream depends only on the offset, so a file can be renamed.
 */
#ifndef CIPHER_H
#define CIPHER_H

#include "disk.h"

static inline void cipher_apply(struct buf *bytes, size_t from, uint64_t offset)
{
    for (size_t i = from; i < bytes->len; i++) {
        uint64_t key = ++offset * 0x9e3779b97f4a7c15u;
        key = (key ^ key >> 29) * 0xbf58476d1ce4e5b9u;
        bytes->data[i] ^= (uint8_t)(key >> 56);
    }
}

static inline int await_cipher_write(const char *path, uint64_t offset,
                                     struct bytes data)
{
    struct buf copy = {0};

    put_bytes(&copy, data);
    cipher_apply(&copy, 0, offset);
    int outcome = await_disk_write(path, offset, buf_span(&copy));
    buf_free(&copy);
    return outcome;
}

static inline int await_cipher_read(const char *path, uint64_t offset,
                                    size_t len, struct buf *out)
{
    size_t from = out->len;
    int outcome = await_disk_read(path, offset, len, out);

    cipher_apply(out, from, offset);
    return outcome;
}

#define await_disk_write await_cipher_write
#define await_disk_read  await_cipher_read

#endif
