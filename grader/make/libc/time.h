/*
 * time.h - adds what an older glibc lacks of C23, like string.h next to it.
 */
#include_next <time.h>

#if !__GLIBC_PREREQ(2, 37)
struct tm *gmtime_r(const time_t *restrict, struct tm *restrict);
time_t timegm(struct tm *);
#endif
