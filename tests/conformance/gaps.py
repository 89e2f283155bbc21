"""Lists what a release of Apache Kafka has and Ringmain lacks, and fails unless accepted_gaps.txt gives a reason for each.

usage: gaps.py [VERSION]

It compares API versions, record types and versions, their fields, feature levels, settings and their defaults. Kafka's side
comes from its jars, and ours from the tables in the source; no broker runs. With the default version, an accepted gap that no
longer exists fails too."""

import json
import re
import subprocess
import sys
import tempfile
import zipfile
from collections.abc import Iterator
from fnmatch import fnmatchcase
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

from tests.harness.nodes import KAFKA_VERSION, TOP, java_with
from tests.harness.programs import install_kafka
from tests.harness.requirements import Need, missing
from tests.harness.results import Results

HERE = Path(__file__).parent
TEXT = r'\s*(NULL|(?:"[^"]*"\s*)+),'  # an argument in a .def file


def rows(files: str, pattern: str) -> list[tuple[str, ...]]:
    found = [match.groups() for path in sorted(TOP.glob(files)) for match in re.finditer(pattern, path.read_text(), re.M)]
    assert found, f"{files} no longer has rows like {pattern}"
    return found


def versions(text: str) -> set[int]:
    low, _, high = text.partition("-")
    return set() if text == "none" else set(range(int(low), int(high or low) + 1))


def extract_schemas(libs: Path, folder: Path) -> None:
    for path in libs.glob("kafka*.jar"):
        if path.name.startswith("kafka-streams"):  # its messages are exchanged between clients
            continue
        with zipfile.ZipFile(path) as jar:
            for name in jar.namelist():
                if re.search(r"(message|metadata)/\w+\.json$", name):
                    text = re.sub(r'("(?:\\.|[^"\\])*")|//.*', lambda match: match[1] or "", jar.read(name).decode())
                    (folder / Path(name).name).write_text(text)
    for name in ("FetchRequest", "TopicRecord", "OffsetCommitValue", "TransactionLogValue", "RemoteLogSegmentMetadataRecord"):
        assert (folder / f"{name}.json").exists(), f"the jars in {libs} do not have the schema of {name}"


def message_gaps(folder: Path) -> Iterator[str]:
    served = {name: versions(text) for name, text in rows("docs/protocol.md", r"^\| \d+ \| (\w+) \| [\d-]+ \| ([\d-]+) \|")}
    tables = rows("core/wire/schema/*/*.h", r"^WIRE_SCHEMA\(\w+,\s+(\w+),\s+[\w-]+,\s+(\d+),\s+(\d+),")
    stored = {name: versions(f"{low}-{high}") for name, low, high in tables}
    group_types = {int(number) for (number,) in rows("core/group/modern*.h", r"^ +[A-Z]+_RECORD_\w+ = (\d+)")}
    for path in sorted(folder.iterdir()):
        schema = json.loads(path.read_text())
        name, kind = schema["name"], schema["type"]
        if kind == "response":
            continue
        if kind == "request":
            name = name.removesuffix("Request")
        ours = (served if kind == "request" else stored).get(name, set())
        if kind == "coordinator-key" and "Group" in name and schema["apiKey"] in group_types:
            ours = {0}  # modern_parse reads these keys without a table
        for version in sorted(versions(schema["validVersions"]) - ours):
            yield f"{'api' if kind == 'request' else 'record'} {name} version {version}"


def field_gaps(folder: Path) -> Iterator[str]:
    """A tagged field can be added without a new version."""
    done = subprocess.run([sys.executable, TOP / "tests/golden/compare_schemas.py", folder], capture_output=True, text=True)
    assert " differences; " in done.stdout, done.stderr
    for line in done.stdout.splitlines()[:-1]:
        if lists := re.fullmatch(r"(.*): fields (.*), Kafka (.*)", line):
            ours, theirs = (set(re.findall(r"\w+", names)) for names in (lists[2], lists[3]))
            yield from (f"field {lists[1]}.{name}" for name in sorted(theirs - ours))
            if ours == theirs:
                yield f"field order of {lists[1]}"
        else:
            yield f"field {line}"


def same_value(literal: str, theirs: str) -> bool:
    ours = "null" if literal == "NULL" else "".join(re.findall(r'"([^"]*)"', literal))
    return ours == theirs or (re.fullmatch(r"\d+\.[\dE]+", theirs) is not None and float(ours) == float(theirs))


def class_gaps(version: str) -> Iterator[str]:
    java = subprocess.run([*java_with(version), HERE / "KafkaSurface.java"], stdout=subprocess.PIPE, text=True, check=True)
    features = rows("core/meta/features.c", r'\{"?([\w.]+)"?, \d+, (\d+),')
    levels = {name.replace("METADATA_VERSION_FEATURE", "metadata.version"): int(level) for name, level in features}
    last_control = max(int(number) for (number,) in rows("replication/quorum/*.h", r"\bCONTROL_\w+ = (\d+),"))
    key = r'\w*\(\w+,(?:\s*\w+,)?\s*"([^"]+)",'
    defaults = {("broker", row[0]): row[-1] for row in rows("core/config/*.def", "^CONFIG" + key + TEXT)}
    defaults |= {("topic", row[0]): row[-1] for row in rows("core/config/topic.def", "^TOPIC" + key + TEXT + TEXT)}
    group_keys = {("group", name) for (name,) in rows("core/meta/group_config.c", r'"([a-z.]+)"')}  # most inherit their defaults
    for kind, name, value in (line.split("\t") for line in java.stdout.splitlines()):
        if kind == "feature":
            yield from (f"feature {name} level {level}" for level in range(levels.get(name, 0) + 1, int(value) + 1))
        elif kind == "control":
            if int(value) > last_control:
                yield f"control record {name}"
        elif (kind, name) in defaults:
            if not same_value(defaults[kind, name], value):
                yield f"default {kind} {name}={value}"
        elif (kind, name) not in group_keys:
            yield f"setting {kind} {name}"


def accepted_gaps() -> list[str]:
    patterns = []
    for paragraph in (HERE / "accepted_gaps.txt").read_text().split("\n\n"):
        assert paragraph.startswith("# "), f"no reason is given for {paragraph}"
        patterns += [line for line in paragraph.splitlines() if not line.startswith("#")]
    return patterns


def main() -> int:
    version = sys.argv[1] if len(sys.argv) > 1 else KAFKA_VERSION
    results = Results("gaps")
    if reason := missing([Need.KAFKA]):
        results.skip(f"Kafka {version}", reason)
        return results.finish()
    with tempfile.TemporaryDirectory() as folder:
        extract_schemas(install_kafka(version), Path(folder))
        gaps = [*message_gaps(Path(folder)), *field_gaps(Path(folder)), *class_gaps(version)]
    accepted = accepted_gaps()
    for gap in gaps:
        if results.check(f"only Kafka {version} has:", any(fnmatchcase(gap, pattern) for pattern in accepted), gap):
            print("accepted:", gap)
    for pattern in accepted if version == KAFKA_VERSION else []:
        results.check("accepted_gaps.txt lists what is no longer a gap:", any(fnmatchcase(gap, pattern) for gap in gaps), pattern)
    return results.finish()


if __name__ == "__main__":
    sys.exit(main())
