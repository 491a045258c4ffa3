/*
 * client_table.c - the commands that clients may give, a table for each port.
 *
 * Every request looks its command up, so this is hashed: a command's number lies in
 * the slot of its name's hash, or in the next free one behind it. There are four
 * slots for each command that may be added: a search ends soon, and always. The
 * commands lie together, because a node is started thousands of times in a test, and
 * each page that it touches costs.
 */
#include "client_table.h"

#include <ctype.h>

#include "node.h"

#define SLOTS (4 * MAX_COMMANDS)
#define PORTS (PORT_TEXT + 1)

/* The commands of a port. */
struct table {
    struct client_command
        commands[MAX_COMMANDS]; /* in the order of their adding */
    int count;                  /* how many there are */
    uint16_t slots[SLOTS]; /* a command's place there, from 1 on; 0: free */
};

static struct table tables[PORTS]; /* by port */

/* FNV-1a; the letters' case (bit 5) does not count. */
static uint32_t hash_of(struct bytes name)
{
    uint32_t hash = 2166136261u;

    for (size_t i = 0; i < name.len; i++)
        hash = (hash ^ (name.data[i] | 0x20u)) * 16777619u;
    return hash ^ hash >> 16;
}

/* The slot in which a command's place is, or would be. */
static uint16_t *slot_of(struct table *table, struct bytes name)
{
    uint32_t at = hash_of(name) % SLOTS;

    while (table->slots[at] > 0 &&
           !word_is(name, table->commands[table->slots[at] - 1].name))
        at = (at + 1) % SLOTS;
    return &table->slots[at];
}

void client_add(const struct client_command *command)
{
    struct table *table = &tables[command->port];
    uint16_t *slot = slot_of(table, bytes_text(command->name));

    if (*slot > 0)
        node_fatal("the client command '%s' is registered twice; give one of "
                   "them another name",
                   command->name);
    if (table->count == MAX_COMMANDS)
        node_fatal("%d client commands are already registered, so '%s' cannot "
                   "be added; raise MAX_COMMANDS",
                   MAX_COMMANDS, command->name);
    table->commands[table->count++] = *command;
    *slot = (uint16_t)table->count;
}

void client_command(const char *name, int min_argc, int max_argc,
                    void (*fn)(struct client_request *request))
{
    client_add(&(struct client_command){
        .name = name, .min_argc = min_argc, .max_argc = max_argc, .fn = fn});
}

void client_batch_command(const char *name, int min_argc, int max_argc,
                          int (*fn)(struct client_request *requests[],
                                    int count))
{
    client_add(&(struct client_command){.name = name,
                                        .min_argc = min_argc,
                                        .max_argc = max_argc,
                                        .batch_fn = fn});
}

void client_text_command(const char *name,
                         int (*fn)(struct client_request *requests[],
                                   int count))
{
    client_add(&(struct client_command){
        .port = PORT_TEXT, .name = name, .batch_fn = fn});
}

const struct client_command *client_table_find(enum client_port port,
                                               struct bytes name)
{
    struct table *table = &tables[port];
    uint16_t place = *slot_of(table, name);

    return place > 0 ? &table->commands[place - 1] : NULL;
}

const struct client_command *client_table_next(
    enum client_port port, const struct client_command *before)
{
    const struct table *table = &tables[port];
    const struct client_command *next = before ? before + 1 : table->commands;

    return next < table->commands + table->count ? next : NULL;
}

bool client_takes(const struct client_command *command, int argc)
{
    return argc >= command->min_argc &&
           (!command->max_argc || argc <= command->max_argc);
}

int client_table_count(enum client_port port)
{
    return tables[port].count;
}

void client_table_name(const struct client_command *command,
                       char name[MAX_COMMAND_NAME])
{
    size_t len = 0;

    for (; command->name[len] && len < MAX_COMMAND_NAME - 1; len++)
        name[len] = (char)tolower((unsigned char)command->name[len]);
    name[len] = '\0';
}
