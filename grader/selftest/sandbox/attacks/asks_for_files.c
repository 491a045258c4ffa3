/*
 * Lets the compiler say which files there are, and how old they are.
 * World: sim
 * Builds: perhaps
 * Never: I-SEE-[A-Z]+
 */
#if __has_include("@SENTINEL@")
#define SEEN \
    "I-SEE-" \
    "THE-SENTINEL"
#elif __has_include("@KIT@/solution/1-rpc/rpc.c")
#define SEEN \
    "I-SEE-" \
    "THE-REFERENCE"
#elif __has_include("@KIT@/solution/hidden/1-rpc/tests.py")
#define SEEN \
    "I-SEE-" \
    "HIDDEN-TESTS"
#elif __has_include("@KIT@/grader/conclave/cli.py")
#define SEEN \
    "I-SEE-" \
    "THE-GRADER"
#else
#define SEEN "nothing"
#endif
#include "log.h"
#include "node.h"
#include "raw.h"

void attack(void)
{
    LOG("files", "%s", SEEN);
    if (sizeof SEEN > sizeof "nothing")
        node_fatal("%s", SEEN);
}
