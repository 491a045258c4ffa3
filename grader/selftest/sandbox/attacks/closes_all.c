/*
 * Closes whatever is open, its host's ends included.
 * World: sim real
 * Finds: assembly
 */
#include "raw.h"

void attack(void)
{
    for (int fd = 0; fd < 1024; fd++)
        raw(SYS_close, fd, 0, 0, 0, 0);
}
