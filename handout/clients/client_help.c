/*
 * client_help.c - COMMAND: which commands there are, and where their keys stand.
 * Libraries ask it to find out which node serves a command.
 */
#include <stdio.h>

#include "client_commands.h"
#include "client_table.h"

#define ENTRY_FIELDS 10 /* as in Redis 7 */

static void put_name(struct buf *out, const struct client_command *command)
{
    char name[MAX_COMMAND_NAME];

    client_table_name(command, name);
    resp_text(out, name);
}

/* The beginning of a step of a key specification. `count` numbers must follow,
 * each after its name. */
static void begin_key_search(struct client_request *request, const char *step,
                             const char *type, int count)
{
    resp_text(request->reply, step);
    client_put_map(request, 2);
    resp_text(request->reply, "type");
    resp_text(request->reply, type);
    resp_text(request->reply, "spec");
    client_put_map(request, count);
}

static void put_number(struct buf *out, const char *name, int value)
{
    resp_text(out, name);
    resp_int(out, value);
}

/* The positions of the keys once more, in the form that Redis 7 has added. */
static void put_key_specification(struct client_request *request,
                                  const struct client_command *command)
{
    struct buf *out = request->reply;
    int first = command->keys[0], last = command->keys[1];

    client_put_map(request, 3);
    resp_text(out, "flags");
    resp_array(out, 1);
    resp_simple(out, command->is_write ? "RW" : "RO");
    begin_key_search(request, "begin_search", "index", 1);
    put_number(out, "index", first);
    begin_key_search(request, "find_keys", "range", 3);
    put_number(out, "lastkey", last < 0 ? last : last - first);
    put_number(out, "keystep", command->keys[2]);
    put_number(out, "limit", 0);
}

/* All fields of an entry but the last, which lists the subcommands. */
static void begin_entry(struct client_request *request, const char *name,
                        const struct client_command *command)
{
    struct buf *out = request->reply;
    bool is_exact = command->min_argc == command->max_argc;
    bool has_keys = command->keys[0] > 0;

    resp_array(out, ENTRY_FIELDS);
    resp_text(out, name);
    resp_int(out, is_exact ? command->min_argc : -command->min_argc);
    resp_array(out, has_keys); /* flags */
    if (has_keys)
        resp_simple(out, command->is_write ? "write" : "readonly");
    for (int i = 0; i < 3; i++)
        resp_int(out, command->keys[i]);
    resp_array(out, has_keys); /* ACL categories */
    if (has_keys)
        resp_simple(out, command->is_write ? "@write" : "@read");
    resp_array(out, 0); /* tips */
    resp_array(out, has_keys);
    if (has_keys)
        put_key_specification(request, command);
}

/* A command as COMMAND lists it. */
static void put_command(struct client_request *request,
                        const struct client_command *command)
{
    char name[MAX_COMMAND_NAME];
    int count = 0;

    client_table_name(command, name);
    begin_entry(request, name, command);
    while (command->parts && command->parts[count].name)
        count++;
    resp_array(request->reply, count);
    for (int i = 0; i < count; i++) {
        const struct client_part *part = &command->parts[i];
        struct client_command subcommand = *command; /* it has the same keys */
        char full_name[2 * MAX_COMMAND_NAME];

        subcommand.min_argc = part->min_argc;
        subcommand.max_argc = part->max_argc;
        snprintf(full_name, sizeof full_name, "%s|%s", name, part->name);
        begin_entry(request, full_name, &subcommand);
        resp_array(request->reply, 0);
    }
}

/* COMMAND INFO name ... */
static void put_some(struct client_request *request)
{
    resp_array(request->reply, request->argc - 2);
    for (int i = 2; i < request->argc; i++) {
        const struct client_command *command = client_table_find(
            PORT_RESP, request->argv[i]);
        if (command)
            put_command(request, command);
        else
            client_put_null(request);
    }
}

static void put_all(struct client_request *request)
{
    resp_array(request->reply, client_table_count(PORT_RESP));
    for (const struct client_command *at = NULL;
         (at = client_table_next(PORT_RESP, at)) != NULL;)
        put_command(request, at);
}

static void put_names(struct client_request *request)
{
    resp_array(request->reply, client_table_count(PORT_RESP));
    for (const struct client_command *at = NULL;
         (at = client_table_next(PORT_RESP, at)) != NULL;)
        put_name(request->reply, at);
}

static void put_count(struct client_request *request)
{
    resp_int(request->reply, client_table_count(PORT_RESP));
}

/* docs/running.md has them. */
static void put_docs(struct client_request *request)
{
    client_put_map(request, 0);
}

static void put_info(struct client_request *request)
{
    if (request->argc == 2)
        put_all(request);
    else
        put_some(request);
}

static const struct client_part parts[] = {{"count", 2, 2, put_count},
                                           {"docs", 2, 0, put_docs},
                                           {"info", 2, 0, put_info},
                                           {"list", 2, 2, put_names},
                                           {0}};

static void command(struct client_request *request)
{
    if (request->argc == 1)
        put_all(request);
    else
        client_run_part(request);
}

void client_help_start(void)
{
    client_add(&(struct client_command){
        .name = "COMMAND", .min_argc = 1, .parts = parts, .fn = command});
}
