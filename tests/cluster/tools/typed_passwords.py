"""A password that is typed on a terminal is not shown, and the terminal is restored afterwards."""

from __future__ import annotations

import fcntl
import os
import pty
import select
import signal
import subprocess
import termios
import tty

from tests.harness.checks import PATIENCE, require, require_equal
from tests.harness.nodes import Cluster, end_with_parent
from tests.harness.scenario import Tier, scenario

PROMPT = b"password: "


def become_foreground_job() -> None:
    end_with_parent()
    fcntl.ioctl(0, termios.TIOCSCTTY, 0)
    for number in (signal.SIGINT, signal.SIGTSTP):
        signal.signal(number, signal.SIG_DFL)


def answer_prompt(cluster: Cluster, words: list[str], answers: list[bytes], code: int, stop: signal.Signals | None = None) -> bytes:
    """Runs a command on a terminal, types one answer at each prompt, and returns what the terminal showed."""
    terminal, device = pty.openpty()
    modes, shown = termios.tcgetattr(device), b""
    command = subprocess.Popen([cluster.binary, *words, "--password-file", "-"], stdin=device, stdout=device, stderr=device,
                               env={"HOME": str(cluster.folder)}, start_new_session=True, preexec_fn=become_foreground_job)
    try:
        for answered, keys in enumerate(answers):
            while shown.count(PROMPT) <= answered:
                require(bool(select.select([terminal], [], [], PATIENCE)[0]), f"{words} asks for the password: {shown!r}")
                shown += os.read(terminal, 1 << 16)
            os.write(terminal, keys)
        if stop is not None:
            select.select([device], [], [], 0)  # the poll makes the kernel take the keys in
            command.send_signal(stop)
        require_equal(f"the exit code of {words} after {answers}", command.wait(PATIENCE), code)
        while select.select([terminal], [], [], 0)[0]:
            shown += os.read(terminal, 1 << 16)
        require_equal("the terminal's modes", termios.tcgetattr(device), modes)
        tty.setcbreak(device, termios.TCSANOW)  # as a shell does, which would then read an unfinished line
        require(not select.select([device], [], [], 0)[0], "nothing that was typed is left for the shell")
        require(b"hunter" not in shown, f"the password is not shown: {shown!r}")
        return shown
    finally:
        command.kill()
        command.wait()
        os.close(terminal)
        os.close(device)


@scenario(Tier.CI, nodes="Rbc")
def a_typed_password_is_not_shown(cluster: Cluster) -> list[str]:
    bootstrap = ["--bootstrap", cluster.node(1).address]
    for words in (["user", "set", "alice", *bootstrap], ["profile", "create", "typed", "--set", "user=alice", *bootstrap]):
        answer_prompt(cluster, words, [b"hunter\x03"], -signal.SIGINT)
        answer_prompt(cluster, words, [b"hunter"], -signal.SIGTERM, signal.SIGTERM)
        require(b"first line" in answer_prompt(cluster, words, [b"\x04"], 1), "an empty password is refused with the reason")
        # Ctrl-Z does not stop a process without a shell, so it continues at once and asks again.
        shown = answer_prompt(cluster, words, [b"hunter\x1a", b"hunter3\x7f2\n"], 0)
        require_equal("the prompts whose line has ended", shown.count(PROMPT + b"\r\n"), 2)
    profiles = [path.read_text() for path in (cluster.folder / ".config/ringmain").rglob("*") if path.is_file()]
    require(any("sasl.password=hunter2\n" in text for text in profiles), f"the profile has the corrected password: {profiles}")
    piped = subprocess.run([cluster.binary, "user", "set", "bob", "--password-file", "-", *bootstrap], input=b"hunter2\n",
                           env={"HOME": "/nonexistent"}, capture_output=True, timeout=PATIENCE)
    require_equal("the result with a pipe, which gets no prompt", (piped.returncode, piped.stderr), (0, b""))
    return []
