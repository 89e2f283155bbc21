"""Prints each link to a heading of the manual that does not exist, in the docs and in the product's texts."""

from __future__ import annotations

import functools
import re
import sys
from collections.abc import Iterator
from pathlib import Path

PRODUCT = ("core", "io", "net", "replication", "tuning")


@functools.cache
def anchors_of(page: Path) -> set[str]:
    text = re.sub(r"^```.*?^```", "", page.read_text(), flags=re.S | re.M) if page.exists() else ""
    return {re.sub(r"[^\w\- ]", "", heading.lower()).replace(" ", "-") for heading in re.findall(r"^#+ (.*)", text, re.M)}


def links() -> Iterator[tuple[Path, Path, str]]:
    """The file that has the link, its target and the anchor."""
    for page in [Path("README.md"), Path("bench/README.md"), Path("tests/README.md"), *Path("docs").rglob("*.md")]:
        for target, anchor in re.findall(r"\]\(([\w./-]*)#([^)]+)\)", page.read_text()):
            yield page, page.parent / target if target else page, anchor
    for file in (file for folder in PRODUCT for file in Path(folder).rglob("*") if file.is_file()):
        for target, anchor in re.findall(r"\b(docs/[\w/-]+\.md)#([\w-]+)", file.read_text(errors="replace")):
            yield file, Path(target), anchor


def main() -> int:
    broken = [f"{file}: {target} has no heading #{anchor}" for file, target, anchor in links() if anchor not in anchors_of(target)]
    for line in broken:
        print(line)
    return int(bool(broken))


if __name__ == "__main__":
    sys.exit(main())
