/*
 * kv_request.c - the one path from a client's request to the store; see kv_ask.h.
 *
 *     RESP, text port, MULTI, WATCH, EVAL, TXN
 *        | kv_ask_read: the word's reader lists the commands; they are checked
 *        |              against the limits, the routing and the session
 *        v
 *     kv_await: one entry, or one read
 *
 * The invariant: a request that fails a check has neither commands nor await_alone,
 * so nothing of it can be executed.
 */
#include "kv_ask.h"
#include "kv_entry.h"
#include "kv_pairs.h"
#include "node.h"

#define NOT_IN_SESSION "ERR REQ does not take this command"
#define COMMAND_BYTES  32 /* about what a command adds to its keys and value */

size_t kv_stored_length(struct bytes key)
{
    const struct pair *pair = pairs_count() > 0 ? pair_find(key) : NULL;

    return pair ? pair->value.len : 0;
}

/* Older kits could store a value under a key that is too long. Such a key can be
 * read and deleted. A session cannot delete it, because the retry would be refused.
 * A KV_CHECK stores nothing, so it may name any key. */
static bool may_name_long_key(const struct kv_command *command,
                              struct bytes key)
{
    enum kv_op op = command->op;
    bool is_plain_del = op == KV_DEL && command->session == 0;

    if (key.len > KV_MAX_ENCODED_KEY_BYTES)
        return false;
    return op == KV_CHECK || ((KV_IS_READ(op) || is_plain_del) &&
                              pairs_count() > 0 && pair_find(key));
}

const char *kv_check_limits(const struct kv_command commands[], uint32_t count,
                            size_t *entry_bytes)
{
    size_t len = 0;

    for (uint32_t i = 0; i < count; i++) {
        const struct kv_command *command = &commands[i];

        for (uint32_t k = 0; k < command->key_count; k++) {
            struct bytes key = command->keys[k];
            if (key.len > KV_MAX_KEY_BYTES && !may_name_long_key(command, key))
                return KV_KEY_TOO_LONG;
            len += key.len + 2;
        }
        if (command->value.len > KV_MAX_VALUE_BYTES)
            return "ERR a value has at most 524288 bytes";
        len += COMMAND_BYTES + command->value.len;
    }
    *entry_bytes = len;
    return NULL;
}

bool kv_fits_transaction(const struct kv_ask *ask, const struct kv_list *list)
{
    if (ask->await_alone || (ask->word && ask->word->read == kv_rewrite_read))
        return false;
    if (!kv_below.await_together)
        return true;
    /* Every command goes to the shard of its keys, and is executed as it is. */
    for (uint32_t i = ask->first; i < ask->first + ask->count; i++) {
        const struct kv_command *command = &list->all[i];

        if (command->key_count == 0 || command->op == KV_OPEN ||
            kv_has_condition(command) ||
            command->keys[0].len > KV_MAX_KEY_BYTES)
            return false;
    }
    return true;
}

/* Reads what REQ says before the command. Returns the error, or NULL. */
static const char *read_session(struct kv_ask *ask)
{
    if (word_to_uint(ask->argv[1], &ask->session) != OK || ask->session == 0)
        return "ERR the session must be a number returned by SESSION";
    if (word_to_uint(ask->argv[2], &ask->sequence) != OK || ask->sequence == 0)
        return "ERR a session's requests are numbered 1, 2, 3, ...";
    ask->argc -= 3;
    ask->argv += 3;
    ask->word = kv_find_word(ask->argv[0]);
    return ask->word && ask->word->op != KV_OPEN ? NULL : NOT_IN_SESSION;
}

/* Lists the commands and checks them. Returns the error, or NULL. */
static const char *read_commands(struct kv_ask *ask, struct kv_list *list)
{
    const char *wrong = ask->word ? NULL : read_session(ask);

    if (wrong)
        return wrong;
    if (ask->argc < ask->word->least ||
        (ask->word->most > 0 && ask->argc > ask->word->most))
        return KV_WRONG_COUNT;
    if ((wrong = ask->word->read(ask, list)))
        return wrong;
    ask->count = list->count - ask->first;

    const struct kv_command *commands = &list->all[ask->first];
    wrong = kv_check_limits(commands, ask->count, &ask->entry_bytes);
    if (!wrong && kv_below.refuse)
        wrong = kv_below.refuse(ask);
    if (wrong) {
        ask->is_refused = true;
        return wrong;
    }
    /* A session remembers one answer of the state machine per request. */
    if (ask->session > 0 &&
        (ask->count > 1 || ask->await_alone || kv_has_condition(commands)))
        return NOT_IN_SESSION;
    return NULL;
}

void kv_ask_read_as(struct kv_ask *ask, struct client_request *request,
                    const struct kv_word *word, struct kv_list *list)
{
    *ask = (struct kv_ask){.request = request,
                           .word = word,
                           .argc = request->argc,
                           .argv = request->argv,
                           .first = list->count};
    list->client = request->client;
    ask->wrong = read_commands(ask, list);
    if (ask->wrong)
        ask->await_alone = NULL;
    if (ask->wrong || ask->await_alone) {
        list->count = ask->first;
        ask->count = 0;
    }
}

void kv_ask_read(struct kv_ask *ask, struct client_request *request,
                 struct kv_list *list)
{
    kv_ask_read_as(ask, request, request->command->data, list);
}

enum proposed kv_await(const struct kv_command commands[], uint32_t count,
                       struct buf *answers)
{
    for (uint32_t i = 0; i < count; i++)
        if (!kv_is_encodable(&commands[i]))
            return PROPOSED_TOO_LARGE;
    return kv_below.await(commands, count, answers);
}

struct kv_retry kv_retry_start(struct client *client)
{
    return (struct kv_retry){client, node_upcall_us() +
                                         (uint64_t)CLIENT_DEADLINE_MS * 1000};
}

bool kv_may_retry(const struct kv_retry *retry)
{
    return node_upcall_us() < retry->deadline_us &&
           !(retry->client && client_is_gone(retry->client));
}
