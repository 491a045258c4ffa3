/*
 * read_config.c - reads the configuration file, for a node and for the tools.
 */
#define _GNU_SOURCE

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "uv_host.h"

#define MAX_CONFIG_BYTES (1u << 20) /* of the configuration file */

char *host_read_config(const char *path, char *error, size_t error_bytes)
{
    FILE *file = fopen(path, "re");
    if (!file) {
        snprintf(error, error_bytes, "cannot read the configuration %s: %s",
                 path, strerror(errno));
        return NULL;
    }
    char *text = malloc(MAX_CONFIG_BYTES + 1);
    if (!text)
        abort(); /* out of memory */
    size_t len = fread(text, 1, MAX_CONFIG_BYTES + 1, file);
    bool is_bad = ferror(file) || len > MAX_CONFIG_BYTES ||
                  memchr(text, '\0', len) != NULL;
    fclose(file);
    if (is_bad) {
        snprintf(error, error_bytes,
                 "the configuration %s must be a text file of at most %u bytes",
                 path, MAX_CONFIG_BYTES);
        free(text);
        return NULL;
    }
    text[len] = '\0';
    return text;
}
