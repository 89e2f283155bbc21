"""The steps of docs/security.md, with the commands and the properties of that page and loopback addresses in place of host names."""

from __future__ import annotations

import base64
import fcntl
import http.client
import json
import re
import shlex
import signal
import ssl
import subprocess
from pathlib import Path

from tests.harness.load import Load
from tests.harness.nodes import STABLE_LEADERS, TOP, Cluster, Node, Plan, end_with_parent, wait_for
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.secure import PASSWORDS, jaas, read_properties, secure, write_properties

SETTINGS = {"ringmain.shards": "1", "offsets.topic.num.partitions": "1"}
ADMIN = ["--command-config", "ringmain-security/admin.properties"]


class Manual:
    def __init__(self, cluster: Cluster, section: str) -> None:
        self.cluster, self.folder = cluster, cluster.folder / "ringmain-security"
        text = (TOP / "docs/security.md").read_text().split(f"\n## {section}\n")[1].split("\n## ")[0]
        self.text = re.sub(r"kafka(\d)", rf"{cluster.net}.\1", text)
        self.blocks: list[str] = re.findall(r"```\w+\n(.*?)```", self.text, re.DOTALL)
        (cluster.folder / "alice.password").write_text(PASSWORDS["alice"] + "\n")

    def attempt(self, *words: str, text: str | None = None) -> subprocess.CompletedProcess[str]:
        command = [self.cluster.binary, *words]
        return subprocess.run(command, cwd=self.cluster.folder, input=text, capture_output=True, text=True, timeout=120)

    def run(self, block: str) -> None:
        for line in block.splitlines():
            done = self.attempt(*shlex.split(line)[1:])
            if done.returncode != 0:
                raise RuntimeError(f"{line}: {done.stderr}")

    def for_node(self, text: str, node: Node) -> str:
        """The page shows the first node. All of them share this machine, so none may listen on all interfaces."""
        first = self.cluster.node(1).host
        return (
            text.replace(f"node-{first}", f"node-{node.host}")
            .replace(f"://{first}:", f"://{node.host}:")
            .replace("://:", f"://{node.host}:")
        )

    def launch(self, node: Node, command: str) -> None:
        file, *options = shlex.split(self.for_node(command, node))[2:]
        node.use_options(str(self.folder / file), *options)
        node.settings["listeners"] = ""  # the file has them
        node.launch()

    def is_whole(self, count: int, *options: str, expected: str = "") -> bool:
        done = self.attempt("cluster", "describe", "--json", "--timeout", "30000", *options)
        state = json.loads(done.stdout) if done.stdout.strip() else {"brokers": [], "problems": []}
        problems = [problem for problem in state["problems"] if problem["kind"] != expected]
        return sum(broker["state"] == "up" for broker in state["brokers"]) == count and not problems

    def wait(self, count: int, *options: str, expected: str = "") -> None:
        if not wait_for(lambda: self.is_whole(count, *options, expected=expected), 120, 0.1):
            raise RuntimeError(f"the cluster does not recover: {self.attempt('cluster', 'describe', *options)}")

    def wait_for_topic(self, topic: str) -> None:
        """Until every broker shows it to the administrator, and so has applied all earlier changes."""
        port = read_properties(self.folder / "admin.properties")["bootstrap.servers"].rpartition(":")[2]
        commands = [("topic", "list", *ADMIN, "--bootstrap", f"{node.host}:{port}") for node in self.cluster.brokers]
        if not wait_for(lambda: all(topic in self.attempt(*words).stdout for words in commands), 120, 0.1):
            raise RuntimeError(f"a broker does not list {topic}")

    def roll(self, command: str, lines: str, originals: dict[Path, str], load: Load, *options: str) -> list[str]:
        problems = []
        for node, (path, original) in zip(self.cluster.nodes, originals.items(), strict=True):
            path.write_text(original + self.for_node(lines, node))
            problems += [] if node.stop() else [f"node {node.id} does not stop"]
            problems += [] if load.makes_progress(60) else [f"the producer has stopped while node {node.id} is down: {command}"]
            self.launch(node, command)
            self.wait(3, *options, expected="" if node is self.cluster.nodes[-1] else "settings_differ")
        return problems

    def librdkafka(self) -> dict[str, str]:
        values = {"security.protocol": "SASL_SSL", "ssl.ca.location": str(self.folder / "ca.pem"), "sasl.mechanism": "SCRAM-SHA-512"}
        return values | {"sasl.username": "alice", "sasl.password": PASSWORDS["alice"]}


@scenario(Tier.CI, needs=[Need.LIBRDKAFKA], nodes="Rbc,Rbc,Rbc", settings=SETTINGS, start=False, seconds=900)
def open_cluster_is_closed_without_downtime(cluster: Cluster) -> list[str]:
    manual = Manual(cluster, "Secure a running cluster")
    create, open_lines, start_open, users, switch_lines, start_secure = manual.blocks
    for node in cluster.nodes:
        node.use_options("--cluster", cluster.hosts)
    cluster.start()
    plain = ["--bootstrap", cluster.bootstrap]
    cluster.create("old")
    cluster.create("orders")
    old_client = Load(cluster, "old")
    manual.run(create)
    originals = {path: path.read_text() for path in sorted(manual.folder.glob("node-*"))}
    problems = manual.roll(start_open, open_lines, originals, old_client, *plain)
    manual.run(users.splitlines()[0])
    manual.wait_for_topic("orders")  # the new user has reached every broker
    manual.wait(3, *ADMIN)
    manual.run("\n".join(users.splitlines()[1:]))
    problems += manual.roll(start_secure, open_lines + switch_lines, originals, old_client, *ADMIN)
    problems += old_client.stop()
    scrapes = {(node.id, path): get(node.host, path, None)[0] for node in cluster.nodes for path in ("/live", "/metrics")}
    problems += [f"before the last step, plain HTTP gives {scrapes}"] if set(scrapes.values()) != {200} else []

    cluster.client_settings = manual.librdkafka()
    cluster.client_options = ["--command-config", str(manual.folder / "admin.properties")]
    for node in cluster.nodes:
        node.port = 9095
    new_client = Load(cluster, "orders")
    problems += manual.roll(start_secure, "", originals, new_client, *ADMIN)
    for node in cluster.nodes:
        node.port = 9095  # use_options has reset it
    if "connection refused" not in manual.attempt("topic", "list", *plain).stderr:
        problems.append("the open listeners still accept connections")
    return problems + new_client.stop()


@scenario(Tier.CI, nodes="Rbc,Rbc,Rbc", settings=SETTINGS, start=False)
def stopped_cluster_is_secured_like_a_new_one(cluster: Cluster) -> list[str]:
    manual = Manual(cluster, "Secure a new cluster")
    create, start, *_ = manual.blocks
    for node in cluster.nodes:
        node.use_options("--cluster", cluster.hosts)
    cluster.start()
    cluster.create("orders")
    problems = [f"node {node.id} does not stop" for node in cluster.nodes if not node.stop()]
    manual.run(create)
    for node in cluster.nodes:
        manual.launch(node, start)
    manual.wait(3, *ADMIN)
    problems += [f"node {node.id} warns about its users" for node in cluster.nodes if "initial.scram.users" in node.log()]
    return problems + ([] if "orders" in manual.attempt("topic", "list", *ADMIN).stdout else ["admin does not see the topic"])


def get(host: str, path: str, context: ssl.SSLContext | None, authorization: str = "") -> tuple[int, str]:
    """The status is 0 if there is no response."""
    connection = (
        http.client.HTTPSConnection(host, 9404, context=context, timeout=60) if context else http.client.HTTPConnection(host, 9404, 60)
    )
    try:
        connection.request("GET", path, headers={"Authorization": authorization} if authorization else {})
        response = connection.getresponse()
        is_asked_for = response.status != 401 or "Basic" in response.getheader("WWW-Authenticate", "")
        return response.status if is_asked_for else -1, response.read().decode()
    except (OSError, http.client.HTTPException) as error:
        return 0, str(error)
    finally:
        connection.close()


def basic(user: str, password: str) -> str:
    return "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()


def check_tools(manual: Manual) -> list[str]:
    for seconds in ("0.3", "5"):  # one stall can cover the short run
        options = ["--seconds", seconds, "--warm-up", "0", "--topic", "bench"]
        commands = (["top", "--count", "1", "--interval", "50", "--timeout", "30000"], ["bench", "produce", *options], ["bench", "fetch", *options])
        problems = [f"{words}: {ran.stderr}" for words in commands if (ran := manual.attempt(*words, *ADMIN)).returncode != 0]
        if len(problems) != 1 or "No record was read" not in problems[0]:
            break
    return problems


def check_http(manual: Manual, password: str) -> list[str]:
    host, context = manual.cluster.node(1).host, ssl.create_default_context(cafile=manual.folder / "ca.pem")
    admin, alice = basic("admin", password), basic("alice", PASSWORDS["alice"])
    cases = [("/health", "", 200), ("/metrics", admin, 200), ("/metrics", alice, 403), ("/", alice, 200)]
    refused = [
        "",
        basic("admin", "wrong"),
        basic("nobody", password),
        "Basic",
        "Basic ====",
        admin + "====",
        "Basic YWRtaW4=",
        "Basic " + "QUFB" * 2000,
        "Bearer x",
    ]
    cases += [(path, header, 401) for path in ("/", "/metrics", "/api/cluster") for header in refused[: None if path == "/" else 1]]
    results = [(path, header, expected, get(host, path, context, header)) for path, header, expected in cases]
    problems = [
        f"{path} with '{header[:30]}' gives {got[0]} {got[1][:200]}" for path, header, expected, got in results if got[0] != expected
    ]
    if get(host, "/health", None)[0] != 0:
        problems.append("the port still speaks plain HTTP")
    for header, sees_secret in ((admin, True), (alice, False)):
        topics = get(host, "/api/cluster", context, header)[1]
        if '"orders"' not in topics or ('"salaries"' in topics) != sees_secret:
            problems.append(f"the console shows {'admin' if sees_secret else 'alice'} {topics[:500]}")
    return problems


@scenario(Tier.CI, nodes="")
def a_renewal_does_not_create_a_second_authority(cluster: Cluster) -> list[str]:
    folder = cluster.folder / "security"
    command = [cluster.binary, "secure", "one,two", "--directory", str(folder)]
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
    for name in ("ca.key", "ca.pem", "node-one.properties"):
        (folder / name).unlink()
    done = subprocess.run(command, capture_output=True, text=True)
    return [] if done.returncode == 1 and "Restore it" in done.stderr and not (folder / "ca.key").exists() else [done.stdout + done.stderr]


@scenario(Tier.CI, needs=[Need.KCAT], nodes="Rbc,Rbc,Rbc,Rb", settings=SETTINGS | STABLE_LEADERS, start=False)
def new_cluster_is_secured_in_one_step(cluster: Cluster) -> list[str]:
    manual = Manual(cluster, "Secure a new cluster")
    create, start, users, kcat = manual.blocks
    manual.run(create)
    problems = [f"others can read {path}" for path in [manual.folder, *manual.folder.iterdir()] if path.stat().st_mode & 0o077]
    for node in cluster.nodes[:3]:
        manual.launch(node, start)
    manual.wait(3, *ADMIN)
    before = {path: path.read_text() for path in manual.folder.iterdir()}
    manual.run(f"{create.strip()} --brokers {cluster.node(4).host}")
    problems += [f"{path} was replaced" for path, text in before.items() if path.read_text() != text]
    manual.launch(cluster.node(4), re.findall(r"`(ringmain start .*? --join .*?)`", manual.text)[0])
    manual.wait(4, *ADMIN)
    manual.run(users + "".join(f"ringmain topic create {topic} {shlex.join(ADMIN)}\n" for topic in ("orders", "salaries")))
    manual.wait_for_topic("salaries")
    (cluster.folder / "kcat.conf").write_text(kcat.replace("PASSWORD", PASSWORDS["alice"]))
    for topic, code in (("orders", 0), ("salaries", 1)):
        done = subprocess.run(
            ["kcat", "-F", "kcat.conf", "-P", "-t", topic], cwd=cluster.folder, input=b"1\n", capture_output=True, timeout=120
        )
        if done.returncode != code:
            problems.append(f"kcat as alice on {topic}: {done.returncode} {done.stderr[-300:]!r}")
    problems += check_tools(manual)
    password = (manual.folder / "admin.password").read_text().strip()
    problems += check_http(manual, password)
    texts = [node.log() for node in cluster.nodes] + [path.read_text() for path in manual.folder.glob("node-*")]
    problems += [f"a node warns: {line}" for node in cluster.nodes for line in node.log().splitlines() if "have no effect" in line]
    return problems + ["a node has the admin's password" for text in texts if password in text]


@scenario(Tier.CI, nodes="Rbc", settings={"ringmain.metrics.port": "9404", "ringmain.http.listener.name": "BROKER"}, start=False)
def liveness_check_needs_no_more_of_a_node_that_loads_its_logs(cluster: Cluster) -> list[str]:
    """The key without a prefix does not apply to SASL_SSL. A lease makes the start wait, as a slow recovery would."""
    security, node = secure(cluster, "SASL_SSL/PLAIN", "SSL"), cluster.node(1)
    node.settings |= {"ringmain.metrics.host": node.host, "ssl.client.auth": "required"}
    node.format()
    context = ssl.create_default_context(cafile=security.authority)
    signal.signal(signal.SIGIO, signal.SIG_IGN)
    with (node.data / "meta.properties").open() as file:
        fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_WRLCK)
        node.launch()
        is_live = wait_for(lambda: get(node.host, "/live", context)[0] == 200, 20)
    return [] if is_live else ["/live needs a client certificate"]


@scenario(Tier.CI, nodes="Rbc", settings={"ringmain.metrics.port": "9404"}, start=False)
def http_port_takes_the_principal_of_a_client_certificate(cluster: Cluster) -> list[str]:
    security, node = secure(cluster, "SSL", "SSL"), cluster.node(1)
    node.settings["ringmain.metrics.host"] = node.host
    cluster.start()
    wait_for(lambda: get(node.host, "/health", None)[0] == 200, 60)
    statuses = [get(node.host, path, None)[0] for path in ("/metrics", "/", "/api/cluster")]
    problems = [] if statuses == [200, 403, 403] else [f"without ringmain.http.listener.name the statuses are {statuses}"]
    node.stop()
    node.settings["ringmain.http.listener.name"] = "broker"
    node.start()
    if not wait_for(lambda: get(node.host, "/health", security.context())[0] == 200, 60):
        problems.append(f"a trusted certificate gets {get(node.host, '/health', security.context())}")
    if "CN=ringmain-node" not in (shown := get(node.host, "/api/cluster", security.context())[1]):
        problems.append(f"the console does not show the certificate's principal: {shown[:300]}")
    subprocess.run([cluster.binary, "secure", "other", "--directory", cluster.folder / "other"], check=True, stdout=subprocess.DEVNULL)
    other = read_properties(cluster.folder / "other/node-other.properties")
    (cluster.folder / "other.pem").write_text((other["ssl.keystore.key"] + other["ssl.keystore.certificate.chain"]).replace("\\n", "\n"))
    stranger = security.context(with_certificate=False)
    stranger.load_cert_chain(cluster.folder / "other.pem")
    statuses = [get(node.host, "/metrics", context)[0] for context in (security.context(), security.context(False), stranger)]
    return problems + ([] if statuses == [200, 0, 403] else [f"a trusted, no and another CA's certificate get {statuses}"])


@scenario(Tier.CI, nodes="Rbc", settings={"ringmain.metrics.port": "9404", "ringmain.http.listener.name": "BROKER"}, start=False)
def top_logs_in_with_an_oauth_token(cluster: Cluster) -> list[str]:
    security = secure(cluster, "SASL_SSL/OAUTHBEARER", "SSL")
    cluster.start()
    words = ["top", "--count", "1", "--interval", "50", "--metrics", "127.0.0.1:9404"]
    admin, alice = (security.run(security.client(user), *words) for user in ("admin", "alice"))
    return [] if admin.returncode == 0 and "access is denied" in alice.stderr else [f"admin: {admin.stderr}, alice: {alice.stderr}"]


@scenario(Tier.PRODUCT, needs=[Need.KAFKA, Need.NAMESPACES], nodes="")
def secure_demo_serves_only_its_users(cluster: Cluster) -> list[str]:
    demo = subprocess.Popen(
        [cluster.binary, "demo", "--secure"], cwd=cluster.folder, stdout=subprocess.PIPE, text=True, preexec_fn=end_with_parent
    )
    cluster.loads.append(demo)
    assert demo.stdout is not None
    lines = list(iter(lambda: demo.stdout.readline().replace("Press Ctrl-C to stop the cluster.\n", "") if demo.stdout else "", ""))
    commands = [line.strip().replace("ringmain ", cluster.binary + " ", 1) for line in lines if "--command-config ./" in line]
    results = [subprocess.run(command, shell=True, cwd=cluster.folder, capture_output=True, text=True, timeout=120) for command in commands]
    problems = [f"{done.args}: {done.stderr}" for done in results if done.returncode != 0] + ([] if len(results) == 3 else [str(lines)])
    folder = cluster.folder / "ringmain-demo/security"
    cluster.client_options = ["--command-config", str(folder / "admin.properties")]
    cluster.add(Plan("R", "b")).process = demo  # type: ignore[assignment]
    cluster.node(1).host, cluster.node(1).port = "127.0.0.1", 9092
    if "greetings" not in (listed := cluster.kafka("TopicCommand", "--list", seconds=180)).stdout:
        problems.append(f"Kafka's tools cannot use admin.properties: {listed.stderr[-500:]}")
    stranger = read_properties(folder / "admin.properties") | {"sasl.jaas.config": jaas("SCRAM-SHA-512", "admin", "guess")}
    for options in ([], ["--command-config", write_properties(cluster.folder / "stranger.properties", stranger)]):
        cluster.client_options = options
        if cluster.run("topic", "list").returncode != 1:
            problems.append(f"topics are listed with {options}")
    password = (folder / "admin.password").read_text().strip()
    children = Path(f"/proc/{demo.pid}/task/{demo.pid}/children").read_text().split()
    problems += [f"process {pid} shows the password" for pid in children if password in Path(f"/proc/{pid}/cmdline").read_text()]
    demo.send_signal(signal.SIGINT)
    return problems + ([] if demo.wait(120) == 0 and len(children) == 3 else ["the demo does not end cleanly"])
