"""Switching a node between Apache Kafka and Ringmain, also with tiered storage."""

from __future__ import annotations

import json

from tests.harness.minio import Minio
from tests.harness.nodes import Cluster, Node
from tests.harness.programs import compile_java


def switch(node: Node, kind: str, settings: dict[str, str]) -> None:
    if not node.stop():
        raise RuntimeError(f"node {node.id} does not stop by itself")
    node.plan.kind, node.settings = kind, settings
    node.start()


def apache_settings(cluster: Cluster, store: Minio) -> dict[str, str]:
    """The test's bucket is opened to unsigned requests, so that the plugin needs no S3 library."""
    actions = ["s3:GetObject", "s3:PutObject", "s3:DeleteObject"]
    statement = {"Effect": "Allow", "Principal": {"AWS": ["*"]}, "Action": actions, "Resource": [f"arn:aws:s3:::{store.bucket}/*"]}
    status, why = store.request("PUT", "", json.dumps({"Version": "2012-10-17", "Statement": [statement]}).encode(), {"policy": ""})
    if status // 100 != 2:
        raise RuntimeError(f"MinIO refuses the bucket policy: {why!r}")
    return {
        "remote.log.storage.system.enable": "true",
        "remote.log.storage.manager.class.name": "BucketStorage",
        "remote.log.storage.manager.class.path": compile_java(cluster, "BucketStorage"),
        "rsm.config.url": f"{store.endpoint}/{store.bucket}/{store.prefix}",
        "remote.log.metadata.manager.listener.name": "PLAINTEXT",
        "remote.log.manager.task.interval.ms": "500",
        "log.initial.task.delay.ms": "200",
        "log.cleaner.enable": "false",
    }
