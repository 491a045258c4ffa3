/*
 * orders.c - see orders.h. One table says which order takes how many words.
 */
#define _GNU_SOURCE

#include "order.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define MAX_UPTIME_US 1e15 /* 31 years, which a double holds exactly */

bool order_refuse(const struct order *order, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    vsnprintf(order->error, ORDER_MAX_ERROR, format, args);
    va_end(args);
    return false;
}

/* ---- Who --------------------------------------------------------------- */

bool order_id(const struct order *order, const char *word, int *id)
{
    const int *ids;
    int count = world_ids(order->world, &ids);
    int leader = world_leader(order->world, NULL);
    int rank;
    char rest;

    if (leader == NO_NODE)
        leader = ids[0];
    if (strcmp(word, "*") == 0) {
        *id = WORLD_ANYONE;
        return true;
    }
    if (strcmp(word, "leader") == 0) {
        *id = leader;
        return true;
    }
    if (sscanf(word, "other:%d%c", &rank, &rest) == 1 && rank >= 0) {
        for (int i = 0; i < count; i++)
            if (ids[i] != leader && rank-- == 0)
                *id = ids[i];
        return rank < 0 ||
               order_refuse(order, "there is no node '%.40s'", word);
    }
    if (sscanf(word, "%d%c", id, &rest) == 1 && world_has(order->world, *id))
        return true;
    return order_refuse(order, "'%.40s' is not a node of this cluster", word);
}

bool order_chose(int chosen, int id)
{
    return chosen == WORLD_ANYONE || chosen == id;
}

/* ---- Nodes ------------------------------------------------------------- */

static bool read_start(const struct order *order, struct world_start *start)
{
    unsigned long long incarnation = 0;
    long long wall_ms = 0;
    char rest;

    *start = (struct world_start){0};
    if (order->count > 2 && strcmp(order->words[2], "-") != 0 &&
        sscanf(order->words[2], "%llu%c", &incarnation, &rest) != 1)
        return order_refuse(order, "'%.40s' is not an incarnation number",
                            order->words[2]);
    if (order->count > 3 &&
        (sscanf(order->words[3], "%lf%c", &start->rate, &rest) != 1 ||
         !(start->rate >= 0.1 && start->rate <= 10)))
        return order_refuse(order,
                            "a clock rate must be from 0.1 to 10, not '%.40s'",
                            order->words[3]);
    if (order->count > 4 &&
        sscanf(order->words[4], "%lld%c", &wall_ms, &rest) != 1)
        return order_refuse(order, "'%.40s' is not a time", order->words[4]);
    start->incarnation = incarnation;
    start->wall_offset_us = wall_ms * 1000;
    return true;
}

static bool order_start(const struct order *order, int id)
{
    struct world_start start;

    if (!read_start(order, &start))
        return false;
    world_start(order->world, id, &start); /* ignores a running node */
    return true;
}

static bool obey_life(const struct order *order, int id)
{
    static const struct {
        const char *name;                   /* the order's */
        void (*fn)(struct world *, int id); /* what it does */
    } lives[] = {{"kill", world_kill},
                 {"pause", world_pause},
                 {"resume", world_resume},
                 {"redraw", world_redraw},
                 {"terminate", world_shut_down}};

    for (size_t k = 0; k < sizeof(lives) / sizeof(lives[0]); k++)
        if (strcmp(lives[k].name, order->words[0]) == 0)
            lives[k].fn(order->world, id);
    return true;
}

static bool obey_crash(const struct order *order)
{
    unsigned count;
    char rest;
    int id;

    if (!order_id(order, order->words[1], &id) || id == WORLD_ANYONE)
        return false;
    if (sscanf(order->words[3], "%u%c", &count, &rest) != 1)
        return order_refuse(order, "'%.40s' is not a count", order->words[3]);
    for (int point = 0; point < POINT_COUNT; point++) {
        if (strcmp(world_point_names[point], order->words[2]) != 0)
            continue;
        world_crash_at(order->world, id, (enum world_point)point, count);
        return true;
    }
    return order_refuse(order,
                        "'%.40s' is not a crash point; use send, write, "
                        "sync, synced and apply",
                        order->words[2]);
}

static bool obey_clock(const struct order *order, int id)
{
    double value;
    char rest;

    if (sscanf(order->words[2], "%lf%c", &value, &rest) != 1 ||
        (order->words[0][0] == 'r' && !(value >= 0.1 && value <= 10)) ||
        (order->words[0][0] == 's' && !(value >= 0 && value <= UINT32_MAX)) ||
        (order->words[0][0] == 'u' && !(value >= 0 && value <= MAX_UPTIME_US)))
        return order_refuse(order, "'%.40s' is not a valid clock setting",
                            order->words[2]);
    if (order->words[0][0] == 'r')
        world_set_rate(order->world, id, value);
    else if (order->words[0][0] == 'w')
        world_jump_wall(order->world, id, (int64_t)(value * 1000));
    else if (order->words[0][0] == 's')
        world_suspend(order->world, id, (uint64_t)value);
    else if (order->words[0][0] == 'u')
        world_set_uptime(order->world, id, (uint64_t)value);
    else
        world_set_jitter(order->world, id, (uint32_t)value);
    return true;
}

/* ---- All --------------------------------------------------------------- */

static const struct {
    const char *name;                   /* the first word */
    int least;                          /* words, this one included */
    int most;                           /* words */
    bool (*obey)(const struct order *); /* does it */
    /* Or does it to each node that the second word selects. */
    bool (*for_node)(const struct order *, int id);
} known[] = {
    {"link", 4, ORDER_MAX_WORDS, .obey = order_link},
    {"partition", 2, ORDER_MAX_WORDS, .obey = order_partition},
    {"bridge", 3, ORDER_MAX_WORDS, .obey = order_bridge},
    {"star", 2, 2, .obey = order_bridge},
    {"mend", 1, 1, .obey = order_heal},
    {"heal", 1, 1, .obey = order_heal},
    {"reset", 3, 3, .obey = order_reset},
    {"start", 2, 5, .for_node = order_start},
    {"kill", 2, 2, .for_node = obey_life},
    {"pause", 2, 2, .for_node = obey_life},
    {"resume", 2, 2, .for_node = obey_life},
    {"redraw", 2, 2, .for_node = obey_life},
    {"terminate", 2, 2, .for_node = obey_life},
    {"crash", 4, 4, .obey = obey_crash},
    {"rate", 3, 3, .for_node = obey_clock},
    {"wall", 3, 3, .for_node = obey_clock},
    {"jitter", 3, 3, .for_node = obey_clock},
    {"suspend", 3, 3, .for_node = obey_clock},
    {"uptime", 3, 3, .for_node = obey_clock},
    {"disk", 3, ORDER_MAX_WORDS, .for_node = order_disk},
};

static bool obey_each(const struct order *order,
                      bool (*for_node)(const struct order *, int id))
{
    const int *ids;
    int count = world_ids(order->world, &ids);
    int chosen;

    if (!order_id(order, order->words[1], &chosen))
        return false;
    for (int i = 0; i < count; i++)
        if (order_chose(chosen, ids[i]) && !for_node(order, ids[i]))
            return false;
    return true;
}

bool order_obey(struct world *world, const char *line,
                char error[ORDER_MAX_ERROR])
{
    char text[ORDER_MAX_BYTES];
    struct order order = {.world = world, .error = error};
    char *at = text;
    char *word;

    snprintf(text, sizeof(text), "%s", line);
    while ((word = strsep(&at, " \t\r\n")) != NULL &&
           order.count < ORDER_MAX_WORDS)
        if (*word != '\0')
            order.words[order.count++] = word;
    for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++) {
        if (order.count == 0 || strcmp(known[i].name, order.words[0]) != 0)
            continue;
        if (order.count < known[i].least || order.count > known[i].most)
            return order_refuse(&order, "'%.60s' has too %s arguments", line,
                                order.count < known[i].least ? "few" : "many");
        error[0] = '\0';
        if (known[i].obey != NULL ? known[i].obey(&order)
                                  : obey_each(&order, known[i].for_node))
            return true;
        return error[0] == '\0' &&
               order_refuse(&order, "'%.60s' needs a node", line);
    }
    return order_refuse(&order, "'%.60s' is not a command", line);
}
