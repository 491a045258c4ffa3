/*
 * config_test.c - the cluster's configuration file (handout/runtime/config.c).
 */
#include "config.h"

#include <stdio.h>
#include <string.h>

#include "config_parser.h"
#include "outcome.h"
#include "selftest.h"

#define LONG  "012345678901234567890123456789012345678901234567890123456789"
#define NODE1 "node 1 listen=h:1 client=h:2\n"

static struct config config;
static char error[MAX_CONFIG_ERROR];

/* "" when the text is good, else the sentence. */
static const char *verdict(const char *text)
{
    error[0] = '\0';
    int outcome = config_parse(text, &config, error);

    CHECK(outcome == OK || outcome == BAD_BYTES);
    CHECK((outcome == OK) == (error[0] == '\0'));
    return error;
}

static void a_whole_file(void)
{
    CHECK_TEXT(verdict("node 1 listen=0.0.0.0:1 dial=a:1 client=[::]:2 "
                       "text=:::3\n"
                       "node 2 listen=0.0.0.0:1 dial=b:1 client=[::]:2 "
                       "text=:::3\n"),
               "");
    CHECK_TEXT(verdict("# a cluster of two\r\n"
                       "cluster 7\r\n"
                       "\n"
                       "  heartbeat_ms\t60   # a note\n"
                       "election_min_ms 160\n"
                       "election_max_ms 310\n"
                       "rpc_timeout_ms 30\n"
                       "store_sync_ms 0\n"
                       "serve_max 9\n"
                       "node 4 listen=h:41 dial=proxy:42 client=[::1]:43 "
                       "text=h:44\n"
                       "node 0 client=h:3 listen=h:1 log=1,1,3"),
               "");
    CHECK_INT(config.cluster, 7);
    CHECK_INT(config.heartbeat_ms, 60);
    CHECK_INT(config.election_min_ms, 160);
    CHECK_INT(config.election_max_ms, 310);
    CHECK_INT(config.rpc_timeout_ms, 30);
    CHECK_INT(config.store_sync_ms, 0);
    CHECK_INT(config.serve_max, 9);
    CHECK_INT(config.once_keep_ms, 60000); /* the file is silent */
    CHECK_INT(config.node_count, 2);
    CHECK_INT(config.nodes[0].id, 0); /* in the order of ids */
    CHECK_TEXT(config.nodes[0].dial, "h:1");
    CHECK_INT(config.nodes[0].log_count, 3);
    CHECK_INT(config.nodes[0].log[2], 3);

    const struct config_node *four = config_find(&config, 4);
    CHECK(four == &config.nodes[1]);
    CHECK_TEXT(four->listen, "h:41");
    CHECK_TEXT(four->dial, "proxy:42");
    CHECK_TEXT(four->client, "[::1]:43");
    CHECK_INT(four->log_count, 0);
    CHECK(config_find(&config, 3) == NULL);
}

static void equals_signs(void)
{
    CHECK_TEXT(verdict("cluster=9\nheartbeat_ms = 60\ndrain_ms =5\n"
                       "node 1 listen = h:1 client= h:2 spare\n"
                       "node 2 listen =h:3 client=h:4\n"),
               "");
    CHECK_INT(config.cluster, 9);
    CHECK_INT(config.heartbeat_ms, 60);
    CHECK_INT(config.drain_ms, 5);
    CHECK_TEXT(config.nodes[0].client, "h:2");
    CHECK_TEXT(config.nodes[1].listen, "h:3");
}

#define FOR_THE_STORE "pre_vote 1\npre_vote_store_only 1\n" NODE1

static void appended_pre_vote(void)
{
    CHECK_TEXT(verdict(FOR_THE_STORE), "");
    CHECK_INT(config.pre_vote_store_only, 1);
    CHECK_TEXT(verdict(FOR_THE_STORE "pre_vote = 1\n"), "");
    CHECK_INT(config.pre_vote, 1);
    CHECK_INT(config.pre_vote_store_only, 0);
    CHECK_TEXT(verdict(FOR_THE_STORE "pre_vote 0\n"), "");
    CHECK_INT(config.pre_vote, 0);
    CHECK_TEXT(verdict("pre_vote 1\npre_vote 0\n"),
               "configuration, line 2: pre_vote is set twice, here and on "
               "line 1; keep one");
}

static void another_cluster_number(void)
{
    struct buf out = {0};

    config_put_with_cluster(&out, "# cluster 1\n Cluster = 7 # old\n" NODE1, 8);
    put_u8(&out, 0);
    CHECK_TEXT((char *)out.data, "cluster 8\n# cluster 1\n" NODE1);
    buf_free(&out);
}

static void groups(void)
{
    CHECK_TEXT(verdict("node 1 listen=h:1 client=h:2\n"
                       "node 2 listen=h:3 client=h:4 group=2\n"
                       "node 3 listen=h:5 client=h:6 group=1\n"),
               "");
    CHECK_INT(config.nodes[1].group, 2);
    config_keep_group(&config, 3);
    CHECK_INT(config.node_count, 2);
    CHECK_INT(config.nodes[0].id, 1); /* it says nothing: group 1 */
    CHECK_INT(config.nodes[1].id, 3);
}

static void spares(void)
{
    CHECK_TEXT(verdict("node 1 listen=h:1 client=h:2\n"
                       "node 2 spare listen=h:3 client=h:4\n"),
               "");
    CHECK(!config.nodes[0].is_spare);
    CHECK(config.nodes[1].is_spare);
}

static void defaults(void)
{
    CHECK_TEXT(verdict(NODE1), "");
    CHECK_INT(config.heartbeat_ms, 50);
    CHECK_INT(config.election_min_ms, 150);
    CHECK_INT(config.election_max_ms, 300);
    CHECK_INT(config.rpc_timeout_ms, 40);
    CHECK_INT(config.clock_drift_percent, 10);
    CHECK_INT(config.store_sync_ms, 2);
    CHECK_INT(config.keepalive_ms, 1000);
    CHECK_INT(config.serve_max, 256);
    CHECK_INT(config.serve_rate, 0);
    CHECK_INT(config.once_max, 1024);
    CHECK_INT(config.drain_ms, 2000);
}

/* A bad file, and what its sentence must say. */
static const struct {
    const char *text; /* of the file */
    const char *says; /* the start of the sentence */
} bad[] = {
    {"", "configuration: no node is listed; add a line"},
    {NODE1 "heartbeat 50\n", "configuration, line 2: unknown key 'heartbeat'; "
                             "did you mean heartbeat_ms?"},
    {"election-max-ms 9\n", "configuration, line 1: unknown key "
                            "'election-max-ms'; did you mean election_max_ms?"},
    {"prevote: 1\n",
     "configuration, line 1: unknown key 'prevote:'; did you mean pre_vote?"},
    {"colour blue green\n",
     "configuration, line 1: unknown key 'colour'; see docs/"},
    {"node1 listen=h:1 client=h:2\n",
     "configuration, line 1: 'node1' needs a space"},
    {"; a note of mine\n", "configuration, line 1: comments start with '#'"},
    {"pre_vote 1 // on\n", "configuration, line 1: comments start with '#'"},
    {"cluster 7\ncluster=8\n",
     "configuration, line 2: cluster is set twice, here and on line 1"},
    {"node 1 listen h:1\n", "configuration, line 1: listen needs '=' before"},
    {"node 1 lsiten=h:1\n",
     "configuration, line 1: unknown key 'lsiten'; did you mean listen=?"},
    {NODE1 "text=h:3\n", "configuration, line 2: text= belongs on the line of"},
    {NODE1 "\n\nheartbeat_ms ten\n",
     "configuration, line 4: heartbeat_ms is 'ten'; give a number from 2 to "
     "3600000"},
    {"heartbeat_ms 0\n", "configuration, line 1: heartbeat_ms is '0';"},
    {"clock_drift_percent 51\n",
     "configuration, line 1: clock_drift_percent is '51'; give a number from 0 "
     "to 50"},
    {"heartbeat_ms\n", "configuration, line 1: heartbeat_ms has no value;"},
    {"heartbeat_ms 50 60\n",
     "configuration, line 1: unexpected '60': heartbeat_ms takes one number"},
    {"drain_ms 1\ndrain_ms 1\n", "configuration, line 2: drain_ms is set "
                                 "twice, here and on line 1; keep one"},
    {"cluster x\n", "configuration, line 1: cluster is 'x'; give a number"},
    {"node 1 listen=h:1 client=h:2\nnode 2 listen=h:3 client=h:4 group=2 "
     "spare\n",
     "configuration: every node of group 2 is a spare,"},
    {"node 1 group=0\n",
     "configuration, line 1: group=0: give a number from 1 to 16"},
    {"node x\n", "configuration, line 1: 'x' is not a node id;"},
    {"node\n", "configuration, line 1: '' is not a node id;"},
    {"node -1\n", "configuration, line 1: '-1' is not a node id;"},
    {"node 2147483648\n", "configuration, line 1: '2147483648' is not a"},
    {NODE1 NODE1, "configuration, line 2: node 1 is listed twice;"},
    {"node 1 listen=h:1\n",
     "configuration, line 1: node 1 has no address for clients; add "
     "client=host:port"},
    {"node 1 client=h:1\n",
     "configuration, line 1: node 1 has no address for peers; add "
     "listen=host:port"},
    {"node 1 listen=h client=h:2\n",
     "configuration, line 1: listen=h is not an address; write it as "
     "host:port"},
    {"node 1 listen=:1 client=h:2\n",
     "configuration, line 1: listen=:1 is not an address;"},
    {"node 1 listen=h:0 client=h:2\n",
     "configuration, line 1: listen=h:0 is not an address;"},
    {"node 1 listen=h:65536 client=h:2\n",
     "configuration, line 1: listen=h:65536 is not an address;"},
    {"node 1 listen=h:1 listen=h:2\n",
     "configuration, line 1: listen= is given twice; keep one"},
    {"node 1 listen=" LONG LONG LONG LONG LONG ":1\n",
     "configuration, line 1: listen= has 302 bytes; the limit is 271"},
    {"node 1 listen=h:1 client=h:2 announce=h\n",
     "configuration, line 1: announce=h is not an address;"},
    {"node 1 vacant listen=h:1\n",
     "configuration, line 1: node 1 has an address; remove 'vacant'"},
    {"node 1 vacant dial=h:1\n",
     "configuration, line 1: node 1 has an address; remove 'vacant'"},
    {"node 1 vacant client=h:1\n",
     "configuration, line 1: node 1 has an address; remove 'vacant'"},
    {"node 1 vacant text=h:1\n",
     "configuration, line 1: node 1 has an address; remove 'vacant'"},
    {"node 1 vacant announce=h:1\n",
     "configuration, line 1: node 1 has an address; remove 'vacant'"},
    {"node 1 vacant=1\n", "configuration, line 1: vacant takes no value"},
    {"node 1 vacnt\n",
     "configuration, line 1: unknown key 'vacnt'; did you mean vacant?"},
    {"node 1 at=h:1\n", "configuration, line 1: unknown key 'at';"},
    {"node 1 listen=h:1 client=h:2 log=1,3,2\n",
     "configuration, line 1: log= contains '2'; terms must"},
    {"node 1 listen=h:1 client=h:2 log=0\n",
     "configuration, line 1: log= contains '0';"},
    {"node 1 listen=h:1 client=h:2 log=1,,2\n",
     "configuration, line 1: log= contains '';"},
    {NODE1 "node 2 listen=h:3 client=h:1\n",
     "configuration: listen= of node 1 and client= of node 2 are both h:1;"},
    {NODE1 "node 2 listen=h:3 dial=h:1 client=h:4\n",
     "configuration: listen= of node 1 and dial= of node 2 are both h:1;"},
    {NODE1 "node 2 listen=h:3 client=h:4 text=h:2\n",
     "configuration: client= of node 1 and text= of node 2 are both h:2;"},
    {"node 1 listen=0.0.0.0:1 client=0.0.0.0:1\n",
     "configuration: listen= of node 1 and client= of node 1 are both"},
    {"node 1 listen=[::]:1 client=h:2\nnode 2 listen=[::]:1 client=h:3\n",
     "configuration: peers would dial both node 1 and node 2 at [::]:1; add "
     "dial="},
    {"node 1 listen=h:1 client=h:2 text=h\n",
     "configuration, line 1: text=h is not an address;"},
    {"node 1 listen=h:1 client=h:1\n",
     "configuration: listen= of node 1 and client= of node 1 are both h:1;"},
    {NODE1 "heartbeat_ms 76\n",
     "configuration: heartbeat_ms is 76, more than half of election_min_ms "
     "(150); "
     "lower it to 75 or raise election_min_ms to 152"},
    {NODE1 "election_max_ms 150\n",
     "configuration: election_min_ms is 150, but must be less than "
     "election_max_ms (150);"},
    {NODE1 "rpc_timeout_ms 50\n", "configuration: rpc_timeout_ms is 50, but "
                                  "must be less than heartbeat_ms (50); lower "
                                  "it to 40 or raise heartbeat_ms"},
    {NODE1 "pre_vote 1\nrpc_timeout_ms 101\n",
     "configuration: rpc_timeout_ms is 101, more than election_min_ms minus "
     "heartbeat_ms (100);"},
};

static void sentences(void)
{
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        const char *says = verdict(bad[i].text);
        if (strncmp(says, bad[i].says, strlen(bad[i].says)) != 0)
            CHECK_TEXT(says, bad[i].says);
    }
}

#define RUNNING "cluster 7\n" NODE1 "node 2 spare vacant\n"

static const char *reread(const char *text)
{
    static struct config fresh;

    return conclave_config_reread(text, false, &config, &fresh, error) == OK
               ? ""
               : error;
}

static void rereading(void)
{
    static const char *const refused[][2] = {
        {RUNNING "colour 1\n", ", line 4: unknown key"},
        {"# cluster 7\r\ncluster=8\r\n",
         ", line 2: the file must say 'cluster 7'"},
        {RUNNING "node 0 spare vacant\n", ", line 4: node 0 was not listed"},
        {"cluster 7\n" NODE1, "configuration: the line of node 2 is missing"},
        {"cluster 7\nnode 2 vacant\n",
         ", line 2: only the addresses of node 2 can change; keep 'spare'"},
        {"cluster 7\nnode 1 spare vacant\n", "remove 'spare'"},
        {"cluster 7\nnode 1 group=2 vacant\n", "keep group=1"},
        {"cluster 7\n" NODE1 "node 2 spare listen=h:1 client=h:4\n",
         ", line 2 and line 3: listen= of node 1"},
        {"cluster 7\n" NODE1 "node 2 spare listen=h:4 client=h:4\n",
         ", line 3: listen= of node 2"},
        {RUNNING "heartbeat_ms 76\n", ", line 4: heartbeat_ms is 76"},
        {RUNNING "election_max_ms 9\n", ", line 4: election_min_ms is 150"},
        {RUNNING "rpc_timeout_ms 50\n", ", line 4: rpc_timeout_ms is 50"},
        {RUNNING "pre_vote 1\nrpc_timeout_ms 101\n",
         ", line 5: rpc_timeout_ms"},
    };

    CHECK_TEXT(verdict(RUNNING), "");
    CHECK_TEXT(
        reread("node 2 spare listen=h:1 client=h:2\nnode 1 vacant\ncluster 7"),
        "");
    for (size_t i = 0; i < sizeof refused / sizeof refused[0]; i++)
        if (!strstr(reread(refused[i][0]), refused[i][1]))
            CHECK_TEXT(reread(refused[i][0]), refused[i][1]);
}

/* One byte changes, so an error names that byte's line, unless a comment hides it. */
static void rereading_corrupted_files(void)
{
    static const char likely[] = "\r #=:,03x\377";

    CHECK_TEXT(verdict(RUNNING), "");
    for (int i = 0; i < 3000; i++) {
        char text[] = RUNNING;
        char place[24];
        size_t at = selftest_random(sizeof text - 1);
        int line = 1;

        for (size_t before = 0; before < at; before++)
            if (text[before] == '\n')
                line++;
        text[at] = likely[selftest_random(sizeof likely - 1)];
        snprintf(place, sizeof place, "line %d:", line);
        const char *says = reread(text);
        if (says[0] && !strstr(says, place) && text[at] != '#')
            CHECK_TEXT(says, place);
    }
}

static void limits(void)
{
    char text[4096] = "";
    size_t used = 0;

    for (int i = 0; i < MAX_NODES; i++)
        used += (size_t)snprintf(text + used, sizeof text - used,
                                 "node %d listen=h:%d client=h:%d\n",
                                 MAX_NODES - 1 - i, i + 1, i + 1000);
    CHECK_TEXT(verdict(text), "");
    for (int i = 1; i < config.node_count; i++)
        CHECK(config.nodes[i - 1].id < config.nodes[i].id);
    snprintf(text + used, sizeof text - used, "node 16 listen=x:1\n");
    CHECK_TEXT(verdict(text), "configuration, line 17: '16' is not a node id; "
                              "write a number from 0 to 15 after 'node'");

    used = (size_t)snprintf(text, sizeof text,
                            "node 1 listen=h:1 client=h:2 log=1");
    for (int i = 1; i < MAX_SEEDED_ENTRIES; i++)
        used += (size_t)snprintf(text + used, sizeof text - used, ",%d", i);
    CHECK_TEXT(verdict(text), "");
    CHECK_INT(config.nodes[0].log_count, MAX_SEEDED_ENTRIES);
    snprintf(text + used, sizeof text - used, ",99");
    CHECK_TEXT(verdict(text),
               "configuration, line 1: log= has more than 64 terms; "
               "remove some");
}

static void stirred_bytes_do_no_harm(void)
{
    static const char whole[] =
        "cluster 7\nheartbeat_ms 60\n# note\nnode 1 listen=h:1 client=h:2 "
        "log=1,1\nnode 2 listen=h:3 dial=h:4 client=h:5\n";
    static const char likely[] = "\n\r #=:,0129x\377";
    char text[sizeof whole];

    for (int i = 0; i < 50000; i++) {
        memcpy(text, whole, sizeof whole);
        for (uint32_t k = selftest_random(4) + 1; k > 0; k--)
            text[selftest_random(sizeof text - 1)] =
                likely[selftest_random(sizeof likely - 1)];
        text[selftest_random(sizeof text)] = '\0';
        verdict(text);
    }
}

int main(void)
{
    TEST("a complete file is parsed", a_whole_file);
    TEST("key = value is accepted", equals_signs);
    TEST("an appended pre_vote replaces the kit's choice", appended_pre_vote);
    TEST("a restore changes only the cluster number", another_cluster_number);
    TEST("omitted keys have defaults", defaults);
    TEST("a node sees the nodes of its group", groups);
    TEST("a node can be marked as a spare", spares);
    TEST("each invalid setting has a specific error message", sentences);
    TEST("a second reading may change only addresses", rereading);
    TEST("a second reading names a corrupted line", rereading_corrupted_files);
    TEST("limits hold", limits);
    TEST("randomly corrupted input is handled safely",
         stirred_bytes_do_no_harm);
    return selftest_end();
}
