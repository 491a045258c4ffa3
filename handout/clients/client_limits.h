/*
 * client_limits.h - what clients can make a node hold, and what becomes of one
 * that would pass a limit.
 *
 *     what                               then
 *     ---------------------------------  --------------------------------------
 *     requests under way, waiting bytes  the node reads no more of it for now
 *     bytes sent and not read            no request of it is begun for now
 *     one request, one answer            it is refused
 *     all clients together               the one that holds most is closed
 */
#ifndef CONCLAVE_CLIENT_LIMITS_H
#define CONCLAVE_CLIENT_LIMITS_H

#define MAX_COMMANDS        256  /* of a port */
#define MAX_CLIENT_PIPELINE 1024 /* unanswered requests of a connection */
#define MAX_CLIENT_BATCH    1024 /* requests given to a command at once */
#define MAX_CLIENT_RUNNING  4096 /* requests under way on the node */

/* A large one waits while those under way on the node came as so many bytes: else
 * small ones would wait for all of them at the disk. */
#define MAX_CLIENT_RUNNING_BYTES (1u << 20)
#define SMALL_CLIENT_BYTES       (16u << 10)

#define MAX_CLIENT_INPUT_BYTES   (4u << 20)   /* of requests under way */
#define MAX_CLIENT_WAITING_BYTES (256u << 10) /* of those that come behind */
#define MAX_CLIENT_ANSWER_BYTES  (8u << 20)   /* of one answer */
#define MAX_CLIENT_PIECE_BYTES \
    (256u << 10)                       /* answers made at once, unless a
                                                single one is larger */
#define MAX_CLIENTS_BYTES (256u << 20) /* of all clients together */

/* How long a request is retried, and how long an abandonable one (client.h) may
 * still wait after its client has stopped sending. */
#define CLIENT_DEADLINE_MS 10000

#endif
