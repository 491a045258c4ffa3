"""The settings of a simulated disk, as the steps of a report describe them."""


def is_fault(word: str) -> bool:
    """Whether a setting makes operations fail."""
    name, _, value = word.partition("=")
    if name in ("full", "room"):
        return int(value) < 1 << 30
    return name in ("fail", "fail_at", "fail_shared", "error_at") and \
        all(map(float, value.split(",")))


def setting_text(word: str) -> str:
    """One setting of grader/sim/world/disk.h, such as "fail_at=2"."""
    name, _, value = word.partition("=")
    first, _, second = value.partition(",")
    if name == "full":
        return "free space is back to normal" if int(value) >= 1 << 30 \
            else f"capacity is {value} bytes"
    if name == "full_at_sync":
        return f"a full disk fails the {'write' if value == '0' else 'sync'}"
    if name == "fail_at":
        return "no sync will fail" if value == "0" \
            else f"sync #{value} from now will fail"
    if name == "fail_shared":
        return ("no" if value == "0" else "the next") \
            + " directory sync that covers several new files will fail"
    if name == "error_at":
        return "no operation will fail" if "0" in (first, second) \
            else f"operation #{first} from now will fail" if second == "1" \
            else f"{second} operations in a row will fail, starting at " \
                 f"#{first}"
    if name == "torn_at":
        return "crashes do not tear writes" if value == "-1" \
            else f"the next crash tears the last write after {value} bytes"
    if name == "names":
        kept = [str(bit + 1) for bit in range(8) if int(value) >> bit & 1]
        if not kept:
            return "a crash keeps changes of file names only in order"
        return ("of every eight unsynced changes of file names, a crash keeps "
                f"only #{', #'.join(kept)}")
    if name == "slow":
        return "no sync is slow" if float(first) == 0 \
            else f"{float(first):.0%} of syncs take up to {second} ms more"
    if name == "stay" and float(first) in (0, 1):
        return "a crash is a power failure" if float(first) == 0 else \
            ("a crash kills only the process: unsynced writes stay readable "
             "until the power fails")
    if name in ("torn", "stay", "fail"):
        told = {"torn": "{} of crashes keep part of the unsynced data",
                "stay": "{} of crashes kill only the process, and keep its "
                        "unsynced writes",
                "fail": "{} of syncs fail"}[name]
        return told.format(f"{float(first):.0%}")
    if name == "sync_us":
        return "syncs take no time" if value == "0" else \
            f"a sync takes {int(value) / 1000:g} to {int(value) / 500:g} ms"
    if name == "op_us":
        return "reads and writes take their usual time" if value == "0" \
            else f"a read or write takes {int(value) / 1000:g} ms"
    if name == "through":
        return (f"writes are {'not ' if value == '0' else ''}durable without "
                "a sync")
    return {"room": f"{value} more bytes fit on the disk"}.get(name, word)
