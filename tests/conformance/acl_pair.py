"""One Apache Kafka node and one Ringmain node with the same authorizer, users and secret key, for acls.py."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass

from tests.harness import wire
from tests.harness.nodes import Node, wait_for
from tests.harness.ports import free_port
from tests.harness.sasl_client import Connection, plain_users

ADMIN = "admin"
USERS = [f"u{number}" for number in range(150)]
RESOURCES = {"Topic": 2, "Group": 3, "Cluster": 4, "TransactionalId": 5, "DelegationToken": 6, "User": 7}
OPERATIONS = {
    name: code
    for code, name in enumerate(
        "All Read Write Create Delete Alter Describe ClusterAction DescribeConfigs AlterConfigs IdempotentWrite CreateTokens DescribeTokens".split(),
        2,
    )
}
MATCH, LITERAL, PREFIXED, DENY, ALLOW = 2, 3, 4, 2, 3
ANY_ACL = {"ResourceTypeFilter": 1, "PatternTypeFilter": 1, "Operation": 1, "PermissionType": 1} | dict.fromkeys(
    ("ResourceNameFilter", "PrincipalFilter", "HostFilter")
)


def acl(user: str, operation: str, resource: str, name: str, pattern: int = LITERAL, permission: int = ALLOW) -> wire.Fields:
    return {
        "ResourceType": RESOURCES[resource],
        "ResourceName": name,
        "ResourcePatternType": pattern,
        "Principal": f"User:{user}",
        "Host": "*",
        "Operation": OPERATIONS[operation],
        "PermissionType": permission,
    }


class SecuredNode:
    """The node itself is ANONYMOUS, a super user. Clients log in on a second broker and a second controller listener."""

    def __init__(self, node: Node) -> None:
        self.node = node
        self.ports = {"broker": free_port(node.host), "controller": free_port(node.host), "plaintext": node.port}
        self.connections: dict[tuple[str, str | None], Connection] = {}
        own = f"PLAINTEXT://{node.address},CONTROLLER://{node.host}:{node.controller_port}"
        listeners = f"{own},CLIENT://{node.host}:{self.ports['broker']},TOOLS://{node.host}:{self.ports['controller']}"
        node.settings = {
            "listeners": listeners,
            "advertised.listeners": listeners,
            "controller.listener.names": "CONTROLLER,TOOLS",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,CLIENT:SASL_PLAINTEXT,TOOLS:SASL_PLAINTEXT",
            "sasl.enabled.mechanisms": "PLAIN",
            "listener.name.client.plain.sasl.jaas.config": plain_users([ADMIN, *USERS]),
            "listener.name.tools.plain.sasl.jaas.config": plain_users([ADMIN, *USERS]),
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": f"User:ANONYMOUS;User:{ADMIN}",
            "delegation.token.secret.key": "key",
        }

    def call(self, user: str | None, api: str, version: int, body: wire.Fields, listener: str = "broker") -> wire.Fields:
        """A closed connection gives {"Closed": True}."""
        if (listener, user) not in self.connections:
            self.connections[listener, user] = Connection((self.node.host, self.ports[listener]), user)
        try:
            return self.connections[listener, user].call(api, version, body)
        except ConnectionError:
            del self.connections[listener, user]
            return {"Closed": True}

    def wait_until(self, api: str, version: int, body: wire.Fields, holds: Callable[[wire.Fields], bool]) -> wire.Fields:
        """Apache Kafka's broker applies a change some time after its controller has confirmed it."""
        if not wait_for(lambda: holds(self.call(ADMIN, api, version, body)), 60, 0.01):
            raise RuntimeError(f"{api} keeps responding {self.call(ADMIN, api, version, body)}")
        return self.call(ADMIN, api, version, body)

    def versions(self, listener: str) -> dict[str, range]:
        keys = self.call(ADMIN, "ApiVersions", 0, {}, listener)["ApiKeys"]
        return {wire.apis()[key["ApiKey"]]: range(key["MinVersion"], key["MaxVersion"] + 1) for key in keys}

    def wait_for_acls(self, count: int) -> None:
        self.wait_until("DescribeAcls", 3, ANY_ACL, lambda got: sum(len(each["Acls"]) for each in got["Resources"]) == count)

    def add_acls(self, acls: Sequence[wire.Fields]) -> None:
        before = sum(len(each["Acls"]) for each in self.call(ADMIN, "DescribeAcls", 3, ANY_ACL)["Resources"])
        results = self.call(ADMIN, "CreateAcls", 3, {"Creations": acls})["Results"]
        assert not any(result["ErrorCode"] for result in results), results
        self.wait_for_acls(before + len(acls))

    def create_topic(self, name: str) -> bytes:
        """Returns its id. The topic may exist."""
        self.call(ADMIN, "CreateTopics", 7, {"Topics": [{"Name": name, "NumPartitions": 1, "ReplicationFactor": 1}], "timeoutMs": 60000})
        return bytes(self.wait_for_topic(name, 0)["TopicId"])

    def wait_for_topic(self, name: str, error: int) -> wire.Fields:
        request = {"Topics": [{"Name": name}], "AllowAutoTopicCreation": False}
        topic: wire.Fields = self.wait_until("Metadata", 12, request, lambda got: got["Topics"][0]["ErrorCode"] == error)["Topics"][0]
        return topic


@dataclass
class Pair:
    kafka: SecuredNode
    ringmain: SecuredNode

    @property
    def both(self) -> tuple[SecuredNode, SecuredNode]:
        return self.kafka, self.ringmain
