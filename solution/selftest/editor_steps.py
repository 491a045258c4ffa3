"""What the student of test_editor_walk.py types, with a mistake per step."""

from learner import IDLE

STUB = "Your code here"


def type_lab_1(walk):
    walk.begin(1, 1)
    walk.replace("await_retry", "\nvoid future_start", "",
                 "static void run_job(void *arg)", "{",
                 "struct future *f = arg;",
                 "int result = f->work(f->arg, 0);",
                 "event_set(&f->ready, result);", "}", "")
    walk.replace("future_start", STUB, 'co_spawn("job", run_job, future)')
    walk.see_error()
    walk.editor.type(";")
    walk.finish()

    walk.begin(1, 2)
    walk.replace("await_future", STUB,
                 "int waited = await_event(&future->ready);")
    walk.replace("await_future", "return", "return waited;")
    walk.see_failure()
    walk.replace("await_future", "*outcome =", "if (waited == OK) {",
                 "*outcome = (int)future->ready.value;", "}")
    walk.finish()

    walk.begin(1, 3)
    walk.replace("await_all", STUB, "struct job jobs[MAX_FAN_OUT];")
    walk.see_error()
    walk.replace("await_all", "return",
                 "for (int i = 0; i < count; i++) {",
                 "jobs[i] = (struct job){await_work, arg, i};",
                 "future_start(&jobs[i].future, await_job, &jobs[i]);",
                 "}", "for (int i = 0; i < count; i++) {",
                 "await_future(&jobs[i].future, &outcomes[i]);", "}",
                 "return OK;")
    walk.replace("", "\nint await_all", "", "struct job {",
                 "warmup_work work;", "void *arg;", "int number;",
                 "struct future future;", "};", "",
                 "static int await_job(void *arg, int unused)", "{",
                 "struct job *job = arg;",
                 "return job->work(job->arg, job->number);", "}", "")
    walk.finish("q")


def type_lab_2(walk):
    walk.begin(2, 1)
    walk.replace("election_saw_term", STUB,
                 "if (term > raft.current_term) {")
    walk.see("error", walk.task, r"saw_term\(\) is left open", IDLE)
    walk.editor.type("\n        set_vote(term, NO_NODE);"
                     "\n        set_role(FOLLOWER, NO_NODE);\n    }")
    walk.finish()

    walk.begin(2, 2)
    walk.replace("is_up_to_date", "return", "return args != NULL;")
    walk.replace("may_vote_for", STUB,
                 "is_current = args->term == raft.current_term;",
                 "is_free = true;")
    walk.replace("await_vote", STUB, "election_saw_term(args.term);",
                 "answer.granted = may_vote_for(&args);",
                 "answer.term = raft.current_term;",
                 "if (answer.granted) {",
                 "set_vote(args.term, args.candidate);", "}",
                 "if (await_store_sync() != OK) {",
                 "return RPC_FAILED;", "}")
    walk.see_failure()
    walk.editor.press("d")
    walk.editor.in_new_tab("document.body?.innerText.includes('is_free')")
    walk.replace("may_vote_for", "is_free = true",
                 "is_free = raft.voted_for == NO_NODE ||",
                 "raft.voted_for == args->candidate;")
    walk.finish()

    walk.begin(2, 3)
    walk.replace("is_up_to_date", STUB,
                 "uint64_t last = store_last_index();")
    walk.replace("is_up_to_date", "return",
                 "return args->last_log_index >= last;")
    walk.see_failure()
    walk.replace("is_up_to_date", "return",
                 "if (args->last_log_term != store_term_at(last)) {",
                 "return args->last_log_term > store_term_at(last);", "}",
                 "return args->last_log_index >= last;")
    walk.finish("q")
