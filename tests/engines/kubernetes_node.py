"""The configuration and the daemons of the cluster in kubernetes.py. All of them act as its administrator."""

from __future__ import annotations

import json

from tests.engines import keeper
from tests.engines.host import Host
from tests.harness.certificates import issue, openssl

NODE, ZONE, ADDRESS, API_PORT = "node", "zone-a", "10.200.0.1", 6443
SERVICE_RANGE, API_SERVICE, POD_RANGE = "10.96.0.0/16", "10.96.0.1", "10.244.0.0/24"
CONFIG = "/etc/kubernetes"
KUBECONFIG = f"--kubeconfig={CONFIG}/admin.conf"
SANDBOX = "sandbox:1"  # the image of a pod's first container
FEWER_COLLECTIONS = "GOGC=300"

ADMINISTRATOR = {
    "apiVersion": "v1", "kind": "Config", "current-context": "test",
    "contexts": [{"name": "test", "context": {"cluster": "test", "user": "admin"}}],
    "clusters": [{"name": "test", "cluster": {"server": f"https://{ADDRESS}:{API_PORT}", "certificate-authority": "ca.crt"}}],
    "users": [{"name": "admin", "user": {"client-certificate": "admin.crt", "client-key": "admin.key"}}],
}
KUBELET = {
    "apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
    "authentication": {"x509": {"clientCAFile": f"{CONFIG}/ca.crt"}},
    "containerRuntimeEndpoint": "unix:///run/containerd/containerd.sock",
    "clusterDNS": [ADDRESS], "clusterDomain": "cluster.local", "resolvConf": "",
    "syncFrequency": "5s",  # A changed Secret reaches a pod's volume within this time.
    # A user namespace may not set sysctls, raise limits or lower the OOM score.
    "featureGates": {"KubeletInUserNamespace": True}, "oomScoreAdj": 0, "maxOpenFiles": 16384,
    "cgroupDriver": "cgroupfs", "failCgroupV1": False, "failSwapOn": False,
    # The disk is the machine's, and a removed image could not be pulled again.
    "localStorageCapacityIsolation": False, "imageGCHighThresholdPercent": 100, "evictionHard": {"memory.available": "100Mi"},
}
CONTAINERD = f"""version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "{SANDBOX}"
cni.bin_dir = "/usr/lib/cni"
disable_apparmor = true
disable_hugetlb_controller = true
restrict_oom_score_adj = true
"""
# host-local gives each new pod the next address, so a name that is still cached leads nowhere, as in a real cluster.
POD_NETWORK = {"cniVersion": "1.0.0", "name": "pods", "plugins": [
    {"type": "bridge", "bridge": "pods", "isDefaultGateway": True, "hairpinMode": True, "ipam": {"type": "host-local", "subnet": POD_RANGE}}]}
DNS_SECONDS = 30  # as in kubeadm's Corefile
DNS_PID = "/run/coredns.pid"


def write_corefile(host: Host, seconds: int) -> None:
    host.write(f"{CONFIG}/Corefile", f""". {{
    bind {ADDRESS}
    errors
    cache {seconds}
    kubernetes cluster.local {{
        ttl {seconds}
        kubeconfig {CONFIG}/admin.conf
    }}
}}
""")


def _issue_certificates(host: Host) -> None:
    folder = host.root / CONFIG.lstrip("/")
    authority = issue(folder / "ca", "/CN=authority", days=30)
    issue(folder / "server", "/CN=server", authority, f"IP:{ADDRESS},IP:{API_SERVICE}", days=30)
    issue(folder / "admin", "/O=system:masters/CN=admin", authority, "DNS:admin", days=30)
    openssl("ecparam", "-genkey", "-noout", "-name", "prime256v1", "-out", folder / "accounts.key")  # PKCS#8 would be refused.
    keeper.chown_tree(folder, host.owner)


def configure(host: Host) -> None:
    host.write(f"{CONFIG}/admin.conf", json.dumps(ADMINISTRATOR))
    (host.root / CONFIG.lstrip("/") / "admin.conf").chmod(0o600)
    host.write(f"{CONFIG}/kubelet.json", json.dumps(KUBELET))
    write_corefile(host, DNS_SECONDS)
    host.write("/etc/containerd/config.toml", CONTAINERD)
    host.write("/etc/cni/net.d/pods.conflist", json.dumps(POD_NETWORK))
    host.write("/etc/hosts", f"127.0.0.1 localhost\n{ADDRESS} {NODE}\n")
    _issue_certificates(host)
    # The node's address is on a bridge without ports. Packets to a service need a route before iptables translates them.
    host.run("sh", "-ec", f"""ip link add eth0 up type bridge
                              ip address add {ADDRESS}/24 dev eth0
                              ip route add {SERVICE_RANGE} dev eth0
                              echo 1 >/proc/sys/net/ipv4/ip_forward
                              echo 1 >/proc/sys/net/bridge/bridge-nf-call-iptables""")


def start_api_server(host: Host) -> None:
    host.start("containerd", "containerd")
    host.start("etcd", "etcd", "--data-dir=/var/lib/etcd", "--unsafe-no-fsync", "--logger=zap", "--log-level=error",
               "--heartbeat-interval=500", "--election-timeout=2500")
    host.wait_until(lambda: host.run("ss", "--no-header", "--listening", "--tcp", "sport = 2379"), "etcd listens")
    host.start("kube-apiserver", FEWER_COLLECTIONS, "kube-apiserver", "--etcd-servers=http://127.0.0.1:2379",
               f"--bind-address={ADDRESS}", f"--advertise-address={ADDRESS}", f"--service-cluster-ip-range={SERVICE_RANGE}",
               f"--tls-cert-file={CONFIG}/server.crt", f"--tls-private-key-file={CONFIG}/server.key", f"--client-ca-file={CONFIG}/ca.crt",
               f"--kubelet-client-certificate={CONFIG}/admin.crt", f"--kubelet-client-key={CONFIG}/admin.key",
               "--kubelet-preferred-address-types=InternalIP", "--authorization-mode=Node,RBAC", "--enable-priority-and-fairness=false",
               f"--service-account-issuer=https://{ADDRESS}:{API_PORT}", f"--service-account-key-file={CONFIG}/accounts.key",
               "--feature-gates=SizeBasedListCostEstimate=false",  # With this etcd, its periodic queries time out.
               f"--service-account-signing-key-file={CONFIG}/accounts.key")


def start_api_clients(host: Host) -> None:
    single = (KUBECONFIG, "--leader-elect=false", "--secure-port=0")
    host.start("kube-controller-manager", FEWER_COLLECTIONS, "kube-controller-manager", *single, f"--root-ca-file={CONFIG}/ca.crt",
               f"--service-account-private-key-file={CONFIG}/accounts.key", "--kube-api-qps=200",
               "--node-monitor-grace-period=600s")  # A busy machine is not a failed node.
    host.start("kube-scheduler", "kube-scheduler", *single)
    host.start("kubelet", FEWER_COLLECTIONS, "kubelet", KUBECONFIG, f"--config={CONFIG}/kubelet.json", f"--node-ip={ADDRESS}",
               f"--node-labels=topology.kubernetes.io/zone={ZONE}", "--housekeeping-interval=60s")
    # With zeros, it leaves the sysctls of connection tracking alone.
    host.start("kube-proxy", "kube-proxy", KUBECONFIG, "--proxy-mode=iptables", f"--cluster-cidr={POD_RANGE}", "--oom-score-adj=0",
               "--feature-gates=KubeletInUserNamespace=true", "--conntrack-max-per-core=0", "--conntrack-tcp-timeout-established=0",
               "--conntrack-tcp-timeout-close-wait=0")
    host.start("coredns", "coredns", "-conf", f"{CONFIG}/Corefile", "-pidfile", DNS_PID)
