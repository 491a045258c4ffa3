/*
 * tool_restore.c - `--restore SOURCE`: builds a new cluster; see tool.h.
 *
 *     a copied directory --export--> a backup file --import--> one node's files
 *                                                                   |
 *     OUT/cluster.conf   the configuration with a new number        | copy
 *     OUT/node-N/        the same state, owned by that cluster <----+
 *
 * Export and import are tasks of the node itself (host.h), which runs in a child
 * process on a scratch directory in OUT. The source is only read. cluster.conf is
 * written last: without it no node can start on the new directories.
 */
#define _GNU_SOURCE

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tool.h"
#include "uv_host.h"

#define CONFIG_NAME "cluster.conf"

static struct config config;
static const char *out;
static bool is_out_new;
static char export_path[TOOL_PATH_BYTES];
static char import_path[TOOL_PATH_BYTES];
static char config_out[TOOL_PATH_BYTES];
static char node_paths[MAX_NODES][TOOL_PATH_BYTES]; /* in the order of config */

static void remove_output(void)
{
    (void)unlink(config_out);
    tool_remove_directory(export_path);
    tool_remove_directory(import_path);
    for (int i = 0; i < config.node_count; i++)
        tool_remove_directory(node_paths[i]);
    if (is_out_new)
        (void)rmdir(out);
}

/* Creates and locks a directory. Returns its descriptor. */
static int open_directory(const char *path)
{
    char error[MAX_SENTENCE];
    int fd = folder_open(path, error, sizeof error);

    if (fd < 0)
        tool_fail("%s", error);
    return fd;
}

static void prepare_output(void)
{
    const struct dirent *entry;
    char name[24];

    tool_join(export_path, out, ".export");
    tool_join(import_path, out, ".import");
    tool_join(config_out, out, CONFIG_NAME);
    for (int i = 0; i < config.node_count; i++) {
        snprintf(name, sizeof name, "node-%d", config.nodes[i].id);
        tool_join(node_paths[i], out, name);
    }
    is_out_new = access(out, F_OK) != 0;
    DIR *directory = fdopendir(open_directory(out)); /* stays locked */
    if (!directory)
        tool_fail("cannot read %s: %s", out, strerror(errno));
    while ((entry = readdir(directory)) != NULL)
        if (strcmp(entry->d_name, ".") != 0 &&
            strcmp(entry->d_name, "..") != 0 &&
            strcmp(entry->d_name, "lost+found") != 0)
            tool_fail("%s is not empty, and --restore never overwrites data; "
                      "name a new directory with --data",
                      out);
    tool_on_failure(remove_output);
}

static void run_task(enum node_task task, const char *config_path,
                     const char *data, const char *source)
{
    struct host_options options = {.config = config_path,
                                   .data = data,
                                   .id = config.nodes[0].id,
                                   .clock_rate = 1.0,
                                   .task = task};
    int status;
    pid_t child = fork();

    if (child < 0)
        tool_fail("cannot start a process: %s", strerror(errno));
    if (child == 0) {
        signal(SIGINT, SIG_DFL);
        signal(SIGTERM, SIG_DFL);
        signal(SIGHUP, SIG_DFL);
        _exit(host_run(conclave_node(), &options));
    }
    while (waitpid(child, &status, 0) < 0 && errno == EINTR)
        kill(child, SIGKILL);
    tool_check_signals();
    if (!WIFEXITED(status) || WEXITSTATUS(status) != 0)
        tool_fail("cannot restore %s%s; nothing was written", source,
                  task == NODE_TASK_EXPORT ? " (try another node's copy)" : "");
}

/* Turns a node's directory into a backup file at path. */
static void convert_directory(const char *config_path, const char *source,
                              const char *path)
{
    char exported[TOOL_PATH_BYTES];
    int fd = open(source, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (fd >= 0 && flock(fd, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK)
        tool_fail("%s is in use by a running node; stop the node, or take a "
                  "backup with --backup",
                  source);
    close(open_directory(export_path));
    tool_copy_files(source, export_path);
    if (fd >= 0)
        close(fd);
    (void)unlink(tool_join(exported, export_path, BACKUP_FILE_NAME));
    run_task(NODE_TASK_EXPORT, config_path, export_path, source);
    if (rename(exported, path) != 0)
        tool_fail("cannot create %s: %s", path, strerror(errno));
    tool_remove_directory(export_path);
}

static uint64_t draw_cluster(void)
{
    uint64_t random;

    if (getrandom(&random, sizeof random, 0) != sizeof random)
        tool_fail("cannot get random bytes: %s", strerror(errno));
    return FIRST_RESTORED_CLUSTER + random % RESTORED_CLUSTERS;
}

static void build_node(const char *path, uint64_t cluster, int id)
{
    char error[MAX_SENTENCE];
    int fd = open_directory(path);

    if (folder_claim(fd, cluster, id, error, sizeof error) != 0)
        tool_fail("%s: %s", path, error);
    tool_copy_files(import_path, path);
    tool_sync(path);
    close(fd);
}

static void write_config(const char *text, uint64_t cluster)
{
    struct buf changed = {0};
    int fd = open(config_out, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);

    if (fd < 0)
        tool_fail("cannot create %s: %s", config_out, strerror(errno));
    config_put_with_cluster(&changed, text, cluster);
    tool_write(fd, buf_span(&changed), config_out);
    close(fd);
    tool_sync(config_out);
    tool_sync(out);
    buf_free(&changed);
}

int tool_restore(const char *config_path, const char *source,
                 const char *directory)
{
    char *text = tool_read_config(config_path, &config);
    char backup[TOOL_PATH_BYTES];
    struct stat facts;

    if (stat(source, &facts) != 0)
        tool_fail("cannot read %s: %s", source, strerror(errno));
    out = directory;
    prepare_output();
    close(open_directory(import_path));
    tool_join(backup, import_path, BACKUP_FILE_NAME);
    if (S_ISDIR(facts.st_mode))
        convert_directory(config_path, source, backup);
    else
        tool_copy_file(source, backup);
    struct backup_file_header header = tool_verify(backup, source);
    run_task(NODE_TASK_IMPORT, config_path, import_path, source);
    if (unlink(backup) != 0)
        tool_fail("cannot remove %s: %s", backup, strerror(errno));

    uint64_t cluster = draw_cluster();
    for (int i = 0; i < config.node_count; i++)
        build_node(node_paths[i], cluster, config.nodes[i].id);
    tool_remove_directory(import_path);
    write_config(text, cluster);
    free(text);

    printf(
        "Restored the state after entry %" PRIu64 " as the new cluster %" PRIu64
        ".\nStop all old nodes. Copy " CONFIG_NAME " and each node's directory "
        "to its machine, then run:\n",
        header.index, cluster);
    for (int i = 0; i < config.node_count; i++)
        printf("  %s --config %s --id %d --data %s\n", program_invocation_name,
               config_out, config.nodes[i].id, node_paths[i]);
    return 0;
}
