/*
 * fork_server.c - see fork_server.h. The fork server forks by clone(CLONE_PARENT): whom it makes
 * is a child of the world's process, which waits for it.
 */
#define _GNU_SOURCE

#include "fork_server.h"

#include <errno.h>
#include <execinfo.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "../../net/alloc.h"

#define MAX_CELLS (2 * MAX_NODES)
#define PAGES     ((size_t)65536) /* a multiple of every page's size */
#define PAUSE_US  50000           /* between two tries to fork */
#define MAX_TRIES 1200            /* a minute of them */
#define STRIDE    ((sizeof(struct cell) + PAGES - 1) & ~(PAGES - 1))

static char *cells;             /* MAX_CELLS, each STRIDE long */
static bool is_used[MAX_CELLS]; /* by number */
static int to_server = -1;      /* orders go there, and answers come */
static pid_t owner;             /* whose fork server it is */
static pid_t server;            /* its process */

static pid_t fork_sibling(void)
{
    return (pid_t)syscall(SYS_clone, CLONE_PARENT | SIGCHLD, 0, 0, 0, 0);
}

static pid_t try_often(pid_t (*make)(void))
{
    pid_t pid = make();

    for (int i = 0; i < MAX_TRIES && pid < 0 && errno == EAGAIN; i++) {
        usleep(PAUSE_US);
        pid = make();
    }
    return pid;
}

pid_t fork_patiently(void)
{
    return try_often(fork);
}

static struct cell *cell_at(int number)
{
    return (struct cell *)(void *)(cells + (size_t)number * STRIDE);
}

/* The process of a node: it sees its own cell and no other's. */
[[noreturn]]
static void be_node(int number)
{
    char *own = cells + (size_t)number * STRIDE;

    if (number > 0)
        munmap(cells, (size_t)(own - cells));
    if (number + 1 < MAX_CELLS)
        munmap(own + STRIDE, (size_t)(MAX_CELLS - 1 - number) * STRIDE);
    process_run(cell_at(number));
}

[[noreturn]]
static void be_server(int orders)
{
    void *frame;
    int number;

    prctl(PR_SET_PDEATHSIG, SIGKILL);
    backtrace(&frame, 1); /* loads a library once, instead of in every node */
    dup2(STDERR_FILENO, STDOUT_FILENO); /* what nodes print */
    while (read(orders, &number, sizeof(number)) == sizeof(number)) {
        long pid = try_often(fork_sibling);

        if (pid == 0)
            be_node(number);
        if (pid < 0)
            pid = -errno;
        if (write(orders, &pid, sizeof(pid)) != sizeof(pid))
            break;
    }
    _exit(0);
}

void fork_server_begin(char **words, int count)
{
    int ends[2];
    pid_t pid = -1;

    cells = mmap(NULL, MAX_CELLS * STRIDE, PROT_READ | PROT_WRITE,
                 MAP_SHARED | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    memset(is_used, 0, sizeof(is_used));
    if (cells != MAP_FAILED &&
        socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) == 0)
        pid = fork_patiently();
    if (pid < 0)
        alloc_refused("cannot create a process for the nodes");
    if (pid == 0) {
        close(ends[0]);
        for (int i = 0; i < count; i++)
            memset(words[i], 0, strlen(words[i]));
        be_server(ends[1]);
    }
    close(ends[1]);
    to_server = ends[0];
    owner = getpid();
    server = pid;
}

void fork_server_end(void)
{
    if (!fork_server_is_here())
        return;
    close(to_server); /* it ends when there is nobody to read from */
    waitpid(server, NULL, 0);
}

bool fork_server_is_here(void)
{
    return owner == getpid();
}

struct cell *fork_server_cell(int *number)
{
    for (int i = 0; i < MAX_CELLS; i++) {
        if (is_used[i])
            continue;
        is_used[i] = true;
        *number = i;
        return cell_at(i);
    }
    fprintf(stderr, "sim: more than %d nodes at once\n", MAX_CELLS);
    abort();
}

void fork_server_give_back(int number)
{
    /* Pages that are given back are zero when they are touched again. */
    if (madvise(cell_at(number), STRIDE, MADV_REMOVE) != 0)
        memset(cell_at(number), 0, STRIDE);
    is_used[number] = false;
}

pid_t fork_server_fork(int number)
{
    long pid = -1;

    if (write(to_server, &number, sizeof(number)) != sizeof(number) ||
        read(to_server, &pid, sizeof(pid)) != sizeof(pid))
        return -1;
    if (pid < 0)
        errno = (int)-pid;
    return pid < 0 ? -1 : (pid_t)pid;
}
