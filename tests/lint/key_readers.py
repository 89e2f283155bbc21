"""Finds keys of core/config/broker.def and topic.def that no code reads. A key that is accepted but has no effect belongs in
known.def. A key is read if its field is accessed through a configuration, or if it is the default of a topic key that is.
A CONFIG_LISTENER key has no field; it is read if the code contains its name."""

from __future__ import annotations

import re
import sys
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
DECLARATION = re.compile(r"struct (?:broker|topic)_config ((?:\*?\w+(?: = [^,;]+)?, )*\*?\w+)")
ARGUMENTS = r"(?:\((?:[^()]|\([^()]*\))*\))?"
COMMENT_OR_STRING = re.compile(r'/\*.*?\*/|"(?:\\.|[^"\\\n])*"', re.DOTALL)


def fields_read(source: str) -> set[str]:
    """Fields of variables that are declared as a configuration, or of anything with "config" in its name. Assignments do not count."""
    code = COMMENT_OR_STRING.sub("", source)
    declared = [name for names in DECLARATION.findall(code) for name in re.findall(r"(?:^|, )\*?(\w+)", names)]
    owners = "|".join([r"\w*config\w*", *declared])
    return set(re.findall(rf"\b(?:{owners}){ARGUMENTS}\s*(?:->|\.)(?=(\w+)\b(?!\s*=[^=]))", code))


def unread_keys(broker_table: str, topic_table: str, read: set[str]) -> list[str]:
    broker = re.findall(r'^CONFIG\(\w+,\s+(\w+),\s+"([^"]+)"', broker_table, re.MULTILINE)
    topic = re.findall(r'^TOPIC\(\w+,\s+(\w+),\s+"([^"]+)",\s+(?:NULL|"([^"]+)")', topic_table, re.MULTILINE)
    if len(broker) != broker_table.count("\nCONFIG(") or len(topic) != topic_table.count("\nTOPIC(") or not broker or not topic:
        raise SystemExit("key_readers.py does not understand every row of the tables")
    defaults = {default for field, _, default in topic if field in read}
    unread = [name for field, name in broker if field not in read and name not in defaults]
    return unread + [name for field, name, _ in topic if field not in read]


def check_itself() -> None:
    broker = '\nCONFIG(INT, a, "a")\nCONFIG(INT, b, "b")\nCONFIG(INT, c, "c")\nCONFIG(INT, d, "d")\nCONFIG(INT, e, "e")'
    topic = '\nTOPIC(INT, t, "t", "c")\nTOPIC(INT, u, "u", "d")'
    source = "f(config->a, other->b, log->config.t); /* config->b */ config->e = 1;"
    assert unread_keys(broker, topic, fields_read(source)) == ["b", "d", "e", "u"]


def main() -> int:
    check_itself()
    paths = [path for layer in ("io", "core", "replication", "net") for path in (TOP / layer).rglob("*.[ch]")]
    read = set().union(*(fields_read(path.read_text()) for path in paths))
    broker_table = "".join((TOP / "core/config" / name).read_text() for name in ("broker.def", "tiered.def"))
    unread = unread_keys(broker_table, (TOP / "core/config/topic.def").read_text(), read)
    tables = "".join(path.read_text() for path in (TOP / "core/config").glob("*.def"))
    code = "".join(path.read_text() for path in paths)
    unread += [name for name in re.findall(r'^CONFIG_LISTENER\(\w+,\s+"([^"]+)"', tables, re.MULTILINE) if f'"{name}"' not in code]
    for name in unread:
        print(f"{name} is documented, but no code reads it: use it, or move it to core/config/known.def")
    return int(bool(unread))


if __name__ == "__main__":
    sys.exit(main())
