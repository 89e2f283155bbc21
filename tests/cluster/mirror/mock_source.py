"""A Ringmain node behind a proxy that changes its responses. It needs Need.KAFKA for the schemas of the messages."""

from __future__ import annotations

import io
import struct
from collections.abc import Callable

from tests.cluster.mirror.fixtures import Batch, split_batches
from tests.harness import frames, wire
from tests.harness.nodes import Cluster
from tests.harness.wire import Fields
from tests.peers.tap import Exchange, Tap, Traffic

# Metadata has topic ids from version 10, and Fetch has the diverging epoch from version 12.
REDPANDA_VERSIONS = {"Fetch": 11, "Metadata": 8, "ListOffsets": 4, "Produce": 7, "OffsetFetch": 7, "OffsetCommit": 8, "ListGroups": 4}
REDPANDA_VERSIONS |= {"FindCoordinator": 3, "DescribeGroups": 5, "DescribeAcls": 2, "AddPartitionsToTxn": 3, "EndTxn": 3}
BEGIN = "begin"  # a batch with this label is served as Redpanda's control batch


def start_behind_proxy(cluster: Cluster) -> Traffic:
    """Clients bootstrap from the proxy, and the node advertises it."""
    node, traffic = cluster.node(1), Traffic()
    tap = Tap(traffic, node.id, (node.host, node.port), lambda near, far: 0)
    node.settings["listeners"] = f"PLAINTEXT://{node.address},CONTROLLER://{node.host}:{node.controller_port}"
    node.port = tap.port
    cluster.start()
    return traffic


def change_responses(traffic: Traffic, api: str, change: Callable[[Fields], object]) -> None:
    def rule(exchange: Exchange) -> None:
        source = io.BytesIO(exchange.reply)
        wire.header_of(api, "Response", exchange.version).decode(source)
        response = wire.Codec(api + "Response", exchange.version).decode(source)
        change(response)
        exchange.answer_with(response)

    traffic.after[api] = rule


def partitions_of(response: Fields) -> list[Fields]:
    return [partition for name in wire.TOPICS for topic in response.get(name, []) for partition in topic["Partitions"]]


def control_batch(batch: Batch) -> bytes:
    """Read as Kafka's, its key has the type of an abort marker if the producer id is below 256, so it gets such an id."""
    key = b"\x0a" + struct.pack("<q", batch.producer_id % 256)
    record = b"\0\0\0" + frames.varint(2 * len(key)) + key + b"\2\2\0"
    rest = struct.pack(">h", 0x20) + batch.data[23:53] + struct.pack(">ii", -1, 1) + frames.varint(2 * len(record)) + record
    return struct.pack(">qi", batch.offset, len(rest) + 9) + batch.data[12:17] + struct.pack(">I", frames.crc32c(rest)) + rest


class Redpanda:
    """The known habits of Redpanda. The real one is not tested."""

    def __init__(self, cluster: Cluster) -> None:
        self.traffic = start_behind_proxy(cluster)
        self.lower_end: int | None = None  # what a broker reports just after its restart
        self.denies_role = False
        self.control_batches: set[int] = set()  # their offsets
        changes = {"ApiVersions": self._versions, "Fetch": self._fetch, "ListOffsets": self._offsets}
        for api, change in (changes | {"DescribeConfigs": self._settings, "DescribeAcls": self._acls}).items():
            change_responses(self.traffic, api, change)

    def _versions(self, response: Fields) -> None:
        response["SupportedFeatures"] = response["FinalizedFeatures"] = []
        response["ApiKeys"] = [api for api in response["ApiKeys"] if api["ApiKey"] < 50 or api["ApiKey"] in (61, 65, 66)]
        for api in response["ApiKeys"]:
            api["MaxVersion"] = REDPANDA_VERSIONS.get(wire.apis()[api["ApiKey"]], api["MaxVersion"])

    def _fetch(self, response: Fields) -> None:
        for partition in partitions_of(response):
            batches = list(split_batches(partition["Records"] or b""))
            first = [batch for batch in batches if BEGIN.encode() in batch.data]
            self.control_batches |= {batch.offset for batch in first}
            partition["Records"] = b"".join(control_batch(batch) if batch in first else batch.data for batch in batches)
            if (end := self.lower_end) is not None:
                partition.update(ErrorCode=wire.Code.OFFSET_OUT_OF_RANGE, HighWatermark=end, LastStableOffset=end, Records=b"")

    def _offsets(self, response: Fields) -> None:
        if (end := self.lower_end) is not None:
            for partition in partitions_of(response):
                partition["Offset"] = min(partition["Offset"], end)

    def _settings(self, response: Fields) -> None:
        for result in response["Results"]:
            result["Configs"] = [each for each in result["Configs"] if not each["Name"].startswith("ringmain.")]
            result["Configs"] += [{"Name": name, "Value": "true", "ConfigSource": 1} for name in ("redpanda.remote.read", "write.caching")]

    def _acls(self, response: Fields) -> None:
        rule = {"Principal": "RedpandaRole:interns", "Host": "*", "Operation": 3, "PermissionType": 2}
        response["Resources"] += [{"ResourceType": 2, "ResourceName": "orders", "PatternType": 3, "Acls": [rule]}] * self.denies_role
