"""`make docs`: rewrites the generated blocks of every page."""

from __future__ import annotations

import sys

from . import blocks


def main() -> int:
    try:
        for path, text in blocks.stale_pages().items():
            path.write_text(text, encoding="utf-8")
            print(f"updated {path.relative_to(blocks.ROOT)}")
    except blocks.Undocumented as error:
        print(f"make docs: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
