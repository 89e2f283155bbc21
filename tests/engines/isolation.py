"""The engines leave this machine as it was. Other tests may create cgroups and mounts meanwhile, so only the engines' are compared."""

from __future__ import annotations

import multiprocessing
import os
import signal
from collections.abc import Callable
from multiprocessing.connection import Connection
from pathlib import Path

from tests.engines import docker, keeper, kubernetes
from tests.engines.host import Host
from tests.engines.programs import output
from tests.engines.scenario import scenario
from tests.harness.checks import differences, require, wait_until
from tests.harness.nodes import end_with_parent
from tests.harness.requirements import Need

# Those that Docker, the kubelet, kube-proxy and the CNI plugins write.
SYSCTLS = ("kernel/keys/*", "kernel/panic*", "vm/overcommit_memory", "vm/panic_on_oom", "net/bridge/*", "net/ipv4/ip_forward",
           "net/ipv4/conf/all/*", "net/ipv6/conf/all/forwarding", "net/netfilter/nf_conntrack_max", "net/netfilter/nf_conntrack_buckets",
           "net/netfilter/nf_conntrack_tcp_*")
Use = Callable[[str, Callable[[Host], None]], None]


def settings() -> dict[str, str]:
    files = (file for pattern in SYSCTLS for file in Path("/proc/sys").glob(pattern))
    return {str(file): file.read_text() for file in files} | {
        "the addresses": output("ip", "-brief", "address"), "the firewall": output("nft", "--stateless", "list", "ruleset"),
        "the engines' mounts": "".join(line for line in Path("/proc/mounts").read_text().splitlines() if "/host/root" in line)}


def use_docker(binary: str, hold: Callable[[Host], None]) -> None:
    with docker.running(binary) as engine:
        engine.docker("run", "--detach", "--publish", "9092:9092", "ringmain")
        hold(engine.host)


def use_kubernetes(binary: str, hold: Callable[[Host], None]) -> None:
    with kubernetes.running(binary) as cluster:
        cluster.kubectl("run", "single", f"--image={cluster.tag_image('other')}")
        cluster.wait_until(lambda: cluster.is_ready("single"), "the pod runs")
        hold(cluster.host)


def be_the_test(use: Use, binary: str, parent: Connection) -> None:
    def hold(host: Host) -> None:
        parent.send(host.folder)
        signal.pause()

    end_with_parent()
    os.setpgid(0, 0)
    use(binary, hold)


def kill_a_test(use: Use, binary: str) -> list[str]:
    before, (receiver, sender) = settings(), multiprocessing.Pipe(duplex=False)
    test = multiprocessing.get_context("fork").Process(target=be_the_test, args=(use, binary, sender), daemon=True)
    test.start()
    sender.close()
    host = Host(receiver.recv())
    during, routes = settings(), host.run("ip", "route", "show", "table", "all", "default")
    traces = [Path(f"/proc/{host.init}"), *keeper.cgroups_of(host.init).values(), *keeper.cgroups_for(host.folder.name).values(), host.folder]
    require(all(path.exists() for path in traces), "the host runs")
    assert test.pid is not None
    os.killpg(test.pid, signal.SIGKILL)
    test.join()
    wait_until(lambda: not any(path.exists() for path in traces), "the host's processes, cgroups and folder are gone")
    after = settings()
    return differences({"the host's default routes": ("", routes)} | {f"{name}, {when}": (value, found[name]) for name, value in before.items()
                                                                     for when, found in (("meanwhile", during), ("afterwards", after))})


@scenario("docker", [Need.NFTABLES])
def killed_test_of_docker_leaves_nothing(binary: str) -> list[str]:
    return kill_a_test(use_docker, binary)


@scenario("kubernetes", [Need.NFTABLES])
def killed_test_of_kubernetes_leaves_nothing(binary: str) -> list[str]:
    return kill_a_test(use_kubernetes, binary)
