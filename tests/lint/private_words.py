"""Rejects the private words of docs/GLOSSARY.md in the names of product files that are not old.

A name of several words that a header contains counts only in headers, and not at all if one of them is old. Nor does
the use of a struct's member count. private_words.txt lists the remaining exceptions, and may only shrink.
"""

import argparse
import re
import subprocess
import sys
from pathlib import Path

EXCEPTIONS = Path("tests/lint/private_words.txt")
HEADING = "# Names that still have a private word. Remove lines, or run check_words.sh --update. Never add one.\n"
# Words of the glossary that also have an ordinary meaning, such as cut, look and rest, are left to reviewers.
PRIVATE = re.compile(
    r"(?:^|_)(?:(?:un)?(?:answer|ask|mend)(?:s|ed|er|ing)?|told|anew|hasty|stranded|stir(?:s|red)?|wish(?:es|ed)?"
    r"|(?:damage|nudge|revive)[sd]?|(?:doorbell|errand|question|road|say|slip)s?|said|roll_call)(?:_|$)",
    re.IGNORECASE,
)
SKIPPED = re.compile(r"""/\*.*?\*/|//[^\n]*|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|(?:\.|->)\w+""", re.DOTALL)


def private_names(path: Path) -> set[str]:
    names = set(re.findall(r"\w+", SKIPPED.sub(" ", path.read_text())))
    return {name for name in names if PRIVATE.search(name)}


def findings() -> set[str]:
    new = {Path(line) for line in subprocess.check_output(["tests/lint/new_files.sh"], text=True).splitlines()}
    names = {path: private_names(path) for top in ("io", "core", "replication", "net") for path in Path(top).rglob("*.[ch]")}
    shared = [(path, name) for path in names if path.suffix == ".h" for name in names[path] if "_" in name]
    declared_elsewhere = {".c": {name for _, name in shared}, ".h": {name for path, name in shared if path not in new}}
    return {f"{path} {name}" for path in new & names.keys() for name in names[path] - declared_elsewhere[path.suffix]}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--update", action="store_true", help="regenerate the exceptions, unless there would be more of them")
    wants_update = parser.parse_args().update
    found = findings()
    allowed = {line for line in EXCEPTIONS.read_text().splitlines() if not line.startswith("#")}
    if wants_update and len(found) <= len(allowed):
        EXCEPTIONS.write_text(HEADING + "".join(f"{line}\n" for line in sorted(found)))
        return 0
    for line in sorted(found - allowed):
        print(f"{line}: use the standard term of docs/GLOSSARY.md")
    for line in sorted(allowed - found):
        print(f"{line}: the name is gone; remove it from {EXCEPTIONS}")
    return int(found != allowed)


if __name__ == "__main__":
    sys.exit(main())
