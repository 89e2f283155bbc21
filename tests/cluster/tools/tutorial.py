"""docs/tutorial.md works as it is printed: its commands run in one shell, and print what the page shows."""

from __future__ import annotations

import contextlib
import os
import re
import select
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from tests.harness.cache import cached
from tests.harness.checks import PATIENCE, require, require_equal
from tests.harness.nodes import TOP, Cluster, end_with_parent
from tests.harness.scenario import Need, Tier, scenario

PAGE, DIRECTORY = "docs/tutorial.md", "ringmain-tutorial"
CLIENT = "confluent-kafka==2.16.2"
OMITTED = "..."  # a line of the shown output that stands for any number of lines
END = "end of the step, with status"


@dataclass
class Step:
    language: str
    code: str
    shown: str = ""  # the text block that follows

    @property
    def only_looks(self) -> bool:
        """A reader is slower than this test, or repeats such a step."""
        return bool(re.match(r"grep |diff |ringmain \w+ describe", self.code))


def read_steps() -> list[Step]:
    steps: list[Step] = []
    for language, code in re.findall(r"^```(\w*)\n(.*?)^```", (TOP / PAGE).read_text(), re.M | re.S):
        if language == "text":
            steps[-1].shown = code
        else:
            steps.append(Step(language, code))
    return steps


def without_values(line: str) -> str:
    """Ids, numbers and the widths of columns differ between runs."""
    line = re.sub(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}|(?<![\w-])[\w-]{22}(?![\w-])", "ID", line)
    return " ".join(re.sub(r"\d+", "N", line).split())


def resembles(output: str, shown: str) -> bool:
    """Further lines may precede the shown ones, such as the notes of a command that waits."""
    pattern = "".join("(.*\n)*" if line == OMITTED else re.escape(without_values(line)) + "\n" for line in shown.splitlines())
    return re.search(rf"^{pattern}\Z", "".join(without_values(line) + "\n" for line in output.splitlines()), re.M) is not None


class Terminal:
    """A shell that ends at the first command that fails."""

    def __init__(self, process: subprocess.Popen[bytes]) -> None:
        assert process.stdin and process.stdout
        self._input, self._output = process.stdin, process.stdout.fileno()

    def run(self, code: str, may_fail: bool = False) -> str:
        self._input.write(f"set {'+' if may_fail else '-'}e\n{{\n{code}}} </dev/null\necho {END} $?\n".encode())
        self._input.flush()
        output, deadline = "", time.monotonic() + 2 * PATIENCE
        while not (end := re.search(rf"{END} (\d+)\n", output)):
            is_readable = select.select([self._output], [], [], max(deadline - time.monotonic(), 0))[0]
            require(bool(is_readable), f"this step ends:\n{code}It has printed:\n{output}")
            more = os.read(self._output, 65536)
            require(bool(more), f"this step succeeds:\n{code}It has printed:\n{output}")
            output += more.decode(errors="replace")
        require(may_fail or end[1] == "0", f"this step succeeds:\n{code}It has printed:\n{output}")
        return output[:end.start()]


def client_packages() -> Path:
    def download(folder: Path) -> None:
        subprocess.run([sys.executable, "-m", "venv", folder / "venv"], check=True)
        subprocess.run([folder / "venv/bin/pip", "download", "--quiet", "--disable-pip-version-check", "--dest", folder, CLIENT], check=True)

    return cached("tutorial", [sys.version, CLIENT], download)


@contextlib.contextmanager
def open_terminal(cluster: Cluster) -> Iterator[Terminal]:
    """In a folder with build/ringmain, as the repository has it. The scenario has no network, so pip installs from a folder."""
    (cluster.folder / "build").mkdir()
    (cluster.folder / "build/ringmain").symlink_to(Path(cluster.binary).resolve())
    environment = {"PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}", "HOME": str(cluster.folder),
                   "PIP_NO_INDEX": "1", "PIP_FIND_LINKS": str(client_packages())}
    # The processes of the PID namespace end with the shell, even if this scenario is killed.
    command = ["unshare", "--pid", "--kill-child", "--mount-proc", "bash", "-o", "pipefail"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, cwd=cluster.folder,
                          env=environment, preexec_fn=end_with_parent) as process:
        try:
            yield Terminal(process)
        finally:
            process.send_signal(signal.SIGKILL)


def follow(terminal: Terminal, step: Step) -> str:
    deadline = time.monotonic() + PATIENCE
    while not resembles(output := terminal.run(step.code, step.only_looks), step.shown):
        require(step.only_looks and time.monotonic() < deadline, f"this step prints what the page shows:\n{step.code}It has printed:\n{output}")
        time.sleep(0.5)
    return output


def check_claims(step: Step, output: str, directory: Path) -> None:
    """What the page says about the numbers, which `resembles` ignores."""
    numbers = [int(number) for number in re.findall(r"\d+", output)]
    if step.code.startswith("wc "):
        require(numbers[-1] > numbers[-2], f"orders are acknowledged while node 2 is down: {numbers}")
    elif step.code.startswith("ringmain sql"):
        acknowledged = sorted(map(int, (directory / "acknowledged.txt").read_text().split()))
        require_equal("the acknowledged orders", acknowledged, list(range(1, len(acknowledged) + 1)))
        require_equal("the records and the orders in the topic", numbers[:2], [len(acknowledged)] * 2)
        require("has failed" not in (directory / "shop.log").read_text(), "no order has failed")
        require(all((directory / f"billed-{each}.txt").stat().st_size for each in "ab"), "both consumers have billed orders")


@scenario(Tier.CI, nodes="", needs=[Need.NAMESPACES], prepare=client_packages)
def tutorial_works_as_printed(cluster: Cluster) -> list[str]:
    directory, steps = cluster.folder / DIRECTORY, read_steps()
    for start in ("kill -9 ", "wc ", "ringmain sql"):
        require(any(step.code.startswith(start) for step in steps), f"the page has a step that begins with '{start}'")
    with open_terminal(cluster) as terminal:
        for step in steps:
            if step.language == "python":
                (directory / step.code.split()[1]).write_text(step.code)  # Its first line is a comment with the name.
            else:
                require_equal("the language of a block", step.language, "sh")
                check_claims(step, follow(terminal, step), directory)
                if step.code.startswith("start_node"):  # A reader may paste such a step twice.
                    follow(terminal, step)
    require(not directory.exists(), "the last step removes the directory")
    return []
