"""When lab code misuses the kit, the last screen names the broken contract."""

import re
import unittest

from c_bugs import ONE_TEST, Planted
from paths import ROOT

SLOW = 16

COROUTINE = """#include "disk.h"
#include "map.h"
static struct cancel scope, other;
static struct event event;
static struct cond cond;
static struct quorum quorum;
static struct map map;
static struct buf buf;
static void await_job(void *arg) { await_sleep(10); }
static void planted(void *arg)
{
    %s /* here */
}
"""
MISTAKES = {
    "cancel_open(&scope); co_use(NULL); cancel_close(&scope);":
        "restore the previous token",
    "cancel_open(&scope); cancel_open(&other); cancel_close(&scope);":
        "innermost first",
    "cancel_open(&scope); cancel_close(&scope); cancel_close(&scope);":
        "each scope once",
    "cancel_open(&scope); cancel_open(&scope);": "still open",
    "cancel_open(&scope); cancel_fire(&scope, OK);": "reason must be negative",
    "co_use(NULL); cancel_fire(co_token(), CANCELLED);": "must not be NULL",
    'co_spawn_under(&scope, "job", await_job, NULL);':
        "call cancel_open or cancel_init",
    "co_use(&scope); await_sleep(1);": "call cancel_open or cancel_init",
    "cancel_after(&scope, 1);": "call cancel_open or cancel_init",
    'cancel_init(&scope, NULL); '
    'co_spawn_under(&scope, "job", await_job, NULL); '
    "cancel_release(&scope);": "cancel_fire before cancel_release",
    "await_cond(&cond);": "call cond_init",
    'cond_init(&cond, "c"); struct cond copy = cond; cond_broadcast(&copy);':
        "do not copy",
    "event_set(&event, 1);": "call event_init",
    "await_cond(malloc(sizeof cond));": "call cond_init",
    "static struct list head, link; list_add(&head, &link);": "call list_init",
    "quorum_vote(&quorum, 1, true);": "call quorum_init",
    'quorum_init(&quorum, "q", 0, 0);': "but total is 0",
    'quorum_init(&quorum, "q", 3, 2); quorum_vote(&quorum, NO_NODE, true);':
        "but is -1",
    "node_random_between(300, 150);": "low (300) must not exceed high (150)",
    "buf_drop(&buf, 4);": "cannot drop 4 bytes",
    'map_find(&map, bytes_text("key"));': "call map_init",
    'await_disk_sync("data/log");': "no slash",
    "next_entry(&(struct append_entries){0});": "at most count times",
}


class Contracts(Planted):
    def screen(self, statements):
        self.plant(COROUTINE % statements, 'co_spawn("mine", planted, NULL);')
        return self.grade(*ONE_TEST, CONCLAVE_MEMORY_CHECKS="0",
                          CONCLAVE_STEPS="0", CONCLAVE_SUSPECTS="0")

    def test_each_mistake_is_named_with_its_line(self):
        for statements, contract in MISTAKES.items():
            with self.subTest(statements):
                self.assert_shows(self.screen(statements + " await_yield();"),
                                  re.escape(contract),
                                  "location " + self.line("here"))

    def test_a_scope_that_stays_open_names_its_coroutine(self):
        self.assertIn("coroutine 'mine' returned with an open scope",
                      self.screen("struct cancel local; cancel_open(&local);"))


class Sources(unittest.TestCase):
    def test_no_assertion_that_lab_code_can_reach_lacks_a_sentence(self):
        self.assertEqual(
            [f"{path.name}: {found}" for path in ROOT.glob("handout/**/*.[ch]")
             if path.parent.name != "uv"
             for found in re.findall(r'\bassert\([^";]*;', path.read_text())],
            [])
