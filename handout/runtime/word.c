/*
 * word.c - see word.h.
 */
#include "word.h"

#include <stdckdint.h>
#include <string.h>
#include <strings.h>

#include "outcome.h"

int word_to_uint(struct bytes word, uint64_t *value)
{
    uint64_t result = 0;

    if (word.len == 0)
        return BAD_BYTES;
    for (size_t i = 0; i < word.len; i++) {
        if (word.data[i] < '0' || word.data[i] > '9')
            return BAD_BYTES;
        uint64_t digit = word.data[i] - (uint64_t)'0';
        if (ckd_mul(&result, result, 10) || ckd_add(&result, result, digit))
            return BAD_BYTES;
    }
    *value = result;
    return OK;
}

int word_to_int(struct bytes word, int64_t *value)
{
    bool is_negative = word.len > 0 && word.data[0] == '-';
    uint64_t size;

    if (word.len > 1 && word.data[is_negative] == '0')
        return BAD_BYTES;
    if (word_to_uint(bytes_after(word, is_negative), &size) != OK ||
        size > (uint64_t)INT64_MAX + is_negative)
        return BAD_BYTES;
    /* Negated while unsigned: INT64_MIN has no positive twin. */
    *value = (int64_t)(is_negative ? 0 - size : size);
    return OK;
}

bool word_is(struct bytes word, const char *text)
{
    return word.len == strlen(text) &&
           strncasecmp((const char *)word.data, text, word.len) == 0;
}
