"""The API of `ringmain rest` (docs/rest.md), against Ringmain and against Apache Kafka."""

from __future__ import annotations

import json
import re
import signal
import socket
import ssl
import subprocess
import time
from itertools import islice
from typing import Any

from tests.harness.certificates import issue
from tests.harness.gateway import BINARY, JSON, ONE_NODE, PATIENCE_SECONDS, TEXT, Gateway, basic, create, encoded, values
from tests.harness.nodes import Cluster, wait_for
from tests.harness.scenario import Need, Tier, scenario
from tests.harness.secure import PASSWORDS, secure, write_properties


def read_with_kcat(cluster: Cluster, topic: str) -> list[Any]:
    command = ["kcat", "-C", "-b", cluster.bootstrap, "-t", topic, "-e", "-q", "-J", "-X", "fetch.wait.max.ms=10"]
    return [json.loads(line) for line in subprocess.run(command, capture_output=True, check=True, timeout=60).stdout.splitlines()]


def end_offset(gateway: Gateway, topic: str) -> int:
    return int(gateway.call("GET", f"/topics/{topic}/partitions/0/offsets").expect(200)["end_offset"])


def committed(gateway: Gateway, instance: str, topic: str) -> list[int]:
    body = {"partitions": [{"topic": topic, "partition": 0}]}
    return [item["offset"] for item in gateway.call("GET", instance + "/offsets", body).expect(200)["offsets"]]


def check_metadata(cluster: Cluster, gateway: Gateway) -> None:
    create(cluster, gateway, "described", "--config", "retention.ms=777777777", partitions=2)
    assert gateway.call("GET", "/brokers").expect(200) == {"brokers": [1]}
    assert "described" in gateway.call("GET", "/topics").expect(200)
    topic = gateway.call("GET", "/topics/described").expect(200)
    second = {"partition": 1, "leader": 1, "replicas": [{"broker": 1, "leader": True, "in_sync": True}]}
    assert topic["configs"]["retention.ms"] == "777777777" and topic["partitions"][1] == second
    assert gateway.call("GET", "/topics/described/partitions/1").expect(200) == second
    gateway.call("GET", "/topics/absent").expect(404, 40401)
    gateway.call("GET", "/topics/described/partitions/2").expect(404, 40402)
    assert gateway.call("PUT", "/topics/described").headers["Allow"] == "POST, GET"
    assert gateway.call("OPTIONS", "/topics/described").headers["Allow"] == "POST, GET"
    assert [gateway.call("OPTIONS", path).status for path in ("/", "/ready", "/absent")] == [204, 204, 404]
    gateway.call("GET", "/ready").expect(204)
    gateway.call("GET", "/topics", headers={"Host": "rebound.example"}).expect(403)
    gateway.call("POST", "/admin/topics", {"topic_name": "made", "partitions_count": 3}).expect(201)
    gateway.call("POST", "/admin/topics", {"topic_name": "made"}).expect(409)
    for path, operations in gateway.call("GET", "/openapi").expect(200)["paths"].items():
        allowed = gateway.call("PATCH", re.sub(r"\{\w+\}", "0", path)).headers["Allow"]
        assert set(allowed.lower().split(", ")) == set(operations) - {"parameters"}, path


def check_produce(cluster: Cluster, gateway: Gateway) -> None:
    create(cluster, gateway, "stored", "--config", "max.message.bytes=2000")
    body = b'{"records": [{"key": "k", "value": {"price": 1.10}}, {"key": "k", "value": null}, {"value": 7}]}'
    reply = gateway.call("POST", "/topics/stored", body, JSON + "; charset=utf-8", {"Accept": "*/*"}).expect(200)
    assert reply["offsets"] == [{"partition": 0, "offset": offset, "error_code": None, "error": None} for offset in range(3)]
    record = {"key": encoded(b"b"), "value": encoded(b"bytes"), "timestamp": 1700000000000, "headers": [{"key": "h", "value": "eA=="}]}
    gateway.call("POST", "/topics/stored/partitions/0", {"records": [record]}, BINARY).expect(200)
    gateway.call("POST", "/topics/stored", {"records": [{"value": 'grün "x"'}]}, TEXT).expect(200)
    stored = read_with_kcat(cluster, "stored")
    assert [each["payload"] for each in stored] == ['{"price": 1.10}', None, "7", "bytes", 'grün "x"'], stored
    assert (stored[0]["key"], stored[3]["key"], stored[3]["ts"], stored[3]["headers"]) == ('"k"', "b", 1700000000000, ["h", "x"])

    mixed = {"records": [{"value": "a"}, {"value": "x" * 3000}, {"value": "b"}]}
    results = gateway.call("POST", "/topics/stored", mixed, JSON).expect(200)["offsets"]
    assert [(each["offset"], each["error_code"]) for each in results] == [(5, None), (None, 50002), (6, None)], results
    gateway.call("POST", "/topics/stored", {"records": [{"value": 1}, {"value": 2, "partition": 9}]}, JSON).expect(404, 40402)
    gateway.call("POST", "/topics/stored", b'{"records": [{"value": 1},', JSON).expect(400)
    gateway.call("POST", "/topics/stored", {"records": [{"value": "eA=="}, {"value": "%%"}]}, BINARY).expect(422, 42203)
    gateway.call("POST", "/topics/stored", {"records": [{"vaule": 1}]}, JSON).expect(422)
    gateway.call("POST", "/topics/stored", b'{"records":[{"value":' + b"[" * 10000 + b"]" * 10000 + b"}]}", JSON).expect(400)
    gateway.call("POST", "/topics/stored", mixed, "text/plain").expect(415)
    assert "_schema" in gateway.call("POST", "/topics/stored", mixed, "application/vnd.kafka.avro.v2+json").expect(422)["message"]
    gateway.call("POST", "/topics/stored", {"records": [{"value": "x" * 3000000}]}, JSON).expect(413)
    assert end_offset(gateway, "stored") == 7

    create(cluster, gateway, "compacted", "--config", "cleanup.policy=compact")
    keyed = {"records": [{"key": number if number % 3 else None, "value": number} for number in range(300)]}
    results = gateway.call("POST", "/topics/compacted", keyed, JSON).expect(200)["offsets"]
    assert [each["offset"] for number, each in enumerate(results) if number % 3] == list(range(200))
    assert all("INVALID_RECORD" in each["error"] for each in results[::3])


def check_v3(cluster: Cluster, gateway: Gateway) -> None:
    create(cluster, gateway, "streamed")
    cluster_id = gateway.call("GET", "/v3/clusters").expect(200)["data"][0]["cluster_id"]
    path = f"/v3/clusters/{cluster_id}/topics/streamed/records"
    records = [json.dumps({"value": {"type": "JSON", "data": {"n": number, "s": '}"'}}}) for number in range(10000)]
    records[5000] = '{"value": {"type": "BINARY", "data": "%%"}}'
    reports = [json.loads(line) for line in gateway.call("POST", path, "".join(records).encode(), "application/json").text.splitlines()]
    assert [each["error_code"] for each in reports] == [200] * 5000 + [400] + [200] * 4999
    assert [each["offset"] for each in reports if "offset" in each] == list(range(9999))

    head = f"POST {path} HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nTransfer-Encoding: chunked\r\n\r\n"
    record = b'{"timestamp": "2024-02-29T12:00:00.250+01:00", "value": {"type": "STRING", "data": "abc"}}'
    with gateway.send(head.encode()) as connection, connection.makefile("rb") as lines:
        for offset in (9999, 10000):  # each report arrives while the request is still open
            connection.sendall(b"%x\r\n%s\r\n" % (len(record), record))
            report = json.loads(next(line for line in lines if line.startswith(b"{")))
            assert (report["offset"], report["timestamp"]) == (offset, "2024-02-29T11:00:00.250Z"), report
            assert report["value"] == {"type": "STRING", "size": 3}

    entries = [{"id": "good", "value": {"data": 1}}, {"id": "bad", "partition_id": 7}]
    batch = gateway.call("POST", path + ":batch", {"entries": entries}, "application/json").expect(207)
    assert [(each["id"], each["offset"]) for each in batch["successes"]] == [("good", 10001)]
    assert [(each["id"], each["error_code"]) for each in batch["failures"]] == [("bad", 404)]
    gateway.call("POST", "/v3/clusters/other/topics/streamed/records", {}, "application/json").expect(404)


def check_instance(cluster: Cluster, gateway: Gateway) -> None:
    create(cluster, gateway, "polled")
    gateway.produce("polled", ["a", "b" * 100, "c"])
    assert cluster.run("produce", "polled", text="not json\n").returncode == 0
    gateway.produce("polled", ["e"])
    instance = gateway.instance("billing", "one", "polled")
    gateway.call("POST", "/consumers/billing", {"name": "one"}).expect(409, 40902)
    gateway.call("POST", "/consumers/billing", {"format": "thrift"}).expect(422, 42204)
    gateway.call("GET", instance + "/records", headers={"Accept": BINARY}).expect(406, 40601)
    gateway.call("POST", instance + "/assignments", {"partitions": [{"topic": "polled", "partition": 0}]}).expect(409, 40903)
    assert gateway.call("GET", instance + "/assignments").expect(200) == {"partitions": [{"topic": "polled", "partition": 0}]}
    assert values(gateway.call("GET", instance + "/records?timeout=0&max_bytes=10").expect(200)) == ["a"]
    assert values(gateway.poll(instance, 1, "max_bytes=10")) == ["b" * 100]
    assert values(gateway.poll(instance, 1)) == ["c"]
    for _ in range(2):
        assert gateway.call("GET", instance + "/records").expect(422, 42207)["offset"] == 3
    gateway.call("POST", instance + "/offsets").expect(200)
    assert committed(gateway, instance, "polled") == [3]
    gateway.call("POST", instance + "/positions", {"offsets": [{"topic": "polled", "partition": 0, "offset": 4}]}).expect(204)
    assert values(gateway.poll(instance, 1)) == ["e"]
    gateway.call("POST", instance + "/offsets", {"offsets": [{"topic": "polled", "partition": 0, "offset": 1}]}).expect(200)
    assert committed(gateway, instance, "polled") == [2]
    gateway.call("DELETE", instance).expect(204)
    gateway.call("GET", instance + "/records").expect(404, 40403)

    instance = gateway.instance("billing", "two", format="text", auto_commit_enable=True)
    gateway.call("POST", instance + "/subscription", {"topic_pattern": "pol+ed"}).expect(204)
    assert values(gateway.poll(instance, 3)) == ['"c"', "not json", '"e"']
    assert gateway.call("GET", instance + "/subscription").expect(200) == {"topics": ["polled"]}
    assert committed(gateway, instance, "polled") == [2], "nothing has acknowledged the last poll yet"
    gateway.call("DELETE", instance + "/subscription").expect(204)
    assert committed(gateway, instance, "polled") == [5]


def check_seeks(cluster: Cluster, gateway: Gateway) -> None:
    create(cluster, gateway, "sought")
    start_ms = int(time.time() * 1000) - 60000
    gateway.call("POST", "/topics/sought", {"records": [{"value": n, "timestamp": start_ms + 10 * n} for n in range(5)]}, JSON).expect(200)
    instance = gateway.instance("seekers", "one", auto_offset_reset="none")
    partition = {"topic": "sought", "partition": 0}
    gateway.call("GET", instance + "/records").expect(409, 40903)
    gateway.call("POST", instance + "/assignments", {"partitions": [{"topic": "sought", "partition": 1}]}).expect(404, 40402)
    gateway.call("POST", instance + "/assignments", {"partitions": [partition]}).expect(204)
    assert "auto.offset.reset" in gateway.call("GET", instance + "/records").expect(409)["message"]
    seeks: list[tuple[str, Any, int]] = [
        ("", {"offsets": [partition | {"offset": 3}]}, 3),
        ("", {"timestamps": [partition | {"timestamp": start_ms + 15}]}, 2),
        ("/beginning", {"partitions": [partition]}, 0),
    ]
    for suffix, body, first in seeks:
        gateway.call("POST", instance + "/positions" + suffix, body).expect(204)
        assert values(gateway.poll(instance, 1, "max_bytes=1")) == [first]
    gateway.call("POST", instance + "/positions/end", {"partitions": [partition]}).expect(204)
    gateway.produce("sought", [5])
    assert values(gateway.poll(instance, 1)) == [5]
    gateway.call("POST", instance + "/positions/end", {"partitions": [{"topic": "other", "partition": 0}]}).expect(409, 40903)

    page = gateway.call("GET", "/topics/sought/partitions/0/records?offset=1&count=2&format=json")
    assert values(page.expect(200)) == [1, 2] and page.headers["Kafka-Next-Offset"] == "3"
    assert values(gateway.call("GET", f"/topics/sought/partitions/0/records?timestamp={start_ms + 40}").expect(200)) == ["NA==", "NQ=="]
    assert gateway.call("GET", "/topics/sought/partitions/0/records?offset=6&timeout=0").expect(200) == []
    gateway.call("GET", "/topics/sought/partitions/0/records?offset=99").expect(416)
    bad, good = gateway.call("GET", "/topics/polled/partitions/0/records?offset=3", headers={"Accept": JSON}).expect(200)
    assert bad["raw_value"] == encoded(b"not json") and "JSON" in bad["error"] and good["value"] == "e"


def check_events(cluster: Cluster, gateway: Gateway) -> None:
    create(cluster, gateway, "live", partitions=2)
    gateway.produce("live", ["old"], partition=1)
    with Gateway(cluster) as first:
        stream = first.events("/topics/live/events?format=json")
        assert next(stream) == {"id": "0:0,1:1"}
        for partition in range(2):
            gateway.produce("live", [f"{partition}-{number}\n" for number in range(50)], partition)
        seen = list(islice(stream, 70))
    assert len(list(stream)) <= 30, "the stream ends with its gateway"
    resumed = gateway.events("/topics/live/events?format=json", seen[-1]["id"])
    assert next(resumed) == {"id": seen[-1]["id"]}
    seen += islice(resumed, 30)
    assert sorted(json.loads(event["data"])["value"] for event in seen) == sorted(f"{p}-{n}\n" for p in range(2) for n in range(50))
    gateway.call("GET", "/topics/live/events", headers={"Last-Event-ID": "7:1"}).expect(400)
    assert list(gateway.events("/topics/live/partitions/0/events", "0:999"))[-1]["event"] == "error"


def check_strimzi(cluster: Cluster) -> None:
    with Gateway(cluster, "--dialect", "strimzi") as gateway:
        create(cluster, gateway, "bridged")
        results = gateway.call("POST", "/topics/bridged", {"records": [{"value": 1}, {"value": 2, "partition": 9}]}, JSON).expect(200)
        assert results["offsets"][0] == {"partition": 0, "offset": 0} and results["offsets"][1]["error_code"] == 404
        gateway.call("POST", "/topics/bridged?async=true", {"records": [{"value": 3}]}, JSON).expect(204)
        gateway.call("POST", "/consumers/bridge", {"unknown": 1}).expect(400, 400)
        instance = gateway.instance("bridge", "one")
        gateway.call("GET", instance + "/records").expect(500, 500)
        gateway.call("POST", instance + "/subscription", {"topics": ["bridged"]}).expect(204)
        assert values(gateway.poll(instance, 2)) == [1, 3]
        assert gateway.call("GET", instance + "/subscription").expect(200)["partitions"] == [{"bridged": [0]}]
        gateway.call("POST", instance + "/offsets", {"offsets": [{"topic": "bridged", "partition": 0, "offset": 1}]}).expect(204)
        assert committed(gateway, instance, "bridged") == [1]


@scenario(Tier.CI, needs=[Need.KCAT], nodes="Rbc", settings=ONE_NODE)
@scenario(Tier.PRODUCT, needs=[Need.KCAT], nodes="Abc", settings=ONE_NODE)
def gateway_produces_and_consumes(cluster: Cluster) -> list[str]:
    with Gateway(cluster, "--max-body", "2000000") as gateway:
        for check in (check_metadata, check_produce, check_v3, check_instance, check_seeks, check_events):
            check(cluster, gateway)
    check_strimzi(cluster)
    return []


@scenario(Tier.CI, nodes="Rbc", settings=ONE_NODE)
def a_poll_is_not_repeated_when_its_connection_closes_after_it(cluster: Cluster) -> list[str]:
    expected = list(range(1000))
    with Gateway(cluster) as gateway:
        create(cluster, gateway, "t")
        gateway.call("POST", "/topics/t", {"records": [{"value": value} for value in expected]}, JSON).expect(200)
        instance = gateway.instance("group", "one", "t", format="json")
        assert values(gateway.poll(instance, len(expected), "max_bytes=1")) == expected
    return []


@scenario(Tier.CI, nodes="")
def gateway_without_a_broker_refuses_clearly(cluster: Cluster) -> list[str]:
    unheard = socket.socket()  # it holds a port on which nobody listens
    unheard.bind(("127.0.0.1", 0))
    absent = f"127.0.0.1:{unheard.getsockname()[1]}"
    with unheard, Gateway(cluster, "--max-instances", "1", "--max-connections", "50", bootstrap=absent) as gateway:
        assert "connection refused" in gateway.call("POST", "/topics/t", {"records": [{"value": 1}]}, JSON).expect(503, 50302)["message"]
        gateway.call("GET", "/ready").expect(503)
        gateway.instance("group", "one")
        gateway.call("POST", "/consumers/group").expect(429)
        healthy = b"GET /healthy HTTP/1.1\r\nHost: localhost\r\n"
        for request, statuses in (
            (healthy + b"\r\n" + healthy + b"Connection: close\r\n\r\n", [b"204", b"204"]),
            (healthy + b"Content-Length: 1\r\nTransfer-Encoding: chunked\r\n\r\n", [b"400"]),
            (healthy + b"Transfer-Encoding: chunked\r\n\r\nxyz\r\n", [b"400"]),
            (healthy + b"X: " + b"x" * 40000, [b"431"]),
            (b"\x16\x03\x01\x02\x00", [b"400"]),
        ):
            with gateway.send(request) as connection:
                connection.shutdown(socket.SHUT_WR)
                assert re.findall(rb"HTTP/1.1 (\d+)", connection.makefile("rb").read()) == statuses, request[:100]
        held = [gateway.send(b"") for _ in range(50)]
        assert "--max-connections" in gateway.call("GET", "/healthy").expect(503)["message"]
        for connection in held:
            connection.close()
        assert wait_for(lambda: gateway.call("GET", "/healthy").status == 204, PATIENCE_SECONDS)
    return []


@scenario(Tier.CI, nodes="")
def sighup_reloads_the_gateways_certificates(cluster: Cluster) -> list[str]:
    first, second = (issue(cluster.folder / name, f"/CN={name}") for name in ("first", "second"))
    store, trusted = cluster.folder / "gateway.pem", cluster.folder / "trusted.pem"
    store.write_text(first.store.read_text())
    trusted.write_text(first.certificate.read_text())
    properties = {"security.protocol": "SSL", "ssl.truststore.type": "PEM", "ssl.truststore.location": str(trusted)}
    properties["ssl.key.password"] = "unused"
    options = ["--tls-certificate", str(store), "--tls-key", str(store)]
    options += ["--command-config", write_properties(cluster.folder / "gateway.properties", properties)]
    for path in (store, trusted, cluster.folder / "gateway.properties"):
        path.chmod(0o644)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    with socket.create_server(("127.0.0.1", 0)) as silent:
        with Gateway(cluster, *options, bootstrap=f"127.0.0.1:{silent.getsockname()[1]}", tls=context) as gateway:
            instance = gateway.instance("group", "one")
            renewed = second.store.read_text()
            for count, (content, served) in enumerate([(renewed[:-50], first), (renewed, second)], 1):
                store.write_text(content)
                gateway.process.send_signal(signal.SIGHUP)
                assert wait_for(lambda: gateway.log().count('were loaded" for=brokers') == count, PATIENCE_SECONDS)  # noqa: B023
                assert ssl.PEM_cert_to_DER_cert(ssl.get_server_certificate(gateway.address)) == served.der()
            assert gateway.log().count("were not reloaded") == 1
            assert gateway.log().count("readable by all users") == 2  # the key and the password, but not the trust store
            gateway.call("GET", instance + "/subscription").expect(200)
    return []


@scenario(Tier.CI, nodes="Rbc", settings=ONE_NODE, start=False)
@scenario(Tier.PRODUCT, nodes="Abc", settings=ONE_NODE, start=False)
def gateway_acts_as_the_user_of_each_request(cluster: Cluster) -> list[str]:
    security = secure(cluster, brokers="SASL_SSL/SCRAM-SHA-256", controllers="PLAINTEXT")
    cluster.start()
    properties = {key: value for key, value in security.client("admin").items() if key != "sasl.jaas.config"}
    options = ["--command-config", write_properties(cluster.folder / "gateway.properties", properties)]
    options += ["--listen", f"{cluster.node(1).host}:0", "--tls-certificate", str(security.key_file), "--tls-key", str(security.key_file)]
    admin, alice = basic("admin", PASSWORDS["admin"]), basic("alice", PASSWORDS["alice"])
    with Gateway(cluster, *options, tls=security.context(with_certificate=False)) as gateway:
        assert "Basic" in gateway.call("GET", "/topics").headers["WWW-Authenticate"]
        for wrong in (basic("alice", "wrong-Secret-9"), {"Authorization": "Basic %%"}, {"Authorization": "Bearer wrong-Secret-9"}):
            gateway.call("GET", "/topics", headers=wrong).expect(401, 40101)
        gateway.headers = admin
        create(cluster, gateway, "orders")
        create(cluster, gateway, "salaries")
        instance = gateway.instance("billing", "one", "salaries")
        assert cluster.run("acl", "add", "--allow-principal", "User:alice", "--producer", "--topic", "orders").returncode == 0
        gateway.headers = alice
        record = {"records": [{"value": 1}]}
        assert wait_for(lambda: gateway.call("POST", "/topics/orders", record, JSON).status == 200, PATIENCE_SECONDS)
        assert gateway.call("GET", "/topics").expect(200) == ["orders"]
        gateway.call("POST", "/topics/salaries", record, JSON).expect(403, 40301)
        gateway.call("GET", "/topics/orders/partitions/0/records").expect(403, 40301)
        gateway.call("GET", instance + "/records").expect(404, 40403)
        gateway.call("GET", gateway.instance("billing", "one", "orders") + "/records?timeout=30000").expect(403, 40301)
    secrets = [*PASSWORDS.values(), "wrong-Secret-9", admin["Authorization"][6:], alice["Authorization"][6:]]
    return [f"the gateway's log contains {secret}" for secret in secrets if secret in gateway.log()]


@scenario(Tier.CI, nodes="Rbc", settings=ONE_NODE, start=False)
def gateway_passes_a_bearer_token_on(cluster: Cluster) -> list[str]:
    def bearer(user: str) -> dict[str, str]:
        parts = ({"alg": "none"}, {"sub": user, "iat": int(time.time()), "exp": int(time.time()) + 600})
        token = ".".join(encoded(json.dumps(part).encode()).rstrip("=").replace("+", "-").replace("/", "_") for part in parts)
        return {"Authorization": f"Bearer {token}."}

    security = secure(cluster, brokers="SASL_PLAINTEXT/OAUTHBEARER", controllers="PLAINTEXT")
    cluster.start()
    config = write_properties(cluster.folder / "gateway.properties", security.client("admin"))
    with Gateway(cluster, "--command-config", config, "--allow-anonymous") as gateway:
        create(cluster, gateway, "orders")
        assert gateway.call("GET", "/topics", headers=bearer("admin")).expect(200) == ["orders"]
        assert gateway.call("GET", "/topics", headers=bearer("alice")).expect(200) == []
        gateway.call("GET", "/topics", headers={"Authorization": "Bearer a.b.c"}).expect(401)
    return []


@scenario(Tier.CI, nodes="Rc,Rb,Rb", settings={"ringmain.shards": "1", "ringmain.session.timeout.ms": "9000"})
def gateway_reports_offsets_after_a_silent_leader_was_replaced(cluster: Cluster) -> list[str]:
    hung, other = cluster.brokers
    cluster.assign("orders", [hung.id, other.id])
    cluster.wait_for_isr("orders", 2)
    with Gateway(cluster, bootstrap=other.address) as gateway:
        gateway.produce("orders", ["first"])
        hung.pause()
        found = end_offset(gateway, "orders")
        hung.resume()
    return [] if found == 1 else [f"the end offset is {found}"]
