"""Tests of the test accounting: whatever cannot run, does not compile, crashes or checks nothing is never counted as passed.
usage: accounting_test.py BUILD-FOLDER"""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(TOP))

from tests.harness.requirements import Need, is_met
from tests.harness.results import Results

BUILD = Path(sys.argv[1]).resolve()
BINARY = str(BUILD / "ringmain")
results = Results("accounting")

SCENARIOS = """
import os, signal, time
from tests.harness.programs import compiled
from tests.harness.scenario import Need, Skip, Tier, scenario
from tests.harness.stalls import TimingProblem

@scenario(Tier.CHECK, nodes="")
def good(cluster): return []
@scenario(Tier.PRODUCT, nodes="")
def reports(cluster): return ["a problem"]
@scenario(Tier.PRODUCT, nodes="")
def raises(cluster): raise ValueError
@scenario(Tier.PRODUCT, nodes="")
def returns_nothing(cluster): pass
@scenario(Tier.PRODUCT, nodes="")
def exits(cluster): raise SystemExit(0)
@scenario(Tier.PRODUCT, nodes="", seconds=1)
def hangs(cluster): time.sleep(60)
@scenario(Tier.PRODUCT, nodes="")
def does_not_compile(cluster): return [] if compiled("tests/crash/producer.c") else []
@scenario(Tier.PRODUCT, nodes="Rbc")
def node_crashes(cluster):
    cluster.node(1).signal(signal.SIGABRT)
    cluster.node(1).process.wait()
    return []
@scenario(Tier.PRODUCT, nodes="")
def does_not_apply(cluster): raise Skip("not here")
@scenario(Tier.PRODUCT, nodes="", needs=[Need.GO])
def needs_go(cluster): return []

runs = []
def stall(bad_runs, *others, age=0):
    runs.append(time.time() - age)
    if len(runs) > bad_runs: return []
    time.sleep(0.2)
    os.system(f"kill -STOP {os.getpid()}; sleep 0.5; kill -CONT {os.getpid()}")
    time.sleep(0.5)
    return [TimingProblem("late", runs[-1], time.time() - age), *others]
@scenario(Tier.PRODUCT, nodes="", timed=True)
def stalls_once(cluster): return stall(1)
@scenario(Tier.PRODUCT, nodes="", timed=True)
def stalls_always(cluster): return stall(3)
@scenario(Tier.PRODUCT, nodes="", timed=True)
def stalls_and_loses(cluster): return stall(1, "a record is lost")
@scenario(Tier.PRODUCT, nodes="", timed=True)
def stalls_afterwards(cluster): return stall(1, age=60)
"""


def expect(what: str, command: list[str], tree: Path, totals: tuple[int, int, int], **variables: str) -> None:
    """The command ends with these totals, and fails if and only if they have a failure."""
    environment = {name: value for name, value in os.environ.items() if not name.startswith("RINGMAIN_")}
    environment |= {"TMPDIR": str(tree), "PATH": str(tree / "bin"), **variables}
    done = subprocess.run(command, cwd=tree, env=environment, capture_output=True, text=True, timeout=120)
    is_counted = done.stdout.rstrip().endswith("{} passed, {} failed, {} skipped".format(*totals))
    output = (done.stdout + done.stderr)[-600:].replace(" passed,", " passed;")  # not to be taken for our own totals
    results.check(what, is_counted and (done.returncode != 0) == (totals[1] > 0), f"exit {done.returncode}: {output}")


def shell_suites(tree: Path) -> None:
    def suite(what: str, script: str, totals: tuple[int, int, int], **variables: str) -> None:
        expect(what, ["bash", "-c", f"set -u; . tests/support/totals.sh; {script}; finish outer"], tree, totals, **variables)

    good = "run good 9 echo 'x: 2 passed, 0 failed'"
    skipped = "run skipped 9 bash -c '. tests/support/totals.sh; require inner no-such-tool; exit 1'"
    suite("totals are added up", f"{good}; run more 9 echo 'x: 3 passed, 0 failed, 1 skipped'", (5, 0, 1))
    suite("a suite without totals has failed", f"{good}; run silent 9 true", (2, 1, 0))
    suite("a suite that counts nothing has failed", f"{good}; run empty 9 echo '0 passed, 0 failed'", (2, 1, 0))
    suite("a failure counts despite exit status 0", "run liar 9 echo '1 passed, 1 failed'", (1, 1, 0))
    suite("an exit status counts despite the totals", "run liar 9 sh -c 'echo 1 passed, 0 failed; exit 3'", (1, 1, 0))
    suite("a timeout is a failure", "run slow 0.1 sleep 9", (0, 1, 0))
    suite("a suite does not hide another of the same name", f"run good 9 false; {good}", (2, 1, 0))
    suite("a step counts as one test", "step yes 9 true; step no 9 false", (1, 1, 0))
    suite("running nothing is a failure", ":", (0, 1, 0))
    suite("a missing tool is a skip", f"{good}; {skipped}", (2, 0, 1))
    suite("a skip is a failure in CI", f"{good}; {skipped}", (2, 1, 0), RINGMAIN_REQUIRE_ALL="1")
    expect("a filter that matches no unit test fails", ["tests/support/run_unit.sh", str(BUILD), "no-such-test"], tree, (0, 1, 0))
    expect("the crash test without kcat is skipped", ["tests/crash/run.sh", BINARY], tree, (0, 0, 1))
    (tree / "bin/kcat").symlink_to(tree / "bin/true")
    if is_met(Need.LIBRDKAFKA):
        path = f"{tree}/bin:{os.environ['PATH']}"
        suite("the crash test fails if its client does not compile", f"run crash 60 tests/crash/run.sh '{BINARY}'", (0, 1, 0), PATH=path)
    else:
        results.skip("a client that does not compile", "needs librdkafka-dev")


def scenarios(tree: Path) -> None:
    def run(what: str, totals: tuple[int, int, int], *arguments: str, **variables: str) -> None:
        expect(what, [sys.executable, "tests/cluster/run.py", BINARY, *arguments], tree, totals, **variables)

    run("a tier selects its scenarios", (1, 0, 0), "--tier", "check")
    run("a name that matches nothing fails", (1, 1, 0), "good", "no-such-scenario")
    run("a tier without scenarios fails", (0, 1, 0), "--tier", "ci")
    failing = ("reports", "raises", "returns_nothing", "exits", "hangs", "does_not_compile", "node_crashes")
    run("every kind of failure is counted", (0, len(failing), 0), "--jobs", "3", *failing)
    run("a timed scenario is repeated after a stall", (1, 0, 0), "stalls_once")
    run("a stall hides no failure", (0, 3, 0), "--jobs", "3", "stalls_always", "stalls_and_loses", "stalls_afterwards")
    run("scenarios that cannot run are skipped", (0, 0, 2), "does_not_apply", "needs_go")
    run("they fail in CI", (0, 2, 0), "does_not_apply", "needs_go", RINGMAIN_REQUIRE_ALL="1")


def prepare(tree: Path) -> None:
    """A copy of the runners with sample scenarios and a client that does not compile, and a PATH without kcat and go."""
    for folder in ("harness", "support", "crash"):
        shutil.copytree(TOP / "tests" / folder, tree / "tests" / folder)
    (tree / "tests/cluster").mkdir()
    (tree / "tests/unit").mkdir()
    for file in ("tests/__init__.py", "tests/cluster/run.py"):
        shutil.copy(TOP / file, tree / file)
    (tree / "tests/cluster/samples.py").write_text(SCENARIOS)
    (tree / "tests/crash/producer.c").write_text("this is not C\n")
    (tree / "bin").mkdir()
    tools = "bash sh basename cat cut dirname echo false find flock gcc grep mktemp realpath rm sed sleep sort tail timeout true"
    for tool in tools.split():
        (tree / "bin" / tool).symlink_to(shutil.which(tool) or tool)


def main() -> int:
    with tempfile.TemporaryDirectory() as folder:
        prepare(Path(folder))
        shell_suites(Path(folder))
        scenarios(Path(folder))
    return results.finish()


if __name__ == "__main__":
    sys.exit(main())
