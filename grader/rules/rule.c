/*
 * rule.c - see rule.h.
 */
#include "rule.h"

#include <string.h>

#define FIGURE_2 "Raft paper, Figure 2, "

/* Judged in requests.c and elections.c. */
static const struct rule elections[] = {
    {"election-safety", "at most one leader is elected in a term",
     "Election Safety, Raft paper, Figure 3",
     "Compare the term again after each wait, and count only the votes of the "
     "term that you still stand in."},
    {"vote-once",
     "a node gives one vote in a term, and asking for votes is "
     "a vote for itself",
     FIGURE_2 "RequestVote, Receiver 2, and section 5.2",
     "Look at voted_for before you grant. Who changes it, and when is it "
     "cleared? Only a new term clears it."},
    {"vote-quorum", "a node leads only with the votes of a majority",
     FIGURE_2 "Candidates, and section 5.2",
     "A majority is more than half of the whole cluster, not of those who "
     "answered; a vote of another term is none."},
    {"term-kept", "a node never goes back to a lower term, restarts included",
     FIGURE_2 "persistent state, and section 5.1",
     "The new term has to be on disk before any message of that term leaves."},
    {"vote-kept", "a node remembers after a restart for whom it has voted",
     FIGURE_2 "persistent state, and section 5.2",
     "Term and vote are one change: where they are saved one after the "
     "other, a crash between them leaves the vote of one term under the "
     "number of another."},
    {"log-check",
     "a node votes only for a candidate whose log is at least as "
     "up to date as its own",
     "Raft paper, section 5.4.1, and Figure 2, RequestVote, Receiver 2",
     "Compare the last terms first; only if they are equal, the lengths."},
    {"grant-term", "a vote is given in the term of the request",
     FIGURE_2 "RequestVote, Results",
     "Take the request's term over before you answer, and answer with the "
     "term you have then."},
    {"silence", "a node that hears the leader does not stand for election",
     FIGURE_2 "Followers, and section 5.2",
     "Which messages set your election timer back, and is it set back when "
     "they come, or only later?"},
    {"stands",
     "a node that hears no leader of its term for the longest "
     "election timeout stands for election",
     FIGURE_2 "Followers, and section 5.2",
     "Which messages set your election timer back? Only the leader of the "
     "present term does, and a vote that you give; no refusal, and nothing of "
     "an old term."},
    {"steps-down",
     "a leader or candidate that hears of a higher term is a follower",
     FIGURE_2 "All Servers, second rule",
     "Look at the term in every answer; and after each wait ask whether you "
     "still stand, or lead, in the term for which you go on."},
    {"old-term", "what is asked in an old term is refused",
     FIGURE_2 "RequestVote and AppendEntries, Receiver 1",
     "Compare the request's term with current_term before all else."},
    {"confirmed",
     "a leader answers from its state only when a majority has followed it "
     "since it was asked",
     "Raft paper, section 8, and labs/3-replication/replication.h",
     "An answer proves that the leader led when its request was sent, and no "
     "later: a request that left before the question confirms nothing. Nor does "
     "an error."},
    {"leased",
     "a leader answers from its state only while a majority keeps a promise to "
     "it, or has followed it since it was asked",
     "labs/6-lease/lease.h, lease_holds",
     "Which answers count, from when on, and for how long? And where does "
     "lab 5 ask lease_holds?"},
    {"promise",
     "a voter that has heard the leader of its term neither votes nor enters a "
     "candidate's term for the shortest election timeout",
     "Ongaro's thesis, sections 4.2.3 and 6.4.1; labs/6-lease/README.md, Part "
     "A",
     "Each AppendEntries and each piece of a snapshot is the leader's "
     "voice, and each RequestVote is refused meanwhile, whoever asks, in "
     "whichever term. A restart ends no promise."},
    {"released",
     "who has promised nothing, or no longer, enters a candidate's term",
     "labs/6-lease/README.md, Part A, Task 3",
     "A promise lasts for election_min_ms after the leader's voice, and a "
     "leader's own as long as its lease. Whose lease is it when another term "
     "has begun?"},
    {"term-taken", "a node takes over every higher term that it hears of",
     FIGURE_2 "All Servers, second rule",
     "Take the request's term over before anything else, and answer with the "
     "term you have then."},
    {"sender",
     "a request names its sender, and travels on a stream that its "
     "sender has dialled",
     "docs/protocol.md, Raft's messages", "Send your own id."},
    {"decodes", "Raft's messages are laid out as the protocol says",
     "docs/protocol.md, Raft's messages",
     "Encode with the functions of raft_msg.h."},
};

/* Judged in logs.c, commits.c, machine.c and durable.c. */
static const struct rule logs_rules[] = {
    {"leader-append-only", "a leader only appends to its log",
     "Leader Append-Only, Raft paper, Figure 3",
     "Who removes or replaces entries? Only a follower does, for its leader."},
    {"log-matching",
     "entries with the same index and term are the same, and "
     "so is all that comes before them",
     "Log Matching, Raft paper, Figure 3, and section 5.3",
     "A leader never takes an entry back. A follower compares the previous "
     "entry's index and term, and removes what conflicts before it appends."},
    {"leader-completeness",
     "what is committed is in the log of every later leader",
     "Leader Completeness, Raft paper, Figure 3, and section 5.4.3",
     "Either it was announced before a majority had it on disk, or a voter "
     "elected a candidate that lacks it, or someone has lost what it had "
     "confirmed."},
    {"commit-quorum", "an entry is committed when a majority holds it",
     FIGURE_2 "Leaders, last rule",
     "Which match_index do you count, and of which term were the answers that "
     "raised it?"},
    {"commit-own-term",
     "a leader commits by counting copies only an entry of its own term",
     "Raft paper, section 5.4.2, and Figure 8",
     "Compare the entry's term with current_term before you count."},
    {"commit-kept", "a node's commit index never falls",
     FIGURE_2 "State, commitIndex",
     "A late request names an older leader_commit: take it only if it is "
     "higher than your own."},
    {"own-disk",
     "a leader counts itself only when its own disk holds the entry",
     FIGURE_2 "Leaders, last rule, and persistent state",
     "What was durable when you led before may have been replaced since: begin "
     "anew with each term, and count what a sync has covered."},
    {"match-kept", "a follower keeps what it has confirmed to its leader",
     "Raft paper, section 5.3, and Figure 2, AppendEntries, Receiver 3",
     "Remove entries only where one conflicts: an old request may come late."},
    {"apply-order", "a node applies each entry once, in the order of the log",
     FIGURE_2 "All Servers, first rule",
     "One coroutine applies, and last_applied moves before it takes the next "
     "entry, even if applying waits."},
    {"apply-committed", "a node applies only what it knows to be committed",
     "Raft paper, section 5.3",
     "commit_index is the smaller of leader_commit and the last entry that "
     "this request has shown to match."},
    {"state-machine-safety",
     "no two nodes apply different entries at one index",
     "State Machine Safety, Raft paper, Figure 3, and section 5.4.3",
     "Did a node's log lose or keep an entry wrongly? Or did the node apply "
     "one that it had read before a wait, and that was replaced meanwhile?"},
    {"snapshot-equal", "the state after an entry is the same on every node",
     "Raft paper, section 7",
     "A snapshot holds the state after its last entry: who applies more while "
     "it is written?"},
    {"durable", "what a node answers or asks for is on its disk before",
     FIGURE_2 "persistent state",
     "Wait for a sync that was begun after the write, and only then send. A "
     "refusal waits too, and a term that begins during a sync needs another."},
    {"power-cut", "what is committed is on the disks of a majority",
     FIGURE_2 "persistent state",
     "What had been confirmed before the sync that covers it had ended?"},
};

/* What explorations demand besides: sim/explore/trial.h. */
static const struct rule trials[] = {
    {"progress", "a leader is elected once all is well",
     "Raft paper, section 5.2",
     "What does each node wait for? Which wait has no end?"},
    {"calm", "an elected leader stays once all is well",
     "Raft paper, section 5.2",
     "Who stood for election, and which message should have kept it quiet?"},
    {"node-ends", "a node runs until it is stopped", "handout/runtime/host.h",
     ""},
    {"commits", "what is proposed commits, and all apply it, once all is well",
     "Raft paper, section 5.3",
     "What does the leader send to a node that is behind, a large entry too, "
     "and what does it do with the answer?"},
    {"served", "any client is served once all is well",
     "the assignment of the lab",
     "What does each node wait for? Which wait has no end?"},
    {"member", "voters can be changed once all is well",
     "labs/9-membership/membership.h, await_member_add",
     "What does the leader wait for, or what does it take for a change that is "
     "still under way?"},
    {"voters-count",
     "the votes and copies that count are those of the voters in a node's log",
     "labs/9-membership/README.md, Task 1 and Part A",
     "Whom does members_voters name at this moment, and who asks it? The "
     "latest voters in the log, or else those of the snapshot."},
    {"voter-stands",
     "a node stands for election if it has a vote, or does not know yet that "
     "its vote was taken away",
     "labs/9-membership/README.md, Task 3",
     "What does members_may_lead say of a node that never had a vote? Of one "
     "that has applied its removal?"},
    {"one-change",
     "one change of the voters is uncommitted at a time, and a leader begins "
     "one only when it has committed an entry of its own term",
     "Ongaro's thesis, section 4.1, and raft-dev, 10 July 2015; "
     "labs/9-membership/README.md, Part B",
     "Committed is more than in the log. And what can happen between the "
     "check that a change may begin and its entry? If anything suspends "
     "there, another may begin."},
    {"one-group", "one group serves a key, and no other does, once all is well",
     "labs/10-sharding/README.md, The idea",
     "Was an old step obeyed that came late? Is a number forgotten, by a "
     "snapshot or a restart? Is what stands beside a refused command refused?"},
    {"held-by-all",
     "an answer to a client leaves only when all members of the view hold it",
     "labs/8-failover/README.md, The idea",
     "What counts as held: that an update was sent, that it was answered, or "
     "that it was taken, by that member in that life?"},
    {"one-view", "a view's number stands for one list of members, for ever",
     "labs/8-failover/view.h",
     "Does the monitor's disk know a view before anybody else does? And does a "
     "monitor that starts know its note before it serves the first change?"},
    {"one-store",
     "each command takes effect at one moment between its call and its answer",
     "linearizability: Raft paper, section 8",
     "Is a read answered by who does not know what others have written since: "
     "a leader that was deposed, a copy that was left out? Is a write done "
     "twice, or told to be done when it was not?"},
    {"state", "the same entries make the same state everywhere",
     "Raft paper, section 2",
     "What else than the entries has a say in the state?"},
    {"seen-commit", "what a client was told is committed stays",
     "Raft paper, section 8",
     "When is the client answered: when its own entry has been applied, or "
     "when something has been at its index?"},
    {"applied-once", "a command takes effect once", "Raft paper, section 8",
     "Who proposes it a second time?"},
    {"invented", "only what clients propose is applied",
     "Raft paper, section 5.3",
     "Whose bytes are these: is a buffer used again too early?"},
    {"schedule", "an exploration's schedule can be obeyed",
     "grader/sim/orders/orders.h", ""},
};

static const struct {
    const struct rule *rules; /* a group */
    size_t count;             /* rules in the group */
} groups[] = {
    {elections, sizeof(elections) / sizeof(elections[0])},
    {logs_rules, sizeof(logs_rules) / sizeof(logs_rules[0])},
    {trials, sizeof(trials) / sizeof(trials[0])},
};

#define GROUPS (sizeof(groups) / sizeof(groups[0]))

const struct rule *rule_find(const char *name)
{
    for (size_t g = 0; g < GROUPS; g++)
        for (size_t i = 0; i < groups[g].count; i++)
            if (strcmp(groups[g].rules[i].name, name) == 0)
                return &groups[g].rules[i];
    return NULL;
}

void rules_print(FILE *out)
{
    for (size_t g = 0; g < GROUPS; g++)
        for (size_t i = 0; i < groups[g].count; i++) {
            const struct rule *rule = &groups[g].rules[i];

            fprintf(out, "%s\t%s\t%s\t%s\n", rule->name, rule->says,
                    rule->source, rule->hint);
        }
}
