/*
 * deployed.c - hosts that behave as if an operator had started the nodes. See
 * world_deploy in world.h.
 */
#include <assert.h>
#include <stdio.h>
#include <string.h>

#include "inside.h"

static size_t read_note(struct host *host, void *data, size_t size_bytes)
{
    size_t len = host->note_len < size_bytes ? host->note_len : size_bytes;

    memcpy(data, host->note, len);
    return len;
}

static void write_note_first(struct host *host, const void *data, size_t len)
{
    assert(len <= sizeof(host->note));
    if (host->is_dying)
        return;
    memcpy(host->note, data, len);
    host->note_len = len;
}

/* A note is read only after a restart, so half of these are lost at once. */
static void write_note(struct host *host, const void *data, size_t len)
{
    if (rng_chance(&host->chance, 0.5))
        write_note_first(host, data, len);
}

static char *read_config(struct host *host, char *error, size_t error_bytes)
{
    snprintf(error, error_bytes, "the simulator has no configuration file");
    return NULL;
}

/* Simulated hosts find each other by id. */
static void set_address(struct host *host, int peer, const char *address,
                        bool keeps_working)
{
}

void world_deploy(struct world *world)
{
    static struct host_ops ops;

    ops = sim_host_ops;
    ops.read_note = read_note;
    ops.write_note = write_note;
    ops.write_note_first = write_note_first;
    ops.read_config = read_config;
    ops.set_address = set_address;
    world->door = &ops;
}

const uint8_t *world_note(struct world *world, int id, size_t *len)
{
    const struct host *host = host_of(world, id);

    if (host == NULL)
        return NULL;
    *len = host->note_len;
    return host->note;
}

bool world_set_note(struct world *world, int id, const void *data, size_t len)
{
    struct host *host = host_of(world, id);

    if (host == NULL || len > sizeof(host->note))
        return false;
    memcpy(host->note, data, len);
    host->note_len = len;
    return true;
}
