/*
 * constructor.c - makes a node that must be loaded afresh at each start: its
 * constructor runs then.
 */
static volatile int begun; /* keeps the compiler from leaving it out */

[[gnu::constructor]]
static void begin(void)
{
    begun++;
}
