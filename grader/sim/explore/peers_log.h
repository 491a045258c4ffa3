/*
 * peers_log.h - Raft logs as the test's peers hold them, and their bytes.
 *
 * An entry's bytes follow from its number, so a log is a small value.
 */
#ifndef CONCLAVE_SIM_PEERS_LOG_H
#define CONCLAVE_SIM_PEERS_LOG_H

#include <stddef.h>
#include <stdint.h>

#define LOG_MAX_ENTRIES  120
#define LOG_MAX_TEXT     120        /* longer logs are abbreviated */
#define ENTRY_MAX_BYTES  800        /* of a client's command */
#define ENTRY_UNREADABLE UINT32_MAX /* a command that the test never made */
#define BLOB_MAX_BYTES   32768

struct entry {
    uint64_t term;
    uint32_t command; /* its number; 0: a no-op, or a configuration */
    uint32_t voters;  /* of a configuration, a bit per id; otherwise 0 */
};

struct log {
    uint32_t count;
    struct entry at[LOG_MAX_ENTRIES + 1]; /* by index; at[0] is all zero */
};

/* A message or a state while it is encoded. Set len to 0 first. */
struct blob {
    size_t len;
    uint8_t data[BLOB_MAX_BYTES];
};

/* Returned by value, so that a call can be an argument of printf. */
struct log_text {
    char text[LOG_MAX_TEXT];
};

static inline uint64_t min_u64(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static inline uint64_t max_u64(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

/* Appends bytes, or a little-endian integer of `size` bytes. */
void blob_add(struct blob *out, const void *data, size_t len);
void blob_put(struct blob *out, uint64_t value, size_t size);

bool entry_equal(struct entry a, struct entry b);

/* Appends an entry's length and bytes. A command has at least command_bytes. */
void entry_encode(struct blob *out, struct entry entry, uint32_t command_bytes);

/* The entry with these bytes, of which at most max_len were available. */
struct entry entry_decode(uint64_t term, const uint8_t *data, size_t len,
                          size_t max_len, uint32_t command_bytes);

/* Makes `to` the first `count` entries of `from`. */
void log_copy(struct log *to, const struct log *from, uint32_t count);

/* The length of the longest common prefix. */
uint32_t log_common(const struct log *a, const struct log *b);

/* Whether a log that ends with this index and term is at least as up to date as
 * the first `count` entries of another (Raft paper, section 5.4.1). */
bool log_is_up_to_date(uint64_t index, uint64_t term, const struct log *other,
                       uint32_t count);

/* The latest configuration, or `first` if the log has none. */
uint32_t log_voters(const struct log *log, uint32_t first);

/* The terms of the entries after `base` up to `last`: "[1 1 3]". */
struct log_text log_text(const struct log *log, uint32_t base, uint32_t last);

/* A set of nodes: "1, 2, 4". */
struct log_text nodes_text(uint32_t nodes);

/* The ledger's snapshot after an entry (handout/apps/ledger/ledger.c). */
void log_snapshot(struct blob *out, const struct log *log, uint32_t index,
                  uint32_t command_bytes);

/* Whether a node reported this snapshot to its host (handout/raft/machine.c). */
bool snapshot_has_summary(const struct blob *snapshot, const void *summary,
                          size_t len);

#endif
