/*
 * store_clients.c - see store_clients.h. A command's number is its number in its
 * part, times PARTS, plus the part's index.
 */
#include "store_clients.h"

#include <stdlib.h>

#include "../../net/alloc.h"
#include "chapter.h"
#include "expiring_keys.h"
#include "load.h"
#include "sessions.h"
#include "sized_values.h"
#include "sizes.h"

#define CLIENTS_CHANCE 0x6d697865 /* names the random stream */

enum part { PART_HISTORY, PART_VALUES, PART_EXPIRY, PARTS };

struct store_clients {
    struct rng chance;
    struct talk parts[PARTS];
    uint32_t expiry_percent; /* of the commands */
    struct sized_values *values;
    struct expiring_keys *expiring;
    struct sessions *sessions;
};

static enum part draw_part(struct store_clients *clients, size_t len)
{
    if (len > SIZES_SMALL_BYTES)
        return PART_VALUES;
    if (rng_below(&clients->chance, 100) < clients->expiry_percent)
        return PART_EXPIRY;
    return rng_chance(&clients->chance, 0.4) ? PART_VALUES : PART_HISTORY;
}

static uint64_t invent(void *arg, int client, size_t len)
{
    struct store_clients *clients = arg;
    enum part part = PART_VALUES;

    if (client != TALK_SURVEY) {
        part = draw_part(clients, len);
    } else if (len >= SIZED_VALUES_KEYS) {
        part = PART_EXPIRY;
        len -= SIZED_VALUES_KEYS;
    }
    const struct talk *talk = &clients->parts[part];

    return talk->invent(talk->arg, client, len) * PARTS + part;
}

static const struct talk *part_of(const void *arg, uint64_t number)
{
    const struct store_clients *clients = arg;

    return &clients->parts[number % PARTS];
}

static size_t say(void *arg, uint64_t number, uint8_t *bytes)
{
    const struct talk *talk = part_of(arg, number);

    return talk->say(talk->arg, number / PARTS, bytes);
}

static size_t room(const void *arg, uint64_t number)
{
    const struct talk *talk = part_of(arg, number);

    return talk->room(talk->arg, number / PARTS);
}

static bool hear(void *arg, int node, uint64_t number,
                 const struct reply *reply)
{
    const struct talk *talk = part_of(arg, number);

    return talk->hear(talk->arg, node, number / PARTS, reply);
}

static void print(const void *arg, uint64_t number, char text[TALK_MAX_TEXT])
{
    const struct talk *talk = part_of(arg, number);

    talk->print(talk->arg, number / PARTS, text);
}

static uint32_t queued(const void *arg, uint64_t number)
{
    const struct talk *talk = part_of(arg, number);

    return talk->queued != NULL ? talk->queued(talk->arg, number / PARTS) : 0;
}

struct store_clients *store_clients_new(const struct trial *trial,
                                        struct world *world,
                                        struct history *history)
{
    struct store_clients *clients = alloc_new(sizeof(*clients));
    struct talk mix = {.arg = clients,
                       .invent = invent,
                       .say = say,
                       .room = room,
                       .hear = hear,
                       .print = print,
                       .burst = LOAD_MAX_FLIGHT,
                       .queued = queued,
                       .value_bytes = SIZES_MAX_VALUE_BYTES};

    rng_init(&clients->chance, trial->seed, CLIENTS_CHANCE, 0, 0);
    clients->expiry_percent = 20 + rng_below(&clients->chance, 60);
    clients->values = sized_values_new(history, trial->seed);
    clients->expiring = expiring_keys_new(world, history, trial->seed);
    clients->parts[PART_HISTORY] = history_talk(history, LOAD_MAX_FLIGHT);
    clients->parts[PART_VALUES] = sized_values_talk(clients->values);
    clients->parts[PART_EXPIRY] = expiring_keys_talk(clients->expiring);
    clients->sessions = sessions_new(&mix, history, trial->seed,
                                     trial->chapter->has_sessions);
    return clients;
}

void store_clients_free(struct store_clients *clients)
{
    if (clients == NULL)
        return;
    sessions_free(clients->sessions);
    expiring_keys_free(clients->expiring);
    sized_values_free(clients->values);
    free(clients);
}

struct talk store_clients_talk(struct store_clients *clients)
{
    return sessions_talk(clients->sessions);
}

int store_clients_keys(const struct store_clients *clients)
{
    return SIZED_VALUES_KEYS + (int)expiring_keys_count(clients->expiring);
}

void store_clients_finish(struct store_clients *clients)
{
    sized_values_finish(clients->values);
}
