"""Makes each mutation of the lists in a copy of the tree, and reports whether the tests that the list names notice it.

Every removed fix of tests/mutation/fixes must be caught, and 95 % of the other mutations. README.md describes the lists."""

from __future__ import annotations

import argparse
import contextlib
import enum
import os
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Sequence
from pathlib import Path

sys.path[0] = str(Path(__file__).resolve().parents[2])

from tests.harness.results import Results
from tests.mutation import lists
from tests.mutation.lists import TOP, Command, Mutation, MutationList

LEAST_CAUGHT = 0.95
TEST_SECONDS = 900 * int(os.environ.get("RINGMAIN_TEST_PATIENCE", "1"))
MAKE_VARIABLES = ("MAKEFLAGS", "SAN", "DEBUG", "METRICS", "CLIENTS", "CROSS")  # The lists name programs of the ordinary build.
SOURCE_FOLDERS = ("io", "core", "replication", "net", "tests", "bench")


class Verdict(enum.Enum):
    CAUGHT = "caught"
    SURVIVED = "survived"
    HANGS = "hangs"
    DOES_NOT_COMPILE = "does not compile"


class Tree:
    """A copy of the checkout with its objects, so that only a mutation is compiled."""

    def __init__(self, folder: Path) -> None:
        self.folder, self.output = folder, ""
        names = subprocess.check_output(["git", "ls-files", "-co", "--exclude-standard"], cwd=TOP, text=True).splitlines()
        objects = (path for name in SOURCE_FOLDERS for path in (TOP / "build" / name).rglob("*.[od]"))
        for source in filter(Path.is_file, [*(TOP / name for name in names), *objects]):
            target = folder / source.relative_to(TOP)
            target.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy2(source, target)
        (folder / "build").mkdir(exist_ok=True)
        for download in (TOP / "build").iterdir():  # such as Apache Kafka's jars, for a scenario
            if download.is_dir() and download.name not in SOURCE_FOLDERS and not download.name.startswith("mutation"):
                (folder / "build" / download.name).symlink_to(download)

    def _succeeds(self, command: Sequence[str]) -> bool:
        environment = {name: value for name, value in os.environ.items() if name not in MAKE_VARIABLES}
        with subprocess.Popen(["env", *command], cwd=self.folder, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              text=True, errors="replace", process_group=0) as process:
            try:
                self.output = process.communicate(timeout=TEST_SECONDS)[0]
            finally:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)
        return process.returncode == 0

    def test(self, commands: list[Command], times: int = 1) -> Verdict:
        """A test must fail that many times. Neighboring mutations are mostly caught by the same one, so it moves to the front."""
        for command in commands:
            programs = [word for word in command if word.startswith("build/")]
            # Without CI, a variable that the mutation leaves unused is no error.
            if not self._succeeds(["make", "-s", f"-j{os.cpu_count()}", "CI=", *programs]):
                return Verdict.DOES_NOT_COMPILE
            try:
                if any(self._succeeds(command) for _ in range(times)):
                    continue
            except subprocess.TimeoutExpired:
                return Verdict.HANGS
            commands.sort(key=command.__ne__)
            return Verdict.CAUGHT
        return Verdict.SURVIVED

    @contextlib.contextmanager
    def mutated(self, mutation: Mutation) -> Iterator[None]:
        originals = {change.file: (self.folder / change.file).read_text() for change in mutation.changes}
        for change in mutation.changes:
            path = self.folder / change.file
            path.write_text(path.read_text().replace(change.old, change.new))
        yield
        for file, text in originals.items():
            (self.folder / file).write_text(text)

    def last_lines(self, count: int) -> str:
        lines = [line for line in self.output.splitlines() if not line.startswith(("[ RUN ", "[       OK ]"))]
        return "".join(f"\n    {line[:200]}" for line in lines[-count:])


def stale_changes(mutation_lists: Sequence[MutationList]) -> list[str]:
    return [f"{os.path.relpath(each.path, TOP)}:{mutation.line}: {change.file} does not have this text exactly once: {change.old}"
            for each in mutation_lists for mutation in each.mutations for change in mutation.changes if not change.applies()]


def run_list(tree: Tree, mutation_list: MutationList, arguments: argparse.Namespace) -> list[Verdict]:
    if tree.test(list(dict.fromkeys(test for mutation in mutation_list.mutations for test in mutation.tests))) != Verdict.SURVIVED:
        sys.exit(f"FAILED {mutation_list.path.name}: a test fails without a mutation{tree.last_lines(20)}")
    verdicts = []
    for mutation in mutation_list.mutations:
        with tree.mutated(mutation):
            verdict = tree.test(mutation.tests, arguments.times)
        verdicts.append(verdict)
        file, old, new = mutation.changes[0]
        by = f" (by {' '.join(mutation.tests[0])})" if verdict == Verdict.CAUGHT else ""
        detail = tree.last_lines(12) if arguments.verbose or verdict == Verdict.DOES_NOT_COMPILE else ""
        print(f"{verdict.value:9}{mutation_list.path.name}:{mutation.line} {file}: {old}{lists.ARROW}{new}{by}{detail}", flush=True)
    return verdicts


def run_lists(tree: Tree, mutation_lists: Sequence[MutationList], arguments: argparse.Namespace) -> int:
    results, others = Results("mutations"), []
    for each in mutation_lists:
        verdicts = run_list(tree, each, arguments)
        if not each.removes_fixes:
            others += [verdict != Verdict.SURVIVED for verdict in verdicts]
            continue
        for mutation, verdict in zip(each.mutations, verdicts, strict=True):
            results.check(f"no test fails without the fix of {each.path.name}:{mutation.line}", verdict == Verdict.CAUGHT)
    if others:
        print(f"{sum(others)} of {len(others)} mutations were caught.")
        results.check(f"fewer than {LEAST_CAUGHT:.0%} of the mutations were caught", sum(others) >= LEAST_CAUGHT * len(others))
    return results.finish()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("lists", nargs="*", type=Path, metavar="LIST", help="the default is all lists")
    parser.add_argument("--check", action="store_true", help="only verify that each mutation still applies")
    parser.add_argument("--only", metavar="LINE[,LINE...]", help="make only the mutations that begin in these lines")
    parser.add_argument("--times", type=int, default=1, help="require that a test fails so many times in a row")
    parser.add_argument("--verbose", action="store_true", help="print the end of each test's output")
    arguments = parser.parse_args()
    mutation_lists = [lists.read(path) for path in arguments.lists] or lists.read_all()
    if arguments.only:
        for each in mutation_lists:
            each.mutations = [mutation for mutation in each.mutations if str(mutation.line) in arguments.only.split(",")]
    if stale := stale_changes(mutation_lists):
        sys.exit("\n".join(stale))
    if arguments.check:
        return 0
    signal.signal(signal.SIGTERM, lambda number, frame: sys.exit(128 + number))  # so that the test is ended, and the copy removed
    (TOP / "build").mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory(prefix="mutation-", dir=TOP / "build") as folder:
        return run_lists(Tree(Path(folder)), mutation_lists, arguments)


if __name__ == "__main__":
    sys.exit(main())
