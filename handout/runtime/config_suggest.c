/*
 * config_suggest.c - see config_suggest.h.
 */
#include "config_suggest.h"

#define MAX_WORD_BYTES 40 /* a longer word is near to nothing */

static uint8_t normalized(uint8_t c)
{
    return c == '-' ? '_' : c >= 'A' && c <= 'Z' ? (uint8_t)(c - 'A' + 'a') : c;
}

/*
 * Twice the edit distance. If it is less, twice the distance to a prefix of the key
 * plus one: "heartbeat" is near to "heartbeat_ms".
 */
static size_t distance(struct bytes word, const char *key)
{
    size_t row[MAX_WORD_BYTES + 1];
    size_t best = SIZE_MAX;

    for (size_t i = 0; i <= word.len; i++)
        row[i] = i;
    for (size_t k = 0; key[k]; k++) {
        size_t diagonal = row[0]++;

        for (size_t i = 1; i <= word.len; i++) {
            size_t cost = diagonal +
                          (normalized(word.data[i - 1]) != (uint8_t)key[k]);
            diagonal = row[i];
            if (row[i] + 1 < cost)
                cost = row[i] + 1;
            row[i] = row[i - 1] + 1 < cost ? row[i - 1] + 1 : cost;
        }
        size_t here = 2 * row[word.len] + (key[k + 1] != '\0');
        if (here < best)
            best = here;
    }
    return best;
}

const char *config_suggest(struct bytes word, const char *const keys[],
                           size_t count)
{
    const char *nearest = NULL;
    size_t least = word.len + 1; /* at most half of the letters may differ */

    if (word.len < 2 || word.len > MAX_WORD_BYTES)
        return NULL;
    for (size_t i = 0; i < count; i++) {
        size_t here = distance(word, keys[i]);

        if (here < least) {
            least = here;
            nearest = keys[i];
        }
    }
    return nearest;
}
