/*
 * follower_request.c - requests as lines of a schedule, and simpler versions of a
 * schedule. See follower.h.
 */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "follower.h"

#define MAX_TERM 999 /* in a schedule, before `terms N` is added */

/* Reads "1,1,3:124". Returns where the text continues, or NULL. */
static const char *parse_log(const char *at, struct log *log)
{
    log->count = 0;
    log->at[0] = (struct entry){0};
    while (*at >= '1' && *at <= '9' && log->count < LOG_MAX_ENTRIES / 2) {
        struct entry *entry = &log->at[++log->count];
        char *end;

        *entry = (struct entry){.term = strtoull(at, &end, 10)};
        if (entry->term < entry[-1].term)
            return NULL;
        at = end;
        if (*at == ':')
            while (*++at >= '1' && *at <= '0' + LAST_PEER)
                entry->voters |= 1u << (*at - '0');
        at += *at == ',';
    }
    return at;
}

bool request_parse(const char *line, struct request *r, struct log *log)
{
    char name[8];
    unsigned term;
    int used = 0;
    bool is_valid = false;

    *r = (struct request){0};
    sscanf(line, "%7s from=%u term=%u log=%n", name, &r->from, &term, &used);
    if (used == 0 || (line = parse_log(line + used, log)) == NULL)
        return false;
    r->term = term;
    used = 0;
    if (strcmp(name, "vote") == 0) {
        r->method = METHOD_VOTE;
        r->index = log->count;
        is_valid = true;
    } else if (strcmp(name, "append") == 0) {
        r->method = METHOD_APPEND;
        is_valid = sscanf(line, " prev=%u count=%u commit=%u%n", &r->index,
                          &r->count, &r->commit, &used) == 3 &&
                   (uint64_t)r->index + r->count <= log->count &&
                   r->commit <= log->count;
    } else if (strcmp(name, "install") == 0) {
        r->method = METHOD_SNAPSHOT;
        is_valid = sscanf(line, " last=%u chunk=%u of=%u%n", &r->index,
                          &r->chunk, &r->count, &used) == 3 &&
                   r->index > 0 && r->index <= log->count &&
                   r->chunk < r->count;
    }
    line += used;
    used = 0;
    sscanf(line, " budget=%u%n", &r->budget_ms, &used);
    return is_valid && line[used] == '\0' && r->from >= FIRST_PEER &&
           r->from <= LAST_PEER && term > 0 && term <= MAX_TERM &&
           log->at[log->count].term <= term;
}

void request_add(struct schedule *schedule, uint64_t at_us,
                 const struct request *r, const struct log *log)
{
    static const char *const names[] = {[METHOD_VOTE] = "vote",
                                        [METHOD_APPEND] = "append",
                                        [METHOD_SNAPSHOT] = "install"};
    char line[16 * LOG_MAX_ENTRIES];
    char *at = line + sprintf(line, "%s from=%u term=%u log=", names[r->method],
                              r->from, (unsigned)r->term);

    for (uint32_t index = 1; index <= log->count; index++) {
        at += sprintf(at, "%s%u%s", index > 1 ? "," : "",
                      (unsigned)log->at[index].term,
                      log->at[index].voters != 0 ? ":" : "");
        for (int id = NODE; id <= LAST_PEER; id++)
            if (log->at[index].voters >> id & 1)
                at += sprintf(at, "%d", id);
    }
    if (r->method == METHOD_APPEND)
        at += sprintf(at, " prev=%u count=%u commit=%u", r->index, r->count,
                      r->commit);
    if (r->method == METHOD_SNAPSHOT)
        at += sprintf(at, " last=%u chunk=%u of=%u", r->index, r->chunk,
                      r->count);
    if (r->budget_ms != 0)
        at += sprintf(at, " budget=%u", r->budget_ms);
    assert(at - line < ACTION_MAX_BYTES);
    schedule_add(schedule, at_us, "%s", line);
}

/* ---- Simplifying ------------------------------------------------------- */

/* Numbers the terms that occur 1, 2, 3 and so on. Returns whether any changes. */
static bool rank_terms(const struct schedule *schedule,
                       uint64_t ranks[MAX_TERM + 1])
{
    struct request request;
    struct log log;
    uint64_t count = 0;
    bool changes = false;

    for (size_t i = 0; i < schedule->count; i++) {
        if (!request_parse(schedule->actions[i].order, &request, &log))
            continue;
        ranks[request.term] = 1;
        for (uint32_t index = 1; index <= log.count; index++)
            ranks[log.at[index].term] = 1;
    }
    for (uint64_t term = 1; term <= MAX_TERM; term++) {
        if (ranks[term] != 0) {
            ranks[term] = ++count;
            changes |= count != term;
        }
    }
    return changes;
}

/* Removing one index from every log preserves Log Matching and Leader
 * Completeness. Returns false if the request cannot do without that entry. */
static bool remove_index(struct request *r, struct log *log, uint32_t index)
{
    if (log->at[index].voters != 0)
        return false;
    memmove(&log->at[index], &log->at[index + 1],
            (log->count-- - index) * sizeof(log->at[0]));
    if (r->method == METHOD_APPEND)
        r->count -= r->index < index && index <= r->index + r->count;
    r->index -= index <= r->index;
    r->commit -= index <= r->commit;
    return r->method != METHOD_SNAPSHOT || r->index > 0;
}

/* Attempt 0 renumbers the terms. Attempt N removes index N. */
bool peers_simplify(const struct schedule *from, int attempt,
                    struct schedule *to)
{
    uint64_t ranks[MAX_TERM + 1] = {0};
    bool changes = attempt == 0 && rank_terms(from, ranks);
    bool is_possible = true;

    for (size_t i = 0; i < from->count; i++) {
        const struct action *action = &from->actions[i];
        struct request request;
        struct log log;

        if (!request_parse(action->order, &request, &log)) {
            schedule_add(to, action->at_us, "%s", action->order);
            continue;
        }
        if (attempt == 0) {
            request.term = ranks[request.term];
            for (uint32_t index = 1; index <= log.count; index++)
                log.at[index].term = ranks[log.at[index].term];
        } else if ((uint32_t)attempt <= log.count) {
            is_possible &= remove_index(&request, &log, (uint32_t)attempt);
            changes = true;
        }
        request_add(to, action->at_us, &request, &log);
    }
    if (!changes || !is_possible)
        schedule_free(to);
    return changes && is_possible;
}
