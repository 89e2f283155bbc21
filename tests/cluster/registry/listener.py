"""The registry's port: its start and shutdown, media types, limits and logins."""

from __future__ import annotations

import base64
import contextlib
import dataclasses
import json
import re
import resource
import signal
import socket
import ssl
import subprocess
import time

from tests.harness.checks import PATIENCE, difference, differences, must, require, require_equal, wait_until
from tests.harness.monitoring import metrics, open_metrics_ports
from tests.harness.nodes import Cluster, end_with_parent
from tests.harness.registry import LISTENER, MEDIA_TYPE, SMALL, Registry, add_listener, schema_body, start_registries
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.secure import secure
from tests.harness.stalls import logged_problem

BODY = schema_body('"int"')
VERSIONS = "/subjects/s/versions"
BODY_MAX = 4 << 20
ONE_BROKER = {"ringmain.shards": "1", "offsets.topic.replication.factor": "1"}


def check_media_types(registry: Registry) -> None:
    for accept, code, chosen in (
        ("", 200, MEDIA_TYPE),
        ("text/html, image/gif, *; q=.2, */*; q=.2", 200, MEDIA_TYPE),
        (f"{MEDIA_TYPE}; q=0.5, Application/JSON", 200, "application/json"),
        (f"application/*, {MEDIA_TYPE};q=0", 200, "application/vnd.schemaregistry+json"),
        ("text/html,;,application/json;q=", 406, MEDIA_TYPE),
    ):
        response = registry.call("GET", "/subjects", headers={"Accept": accept})
        require_equal(f"Accept: {accept}", (response.code, response.headers["Content-Type"]), (code, chosen))
    for headers, code in (
        ({"Content-Type": "application/json; charset=utf-8"}, 200),
        ({"Content-Type": ""}, 200),
        ({"Content-Type": "", "Origin": "http://page.example"}, 415),
        ({"Content-Type": "text/plain"}, 415),
        ({"Content-Type": "application/json, text/plain"}, 415),
        ({"Host": "page.example"}, 403),
    ):
        require_equal(str(headers), registry.call("POST", VERSIONS, BODY, headers).code, code)
    require_equal("HEAD", registry.call("HEAD", "/subjects").status, 200)


def check_body_limit(registry: Registry) -> None:
    for size, code in ((BODY_MAX, 200), (BODY_MAX + 1, 413)):
        data = json.dumps(BODY).encode().ljust(size)
        chunked = b"%x\r\n%s\r\n0\r\n\r\n" % (size, data)
        require_equal(f"{size} bytes", registry.call("POST", VERSIONS, data).code, code)
        require_equal(f"{size} bytes in a chunk", registry.call("POST", VERSIONS, chunked, {"Transfer-Encoding": "chunked"}).code, code)
    for headers in ({"Content-Length": str(1 << 40)}, {"Content-Length": str(BODY_MAX + 1), "Expect": "100-continue"}):
        require_equal(str(headers), registry.call("POST", VERSIONS, None, headers).code, 413)


def check_unfinished_uploads(registry: Registry) -> None:
    data = json.dumps(BODY).encode().ljust(BODY_MAX)
    with contextlib.ExitStack() as stack:

        def is_refused_after_another() -> bool:
            stack.enter_context(contextlib.closing(registry.connect())).request(
                "POST", VERSIONS, data[:-1], {"Content-Length": str(BODY_MAX)}
            )
            return registry.attempt("POST", VERSIONS, data).code == 503

        require(any(is_refused_after_another() for _ in range(16)), "uploads hold a bounded amount of memory")
        require_equal("a look-up beside them", registry.attempt("GET", "/schemas/ids/1").code, 200)
    registry.must("POST", VERSIONS, data)


def check_many_clients(cluster: Cluster, registry: Registry, count: int) -> list[str]:
    """The first node stops while they have requests in flight."""
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    connections = [registry.connect() for _ in range(min(count, files // 10))]  # the broker keeps 7/8 of files / 8
    headers, node = {"Authorization": registry.authorization}, cluster.node(1)
    for path in ("/schemas/ids/1", VERSIONS + "/latest"):
        for connection in connections:
            connection.request("GET", path, headers=headers)
        for connection in connections:
            response = connection.getresponse()
            body = json.load(response)
            require_equal(f"{path} gives {body}", (body.get("schema"), response.will_close), ('"int"', False))
    problems = [logged_problem(each, line) for each in cluster.nodes for line in each.log().splitlines() if "fencing a broker" in line]
    for number, connection in enumerate(connections[:200]):
        connection.request("POST", f"/subjects/s{number}/versions", json.dumps(BODY), headers)
    return problems + ([] if node.stop() and "clean=true" in node.log_tail() else [f"no clean shutdown: {node.log_tail()}"])


@scenario(Tier.CI, nodes="Rbc", settings=SMALL | {"ringmain.memory.bytes": str(256 << 20)}, start=False)
def port_bounds_requests_and_keeps_thousands_of_connections(cluster: Cluster) -> list[str]:
    registry = start_registries(cluster)[0]
    check_media_types(registry)
    check_body_limit(registry)
    check_unfinished_uploads(registry)
    return check_many_clients(cluster, registry, 2000)


@scenario(Tier.PRODUCT, nodes="Rb,Rc", settings=ONE_BROKER, start=False, timed=True)
def many_clients_with_tls_and_scram_do_not_get_the_broker_fenced(cluster: Cluster) -> list[str]:
    registry = start_registries(cluster, secure(cluster, "SASL_SSL/SCRAM-SHA-512", "SSL"))[0]
    registry.must("POST", VERSIONS, BODY)
    return check_many_clients(cluster, registry, 400)  # their handshakes must end within the idle timeout


@scenario(Tier.CI, nodes="Rb,Rc", settings=SMALL | ONE_BROKER | {"ringmain.registry.max.connections": "1"}, start=False)
def clients_wait_for_the_start_and_for_a_free_connection(cluster: Cluster) -> list[str]:
    broker, controller = cluster.nodes
    registry = add_listener(broker)
    controller.settings[LISTENER] = registry.url  # it ignores the key
    for node in cluster.nodes:
        node.format()
    broker.launch()
    wait_until(lambda: registry.attempt("GET", "/schemas/ids/1").status != 0, "the port is open")

    def early_codes() -> list[int]:
        return [registry.attempt("GET", "/schemas/ids/1").code, registry.attempt("POST", VERSIONS, b" " * BODY_MAX).code]

    if 0 in (early := early_codes()):  # Open connections are closed once, when the control shard takes the port over.
        early = early_codes()
    controller.launch()
    registry.must("POST", VERSIONS, BODY)
    connections = [registry.connect() for _ in range(5)]
    for connection in connections:
        connection.request("GET", "/schemas/ids/1")
    for connection in connections:
        require_equal("a client that has waited", connection.getresponse().status, 200)
        connection.close()
    wait_until(lambda: f"url={registry.url} " in broker.log(), "the log has the URL")
    return difference("without a controller", early, [503, 503])


@scenario(Tier.CI, nodes="Rbc", settings=SMALL, start=False)
def bad_busy_or_open_listener_fails_the_start(cluster: Cluster) -> list[str]:
    node = cluster.node(1)

    def refuses(url: str, code: int, text: str, *settings: str) -> list[str]:
        options = [word for setting in (f"{LISTENER}={url}", *settings) for word in ("--override", setting)]
        done = subprocess.run([*node.command(), *options], capture_output=True, text=True, timeout=PATIENCE)
        return [] if done.returncode == code and text in done.stderr and LISTENER in done.stderr else [f"{options}: {done}"]

    with socket.create_server((node.host, 0)) as busy:
        address = f"{node.host}:{busy.getsockname()[1]}"
        problems = refuses(f"http://{address}", 1, "already in use") + refuses(address, 2, "http://HOST:PORT")
        problems += refuses(f"http://{node.host}", 2, "no port") + refuses(f"https://{address}", 2, "needs a certificate")
        secure(cluster, "SASL_SSL/PLAIN", "PLAINTEXT")
        for text, setting in (
            ("would need no login", "ringmain.metrics.enable=false"),
            ("would need no login", "ringmain.http.listener.name=CONTROLLER"),
            ("must begin with https", "ringmain.http.listener.name=BROKER"),
            ("controller listener", f"{LISTENER}.name=CONTROLLER"),
            ("not one of the listeners", f"{LISTENER}.name=BORKER"),
        ):
            problems += refuses(f"http://{address}", 2, text, setting)
    return problems


@scenario(Tier.CI, nodes="Rbc", settings=SMALL, start=False)
def secured_registry_needs_a_login_and_an_acl(cluster: Cluster) -> list[str]:
    security = secure(cluster, "SASL_SSL/SCRAM-SHA-512", "SSL")
    admin = start_registries(cluster, security)[0]
    alice, nobody = admin.as_user("alice"), dataclasses.replace(admin, authorization="")
    secret = admin.register("salaries", '"long"')
    require_equal("without an ACL", alice.call("POST", VERSIONS, BODY).status, 403)
    must(cluster, "acl", "add", "--allow-principal", "User:alice", "--operation", "Write", "--operation", "Read", "--topic", "_schemas:s")
    wait_until(lambda: alice.call("POST", VERSIONS, BODY).status == 200, "the ACL applies")
    return security.leaks() + differences(
        {
            "no login": (401, nobody.call("GET", f"/schemas/ids/{secret}").code),
            "no login, with a large body": (401, nobody.call("POST", VERSIONS, b" " * BODY_MAX).code),
            "the challenge": ("Basic", nobody.call("GET", "/").headers["WWW-Authenticate"].split()[0]),
            "a wrong password": (401, admin.as_user("admin", "wrong").call("POST", VERSIONS, BODY).code),
            "her subjects": (["s"], alice.get("/subjects")),
            "her schemas": (["s"], [each["subject"] for each in alice.get("/schemas")]),
            "a foreign id": (40301, alice.call("GET", f"/schemas/ids/{secret}").code),
            "a foreign subject": (40301, alice.call("GET", "/subjects/salaries/versions/1").code),
            "a delete": (40301, alice.call("DELETE", "/subjects/s").code),
            "the global level": (40301, alice.call("PUT", "/config", {"compatibility": "NONE"}).code),
        }
    )


@scenario(Tier.CI, nodes="Rbc", settings=SMALL, start=False)
def certificate_is_a_login(cluster: Cluster) -> list[str]:
    security = secure(cluster, "SSL", "SSL")
    url = start_registries(cluster, security)[0].url
    Registry(url, security.context()).must("POST", VERSIONS, BODY)
    return difference("without a certificate", Registry(url, security.context(False)).attempt("GET", VERSIONS).status, 0)


@scenario(Tier.CI, nodes="Rbc", settings=SMALL, start=False)
def simultaneous_handshakes_all_succeed(cluster: Cluster) -> list[str]:
    security, node, output = secure(cluster, "SSL", "SSL"), cluster.node(1), ssl.MemoryBIO()
    registry = start_registries(cluster, security)[0]
    with contextlib.suppress(ssl.SSLWantReadError):
        security.context().wrap_bio(ssl.MemoryBIO(), output, server_hostname=node.host).do_handshake()
    hello, clients = output.read(), [socket.create_connection((node.host, registry.connect().port), PATIENCE) for _ in range(200)]
    registry.get("/subjects")  # so all of them have been accepted
    node.pause()
    for client in clients:
        client.sendall(hello)
    node.resume()
    answered = sum(client.recv(1) == hello[:1] for client in clients)
    registry.must("POST", VERSIONS, BODY)
    return difference("handshakes", answered, len(clients))


@scenario(Tier.CI, nodes="Rbc", settings=SMALL | {"ringmain.memory.bytes": str(64 << 20)}, start=False)
def idle_tls_connections_take_at_most_a_sixteenth_of_the_memory(cluster: Cluster) -> list[str]:
    node, used = cluster.node(1), 'ringmain_memory_used_bytes{shard="control"}'
    open_metrics_ports(cluster)
    registry = start_registries(cluster, secure(cluster, "SSL", "SSL"))[0]
    wait_until(lambda: "max_connections=" in node.log(), "the log has the limit")
    limit = int(re.findall(r"max_connections=(\d+)", node.log())[-1])
    metrics(node)  # the first scrape allocates its buffers
    before, connections = metrics(node)[used], [registry.connect() for _ in range(300)]
    for connection in connections:
        connection.connect()
    each = (metrics(node)[used] - before) / len(connections)
    return [] if each * limit <= 4 << 20 else [f"{limit} connections may take {each} bytes each"]


@scenario(Tier.CI, nodes="Rbc", settings=SMALL, start=False)
def bearer_token_is_a_login(cluster: Cluster) -> list[str]:
    registry = add_listener(cluster.node(1), secure(cluster, "SASL_PLAINTEXT/OAUTHBEARER", "SSL"))
    cluster.start()
    statuses = []
    for user, seconds in (("admin", 3600), ("alice", 3600), ("admin", -3600)):
        parts = ({"alg": "none"}, {"sub": user, "exp": int(time.time()) + seconds})
        token = "".join(base64.urlsafe_b64encode(json.dumps(part).encode()).decode().rstrip("=") + "." for part in parts)
        statuses.append(registry.call("POST", VERSIONS, BODY, {"Authorization": "Bearer " + token}).status)
    return difference("admin, alice and an expired token", statuses, [200, 403, 401])


def start_demo(cluster: Cluster, *options: str) -> str:
    """Returns the URL that it prints."""
    demo = subprocess.Popen(
        [cluster.binary, "demo", *options], cwd=cluster.folder, stdout=subprocess.PIPE, text=True, preexec_fn=end_with_parent
    )
    cluster.loads.append(demo)
    assert demo.stdout is not None
    return next(found[1] for line in demo.stdout if (found := re.search(r"schema registry is at (\S+)\.$", line)))


def stop_demo(cluster: Cluster) -> list[str]:
    cluster.loads[-1].send_signal(signal.SIGINT)
    return difference("the demo's exit code", cluster.loads[-1].wait(PATIENCE), 0)


@scenario(Tier.CI, needs=[Need.NAMESPACES], nodes="")
def demo_takes_the_next_port_if_8081_is_busy(cluster: Cluster) -> list[str]:
    with socket.create_server(("127.0.0.2", 8081)):
        require_equal("the URL", url := start_demo(cluster), "http://127.0.0.1:8082")
    number = Registry(url).register("s", '"int"')
    return difference("on node 3", Registry("http://127.0.0.3:8082").get(f"/schemas/ids/{number}/schema"), "int") + stop_demo(cluster)


@scenario(Tier.CI, needs=[Need.NAMESPACES], nodes="")
def secure_demo_has_a_closed_registry(cluster: Cluster) -> list[str]:
    require_equal("the URL", url := start_demo(cluster, "--secure"), "https://127.0.0.1:8081")
    folder = cluster.folder / "ringmain-demo/security"
    for number in (1, 2, 3):
        registry = Registry(url.replace(".1:", f".{number}:"), ssl.create_default_context(cafile=folder / "ca.pem"))
        registry.as_user("admin", (folder / "admin.password").read_text().strip()).register(f"s{number}", '"int"')
        require_equal("without a login", registry.call("GET", "/subjects").code, 401)
    return stop_demo(cluster)
