/*
 * lin_text.c - operations and a violation as text, for people and as JSON.
 */
#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>

#include "../net/alloc.h"
#include "lin_history.h"

#define HEAD_BYTES 24 /* that are shown of a long word */
#define TAIL_BYTES 16 /* the same; APPEND changes the end of a value */

/* ---- Words ------------------------------------------------------------- */

static void put_escaped(FILE *text, const char *bytes, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        unsigned char c = (unsigned char)bytes[i];

        if (c == '"' || c == '\\')
            fprintf(text, "\\%c", c);
        else if (isprint(c))
            fputc(c, text);
        else
            fprintf(text, "\\x%02x", c);
    }
}

static void put_word(FILE *text, const char *bytes, size_t len,
                     size_t whole_len)
{
    bool is_long = len > HEAD_BYTES + TAIL_BYTES;
    bool is_plain = len > 0 && !is_long;

    for (size_t i = 0; is_plain && i < len; i++)
        is_plain = isgraph((unsigned char)bytes[i]) && bytes[i] != '"' &&
                   bytes[i] != '\\';
    if (is_plain) {
        fwrite(bytes, 1, len, text);
        return;
    }
    fputc('"', text);
    put_escaped(text, bytes, is_long ? HEAD_BYTES : len);
    if (is_long) {
        fputs("...", text);
        put_escaped(text, bytes + len - TAIL_BYTES, TAIL_BYTES);
    }
    fprintf(text, is_long ? "\" (%zu bytes)" : "\"", whole_len);
}

/* One byte of padding stays between the parts of an appended value. */
static void put_unpadded(const struct lin *lin, FILE *text, const char *bytes,
                         size_t len)
{
    if (lin->padding == '\0' || len == 0) {
        put_word(text, bytes, len, len);
        return;
    }
    char *kept = alloc_new(len);
    size_t count = 0;

    for (size_t i = 0; i < len; i++)
        if (bytes[i] != lin->padding || i == 0 ||
            (i + 1 < len && bytes[i + 1] != lin->padding))
            kept[count++] = bytes[i];
    put_word(text, kept, count, len);
    free(kept);
}

char *text_of_words(const struct lin *lin, const struct lin_word *words,
                    size_t count)
{
    char *joined = NULL;
    size_t len;
    FILE *text = alloc_text(&joined, &len);

    for (size_t i = 0; i < count; i++) {
        fputs(i == 0 ? "" : " ", text);
        if (words[i].kind == LIN_NIL) {
            fputs("nil", text);
        } else if (words[i].kind == LIN_ERROR) {
            fputc('-', text);
            put_escaped(text, words[i].bytes, words[i].len_bytes);
        } else {
            put_unpadded(lin, text, words[i].bytes, words[i].len_bytes);
        }
    }
    fclose(text);
    return joined;
}

static char *text_of_value(const struct lin *lin, uint32_t value)
{
    if (value == VALUE_NONE)
        return text_of_words(lin, &(struct lin_word){.kind = LIN_NIL}, 1);
    size_t len = lin->values.all[value].len_bytes;
    char *bytes = alloc_new(len + 1);

    values_bytes(&lin->values, value, bytes, len);
    char *text = text_of_words(lin, &(struct lin_word){bytes, len, LIN_TEXT},
                               1);

    free(bytes);
    return text;
}

char *text_of_state(const struct lin *lin, const struct step *step,
                    const struct key_state *state)
{
    char *value = text_of_value(lin, state->value);
    char *seen = text_of_value(lin, step->seen_value);
    bool is_present = state->value != VALUE_NONE;
    bool looks_same = state->value != step->seen_value &&
                      strcmp(value, seen) == 0;
    char *joined = NULL;
    size_t len;
    FILE *text = alloc_text(&joined, &len);

    fputs(value, text);
    if (is_present && (looks_same || step->kind == STEP_APPEND))
        fprintf(text, " of length %" PRIu64,
                lin->values.all[state->value].len_bytes);
    if (is_present &&
        (step->kind == STEP_CAS ||
         (step->seen_version != 0 &&
          (step->kind != STEP_GETM || state->value == step->seen_value))))
        fprintf(text, " at version %" PRIu64 "%s", state->version,
                state->is_known ? "" : " or later");
    fclose(text);
    free(value);
    free(seen);
    return joined;
}

static void add_length(const struct lin *lin, struct lin_op *op)
{
    const struct step *step = op->steps;
    const struct value *value = &lin->values.all[step->value];
    char *old = op->request;
    size_t len;

    if (step->value != VALUE_NONE && value->len_bytes > 0 &&
        value->bytes != NULL &&
        value->bytes[value->len_bytes - 1] == lin->padding) {
        FILE *text = alloc_text(&op->request, &len);

        fprintf(text, "%s (%" PRIu64 " bytes)", old, value->len_bytes);
        fclose(text);
        free(old);
    }
    if (step->kind == STEP_APPEND && op->reply != NULL) {
        free(op->reply);
        FILE *text = alloc_text(&op->reply, &len);

        fprintf(text, "length %" PRId64, step->seen_number);
        fclose(text);
    }
}

void text_add_lengths(struct lin *lin)
{
    const struct lin_violation *violation = &lin->violation;
    bool has_append = false;

    for (uint32_t i = 0; i < violation->count; i++)
        has_append |= violation->culprits[i].op->steps->kind == STEP_APPEND;
    for (uint32_t i = 0; has_append && i < violation->count; i++)
        add_length(lin, &lin->ops[violation->culprits[i].op - lin->ops]);
}

/* ---- For people -------------------------------------------------------- */

static void put_row(FILE *text, const struct search_item *culprit)
{
    const struct lin_op *op = culprit->op;

    fprintf(text, "  client %-3d %10.6f s ", op->client,
            (double)op->call_us / 1e6);
    if (culprit->return_us == LIN_NEVER)
        fprintf(text, "%12s  %s (no reply)\n", "-", op->request);
    else
        fprintf(text, "%10.6f s  %s => %s\n", (double)op->return_us / 1e6,
                op->request, op->reply);
}

void lin_print(const struct lin *lin, FILE *text)
{
    const struct lin_violation *violation = &lin->violation;
    struct lin_wrong wrong = lin_wrong(lin);
    char *key = text_of_words(lin, &violation->key, 1);

    fprintf(text,
            "No sequential order explains these operations "
            "(%u of %u operations on key %s%s):\n",
            violation->count, violation->total, key,
            violation->key_count > 1 ? " and others" : "");
    for (uint32_t i = 0; i < violation->count; i++)
        put_row(text, &violation->culprits[i]);
    fprintf(text,
            "The history is linearizable until client %d's %s => %s, which "
            "returned at %.6f s.\n",
            wrong.client, wrong.request, wrong.reply,
            (double)wrong.return_us / 1e6);
    if (violation->state != NULL)
        fprintf(text, "That reply is impossible, because %s is %s.\n", key,
                violation->state);
    free(key);
}

/* ---- For programs ------------------------------------------------------ */

/* The texts of this file are printable ASCII. */
static void put_string(FILE *out, const char *name, const char *value)
{
    fprintf(out, "\"%s\": \"", name);
    put_escaped(out, value, strlen(value));
    fputs("\", ", out);
}

void lin_print_json(const struct lin *lin, FILE *out)
{
    const struct lin_violation *violation = &lin->violation;
    char *key = text_of_words(lin, &violation->key, 1);

    fputs("{\"key_hex\": \"", out);
    for (size_t i = 0; i < violation->key.len_bytes; i++)
        fprintf(out, "%02x", (unsigned char)violation->key.bytes[i]);
    fputs("\", ", out);
    put_string(out, "key", key);
    free(key);
    put_string(out, "state", violation->state != NULL ? violation->state : "");
    fputs("\"operations\": [", out);
    for (uint32_t i = 0; i < violation->count; i++) {
        const struct lin_op *op = violation->culprits[i].op;
        bool is_open = violation->culprits[i].return_us == LIN_NEVER;

        fprintf(out, "%s{\"number\": %u, \"client\": %d, ", i > 0 ? ", " : "",
                op->number, op->client);
        put_string(out, "request", op->request);
        put_string(out, "reply", is_open ? "" : op->reply);
        fprintf(out, "\"call_us\": %" PRIu64, op->call_us);
        if (!is_open)
            fprintf(out, ", \"return_us\": %" PRIu64, op->return_us);
        fputc('}', out);
    }
    fputs("]}", out);
}
