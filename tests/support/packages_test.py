#!/usr/bin/env python3
"""Every program that a test of CI requires belongs to a package that CI installs, and is not on this machine by chance.

usage: packages_test.py PACKAGE...    These are the packages that .ci/run has passed to deps.sh."""

from __future__ import annotations

import ast
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

sys.path[0] = str(Path(__file__).resolve().parents[2])

from tests.harness.nodes import TOP
from tests.harness.requirements import Need
from tests.harness.results import Results

ONLY_DEPLOYMENT = ("tests/packaging/podman.py",)  # Only that run installs its programs.
TOOLCHAINS = {"cargo", "go", "java", "javac", "keytool", "mvn", "node", "npm"}  # .ci/toolchains.sh provides these.
NOT_PROGRAMS = {"librdkafka", Need.LIBRDKAFKA.value, Need.POSTGRESQL.value}


def programs_in_python(text: str) -> Iterator[str]:
    """The harness has another `require`, which checks a condition."""
    functions = {"shutil.which", "require"} if re.search(r"packaging\.support import (\([^)]*|.*)\brequire\b", text) else {"shutil.which"}
    if len(functions) > 1 or "shutil.which" in text:
        calls = (node for node in ast.walk(ast.parse(text)) if isinstance(node, ast.Call) and ast.unparse(node.func) in functions)
        yield from (str(word.value) for call in calls for word in call.args if isinstance(word, ast.Constant))


def programs_in_shell(text: str) -> Iterator[str]:
    for words in re.findall(r'^\s*require (?:"[^"]*"|\S+) (.*)', text, re.M):
        yield from re.sub(r'"[^"]*"|\$\S+', "", words).split()


def required_programs() -> dict[str, str]:
    """Each with a file that requires it. Names that a test computes are not found."""
    found = {need.value: "tests/harness/requirements.py" for need in Need if " " not in need.value}
    for pattern, scan in (("tests/**/*.py", programs_in_python), ("bench/**/*.py", programs_in_python), ("tests/**/*.sh", programs_in_shell)):
        for path in TOP.glob(pattern):
            if (name := str(path.relative_to(TOP))) not in ONLY_DEPLOYMENT:
                found |= dict.fromkeys(scan(path.read_text()), name)
    return {program: name for program, name in found.items() if program not in NOT_PROGRAMS}


def dpkg_query(*words: str) -> list[str]:
    return subprocess.run(["dpkg-query", *words], capture_output=True, text=True).stdout.splitlines()


def with_dependencies(named: list[str]) -> set[str]:
    """And with the packages that every Debian system has. Of alternatives, apt installs the first."""
    depends, waiting = {}, [package.partition("/")[0] for package in named]
    for line in dpkg_query("--show", "--showformat=${Package};${Priority};${Pre-Depends},${Depends}\n"):
        package, priority, relations = line.split(";")
        depends[package] = re.findall(r"(?:^|,) *([^ ,:]+)", relations)
        waiting += [package] if priority == "required" or package == "apt" else []
    packages = set()
    while waiting:
        if (package := waiting.pop()) not in packages:
            packages.add(package)
            waiting += depends.get(package, [])
    return packages


def paths_of(program: str) -> set[str]:
    """dpkg knows some files by their paths outside /usr."""
    path = shutil.which(program, path="/usr/bin:/usr/sbin")
    return {form for each in (path, os.path.realpath(path)) for form in (each, each.removeprefix("/usr"))} if path else set()


def main(named: list[str]) -> int:
    results, programs = Results("packages of required programs"), required_programs()
    (for_the_build,) = re.findall(r'^packages="([^"$]*)', (TOP / "tests/support/deps.sh").read_text(), re.M)
    packages = with_dependencies([*named, *for_the_build.split()])
    lines = dpkg_query("--search", *(path for program in programs for path in paths_of(program)))
    owners = {line.rpartition(": ")[2]: line.partition(":")[0] for line in lines}
    for program, file in sorted(programs.items()):
        is_listed = shutil.which(program) if program in TOOLCHAINS else any(owners.get(path) in packages for path in paths_of(program))
        results.check(f".ci/run installs {program}, which {file} requires", is_listed)
    return results.finish()


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
