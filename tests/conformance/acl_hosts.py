"""CIDR ranges as the hosts of ACLs: which ones both brokers accept, and which clients they match."""

from __future__ import annotations

import io
import ipaddress

from tests.conformance.acl_admin import OWNER, RENEWER, Admin
from tests.conformance.acl_pair import ADMIN, ANY_ACL, DENY, SecuredNode, acl
from tests.harness import wire

VALID = """0.0.0.0/0 10.0.0.0/8 10.1.2.3/16 10.1.2.0/23 10.1.2.2/31 10.1.2.3/32 010.001.0.0/09 128.0.0.0/1 ::/0 ::/-0 ::/80 ::1/128
    [::1]/+0128 2001:db8::/32 2001:DB8::5/33 02001:000db8::/127 8000::/1 fe80::%1/10 ::10.1.2.0/120 ::010.1.02.0/120 ::fffe:0:0/95
    1:2:3:4:5:6:7::/112""".split()
# Those with a colon begin like an address, so that Java does not look them up as host names.
INVALID = """/ /8 */8 10.0.0.0/ 10.0.0/8 10.0.0.0.0/8 10.0.0.0/33 10.0.0.0/008 10.0.0.0/-1 10.0.0.0/+8 10.0.0.256/99 0010.0.0.0/8
    10.0.0.0/8/8 10.0.0.0/255.0.0.0 10.0.0.0/8: ::/ ::/+ ::/129 ::/-1 ::/x ::/8/8 ::/2147483647 ::/2147483648 ::/-2147483648 :/8 :::/8
    1::2::3/8 12345::/8 1:2:3:4:5:6:7/8 1:2:3:4:5:6:7:8::/8 ::1:/8 [::1/8 ::1%/8 ::1.2.3/8 ::0001.002.003.004/8 ::ffff:10.0.0.0/104
    ::ffff:0:0/96 ::ffff:1.2.3.4%1/128 ::/99999999999999999999999""".split()
CLIENTS = """9.255.255.255 10.0.0.0 10.1.2.1 10.1.2.2 10.1.2.3 10.1.3.255 10.1.4.0 10.128.0.0 10.255.255.255 11.0.0.0 255.255.255.255
    ::ffff:10.1.2.3 ::10.1.2.3 ::1 ::2 ::fffe:0:1 2001:db8:: 2001:db8::2 2001:db8:8000:: 2001:db9:: fe80::1 1:2:3:4:5:6:7:8""".split()
TOPIC_DENIED, CLUSTER_DENIED = 29, 31


def compare_hosts(admin: Admin) -> None:
    for host in ["", " 10.0.0.0/8", "10.0.0.0/8\n", *INVALID]:
        admin.same(ADMIN, "CreateAcls", 3, {"Creations": [acl(OWNER, "Read", "Topic", "a") | {"Host": host}]})
    allows = [acl(OWNER, "Create", "Topic", f"t{i}") | {"Host": host} for i, host in enumerate(VALID)]
    denies = [each | {"Principal": f"User:{RENEWER}", "PermissionType": DENY} for each in allows]
    replace_acls(admin, [*allows, *denies, acl(RENEWER, "Create", "Topic", "*")])
    for host_filter in (None, "10.0.0.0/8", "10.1.0.0/16", "10.1.2.3"):
        admin.same(ADMIN, "DescribeAcls", 3, ANY_ACL | {"HostFilter": host_filter})
    for client in CLIENTS:
        for user in (OWNER, RENEWER):
            admin.compare(f"the ranges that deny {user} from {client}", [{"": denied_ranges(node, user, client)} for node in admin.pair.both])
    compare_any_topic(admin)
    replace_acls(admin, [])


def replace_acls(admin: Admin, acls: list[wire.Fields]) -> None:
    admin.same(ADMIN, "DeleteAcls", 3, {"Filters": [ANY_ACL]})
    for node in admin.pair.both:
        node.wait_for_acls(0)
        if acls:
            node.add_acls(acls)


def denied_ranges(node: SecuredNode, user: str, client: str) -> list[str]:
    """An Envelope carries the client's address, so the test needs no network with such addresses."""
    topics = [{"Name": f"t{i}", "NumPartitions": 1, "ReplicationFactor": 1} for i in range(len(VALID))]
    envelope = {
        "RequestData": wire.pack("CreateTopics", "Request", 7, 1, {"Topics": topics, "timeoutMs": 60000, "validateOnly": True}),
        "RequestPrincipal": b"\0\0\x05User" + bytes([len(user) + 1]) + user.encode() + b"\0\0",
        "ClientHostAddress": ipaddress.ip_address(client).packed,
    }
    source = io.BytesIO(node.call(ADMIN, "Envelope", 0, envelope, "controller")["ResponseData"])
    wire.header_of("CreateTopics", "Response", 7).decode(source)
    results = wire.Codec("CreateTopicsResponse", 7).decode(source)["Topics"]
    assert {each["ErrorCode"] for each in results} == {0, TOPIC_DENIED}, results
    return [VALID[int(each["Name"][1:])] for each in results if each["ErrorCode"]]


def compare_any_topic(admin: Admin) -> None:
    """An idempotent producer needs Write on some topic. The test connects from a loopback address."""
    for allowed, denied, may_write in (("127.0.0.0/8", "::/0", True), ("10.0.0.0/8", "::/0", False), ("*", "127.0.0.0/8", False)):
        write = acl(OWNER, "Write", "Topic", "a")
        replace_acls(admin, [write | {"Host": allowed}, write | {"Host": denied, "PermissionType": DENY}])
        errors = [node.call(OWNER, "InitProducerId", 2, {"TransactionalId": None})["ErrorCode"] for node in admin.pair.both]
        admin.results.check(f"InitProducerId with {allowed} but not {denied}", all((e != CLUSTER_DENIED) == may_write for e in errors), errors)
