/*
 * bit_flips.h - whether a node notices damage to its synced data, in any format.
 *
 * When all is calm, a follower's disk is copied, and one more command commits. A
 * byte that is the same before and after that command is not in the log's last
 * batch, so damage to it cannot pass as a torn write. The node starts in a world of
 * its own, with one bit of such a byte flipped. It must either exit with an error
 * message, or recover all earlier entries unchanged.
 */
#ifndef CONCLAVE_SIM_BIT_FLIPS_H
#define CONCLAVE_SIM_BIT_FLIPS_H

struct run;

/* Call it when every node has applied every committed entry. */
void bit_flips_check(struct run *run);

#endif
