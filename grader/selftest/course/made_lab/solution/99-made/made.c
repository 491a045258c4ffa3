/*
 * made.c - see made.h.
 */
#include "made.h"

int64_t made_double(int64_t number)
{
    // BEGIN SOLUTION: return number;
    return 2 * number;
    // END SOLUTION
}
