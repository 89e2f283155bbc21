"""The names of topics and groups that bash completes."""

from __future__ import annotations

import os
import pty
import select
import shlex
import socket
import subprocess
import time
from pathlib import Path

from tests.harness import sql
from tests.harness.checks import PATIENCE, must, require, require_equal
from tests.harness.nodes import TOP, Cluster
from tests.harness.scenario import Mode, Tier, scenario
from tests.harness.secure import secure, write_properties

SCRIPT = TOP / "net/tools/cli/completion.bash"
SETTINGS = sql.ONE_BROKER | {"group.initial.rebalance.delay.ms": "0"}
TOPICS, GROUPS = {"orders", "origins"}, {"org"}
ATTEMPTS = 10

# The cursor is at the end, after the letters "or".
POSITIONS = {
    "consume": TOPICS,
    "consume --exit first --count 1": TOPICS,
    "consume first --group": GROUPS,
    "consume first --share": GROUPS,
    "consume first -g": GROUPS,
    "consume first --format": set(),
    "console-consumer --topic": TOPICS,
    "produce --acks 1 -p 0": TOPICS,
    "produce first": {"orders.txt"},
    "topic produce": TOPICS,
    "topic describe first": TOPICS,
    "topic alter-config": TOPICS,
    "topic alter first": set(),
    "topic create": set(),
    "group lag first": GROUPS,
    "group reset-offsets": GROUPS,
    "group reset-offsets g --topic": TOPICS,
    "config describe topic": TOPICS,
    "config alter group": GROUPS,
    "config describe broker": set(),
    "security acl add --group": GROUPS,
    "cluster logdirs describe": TOPICS,
    "user delete": set(),
}

# A group's name, and what is typed before the tab key.
HOSTILE = {
    "a b  c": "a",
    "b$(touch ran)": "b",
    "c`touch ran`;touch ran": "c",
    "d\ntouch ran\n": "d",
    "e'\"\\!!*~": "e",
    "f:g=h@i j": "f:g=h@",
    'g "$(touch ran)"!x\n': '"g ',
    "h'$(touch ran)'": "'h",
    "i 注\x1b[31m\x85": "i\\ ",
    '"$(touch ran)': '"\\"',
    "j\n1": "j$'\\x0a'",
}

# Once the line is entered, a function takes the command's place and saves its arguments.
STARTUP = r"""
PS1='ready> ' PS2='more> '
ringmain() {
    if [[ -v COMP_LINE ]]; then command ringmain "$@"; else printf '%s\0' "$@" >arguments; PS1='done> '; fi
}
"""


def environment(cluster: Cluster, **more: str) -> dict[str, str]:
    path = f"{Path(cluster.binary).parent}:{os.environ['PATH']}"
    own = {"PATH": path, "HOME": str(cluster.folder), "XDG_CONFIG_HOME": str(cluster.folder), "RINGMAIN_BOOTSTRAP": cluster.bootstrap}
    return os.environ | own | {"LC_ALL": "C.UTF-8", "TERM": "dumb"} | more


def offered(cluster: Cluster, before: str, after: str = "", **variables: str) -> set[str]:
    script = 'source "$1"; COMP_LINE=$2$3 COMP_POINT=${#2}; _ringmain ringmain or; printf "%s\\n" "${COMPREPLY[@]}"'
    words = ["bash", "-c", script, "bash", str(SCRIPT), f"ringmain {before}", after]
    done = subprocess.run(words, env=environment(cluster, **variables), cwd=cluster.folder, capture_output=True, text=True, timeout=PATIENCE)
    require_equal(f"the errors of `{before}`", done.stderr, "")
    return set(done.stdout.split())


def expect(cluster: Cluster, names: set[str], before: str, after: str = "", **variables: str) -> None:
    """On a busy machine, the completion may give up before the broker has responded."""
    found: list[set[str]] = []
    while names not in found:
        require(len(found) < ATTEMPTS, f"`{before}` offers {names}, not {found}")
        found.append(offered(cluster, before, after, **variables))


def prepare(cluster: Cluster, groups: set[str]) -> None:
    for topic in TOPICS:
        sql.create(cluster, topic)
    for group in groups:
        must(cluster, "consume", "orders", "--group", group, "--exit")


def read_until(terminal: int, *texts: bytes) -> None:
    screen = b""
    while not any(text in screen for text in texts):
        require(bool(select.select([terminal], [], [], PATIENCE)[0]), f"bash prints one of {texts} after {screen!r}")
        screen += os.read(terminal, 4096)


def arguments_after_tab(cluster: Cluster, typed: str) -> list[str]:
    """Types the line into an interactive bash. The result is empty if a quotation mark stays open."""
    result, startup = cluster.folder / "arguments", cluster.folder / "bashrc"
    result.unlink(missing_ok=True)
    startup.write_text(f"source {shlex.quote(str(SCRIPT))}\n{STARTUP}")
    near, far = pty.openpty()
    words = ["setsid", "--ctty", "bash", "--rcfile", str(startup), "-i"]
    with subprocess.Popen(words, stdin=far, stdout=far, stderr=far, env=environment(cluster), cwd=cluster.folder) as shell:
        try:
            read_until(near, b"ready> ")
            os.write(near, f"ringmain {typed}\t\n".encode())
            read_until(near, b"done> ", b"more> ")
        finally:
            shell.kill()
            os.close(near)
            os.close(far)
    return result.read_bytes().decode().split("\0")[:-1] if result.exists() else []


@scenario(Tier.PRODUCT, nodes="Rbc", settings=SETTINGS)
def completion_offers_names_where_a_command_takes_them(cluster: Cluster) -> list[str]:
    prepare(cluster, GROUPS)
    (cluster.folder / "orders.txt").touch()
    for line, names in POSITIONS.items():
        expect(cluster, names, f"{line} or")
    expect(cluster, GROUPS, "consume first --group=or")

    (cluster.folder / "client.properties").write_text(f"bootstrap.servers={cluster.bootstrap}\n")
    subprocess.run([cluster.binary, "profile", "create", "here", "-b", cluster.bootstrap], env=environment(cluster), check=True, capture_output=True)
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        other = {"RINGMAIN_BOOTSTRAP": f"127.0.0.1:{closed.getsockname()[1]}", "ADDRESS": cluster.bootstrap}
        expect(cluster, set(), "consume or", **other)
        for options in (f"-b {cluster.bootstrap}", '--bootstrap="$ADDRESS"', "-X brokers=${ADDRESS}", "--profile here", "--command-config ~/client.properties"):
            expect(cluster, TOPICS, f"{options} consume or", **other)
            expect(cluster, TOPICS, "consume or", f" {options}", **other)
    expect(cluster, TOPICS, "topic delete origins --yes --timeout $(touch ran) or")
    expect(cluster, TOPICS, "consume or")
    require(not (cluster.folder / "ran").exists(), "nothing was executed")
    return []


@scenario(Tier.PRODUCT, nodes="Rbc", settings=SETTINGS, start=False)
def completion_logs_in_and_offers_what_the_user_may_describe(cluster: Cluster) -> list[str]:
    security = secure(cluster, brokers="SASL_SSL/SCRAM-SHA-512", controllers="SSL")
    cluster.start()
    prepare(cluster, {"org", "order-service"})
    must(cluster, "acl", "add", "--allow-principal", "User:alice", "--operation", "Describe", "--topic", "orders", "--group", "org")
    alice = write_properties(cluster.folder / "alice.properties", security.client("alice"))
    expect(cluster, TOPICS, "consume or", RINGMAIN_COMMAND_CONFIG=cluster.client_options[1])
    expect(cluster, {"orders"}, f"consume --command-config {alice} or")
    expect(cluster, {"org"}, f"group lag --command-config {alice} or")
    require_equal("the names without a login", offered(cluster, "consume or"), set())
    return []


@scenario(Tier.PRODUCT, nodes="Rbc", settings=SETTINGS)
def completed_names_stay_text_in_an_interactive_shell(cluster: Cluster) -> list[str]:
    prepare(cluster, set(HOSTILE))
    (cluster.folder / "orders").mkdir()
    lines = [(f"group describe {typed}", ["group", "describe", name]) for name, typed in HOSTILE.items()]
    lines += [("consume --group=b", ["consume", "--group=b$(touch ran)"]), ("consume ord", ["consume", "orders"])]
    for typed, wanted in lines:
        found: list[list[str]] = []
        while wanted not in found:  # a busy machine may complete nothing
            require(len(found) < ATTEMPTS, f"{typed!r} is completed to {wanted}, not {found}")
            found.append(arguments_after_tab(cluster, typed))
    require(not (cluster.folder / "ran").exists(), "nothing was executed")
    return []


@scenario(Tier.PRODUCT, nodes="Rbc,Rb", settings=SETTINGS | {"broker.session.timeout.ms": "600000"}, mode=Mode.ALONE, timed=True)
def completion_takes_less_than_a_second_when_something_hangs(cluster: Cluster) -> list[str]:
    def timed(line: str) -> set[str]:
        began = time.monotonic()
        names = offered(cluster, line)
        require(time.monotonic() - began < 1, f"`{line}` takes less than a second")
        return names

    prepare(cluster, {f"org{number}" for number in range(8)})
    first, second = cluster.brokers
    os.mkfifo(cluster.folder / "pipe")
    second.pause()
    try:
        require_equal("topics beside a silent broker", timed(f"consume -b {second.address},{first.address} or"), TOPICS)
        require(bool(timed(f"group lag -b {first.address} or")), "the groups of the other broker are offered")
        require_equal("topics of a silent broker", timed(f"consume -b {second.address} --timeout 60000 or"), set())
        require_equal("with a file that cannot be read", timed("consume --command-config pipe or"), set())
    finally:
        second.resume()
    return []
