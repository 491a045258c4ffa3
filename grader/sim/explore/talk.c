/*
 * talk.c - see talk.h.
 */
#include "talk.h"

#include <stdio.h>
#include <string.h>

size_t talk_put_word(const char *word, uint8_t *bytes)
{
    return (size_t)sprintf((char *)bytes, "$%zu\r\n%s\r\n", strlen(word), word);
}

size_t talk_put_command(const char *const words[], size_t count, uint8_t *bytes)
{
    size_t used = (size_t)sprintf((char *)bytes, "*%zu\r\n", count);

    for (size_t i = 0; i < count; i++)
        used += talk_put_word(words[i], bytes + used);
    return used;
}
