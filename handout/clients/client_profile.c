/*
 * client_profile.c - what a connection asks to be treated like, mostly as the
 * first thing that client libraries send: HELLO, AUTH, CLIENT, SELECT, READONLY,
 * RESET.
 */
#include <inttypes.h>
#include <stdio.h>

#include "app.h"
#include "client.h"
#include "client_commands.h"
#include "node.h"

#define MAX_CLIENT_NAME_BYTES 64 /* in CLIENT SETNAME */

void client_profile_reset(struct client_profile *profile)
{
    if (profile->drop)
        profile->drop(profile->kept);
    buf_free(&profile->name);
    *profile = (struct client_profile){.id = profile->id,
                                       .began_us = profile->began_us,
                                       .heard_us = profile->heard_us,
                                       .protocol = 2};
}

void client_put_null(struct client_request *request)
{
    if (client_profile(request->client)->protocol == 3)
        put_bytes(request->reply, bytes_text("_\r\n"));
    else
        resp_null(request->reply);
}

void client_put_map(struct client_request *request, int pairs)
{
    if (client_profile(request->client)->protocol == 3)
        resp_map(request->reply, pairs);
    else
        resp_array(request->reply, 2 * pairs);
}

/* A name has no blanks and nothing that is not printed. */
static bool is_name(struct bytes name)
{
    for (size_t i = 0; i < name.len; i++)
        if (name.data[i] <= ' ' || name.data[i] > '~')
            return false;
    return true;
}

/* Returns false, and has written an error, if it is none. */
static bool set_name(struct client_request *request, struct bytes name)
{
    struct buf *to = &client_profile(request->client)->name;

    if (!is_name(name)) {
        resp_error(request->reply, "ERR Client names cannot contain spaces, "
                                   "newlines or special characters.");
        return false;
    }
    if (name.len > MAX_CLIENT_NAME_BYTES) {
        resp_error(request->reply, "ERR Client names have %d bytes at most",
                   MAX_CLIENT_NAME_BYTES);
        return false;
    }
    buf_clear(to);
    put_bytes(to, name);
    return true;
}

/* There is one user, called default, who has no password: any will do. Returns
 * false, and has written an error, for others. */
static bool is_user(struct client_request *request, struct bytes user)
{
    if (!word_is(user, "default"))
        resp_error(request->reply, "WRONGPASS invalid username-password pair "
                                   "or user is disabled.");
    return word_is(user, "default");
}

static void auth(struct client_request *request)
{
    if (request->argc == 2)
        resp_error(request->reply,
                   "ERR AUTH <password> called without any password "
                   "configured for the default user. Are you sure your "
                   "configuration is correct?");
    else if (request->argc > 3)
        resp_error(request->reply, "ERR syntax error");
    else if (is_user(request, request->argv[1]))
        resp_simple(request->reply, "OK");
}

/* What stands behind HELLO's number. False: an error has been written. */
static bool hello_options(struct client_request *request)
{
    for (int i = 2; i < request->argc; i++) {
        struct bytes word = request->argv[i];
        int left = request->argc - i - 1;
        if (word_is(word, "AUTH") && left >= 2) {
            if (!is_user(request, request->argv[i + 1]))
                return false;
            i += 2;
        } else if (word_is(word, "SETNAME") && left >= 1) {
            if (!set_name(request, request->argv[++i]))
                return false;
        } else {
            resp_error(request->reply,
                       "ERR Syntax error in HELLO option '%.*s'", (int)word.len,
                       (const char *)word.data);
            return false;
        }
    }
    return true;
}

static void put_pair(struct buf *out, const char *key, const char *value)
{
    resp_text(out, key);
    resp_text(out, value);
}

/* HELLO [protocol [AUTH user password] [SETNAME name]] */
static void hello(struct client_request *request)
{
    struct client_profile *profile = client_profile(request->client);
    struct buf *out = request->reply;
    int64_t protocol = profile->protocol;

    if (request->argc > 1 && word_to_int(request->argv[1], &protocol) != OK) {
        resp_error(out, "ERR Protocol version is not an integer or out of "
                        "range");
        return;
    }
    if (protocol != 2 && protocol != 3) {
        resp_error(out, "NOPROTO unsupported protocol version");
        return;
    }
    if (!hello_options(request))
        return;
    profile->protocol = (int)protocol;
    client_put_map(request, 7);
    put_pair(out, "server", "conclave");
    put_pair(out, "version", SPOKEN_VERSION);
    resp_text(out, "proto");
    resp_int(out, protocol);
    resp_text(out, "id");
    resp_int(out, (int64_t)profile->id);
    put_pair(out, "mode", "cluster");
    put_pair(out, "role",
             app_status().leader == node_id() ? "master" : "replica");
    resp_text(out, "modules");
    resp_array(out, 0);
}

static void put_info(struct client_request *request)
{
    struct buf lines = {0};

    if (word_is(request->argv[1], "LIST"))
        client_each(client_put_facts, &lines);
    else
        client_put_facts(request->client, &lines);
    resp_bulk(request->reply, buf_span(&lines));
    buf_free(&lines);
}

static void rename_client(struct client_request *request)
{
    if (set_name(request, request->argv[2]))
        resp_simple(request->reply, "OK");
}

static void put_client_name(struct client_request *request)
{
    const struct buf *name = &client_profile(request->client)->name;

    if (name->len > 0)
        resp_bulk(request->reply, buf_span(name));
    else
        client_put_null(request);
}

static void put_id(struct client_request *request)
{
    resp_int(request->reply, (int64_t)client_profile(request->client)->id);
}

/* What changes nothing here: nobody is closed for having been idle, no key's age
 * is noted, and no library's name. */
static void grant(struct client_request *request)
{
    resp_simple(request->reply, "OK");
}

/* ON or OFF, of which only one is how it is here. */
static void grant_usual(struct client_request *request)
{
    const char *usual = word_is(request->argv[1], "REPLY") ? "ON" : "OFF";

    if (word_is(request->argv[2], usual) && request->argc == 3)
        resp_simple(request->reply, "OK");
    else
        resp_error(request->reply, "ERR only %s is supported", usual);
}

static const struct client_part client_parts[] = {
    {"getname", 2, 2, put_client_name},
    {"id", 2, 2, put_id},
    {"info", 2, 2, put_info},
    {"list", 2, 2, put_info},
    {"no-evict", 3, 3, grant},
    {"no-touch", 3, 3, grant},
    {"reply", 3, 3, grant_usual},
    {"setinfo", 4, 4, grant},
    {"setname", 3, 3, rename_client},
    {"tracking", 3, 0, grant_usual},
    {0}};

const char *client_wrong_database(struct bytes word)
{
    int64_t number;

    if (word_to_int(word, &number) != OK)
        return "ERR value is not an integer or out of range";
    if (number < INT32_MIN || number > INT32_MAX)
        return "ERR value is out of range, value must between -2147483648 and "
               "2147483647";
    return number == 0 ? NULL : "ERR DB index is out of range";
}

static void select_database(struct client_request *request)
{
    const char *wrong = client_wrong_database(request->argv[1]);

    if (wrong)
        resp_error(request->reply, "%s", wrong);
    else
        resp_simple(request->reply, "OK");
}

/* READONLY, READWRITE */
static void read_where(struct client_request *request)
{
    client_profile(request->client)->reads_replicas = word_is(request->argv[0],
                                                              "READONLY");
    resp_simple(request->reply, "OK");
}

static void reset(struct client_request *request)
{
    client_profile_reset(client_profile(request->client));
    resp_simple(request->reply, "RESET");
}

void client_profile_start(void)
{
    client_command("HELLO", 1, 0, hello);
    client_command("AUTH", 2, 0, auth);
    client_add(&(struct client_command){.name = "CLIENT",
                                        .min_argc = 2,
                                        .parts = client_parts,
                                        .fn = client_run_part});
    client_command("SELECT", 2, 2, select_database);
    client_command("READONLY", 1, 1, read_where);
    client_command("READWRITE", 1, 1, read_where);
    client_add(&(struct client_command){.name = "RESET",
                                        .min_argc = 1,
                                        .max_argc = 1,
                                        .ends_queue = true,
                                        .fn = reset});
}
