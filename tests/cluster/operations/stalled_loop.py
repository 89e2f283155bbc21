"""The log names the cause of a long stall of an event loop."""

from __future__ import annotations

import contextlib
import os
import re
import signal
import subprocess
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests.harness.checks import require
from tests.harness.drives import blocked_open
from tests.harness.loop_sleeps import loop_threads
from tests.harness.nodes import Cluster, Node, end_with_parent, wait_for
from tests.harness.programs import compiled
from tests.harness.scenario import Tier, scenario
from tests.harness.scheduler import Mode
from tests.harness.topics import produce

ONE_SHARD = {"ringmain.shards": "1"}
ENDED, UNFINISHED = "an event loop has stalled", "an event loop is still stalled"


def lines(node: Node, message: str) -> list[str]:
    return re.findall(f'level=info shard=0 msg="{message}" (.*)', node.log())


def expect_line(node: Node, message: str, text: str) -> None:
    require(bool(wait_for(lambda: any(text in line for line in lines(node, message)), 30)), f"the log has {text}: {lines(node, message)}")


@contextlib.contextmanager
def producing_during(cluster: Cluster, obstacle: contextlib.AbstractContextManager[object]) -> Iterator[None]:
    with ThreadPoolExecutor(1) as pool:
        with obstacle:
            acknowledged = pool.submit(produce, cluster, "stalled", "b\n")
            yield
        acknowledged.result()


def create_rolling_topic(cluster: Cluster) -> None:
    cluster.assign("stalled", [1], "--config", "segment.ms=1")
    require(bool(produce(cluster, "stalled", "a\n")), "the first record is acknowledged")
    time.sleep(0.01)  # segment.ms


@scenario(Tier.CI, nodes="Rbc", settings=ONE_SHARD)
def the_log_names_the_call_and_the_file_that_block_an_event_loop(cluster: Cluster) -> list[str]:
    node = cluster.node(1)
    create_rolling_topic(cluster)
    segment = node.data / "stalled-0" / f"{1:020}.log"
    with producing_during(cluster, blocked_open(segment)):
        expect_line(node, UNFINISHED, f'ms=5000 cause=blocked call=open file="{segment}"')
    expect_line(node, ENDED, f'cause=blocked call=open file="{segment}"')
    return []


@scenario(Tier.CI, nodes="Rbc", start=False)
def the_main_thread_sleeps_after_the_last_connection_has_closed(cluster: Cluster) -> list[str]:
    """The node has no controller listener, to which it would connect itself."""
    node = cluster.node(1)
    node.options = ["--override", f"listeners=PLAINTEXT://{node.address}"]
    cluster.start()
    assert node.process
    status = Path(f"/proc/{node.process.pid}/status")

    def sleeps_for_a_second() -> bool:
        before = re.findall(r"ctxt_switches:.*", status.read_text())
        time.sleep(1)
        return before == re.findall(r"ctxt_switches:.*", status.read_text())

    create_rolling_topic(cluster)
    require(bool(wait_for(sleeps_for_a_second, 15)), "the main thread does not wake up for a second")
    return []


@scenario(Tier.CI, nodes="Rbc", settings=ONE_SHARD, start=False, mode=Mode.ALONE)
def a_paused_process_has_no_stall_and_repeated_stalls_get_one_line(cluster: Cluster) -> list[str]:
    """With two log directories, another thread makes the call, and the shard waits for a second."""
    node = cluster.node(1)
    node.settings["log.dirs"] = f"{node.data},{node.folder / 'second'}"
    cluster.start()
    create_rolling_topic(cluster)
    for number in (signal.SIGSTOP, signal.SIGCONT):
        node.signal(number)
        time.sleep(1)
    require(not lines(node, ENDED), "neither a pause nor idle time is a stall")
    directory = next(node.folder.glob("*/stalled-0"))
    for offset in (1, 2):
        with producing_during(cluster, blocked_open(directory / f"{offset:020}.log")):
            time.sleep(1.5)
    expect_line(node, ENDED, f'call=open file="{directory}/{1:020}.log"')
    return lines(node, ENDED)[1:]


@scenario(Tier.PRODUCT, nodes="Rbc", settings=ONE_SHARD, start=False, mode=Mode.ALONE)
def the_log_tells_computing_from_waiting_for_a_cpu(cluster: Cluster) -> list[str]:
    node, switch = cluster.node(1), cluster.folder / "busy"
    node.environment = {"LD_PRELOAD": compiled("tests/cluster/clients/busy_write.c", "-shared", "-fPIC", "-D_GNU_SOURCE"),
                        "ASAN_OPTIONS": "verify_asan_link_order=0", "BUSY_WRITE_SWITCH": str(switch)}

    @contextlib.contextmanager
    def busy() -> Iterator[None]:
        switch.touch()
        try:
            yield
        finally:
            switch.unlink()

    cluster.start()
    create_rolling_topic(cluster)
    with producing_during(cluster, busy()):
        time.sleep(1.5)
    expect_line(node, ENDED, "cause=computing")
    assert node.process
    shard = next(int(task.name) for task in loop_threads([node.process.pid]) if (task / "comm").read_text() == "shard-0\n")
    cpu = {min(os.sched_getaffinity(0))}
    os.sched_setaffinity(shard, cpu)
    with contextlib.ExitStack() as stack:
        for _ in range(3):  # in sessions of their own, because the scheduler may divide the time among sessions first
            rival = stack.enter_context(subprocess.Popen(["sha256sum", "/dev/zero"], start_new_session=True, preexec_fn=end_with_parent))
            stack.callback(rival.kill)
            os.sched_setaffinity(rival.pid, cpu)
        with producing_during(cluster, busy()):
            expect_line(node, UNFINISHED, "cause=waiting_for_cpu")
    return []
