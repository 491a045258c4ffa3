/*
 * echoes.c - see echoes.h.
 */
#include "echoes.h"

#include <stdlib.h>
#include <string.h>

#include "../../net/alloc.h"

#define MOST        256   /* steps that are kept */
#define MOST_BYTES  60000 /* of one that is */
#define STEP_FORMAT 3  /* the first byte of a move's steps: labs/10-sharding */
#define TXN_FORMAT  4  /* and of a transaction's: labs/11-transactions */
#define STAMP_BYTES 9  /* a step begins with its format, and when it came */
#define HEAD_BYTES  64 /* of the command, beside the step */

/* A step. */
struct echo {
    int group;     /* in whose log it stands */
    int node;      /* who has applied it first */
    uint8_t *data; /* the entry */
    size_t len;    /* its bytes */
};

struct echoes {
    struct echo all[MOST]; /* a ring */
    size_t count;          /* ever kept */
};

struct echoes *echoes_new(void)
{
    return alloc_new(sizeof(struct echoes));
}

void echoes_free(struct echoes *echoes)
{
    if (echoes == NULL)
        return;
    for (size_t i = 0; i < MOST; i++)
        free(echoes->all[i].data);
    free(echoes);
}

/* The one that was kept so many before the latest of a group, or NULL. */
static const struct echo *find(const struct echoes *echoes, int group,
                               unsigned before)
{
    size_t least = echoes->count > MOST ? echoes->count - MOST : 0;

    for (size_t i = echoes->count; i > least; i--) {
        const struct echo *echo = &echoes->all[(i - 1) % MOST];

        if (echo->group == group && before-- == 0)
            return echo;
    }
    return NULL;
}

/* Whether one of the latest is the same: each node of a group applies it. */
static bool is_known(const struct echoes *echoes, int group,
                     const uint8_t *data, size_t len)
{
    const struct echo *echo;

    for (unsigned before = 0; (echo = find(echoes, group, before)); before++)
        if (echo->len == len &&
            memcmp(echo->data + STAMP_BYTES, data + STAMP_BYTES,
                   len - STAMP_BYTES) == 0)
            return true;
    return false;
}

void echoes_applied(struct echoes *echoes, int group, int node,
                    const void *data, size_t len)
{
    const uint8_t *bytes = data;
    struct echo *echo = &echoes->all[echoes->count % MOST];

    if (len <= STAMP_BYTES || len > MOST_BYTES ||
        (bytes[0] != STEP_FORMAT && bytes[0] != TXN_FORMAT) ||
        is_known(echoes, group, bytes, len))
        return;
    echoes->count++;
    free(echo->data);
    *echo = (struct echo){group, node, alloc_new(len), len};
    memcpy(echo->data, data, len);
}

static void say(const struct echo *echo, struct load *load, int node)
{
    char *text = alloc_new(echo->len + HEAD_BYTES);
    size_t used = (size_t)snprintf(
        text, HEAD_BYTES, "*3\r\n$5\r\nSHARD\r\n$5\r\nAGAIN\r\n$%zu\r\n",
        echo->len);

    memcpy(text + used, echo->data, echo->len);
    memcpy(text + used + echo->len, "\r\n", 2);
    load_send(load, node, text, used + echo->len + 2);
    free(text);
}

void echoes_say(const struct echoes *echoes, struct load *load, int group,
                int node, unsigned before)
{
    const struct echo *echo = find(echoes, group, before);

    if (echo != NULL)
        say(echo, load, node);
}

void echoes_say_all(const struct echoes *echoes, struct load *load)
{
    for (size_t i = 0; i < MOST && i < echoes->count; i++)
        say(&echoes->all[i], load, echoes->all[i].node);
}
