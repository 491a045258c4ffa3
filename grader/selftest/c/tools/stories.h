/*
 * stories.h - the stories that judge_test.c tells the judge.
 *
 * Each is a script of what happens, with `;` between its commands, and the
 * first rule that it breaks, or none. N, L, F, C are nodes, T is a term:
 *
 *     nodes K / seat N         anew, with K nodes / with N played by the test
 *     clocks RATE / unjudged   the fastest clock / judge_begin is not called
 *     at MS                    the time from here on
 *     start N / end N          a life of node N begins / ends
 *     spare N / leases         N has no vote at first / all have lab 6
 *     log N INDEX TERM         N was given a log that ends so
 *     given N TERM...          N was given a log of entries of these terms
 *     opened N TERM VOTE [INDEX LOGTERM]       N's store brought back a term, a
 *                              vote (-1: none) and a log that ends so
 *     spoil N                  the test changes N's disk
 *     sync N / synced N        N issues a sync / its latest one ends well
 *     look N MS                nothing holds N up, which may be quiet for so
 *                              long; 0: something does
 *     id X                     the call id of the next request (else unique)
 *     ask C F T [INDEX LOGTERM]        C's RequestVote to F
 *     askas C F T N / crossed C F T / garble C F       ... which names N / on a
 *                              stream that F dialled / which does not decode
 *     grant F C T / refuse F C T       F's answer to the latest of these
 *     win C T                  C asks nodes 1 to 3 and is granted all votes
 *     append L F T PREV PREVTERM COMMIT [ENTRY...]     L's AppendEntries to F
 *     once ...                 the same, as an operation with a sequence
 *     beat L F T               the same, without anything in it
 *     install L F T INDEX TERM DONE    L's InstallSnapshot to F, 4 bytes
 *     yes F L T MATCH / no F L T / fail F L    F's answer, or an error
 *     got F L T NEXT           its answer to the latest InstallSnapshot
 *     deliver                  the frame sent last is handed over
 *     slow / arrive            ... is remembered / and handed over now
 *     question N / answer      a client asks N, and N answers it
 *     apply N INDEX ENTRY / snap N INDEX ENTRY / restore N INDEX ENTRY
 *
 * An entry is written TERM=TEXT: its bytes; TERM=@123 is a membership. A frame
 * without a `deliver` was lost. All nodes run, unless the story says.
 */
#ifndef CONCLAVE_STORIES_H
#define CONCLAVE_STORIES_H

/* A story: what happens, and what must be found. */
struct story {
    const char *rule;   /* the rule broken, or NULL */
    int node;           /* by which node */
    const char *name;   /* its claim */
    const char *script; /* what happens */
};

/* Of nodes 1 to 3, node 1 leads and commits an entry, which node 4 has, too. Then
 * it gives that one a vote. */
#define LED_BY_1                                                       \
    "spare 5; spare 4; win 1 1; append 1 2 1 0 0 0 1=a; yes 2 1 1 1; " \
    "deliver; append 1 4 1 0 0 0 1=a; yes 4 1 1 1; deliver; "
#define JOINED_BY_4 LED_BY_1 "append 1 2 1 1 1 1 1=@1234; "

/* Of elections, among nodes 1 to 5. They sync nothing. */
static const struct story election_stories[] = {
    /* Histories of correct nodes. */
    {NULL, 0, "a plain election raises nothing",
     "ask 1 2 1; deliver; ask 1 3 1; deliver; grant 2 1 1; deliver; grant 3 1 "
     "1; deliver; beat 1 2 1; beat 1 3 1; beat 1 4 1"},
    {NULL, 0, "a split vote and a second round raise nothing",
     "ask 1 2 1; ask 3 4 1; grant 2 1 1; deliver; grant 4 3 1; deliver; at "
     "400; win 1 2; beat 1 5 2"},
    {NULL, 0, "a vote granted twice to the same candidate is one vote",
     "ask 1 2 1; grant 2 1 1; grant 2 1 1; ask 1 2 1; grant 2 1 1"},
    {NULL, 0, "a refusal is no vote",
     "ask 1 2 1; ask 3 2 1; grant 2 1 1; refuse 2 3 1"},
    {NULL, 0, "a campaign after the timeout is right",
     "win 1 1; at 100; beat 1 2 1; deliver; yes 2 1 1; at 250; ask 2 3 2"},
    {NULL, 0, "a fast clock may campaign earlier",
     "clocks 1.1; win 1 1; at 100; beat 1 2 1; deliver; yes 2 1 1; at 236; ask "
     "2 3 2"},
    {NULL, 0, "a refused heartbeat silences nobody",
     "win 1 1; at 100; beat 1 2 1; deliver; no 2 1 2; at 110; ask 2 3 2"},
    {NULL, 0, "a quiet node has the longest timeout", "at 300; look 2 300"},
    {NULL, 0, "what holds a node up excuses it",
     "at 300; look 2 0; at 590; look 2 300; at 601; ask 2 3 1; look 2 300"},
    {NULL, 0, "a heartbeat quiets, even if its answer is never read",
     "win 1 1; at 200; beat 1 2 1; deliver; at 490; look 2 300"},
    {NULL, 0, "an answer that came too late deposes nobody",
     "win 1 1; at 10; beat 1 2 1; deliver; at 60; no 2 1 3; deliver; at 130; "
     "look 1 300; beat 1 3 1"},
    {NULL, 0, "the second answer to a request that came twice deposes nobody",
     "win 1 1; at 10; beat 1 2 1; deliver; yes 2 1 1; deliver; no 2 1 3; "
     "deliver; at 130; look 1 300; beat 1 3 1"},
    {NULL, 0, "nor does an answer that comes behind an error",
     "win 1 1; at 10; beat 1 2 1; deliver; fail 2 1; deliver; no 2 1 3; "
     "deliver; at 130; look 1 300; beat 1 3 1"},
    {NULL, 0, "a restart between heartbeat and campaign excuses",
     "start 2; win 1 1; at 100; beat 1 2 1; deliver; yes 2 1 1; at 110; end 2; "
     "start 2; at 120; ask 2 3 2"},
    {NULL, 0, "the first delivery of a copied heartbeat counts",
     "win 1 1; at 100; beat 1 2 1; deliver; at 240; deliver; yes 2 1 1; at "
     "260; ask 2 3 2"},
    {NULL, 0, "a remembered answer to a call with a sequence shows no hearing",
     "win 1 1; at 100; once 1 2 1; deliver; yes 2 1 1; at 110; ask 2 3 2"},
    {NULL, 0, "a seat that the test plays may do as it likes",
     "seat 5; win 1 3; beat 1 4 3; beat 5 1 3; ask 5 1 3; ask 2 5 4; ask 3 5 "
     "4; grant 5 2 4; grant 5 3 4; garble 5 1; crossed 5 1 9"},
    {NULL, 0, "a seat's votes count",
     "seat 2; ask 1 2 5; grant 2 1 5; deliver; ask 1 3 5; grant 3 1 5; "
     "deliver; beat 1 4 5"},
    {NULL, 0,
     "log check: a longer log of the same term, or a later term, will do",
     "log 2 3 2; ask 1 2 5 3 2; grant 2 1 5; ask 3 2 6 4 2; grant 2 3 6; ask 1 "
     "2 7 1 3; grant 2 1 7"},
    {NULL, 0, "log check: not judged once entries are sent",
     "log 5 3 2; win 1 4; append 1 3 4 0 0 0 4= 4=; ask 3 5 5 1 1; grant 5 3 "
     "5"},
    {NULL, 0, "log check: not judged once a snapshot is sent",
     "log 5 3 2; win 1 4; install 1 3 4 3 2 1; ask 3 5 5 1 1; grant 5 3 5"},
    {NULL, 0, "a reply to a call id used twice shows nothing",
     "id 8; ask 1 2 5; grant 2 1 5; id 8; ask 1 2 6; grant 2 1 6; ask 3 2 6; "
     "grant 2 3 6; beat 1 2 6"},
    {NULL, 0, "alone in the cluster, a node elects itself",
     "nodes 1; beat 1 1 1"},
    {NULL, 0, "a vote answered late, in a term that came meanwhile, was right",
     "ask 1 2 5; deliver; ask 3 2 6; deliver; grant 2 3 6; grant 2 1 5"},
    {NULL, 0, "a majority that has answered since confirms a leader",
     "nodes 3; win 1 1; question 1; beat 1 2 1; deliver; no 2 1 1; deliver; "
     "answer"},
    {NULL, 0, "a store brings back the term and the vote that were shown",
     "ask 1 2 5; grant 2 1 5; end 2; start 2; opened 2 5 1; end 2; start 2; "
     "opened 2 6 -1"},
    {NULL, 0, "a vote that nobody has seen may come back, or not",
     "ask 1 2 5; refuse 2 1 5; end 2; start 2; opened 2 5 3"},
    {NULL, 0, "a disk that the test has changed may bring back anything",
     "ask 1 2 5; grant 2 1 5; end 2; spoil 2; start 2; opened 2 0 -1; win 3 4; "
     "beat 3 2 4; deliver; yes 2 3 4"},
    {NULL, 0, "of two voters, one may be leaving: one vote may do",
     "spare 5; spare 4; spare 3; beat 1 2 1"},
    {NULL, 0,
     "a newcomer has stored the log, and of four voters three elect the next",
     JOINED_BY_4 "ask 2 1 2 2 1; grant 1 2 2; deliver; ask 2 4 2 2 1; grant 4 "
                 "2 2; deliver; beat 2 3 2"},
    {NULL, 0, "nothing is judged before judge_begin",
     "unjudged; beat 1 2 1; beat 2 1 1"},
    /* Histories of nodes that are wrong. */
    {"vote-once", 2, "two leaders in one term",
     "win 1 5; beat 1 2 5; win 2 5; beat 2 3 5"},
    {"election-safety", 2,
     "two leaders in one term, though nobody can say who voted",
     "id 8; ask 1 4 5; id 8; ask 1 4 5; id 9; ask 2 4 5; id 9; ask 2 4 5; beat "
     "1 3 5; beat 2 3 5"},
    {"election-safety", 1, "a snapshot shows a leader, too",
     "id 8; ask 1 4 5; id 8; ask 1 4 5; id 9; ask 2 4 5; id 9; ask 2 4 5; "
     "install 2 3 5 3 2 1; beat 1 3 5"},
    {"vote-once", 2, "two votes in one term",
     "ask 1 2 5; grant 2 1 5; ask 3 2 5; grant 2 3 5"},
    {"vote-once", 2, "a vote for another and a candidacy in one term",
     "ask 1 2 5; grant 2 1 5; ask 2 3 5"},
    {"vote-quorum", 1, "where two of five are spares, one vote is too few",
     "spare 5; spare 4; beat 1 2 1"},
    {"voters-count", 2, "of four voters in its log, two elect a candidate",
     JOINED_BY_4 "ask 2 1 2 2 1; grant 1 2 2; deliver; beat 2 3 2"},
    {"voters-count", 1, "new voters are committed by half of them",
     JOINED_BY_4 "yes 2 1 1 2; deliver; append 1 2 1 2 1 2"},
    {"voter-stands", 5, "a spare stands for election", "spare 5; ask 5 1 1"},
    {"one-change", 1, "a newcomer has a vote, and has stored nothing",
     LED_BY_1 "append 1 2 1 1 1 1 1=@1235"},
    {"one-change", 1, "the next change begins before the last is committed",
     JOINED_BY_4 "append 1 2 1 2 1 1 1=@123"},
    {"vote-quorum", 1, "a leader without votes", "ask 1 2 5; beat 1 2 5"},
    {"vote-quorum", 1, "a vote that never arrived makes no leader",
     "ask 1 2 5; grant 2 1 5; deliver; ask 1 3 5; grant 3 1 5; beat 1 2 5"},
    {"vote-quorum", 1, "a vote that arrived twice counts once",
     "ask 1 2 5; grant 2 1 5; deliver; deliver; grant 2 1 5; deliver; beat 1 2 "
     "5"},
    {"vote-quorum", 1, "half of an even cluster is no majority",
     "nodes 4; ask 1 2 5; grant 2 1 5; deliver; beat 1 3 5"},
    {"term-kept", 1, "a term forgotten over a restart",
     "start 1; ask 1 2 7; end 1; start 1; ask 1 3 6"},
    {"term-kept", 2, "a term that only a refusal has shown is forgotten",
     "ask 1 2 9; refuse 2 1 9; end 2; start 2; opened 2 8 -1"},
    {"vote-kept", 2, "the vote of a term comes back as another",
     "ask 1 2 5; grant 2 1 5; end 2; start 2; opened 2 5 3"},
    {"vote-kept", 2, "a candidate's vote for itself is forgotten",
     "ask 2 3 5; end 2; start 2; opened 2 5 -1"},
    {"log-check", 2, "a candidate with a shorter log is elected",
     "log 2 3 2; ask 1 2 5 2 2; grant 2 1 5"},
    {"log-check", 2,
     "a candidate with a longer log of an older term is elected",
     "log 2 3 2; ask 1 2 5 9 1; grant 2 1 5"},
    {"grant-term", 2, "a grant with another term", "ask 1 2 5; grant 2 1 6"},
    {"sender", 1, "a candidate in another's name", "askas 1 2 5 3"},
    {"sender", 1, "a request on another's stream", "crossed 1 2 5"},
    {"decodes", 1, "a request that does not decode", "garble 1 2"},
    {"silence", 2, "a campaign too soon after a heartbeat",
     "win 1 1; at 100; beat 1 2 1; deliver; yes 2 1 1; at 200; ask 2 3 2"},
    {"silence", 2, "the allowance is small",
     "win 1 1; at 100; beat 1 2 1; deliver; yes 2 1 1; at 248; ask 2 3 2"},
    {"silence", 2, "a campaign too soon after a heartbeat that did not match",
     "win 1 1; at 100; beat 1 2 1; deliver; no 2 1 1; at 150; ask 2 3 2"},
    {"stands", 2, "a node that hears nobody never stands",
     "at 100; look 2 300; at 302; look 2 300"},
    {"stands", 2, "an old leader quiets a node",
     "win 1 1; ask 2 3 2; at 100; beat 1 2 1; deliver; no 2 1 2; at 302; look "
     "2 300"},
    {"steps-down", 1, "a leader goes on after an answer of a higher term",
     "win 1 1; at 10; beat 1 2 1; deliver; no 2 1 3; deliver; at 70; look 1 "
     "300; beat 1 3 1"},
    {"steps-down", 1, "a candidate goes on after an answer of a higher term",
     "ask 1 2 1; deliver; refuse 2 1 3; deliver; at 70; look 1 300; ask 1 3 1"},
    {"old-term", 2, "a vote is given in an old term",
     "ask 1 2 5; grant 2 1 5; ask 3 2 4; deliver; grant 2 3 4"},
    {"old-term", 2, "entries are taken in an old term",
     "ask 1 2 5; grant 2 1 5; win 3 4; beat 3 2 4; deliver; yes 2 3 4"},
    {"confirmed", 1, "a question is answered by what was sent before it",
     "win 1 1; beat 1 2 1; deliver; question 1; yes 2 1 1; deliver; answer"},
    {NULL, 0,
     "with leases, a promise answers a question, and then refuses votes",
     "nodes 3; leases; win 1 1; beat 1 2 1; deliver; yes 2 1 1; deliver; at "
     "100; question 1; answer; ask 3 2 2; deliver; refuse 2 3 1; at 150; ask 3 "
     "2 2; deliver; grant 2 3 2"},
    {"leased", 1,
     "with leases, a question is answered when the promise is over",
     "nodes 3; leases; win 1 1; beat 1 2 1; deliver; yes 2 1 1; deliver; at "
     "150; question 1; answer"},
    {"promise", 2,
     "with leases, a voter that has heard the leader votes for another",
     "nodes 3; leases; win 1 1; at 10; beat 1 2 1; deliver; yes 2 1 1; at 100; "
     "ask 3 2 2; deliver; grant 2 3 2"},
    {"promise", 2, "with leases, a voter refuses in the candidate's term",
     "nodes 3; leases; win 1 1; at 10; beat 1 2 1; deliver; yes 2 1 1; at 100; "
     "ask 3 2 2; deliver; refuse 2 3 2"},
    {"released", 2, "with leases, a voter refuses for ever",
     "nodes 3; leases; win 1 1; at 10; beat 1 2 1; deliver; yes 2 1 1; at 200; "
     "ask 3 2 2; deliver; refuse 2 3 1"},
    {"released", 1, "with leases, a leader that was deposed goes on refusing",
     "nodes 3; leases; win 1 1; at 200; beat 1 2 1; deliver; yes 2 1 1; "
     "deliver; ask 3 1 2; deliver; refuse 1 3 1; beat 1 3 1; deliver; no 3 1 "
     "2; deliver; ask 3 1 4; deliver; refuse 1 3 2"},
    {"confirmed", 1, "a question is answered by half of the nodes",
     "nodes 4; win 1 1; question 1; beat 1 2 1; deliver; yes 2 1 1; deliver; "
     "answer"},
    {"term-taken", 2, "a request's term is not taken over",
     "win 1 5; beat 1 2 5; deliver; no 2 1 4"},
    {"silence", 2, "the same process is judged again after its restart",
     "start 2; end 2; start 2; win 1 1; at 100; beat 1 2 1; deliver; yes 2 1 "
     "1; at 150; ask 2 3 2"},
};

#endif
