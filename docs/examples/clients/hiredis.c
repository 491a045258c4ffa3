/*
 * hiredis.c - a user of hiredis, which knows no clusters: it asks each node until
 * one leads; see test_clients.py.
 */
#include <hiredis/hiredis.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static char **ports; /* of all nodes; NULL: the last */
static int at;       /* the one that is asked */
static redisContext *store;

/* Sends a command until it is done: the reply is the caller's. */
static redisReply *ask(const char *format, const char *key, int value)
{
    while (1) {
        struct timeval limit = {5, 0};
        if (!store)
            store = redisConnectWithTimeout("127.0.0.1", atoi(ports[at]),
                                            limit);
        redisReply *reply = store && !store->err
                                ? redisCommand(store, format, key, value)
                                : NULL;
        if (reply && reply->type != REDIS_REPLY_ERROR)
            return reply;
        if (reply)
            freeReplyObject(reply);
        if (store)
            redisFree(store);
        store = NULL;
        at = ports[at + 1] ? at + 1 : 0;
        usleep(50000);
    }
}

/* The same: what it is answered, as a number. */
static long long number_of(const char *format, const char *key, int value)
{
    redisReply *reply = ask(format, key, value);
    long long number = reply->str ? atoll(reply->str) : reply->integer;

    freeReplyObject(reply);
    return number;
}

int main(int argc, char *argv[])
{
    char line[16] = "go on\n";
    char key[32];
    int last = -1;
    int kept = 0;

    ports = argv + 1;
    setvbuf(stdout, NULL, _IOLBF, 0);
    if (argc < 2 || number_of("INCR %s", "hits", 0) != 1 ||
        number_of("INCRBY %s %d", "hits", 4) != 5)
        return 1;
    puts("ready");
    while (strcmp(line, "go on\n") == 0) {
        snprintf(key, sizeof key, "key:%d", ++last);
        number_of("SET %s %d", key, last);
        printf("%d\n", last);
        if (!fgets(line, sizeof line, stdin))
            break;
    }
    for (int i = 0; i <= last; i++) {
        snprintf(key, sizeof key, "key:%d", i);
        kept += number_of("GET %s", key, 0) == i;
    }
    printf("%d\n", kept);
    return 0;
}
