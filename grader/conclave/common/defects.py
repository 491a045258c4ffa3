"""The kinds of C bug that stop a node or a test, and the hint for each.

The simulator names a defect by its value (grader/sim/world/report.h).
"""

from __future__ import annotations

import enum


class Defect(str, enum.Enum):
    NONE = ""
    ABORT = "abort"
    ALLOCATING_LOOP = "allocating-loop"
    ARRAY_OVERFLOW = "array-overflow"
    ASSERTION = "assertion"
    BAD_CALL = "bad-call"
    BAD_FREE = "bad-free"
    BAD_POINTER = "bad-pointer"
    CANCELLED_LOOP = "cancelled-loop"
    COROUTINE_LIMIT = "coroutine-limit"
    DIVISION_BY_ZERO = "division-by-zero"
    ENDLESS_APPLY = "endless-apply"
    ENDLESS_DISK = "endless-disk"
    ENDLESS_SNAPSHOT = "endless-snapshot"
    EXIT = "exit"
    EXPIRED_LOCAL = "expired-local"
    FLOOD = "flood"
    FORBIDDEN_CALL = "forbidden-call"
    HEAP_OVERFLOW = "heap-overflow"
    HUGE_ALLOCATION = "huge-allocation"
    LEAK = "leak"
    LOOP = "loop"
    MEMORY_LIMIT = "memory-limit"
    NULL_POINTER = "null-pointer"
    STACK_OVERFLOW = "stack-overflow"
    UNDEFINED_FUNCTION = "undefined-function"
    UNINITIALIZED = "uninitialized"
    USE_AFTER_FREE = "use-after-free"
    WAIT_IN_CALLBACK = "wait-in-callback"
    WIDE_SHIFT = "wide-shift"
    ZERO_WAIT = "zero-wait"

    @property
    def hint(self) -> str:
        return _HINTS.get(self, "")

    @property
    def is_runaway(self) -> bool:
        """Whether the code ran until it reached a limit on its work."""
        return self in (Defect.LOOP, Defect.ZERO_WAIT, Defect.FLOOD,
                        Defect.MEMORY_LIMIT, Defect.COROUTINE_LIMIT,
                        Defect.ENDLESS_APPLY, Defect.ENDLESS_DISK,
                        Defect.ENDLESS_SNAPSHOT, Defect.ALLOCATING_LOOP,
                        Defect.CANCELLED_LOOP)


_HINTS = {
    Defect.ABORT:
        "Check the condition that leads to this call of abort().",
    Defect.ARRAY_OVERFLOW:
        "Check the index and the length against the size of the array. "
        "NO_NODE is -1, and a node's id can be as large as MAX_NODES - 1.",
    Defect.ASSERTION:
        "An assertion in the kit states the rule that your code broke, in "
        "this call or an earlier one. In your own code, check where the "
        "values in the condition of the assertion come from.",
    Defect.BAD_CALL:
        "The function pointer is NULL or garbage. Check that it was set, and "
        "that the pointer to its struct is right. A coroutine's arg is the "
        "last argument of co_spawn, and nothing checks its type.",
    Defect.BAD_FREE:
        "Free each block exactly once, using the pointer that malloc "
        "returned. Check whether two pointers refer to the same block.",
    Defect.BAD_POINTER:
        "Look for a pointer that is uninitialized, was freed, or was kept "
        "across an await_ call during which the object moved in memory.",
    Defect.CANCELLED_LOOP:
        "Check the result of the wait, and leave the loop unless it is OK. To "
        "wait although the token has fired, call co_use(NULL) first.",
    Defect.COROUTINE_LIMIT:
        "Look for a loop that spawns without waiting, and for coroutines that "
        "wait for something that never happens.",
    Defect.DIVISION_BY_ZERO:
        "Check the divisor of every / and % on this line.",
    Defect.ENDLESS_APPLY:
        "Check that raft.last_applied advances after each applied entry, and "
        "that the next entry to apply is the one after it.",
    Defect.ENDLESS_DISK:
        "Check what ends the loop around this disk operation: an offset that "
        "must advance, a buffer that must be cleared, or an error.",
    Defect.ENDLESS_SNAPSHOT:
        "A snapshot ends when the snapshot function of struct machine appends "
        "nothing. Check what it appends after the last of the state, and "
        "what it does only if is_first is true.",
    Defect.EXIT:
        "Lab code must not end the process. Return an error, or call "
        "node_fatal if the node cannot continue.",
    Defect.EXPIRED_LOCAL:
        "A local variable disappears when its block ends. Use malloc for the "
        "argument of co_spawn. Stop timers and release cancel tokens before "
        "the function returns.",
    Defect.FLOOD:
        "Check for a request that is sent again as soon as the previous call "
        "returns. After a rejection, the next request must differ. Otherwise, "
        "wait for new work or for a timer.",
    Defect.FORBIDDEN_CALL:
        "Replace this call. docs/runtime.md lists the libc functions that a "
        "node may call.",
    Defect.HEAP_OVERFLOW:
        "Compare the allocated size with the offset and size of the access. "
        "Check for sizeof p instead of sizeof *p, and for a string without a "
        "terminating zero.",
    Defect.HUGE_ALLOCATION:
        "Look for a size that is negative or uninitialized.",
    Defect.LEAK:
        "Free the block on every path, including errors and cancellation. "
        "Every struct buf needs buf_free.",
    Defect.LOOP:
        "Every loop must reach an await_ call that really waits; nothing else "
        "runs until then. An await_ call returns without waiting if it fails "
        "at once, as a call to a peer that is down does, or if its token is "
        "cancelled.",
    Defect.MEMORY_LIMIT:
        "Look for a leak, or for a buffer or queue that grows without a "
        "limit.",
    Defect.NULL_POINTER:
        "Check lookups that can return NULL, and call the _init function of "
        "every event, condition, list and token before using it.",
    Defect.STACK_OVERFLOW:
        "A coroutine has 256 KiB of stack. Allocate large arrays with malloc, "
        "and check for unbounded recursion.",
    Defect.UNDEFINED_FUNCTION:
        "Check the spelling of the function's name. If it is correct, check "
        "that the function is defined, and that it is not static in another "
        "file.",
    Defect.UNINITIALIZED:
        "Memory from malloc and local variables are not initialized to zero. "
        "Use calloc or = {0}, and set every field before reading it.",
    Defect.USE_AFTER_FREE:
        "Check who still points to this block when it is freed: another "
        "coroutine, a list, a timer or a cancel token. Other code runs during "
        "every await_.",
    Defect.WAIT_IN_CALLBACK:
        "Callbacks such as timers and stream handlers do not run in a "
        "coroutine. Start a coroutine with co_spawn, and wait in that "
        "coroutine.",
    Defect.WIDE_SHIFT:
        "A shift by a negative count, or by the type's width or more, is "
        "undefined. Limit the count before you shift. The constant 1 has only "
        "32 bits; UINT64_C(1) has 64.",
    Defect.ZERO_WAIT:
        "Check whether a division by 1000 rounds the remaining time down to 0 "
        "ms, and round up instead. Also check for a deadline that has passed "
        "and is never moved.",
}
_HINTS[Defect.ALLOCATING_LOOP] = _HINTS[Defect.LOOP]
