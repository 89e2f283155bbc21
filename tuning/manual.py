#!/usr/bin/env python3
"""Prints a manual page in roff.

usage: manual.py commands BINARY    ringmain(1), from the --help of every command
       manual.py keys BINARY        ringmain.properties(5), from docs/configuration.md

Both sources are generated from the tables that the program uses, so a new command, option or key needs no change here.
"""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
LIST_ENTRY = re.compile(r"  ([a-z][a-z-]*(?: \S+)*)  +(\S.*)")  # a command or subcommand, its arguments, and its summary
OPTION = re.compile(r"  ((?:-\w, )?--[\w-]+)( \S+)? +(\S.*)")

DESCRIPTION = """Ringmain is a broker for Apache Kafka's protocol and on-disk format. One program runs the broker and
administers it. The manual starts at README.md in share/doc/ringmain below the installation prefix."""

CLOSING_SECTIONS = {
    "EXIT STATUS": {"0": "Success.", "1": "The command failed.", "2": "The arguments or the configuration are not valid."},
    "ENVIRONMENT": {
        "RINGMAIN_BOOTSTRAP": "The brokers to connect to, unless --bootstrap or the file of --command-config names them.",
        "RINGMAIN_COMMAND_CONFIG": "The default of --command-config.",
        "RINGMAIN_PROFILE": "The default of --profile. The value none turns the selected profile off.",
    },
    "SIGNALS": {
        "SIGTERM, SIGINT": "The broker hands over its partitions, flushes its logs and exits. A second signal ends it at once.",
        "SIGHUP": "The broker reloads its log level and its certificates.",
    },
    "FILES": {
        "/etc/ringmain/ringmain.properties": "The configuration of ringmain.service.",
        "/etc/ringmain/mirrors/NAME.properties": "The configuration of ringmain-mirror@NAME.service.",
        "~/.config/ringmain/NAME.properties": "A profile. XDG_CONFIG_HOME replaces ~/.config.",
        "/var/lib/ringmain": "The default log directory of ringmain.service.",
    },
}


def escape(text: str) -> str:
    text = text.replace("\\", "\\e").replace("-", "\\-").replace("'", "\\(aq")
    text = re.sub(r"\[([^]]+)]\(([^)#]+\.md)[^)]*\)", r"\1 (docs/\2)", text)
    text = re.sub(r"`([^`]*)`", r"\\fB\1\\fR", text)
    return "\\&" + text if text.startswith(".") else text


def output_of(binary: str, *words: str) -> str:
    emulator = os.environ.get("RINGMAIN_EMULATOR", "").split()  # of a cross build
    return subprocess.run([*emulator, binary, *words], check=True, capture_output=True, text=True).stdout


def header(binary: str, name: str, section: int, summary: str) -> Iterator[str]:
    version = json.loads(output_of(binary, "version", "--json"))["version"]
    date = time.strftime("%Y-%m-%d", time.gmtime(int(os.environ.get("SOURCE_DATE_EPOCH", time.time()))))
    yield f'.TH {name.upper()} {section} {date} "Ringmain {version}" "Ringmain Manual"'
    yield from (".nh", ".ad l", ".SH NAME", f"{name} \\- {summary}")


def entry(term: str, text: str) -> Iterator[str]:
    yield from (".TP", f"\\fB{escape(term)}\\fR", escape(text))


def help_line(line: str, section: str) -> Iterator[str]:
    """One line of a help text. `section` is "usage", "options" or "examples"."""
    if not line:
        yield ".PP"
    elif section == "examples":
        yield from (".IP", escape(line.strip()))
    elif match := OPTION.fullmatch(line):
        yield from (".TP", f"\\fB{escape(match[1])}\\fR\\fI{escape(match[2] or '')}\\fR", escape(match[3]))
    elif match := re.fullmatch(r"(?:usage:)? +(ringmain .*)", line):
        yield from (f"\\fB{escape(match[1])}\\fR", ".br")
    elif match := LIST_ENTRY.fullmatch(line):
        yield from entry(match[1], match[2])
    else:
        if section == "usage" and line.startswith(" "):
            yield ".br"
        yield escape(line.strip())


def command_section(binary: str, words: list[str], summary: str, text: str) -> Iterator[str]:
    yield from (f".SS ringmain {escape(' '.join(words))}", escape(summary), ".PP")
    section = "usage"
    for line in text.splitlines():
        if line in ("options:", "examples:"):
            section = line[:-1]
            yield f"{section.capitalize()}:"
        else:
            yield from help_line(line, section)
    if len(words) > 1:
        return
    for name, subcommand_summary in listed_commands(text.partition("\noptions:")[0]):
        own_text = output_of(binary, *words, name, "--help")
        if own_text != text:  # it has options of its own
            yield from command_section(binary, [*words, name], subcommand_summary, own_text)


def listed_commands(text: str) -> list[tuple[str, str]]:
    return [(match[1].split()[0], match[2]) for line in text.splitlines() if (match := LIST_ENTRY.fullmatch(line))]


def commands_page(binary: str) -> Iterator[str]:
    commands = listed_commands(output_of(binary, "--help"))
    yield from header(binary, "ringmain", 1, "Kafka\\-compatible broker and its administration commands")
    yield from (".SH SYNOPSIS", "\\fBringmain\\fR \\fICOMMAND\\fR [\\fIARGUMENT\\fR]...", ".SH DESCRIPTION", DESCRIPTION)
    for name, summary in commands:
        yield from entry(name, summary)
    yield ".SH COMMANDS"
    for name, summary in commands:
        yield from command_section(binary, [name], summary, output_of(binary, name, "--help"))
    for title, entries in CLOSING_SECTIONS.items():
        yield f".SH {title}"
        for term, text in entries.items():
            yield from entry(term, text)
    yield from (".SH SEE ALSO", ".BR ringmain.properties (5)")


def keys_page(binary: str) -> Iterator[str]:
    yield from header(binary, "ringmain.properties", 5, "configuration of a Ringmain node and its topics")
    yield ".SH DESCRIPTION"
    columns: list[str] = []
    for line in (ROOT / "docs/configuration.md").read_text().splitlines():
        cells = [cell.strip() for cell in line[1:-1].split("|", len(columns) - 1 if line.startswith("| `") else -1)]
        if line.startswith(("# ", "|---", "This page is generated")):
            continue
        if line.startswith("## "):
            yield f".SH {escape(line[3:].upper())}"
        elif line.startswith("| key |"):
            columns = cells
        elif line.startswith("|"):
            facts = "; ".join(f"{name}: {cell}" for name, cell in zip(columns[1:-1], cells[1:-1], strict=True) if cell)
            yield from (*entry(cells[0].strip("`"), cells[-1]), ".br", escape(f"({facts})"))
        elif line.startswith("- "):
            yield from (escape(line[2:]), ".br")
        else:
            yield escape(line) if line else ".PP"
    yield from (".SH SEE ALSO", ".BR ringmain (1)")


def main() -> None:
    pages = {"commands": commands_page, "keys": keys_page}
    if len(sys.argv) != 3 or sys.argv[1] not in pages:
        sys.exit(__doc__)
    print("\n".join(pages[sys.argv[1]](sys.argv[2])))


if __name__ == "__main__":
    main()
