"""`ringmain rest` with other projects' clients, under load, and while nodes and gateways stop."""

from __future__ import annotations

import json
import resource
import statistics
import subprocess
import threading
import time
from collections import Counter
from pathlib import Path

from tests.harness.gateway import JSON, ONE_NODE, PATIENCE_SECONDS, Gateway, create, values
from tests.harness.nodes import JAVA, Cluster, end_with_parent, wait_for
from tests.harness.programs import python_with
from tests.harness.scenario import Mode, Need, Tier, scenario
from tests.harness.topics import records

BRIDGE_CLIENT = """
import asyncio, base64, sys
from kafka_bridge_client import KafkaBridgeConsumer, KafkaBridgeProducer, Message

url, dialect = sys.argv[1:]

async def read():
    consumer = KafkaBridgeConsumer(dialect, bootstrap_server=url, group_id=dialect, auto_offset_reset="earliest",
                                   enable_auto_commit=False, consumer_name="reader", proxy=dialect)
    async with consumer:
        found = await consumer.poll_records(max_bytes=100000, timeout=5000)
        await consumer.commit()
    return [base64.b64decode(record["value"]) for record in found]

producer = KafkaBridgeProducer(url, timeout=30)
assert producer.send(dialect, Message(key="k", value="text"))
assert producer.send(dialect, Message(key="k", value=b"\\xff"), binary=True)
assert asyncio.run(read()) == [b'"text"', b"\\xff"]
assert producer.send(dialect, Message(key=None, value="more"))
# It commits the last offset that it has read, and Strimzi's bridge stores that as it is.
assert asyncio.run(read()) == [b"\\xff"] * (dialect == "strimzi") + [b'"more"']
"""


def bridge_client() -> Path:
    return python_with("kafka-bridge-client", "kafka-bridge-client==0.7.1")


def schemathesis() -> Path:
    return python_with("schemathesis", "schemathesis==4.*")


@scenario(Tier.PRODUCT, nodes="Rbc", settings=ONE_NODE, prepare=bridge_client)
def gateway_serves_kafka_bridge_client(cluster: Cluster) -> list[str]:
    for dialect in ("confluent", "strimzi"):
        with Gateway(cluster, "--dialect", dialect) as gateway:
            create(cluster, gateway, dialect)
            subprocess.run([bridge_client() / "bin/python", "-c", BRIDGE_CLIENT, gateway.url, dialect], check=True, timeout=120)
    return []


@scenario(Tier.PRODUCT, nodes="Rbc", settings=ONE_NODE, prepare=schemathesis, seconds=900)
def gateway_passes_schemathesis(cluster: Cluster) -> list[str]:
    """The paths name a topic and an instance that exist, so that the generated bodies and queries reach the handlers."""
    with Gateway(cluster) as gateway:
        create(cluster, gateway, "orders")
        gateway.produce("orders", [1, 2, 3])
        gateway.instance("generated", "one", "orders", consumer_request_timeout_ms=1)
        cluster_id = gateway.call("GET", "/v3/clusters").expect(200)["data"][0]["cluster_id"]
        fixed = {"path.topic": "orders", "path.partition": 0, "path.group": "generated", "path.name": "one", "path.cluster": cluster_id}
        fixed |= {"query.timeout": 1, "body.partitions_count": 1}
        (cluster.folder / "schemathesis.toml").write_text("[parameters]\n" + "".join(f'"{k}" = {json.dumps(v)}\n' for k, v in fixed.items()))
        checks = "not_a_server_error,status_code_conformance,content_type_conformance,response_schema_conformance,unsupported_method"
        command = [str(schemathesis() / "bin/schemathesis"), "run", gateway.url + "/openapi", "--checks", checks, "--seed", "1"]
        command += ["--max-examples", "20", "--phases", "coverage,fuzzing", "--request-timeout", "60", "--no-color"]
        endless = ("streamTopic", "streamPartition")
        command += [word for name in (*endless, "deleteInstance", "createTopic") for word in ("--exclude-operation-id", name)]
        done = subprocess.run(command, cwd=cluster.folder, capture_output=True, text=True)
    return [] if done.returncode == 0 else [done.stdout[-6000:] + done.stderr[-1000:]]


@scenario(Tier.CI, needs=[Need.KAFKA], nodes="Rbc", settings=ONE_NODE)
@scenario(Tier.PRODUCT, nodes="Abc", settings=ONE_NODE)
def gateway_shares_a_group_with_a_java_consumer(cluster: Cluster) -> list[str]:
    output = cluster.folder / "java.txt"
    with Gateway(cluster, "--instance-timeout-ms", "8000") as gateway, output.open("w") as printed:
        create(cluster, gateway, "shared", partitions=6)
        command = [*JAVA, "org.apache.kafka.tools.consumer.ConsoleConsumer", "--bootstrap-server", cluster.bootstrap]
        command += ["--topic", "shared", "--group", "mixed", "--from-beginning"]
        cluster.loads.append(subprocess.Popen(command, stdout=printed, stderr=subprocess.DEVNULL, text=True, preexec_fn=end_with_parent))
        instances = [gateway.instance("mixed", name, "shared", auto_commit_enable="true") for name in ("one", "two")]
        seen: list[int] = []

        def have(count: int) -> bool:
            for instance in instances:
                seen.extend(values(gateway.call("GET", instance + "/records?timeout=50").expect(200)))
            return all(len(gateway.call("GET", each + "/assignments").expect(200)["partitions"]) == count for each in instances)

        def have_all(count: int, end: int) -> bool:
            return have(count) and set(seen) | {int(word) for word in output.read_text().split() if word.isdigit()} == set(range(end))

        for start, count in ((0, 2), (60, 3)):
            assert wait_for(lambda count=count: have(count), 2 * PATIENCE_SECONDS, 0.3)  # type: ignore[misc]
            for partition in range(6):
                gateway.produce("shared", list(range(start + 10 * partition, start + 10 * partition + 10)), partition)
            assert wait_for(lambda count=count, start=start: have_all(count, start + 60), PATIENCE_SECONDS, 0.3), seen  # type: ignore[misc]
            instances.pop()  # nobody polls it any more, so it leaves
    return []


def median_produce_seconds(gateway: Gateway) -> float:
    def once() -> float:
        began = time.monotonic()
        gateway.produce("busy", [1])
        return time.monotonic() - began

    return statistics.median(once() for _ in range(300))


@scenario(Tier.PRODUCT, nodes="Rbc", settings=ONE_NODE, mode=Mode.ALONE)
def gateway_stays_quick_and_small_beside_waiting_clients(cluster: Cluster) -> list[str]:
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    with Gateway(cluster, "--max-instances", "1000") as gateway:
        for topic in ("busy", "quiet", "large"):
            create(cluster, gateway, topic)
        for _ in range(200):
            gateway.produce("large", ["x" * 500000])
        before_mib = gateway.resident_mib()
        held = [gateway.send(b"GET /topics/large/events?offset=earliest HTTP/1.1\r\nHost: localhost\r\n\r\n")]
        alone = median_produce_seconds(gateway)
        time.sleep(3)  # The memory must not grow in this time.
        assert gateway.resident_mib() < before_mib + 30, "a reader that stalls at 100 MB of records"

        for number in range(1000):
            instance = gateway.instance("waiting", str(number))
            gateway.call("POST", instance + "/assignments", {"partitions": [{"topic": "quiet", "partition": 0}]}).expect(204)
            held.append(gateway.send(f"GET {instance}/records?timeout=200000 HTTP/1.1\r\nHost: localhost\r\n\r\n".encode()))
        upload = f"POST /topics/busy HTTP/1.1\r\nHost: localhost\r\nContent-Type: {JSON}\r\nContent-Length: 16000000\r\n\r\n{{"
        stalled = [gateway.send(upload.encode()) for _ in range(100)]
        beside = median_produce_seconds(gateway)
        print(f"produce: {alone * 1000:.2f} ms alone, {beside * 1000:.2f} ms beside them; {gateway.resident_mib():.0f} MiB")
        gateway.call("POST", "/consumers/waiting").expect(429)
        gateway.produce("quiet", ["wake up"])
        assert all(b"wake up" in connection.recv(4096) for connection in held[1:])
        for connection in held + stalled:
            connection.close()
    return [] if beside < 2 * alone + 0.002 else [f"a produce takes {beside:.4f} s instead of {alone:.4f} s"]


@scenario(Tier.CI)
def gateway_stores_each_acknowledged_record_once_while_nodes_stop(cluster: Cluster) -> list[str]:
    cluster.create("orders", partitions=3)
    acknowledged: list[str] = []

    def write(gateway: Gateway, writer: int) -> None:
        for number in range(writer * 10**7, (writer + 1) * 10**7):
            try:
                reply = gateway.call("POST", "/topics/orders", {"records": [{"key": number, "value": number}]}, JSON)
            except OSError:
                return
            if reply.status == 200 and reply.json["offsets"][0]["error_code"] is None:
                acknowledged.append(str(number))

    def make_progress() -> None:
        goal = len(acknowledged) + 300
        assert wait_for(lambda: len(acknowledged) >= goal, PATIENCE_SECONDS)

    with Gateway(cluster) as gateway:
        instance = gateway.instance("billing", "one", "orders")
        writers = [threading.Thread(target=write, args=(gateway, number), daemon=True) for number in range(8)]
        for writer in writers:
            writer.start()
        make_progress()
        polled = values(gateway.poll(instance, 1))
        cluster.wait_for_leader("orders").kill()
        make_progress()
        expected = {int(number) for number in acknowledged}
        while not expected <= set(polled):
            polled += values(gateway.poll(instance, 1))
    for writer in writers:
        writer.join()
    stored = Counter(records(cluster, "orders"))
    assert cluster.query("group", "describe", "billing")[0]["state"] == "Empty"
    return [f"{number} is stored {stored[number]} times" for number in {*acknowledged, *stored} if stored[number] != 1]
