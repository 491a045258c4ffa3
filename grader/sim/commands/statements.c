/*
 * statements.c - the probe that `make coverage` puts before each statement of the
 * reference solution (grader/conclave/bugs/coverage.py).
 *
 * The probe sets one byte of the file PROGRAM.statements, where PROGRAM is this
 * copy of the simulator. The file is mapped, so the marks of all runs and child
 * processes add up, and survive a crash. Without the file, the probe does nothing.
 */
#define _GNU_SOURCE

#include <fcntl.h>
#include <limits.h>
#include <stdint.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#define SUFFIX ".statements"

/* Nodes declare it themselves; no code of the simulator calls it. */
void sim_statement_ran(unsigned number);

static uint8_t *marks;
static size_t mark_count;

static void map_marks(void)
{
    char path[PATH_MAX];
    struct stat status;
    ssize_t len = readlink("/proc/self/exe", path,
                           sizeof(path) - sizeof(SUFFIX));

    if (len < 0)
        return;
    memcpy(path + len, SUFFIX, sizeof(SUFFIX));
    int file = open(path, O_RDWR);
    if (file < 0)
        return;
    if (fstat(file, &status) == 0) {
        marks = mmap(NULL, (size_t)status.st_size, PROT_READ | PROT_WRITE,
                     MAP_SHARED, file, 0);
        mark_count = marks == MAP_FAILED ? 0 : (size_t)status.st_size;
    }
    close(file);
}

void sim_statement_ran(unsigned number)
{
    static bool has_tried;

    if (!has_tried) {
        has_tried = true;
        map_marks();
    }
    if (number < mark_count)
        marks[number] = 1;
}
