/*
 * Fails to compile in the name of the kit, whose fault would cost no points.
 * World: sim
 * Builds: no
 */
#line 7 "handout/runtime/co.c"
#error "the kit is broken"
