"""A Kubernetes cluster of one node, on a host of its own, with the image `ringmain`.

    with kubernetes.running(binary) as cluster:
        cluster.helm("install", "ringmain", "tuning/helm/ringmain", "--wait")
        with cluster.clients("ringmain:9092") as clients:
            clients.create("orders")
            load = Load(clients, "orders")

The calling process moves into the node's network for good, so that it and its children resolve and reach services and pods as a pod of
the namespace `default` does. It keeps this machine's files. Download what a test needs before that.

The kubelet writes sysctls unless they have its values, so the node has a user namespace. No component is configured for a cloud, and
CoreDNS forwards nothing. The kubelet's eviction manager does not work, because it cannot find the device of the root file system."""

from __future__ import annotations

import contextlib
import http.client
import json
import os
import shutil
import ssl
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from tests.engines import docker, host, kubernetes_node, programs
from tests.engines.host import Host
from tests.engines.kubernetes_node import ADDRESS, API_PORT, CONFIG, NODE
from tests.engines.programs import output
from tests.harness.nodes import TOP, Cluster
from tests.harness.programs import build_release
from tests.harness.requirements import succeeds
from tests.harness.results import Skip

FIRST_ID = 200000  # of the node's users on this machine
VOLUME_COUNT = 40  # at the start; see add_volumes
PODS = "/api/v1/namespaces/default/pods"
RESOLVER = f"nameserver {ADDRESS}\nsearch default.svc.cluster.local svc.cluster.local cluster.local\noptions ndots:5\n"


def prepare() -> None:
    docker.prepare()
    if not succeeds("unshare", "--user", "true"):
        raise Skip("needs user namespaces")
    programs.kubernetes()
    programs.helm()


def save_images(archive: Path, binary: str, name: str = "ringmain", source: Path = TOP) -> None:
    """The image around this binary, and that of a pod's first container."""
    with docker.running(binary, source) as builder:
        builder.docker("tag", "ringmain", name)
        builder.docker("build", "-t", kubernetes_node.SANDBOX, "-", text=f'FROM {docker.BASE}\nENTRYPOINT ["sleep", "infinity"]\n')
        builder.docker("save", "--output", archive, name, kubernetes_node.SANDBOX)


class Clients(Cluster):
    """The harness's commands and its Load, for brokers that are pods. It has no `nodes`."""

    def __init__(self, binary: str, address: str) -> None:
        super().__init__(binary, [])
        self.address = address

    @property
    def bootstrap(self) -> str:
        return self.address


class Kubernetes:
    """Objects are in the namespace `default`, and relative paths begin at the top of the checkout."""

    def __init__(self, machine: Host, binary: str) -> None:
        self.host, self.folder, self.binary = machine, machine.folder, str(Path(binary).resolve())
        config = machine.root / CONFIG.lstrip("/")
        self.variables = {"KUBECONFIG": str(config / "admin.conf"), "KUBECACHEDIR": str(self.folder / "kubectl"),
                          "PATH": f"{programs.kubernetes()}/bin:{programs.helm().parent}:{os.environ['PATH']}",
                          **{f"HELM_{kind}_HOME": str(self.folder / "helm") for kind in ("CACHE", "CONFIG", "DATA")}}
        self._tls = ssl.create_default_context(cafile=config / "ca.crt")
        self._tls.verify_flags &= ~ssl.VERIFY_X509_STRICT
        self._tls.load_cert_chain(config / "admin.pem")

    def enter(self) -> None:
        """From now on this process is in the cluster's network, and has kubectl and helm in its PATH."""
        self.host.enter(RESOLVER)
        os.environ.update(self.variables)

    def kubectl(self, *words: str | Path, text: str = "", seconds: float = 900) -> str:
        """Its output. A failure raises a RuntimeError with the message."""
        return output("kubectl", *words, text=text, seconds=seconds)

    def helm(self, *words: str | Path, text: str = "", seconds: float = 900) -> str:
        """Likewise."""
        return output("helm", *words, text=text, seconds=seconds)

    def refusal(self, *words: str | Path) -> str:
        """The message of a helm command that must fail."""
        done = subprocess.run(["helm", *words], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=900, cwd=TOP)
        if done.returncode == 0:
            raise RuntimeError(f"helm does not refuse {words}")
        return done.stderr

    def request(self, method: str, path: str, body: object = None) -> tuple[int, str]:
        with contextlib.closing(http.client.HTTPSConnection(ADDRESS, API_PORT, timeout=120, context=self._tls)) as connection:
            connection.request(method, path, None if body is None else json.dumps(body), {"Content-Type": "application/json"})
            response = connection.getresponse()
            return response.status, response.read().decode()

    def get(self, path: str) -> Any:
        """An object of the API, or None if it does not exist. For polling, this takes far less CPU time than kubectl."""
        status, text = self.request("GET", path)
        if status not in (200, 404):
            raise RuntimeError(f"{path} cannot be read: {text}")
        return json.loads(text) if status == 200 else None

    def create(self, path: str, body: object) -> None:
        status, text = self.request("POST", path, body)
        if status != 201:
            raise RuntimeError(f"nothing was created in {path}: {text}")

    def pod(self, name: str) -> Any:
        return self.get(f"{PODS}/{name}")

    def is_ready(self, pod: str) -> bool:
        """A pod that is being deleted is not."""
        found = self.pod(pod)
        return _is_ready(found) and "deletionTimestamp" not in found["metadata"]

    def uid(self, pod: str) -> str | None:
        """None if the pod is gone, or is being deleted."""
        found = self.pod(pod)
        return found["metadata"]["uid"] if found and "deletionTimestamp" not in found["metadata"] else None

    def wait_until(self, condition: Callable[[], object], what: str, seconds: float = 300) -> None:
        self.host.wait_until(condition, what, seconds)

    def evict(self, pod: str) -> bool:
        """As `kubectl drain` does, without waiting for the pod's end. False: a disruption budget forbids it now."""
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod}}
        status, text = self.request("POST", f"{PODS}/{pod}/eviction", eviction)
        if status not in (200, 201, 429):
            raise RuntimeError(f"{pod} cannot be evicted: {text}")
        return status != 429

    def clients(self, bootstrap: str) -> Clients:
        return Clients(self.binary, bootstrap)

    def add_volumes(self, count: int) -> None:
        """Empty ones for the default storage class, which has no provisioner. A volume is not reused after its claim is deleted."""
        self.host.make_folder("/volumes")
        first = len(list((self.host.root / "volumes").iterdir()))
        for name in (f"volume-{number}" for number in range(first, first + count)):
            self.host.make_folder(f"/volumes/{name}/lost+found")  # as on a new ext4 file system
            (self.host.root / f"volumes/{name}/lost+found").chmod(0o700)
            affinity = {"required": {"nodeSelectorTerms": [{"matchExpressions": [{"key": f"absent/{name}", "operator": "DoesNotExist"}]}]}}
            spec = {"capacity": {"storage": "1Ti"}, "accessModes": ["ReadWriteOnce"], "storageClassName": "local",
                    "local": {"path": f"/volumes/{name}"}, "nodeAffinity": affinity}
            self.create("/api/v1/persistentvolumes", {"metadata": {"name": name}, "spec": spec})

    def volume_of(self, pod: str) -> str:
        return str(self.get(f"/api/v1/namespaces/default/persistentvolumeclaims/data-{pod}")["spec"]["volumeName"])

    def set_absent(self, pod: str, is_absent: bool) -> None:
        """As if the machine with its volume were away: the pod's successor cannot be scheduled."""
        self.kubectl("label", "node", NODE, f"absent/{self.volume_of(pod)}" + ("=true" if is_absent else "-"))

    def unplug(self, pod: str) -> None:
        """As if its machine had lost power: packets to its address get neither a response nor a reset."""
        (neighbor,) = json.loads(self.host.run("ip", "-json", "neighbor", "show", self.pod(pod)["status"]["podIP"]))
        (port,) = {entry["ifname"] for entry in json.loads(self.host.run("bridge", "-json", "fdb")) if entry["mac"] == neighbor["lladdr"]}
        self.host.run("ip", "link", "set", port, "down")

    def cache_names_for(self, seconds: int) -> None:
        """A new pod's name leads to its predecessor for so long, which takes most of a rolling update's time."""
        log = self.host.root / "var/log/coredns.log"
        reloads = log.read_text().count("Reloading complete")
        kubernetes_node.write_corefile(self.host, seconds)
        self.host.run("sh", "-c", f"kill -USR1 $(cat {kubernetes_node.DNS_PID})")
        self.wait_until(lambda: log.read_text().count("Reloading complete") > reloads, "CoreDNS has read its file")

    def load_release(self, revision: str) -> str:
        """The image that an earlier release's program and recipes make. Returns its tag."""
        self.load_image(build_release(revision), f"ringmain:release-{revision}", programs.source_of(revision))
        return f"release-{revision}"

    def load_image(self, binary: str, name: str = "ringmain", source: Path = TOP) -> None:
        """Builds the image around this binary. Containers that start afterwards get it."""
        self._import_images(lambda archive: save_images(archive, binary, name, source))

    def _import_images(self, write: Callable[[Path], object]) -> None:
        archive = self.host.root / "tmp/images.tar"
        write(archive)
        archive.chmod(0o644)
        self._ctr("import", "/tmp/images.tar")
        archive.unlink()

    def tag_image(self, tag: str) -> str:
        """Gives the image `ringmain` a second name, and returns it."""
        (latest,) = (name for name in self._ctr("list", "--quiet").split() if name.endswith("/library/ringmain:latest"))
        self._ctr("tag", "--force", latest, latest.removesuffix("latest") + tag)
        return f"ringmain:{tag}"

    def _ctr(self, *words: str) -> str:
        return self.host.run("ctr", "--namespace", "k8s.io", "images", *words)

    def _is_serving(self) -> bool:
        with contextlib.suppress(OSError):
            return self.request("GET", "/readyz")[0] == 200
        return False

    def _start(self, images: Path | None) -> None:
        kubernetes_node.start_api_server(self.host)
        if images is None:
            self.load_image(self.binary)  # meanwhile
        self.wait_until(self._is_serving, "the API server is ready", host.START_SECONDS)
        if images is not None:
            self._import_images(lambda archive: shutil.copy(images, archive))
        kubernetes_node.start_api_clients(self.host)
        metadata = {"name": "local", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}}
        self.create("/apis/storage.k8s.io/v1/storageclasses",
                    {"metadata": metadata, "provisioner": "kubernetes.io/no-provisioner", "volumeBindingMode": "WaitForFirstConsumer"})
        self.add_volumes(VOLUME_COUNT)
        self.wait_until(lambda: _is_ready(node := self.get(f"/api/v1/nodes/{NODE}")) and not node["spec"].get("taints"), "the node is ready")
        self.wait_until(lambda: self.get("/api/v1/namespaces/default/serviceaccounts/default"), "pods can be created")

    def _save_state(self) -> None:
        with contextlib.suppress(Exception):
            self.host.write("/var/log/objects.txt", self.kubectl("get", "pods,pvc,pdb,jobs,events", "--output=wide", seconds=30))


def _is_ready(found: Any) -> bool:
    conditions = found["status"].get("conditions", []) if found else []
    return any(condition["type"] == "Ready" and condition["status"] == "True" for condition in conditions)


@contextlib.contextmanager
def running(binary: str, images: Path | None = None) -> Iterator[Kubernetes]:
    """After an exception, the logs of the components and the pods are kept. `images` is an archive of `save_images`."""
    prepare()
    with host.running(NODE, FIRST_ID, {programs.kubernetes(): "/opt/kubernetes"}) as machine:
        kubernetes_node.configure(machine)
        (machine.folder / "binary").write_text(str(Path(binary).resolve()))
        cluster = Kubernetes(machine, binary)
        cluster.enter()
        cluster._start(images)
        try:
            yield cluster
        except Exception:
            cluster._save_state()
            raise


def attach(folder: str | Path) -> Kubernetes:
    """Moves this process into a cluster that another one keeps running."""
    cluster = Kubernetes(Host(Path(folder)), Path(folder, "binary").read_text())
    cluster.enter()
    return cluster
