/*
 * proposals.c - see proposals.h: PROPOSE is answered by an index and a term.
 */
#include "proposals.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FRAME_BYTES 64 /* more than the Redis protocol adds */

static uint64_t invent(void *arg, int client, size_t len)
{
    return witness_command(arg, len);
}

static size_t room(const void *arg, uint64_t number)
{
    return witness_len(arg, number) + FRAME_BYTES;
}

static size_t say(void *arg, uint64_t number, uint8_t *bytes)
{
    size_t len = witness_len(arg, number);
    int head = snprintf((char *)bytes, FRAME_BYTES,
                        "*2\r\n$7\r\nPROPOSE\r\n$%zu\r\n", len);

    witness_bytes(arg, number, bytes + head);
    memcpy(bytes + head + len, "\r\n", 2);
    return (size_t)head + len + 2;
}

static bool hear(void *arg, int node, uint64_t number,
                 const struct reply *reply)
{
    const struct reply_word *words = reply->words;

    if (!reply->is_array || reply->count != 2 || words[0].type != ':' ||
        words[1].type != ':')
        return false;
    witness_answered(arg, node, number, strtoull(words[0].bytes, NULL, 10),
                     strtoull(words[1].bytes, NULL, 10));
    return true;
}

static void print(const void *arg, uint64_t number, char text[TALK_MAX_TEXT])
{
    snprintf(text, TALK_MAX_TEXT, "PROPOSE n%llu (%zu bytes)",
             (unsigned long long)number, witness_len(arg, number));
}

struct talk proposals(struct witness *witness)
{
    return (struct talk){witness, invent, say, room, hear, print, 0, NULL, 0};
}
