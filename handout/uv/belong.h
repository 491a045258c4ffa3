/*
 * belong.h - who belongs to the cluster: what a node tells of itself in the
 * preface of each stream, and whom its peers refuse.
 *
 * Three mistakes lose acknowledged writes without a word: nodes whose
 * configurations name other voters, two processes that run as one node, and a data
 * folder that is an old copy. Each node tells in its prefaces with which voters
 * its folder began, the folder's own number, and how often it was started; whoever
 * does not fit is told so, and ends with a sentence.
 *
 * The last three fields of a preface (docs/protocol.md):
 *
 *     starts  1 plus the sender's earlier accepted starts (conclave_accept_start). Graded
 *             nodes and kits before 1.19 count every start
 *     folder  the random number of the sender's data directory
 *     voters  bit 1 << id for each voter at the directory's first use; 0 if the sender was
 *             not one of them
 *
 * Kits before 1.2 use all eight bytes for starts, so folder and voters are 0.
 *
 * A denial is the refusing node's preface with the magic "CNCLDENY", and a reason in place
 * of starts. The stream is closed after it.
 *
 *     1  The peer began with other voters. It exits unless it is settled: it has run for an
 *        election timeout, and has applied an entry or a majority has agreed with it.
 *        From another group: the configuration lacks the peer, or has it in the wrong
 *        group. It logs that, and keeps dialling.
 *        With another cluster number, sent only if both have a folder: the peer exits if it
 *        has found no node of its own cluster, and the voters that have not refused it
 *        are no majority.
 *     2  The peer has a new folder, but the process with the known one still runs. It exits
 *        unless this start is accepted.
 *     3  The peer is an old copy: it has the known folder, but lower starts. It exits.
 *
 * The host keeps six one-line files in the data directory, and creates the missing ones.
 * The grader's and the demo's nodes omit .start, .folder and .voters.
 *
 *     .incarnation  the number of starts. A second number, if present, counts those that
 *                   were not accepted
 *     .start        see conclave_start.h
 *     .folder       the directory's number
 *     .voters       the first voters, and whether the node is settled: "1 2 3 settled"
 *     .owner        "cluster 7 node 2"
 *     .settings     what decides the effect of entries: "sessions_max 10000 group 1"
 *
 * A node that says nothing (an older one, or one that a grader starts) is let in as
 * ever.
 */
#ifndef CONCLAVE_UV_BELONG_H
#define CONCLAVE_UV_BELONG_H

#include <stdint.h>

#include "conn.h"
#include "preface.h"

#define MAX_SENTENCE 512 /* bytes of an error's sentence, with its NUL */

struct host;
struct peer;
struct stream;

/* What a node knows of those that dial it as one peer. */
struct known {
    uint32_t folder;     /* number of its data folder; 0: it has told none */
    uint32_t starts;     /* of that folder */
    bool is_agreed;      /* it has dialled, and began with the same voters */
    bool is_foreign;     /* it last answered as a node of another cluster */
    uint64_t doubted_ms; /* when it came with another folder; 0: never */
    uint64_t proven_ms;  /* when the known one came again; 0: it has not */
    bool is_denying;     /* its denial has been logged */
};

/* Begins to watch whether this node agrees with a majority. */
void belong_start(struct host *host);

/*
 * Records that the cluster has accepted this start: a Raft node has applied an entry,
 * node-election has a leader, or a peer has answered any other node. Later prefaces count
 * only such starts. Otherwise, an old copy that is refused often enough would seem newer
 * than the node's real directory.
 */
void conclave_accept_start(struct host *host);

/* The door's function: see host.h. */
uint32_t belong_first_voters(struct host *host, uint32_t voters);

/* What this node tells a peer, or refuses one with. */
struct preface belong_preface(const struct host *host, int to);

/*
 * Whether the sender of a preface may come in as a peer; NULL is one that the
 * configuration does not have. If not, *why is what the dialler is to be told, or
 * DENIED_NOT: then it may come again.
 */
bool belong_admits(struct host *host, struct peer *peer,
                   const struct preface *preface, enum denial *why);

/* Tells a dialler why it is not let in. */
void belong_deny(struct host *host, struct conn *conn, int to, enum denial why);

/*
 * Looks at the first bytes that come back on a stream that this node has dialled.
 * True: they are a denial, or may become one, and are dealt with. This may end the
 * process.
 */
bool belong_takes(struct stream *stream, const uint8_t *data, size_t len);

#endif
