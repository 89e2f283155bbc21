"""The APIs for ACLs, SCRAM users and delegation tokens: the same requests to both brokers, and the whole responses compared."""

from __future__ import annotations

import hmac
import itertools
import random
import time
from typing import Any

from tests.conformance.acl_pair import ADMIN, ALLOW, ANY_ACL, DENY, LITERAL, MATCH, OPERATIONS, PREFIXED, USERS, Pair, SecuredNode, acl
from tests.harness import wire
from tests.harness.results import Results

OWNER, RENEWER, STRANGER, AUDITOR = USERS[-4:]


def normal(value: Any) -> Any:
    """Lists are sorted, random values count only by their length, and times are rounded to hours from now."""
    if isinstance(value, list):
        return sorted(map(normal, value), key=repr)
    if not isinstance(value, dict):
        return value
    return {key: normal_field(key, each) for key, each in value.items()}


def normal_field(key: str, value: Any) -> Any:
    if key in ("TokenId", "Hmac"):
        return len(value)
    if "Timestamp" in key and value > 0:
        return round((value / 1000 - time.time()) / 3600)
    return normal(value)


class Admin:
    def __init__(self, pair: Pair, results: Results) -> None:
        self.pair, self.results = pair, results

    def same(self, user: str | None, api: str, version: int, body: wire.Fields, listener: str = "broker") -> list[wire.Fields]:
        responses = [node.call(user, api, version, body, listener) for node in self.pair.both]
        self.compare(f"{api} v{version} as {user} {body}", responses)
        return responses

    def compare(self, what: str, responses: list[wire.Fields]) -> None:
        theirs, ours = map(normal, responses)
        self.results.check(what[:600], theirs == ours, f"\n  Kafka:    {str(theirs)[:900]}\n  Ringmain: {str(ours)[:900]}")

    def acls(self) -> None:
        chance = random.Random(1)
        good = acl(OWNER, "Read", "Topic", "a")
        flaws: list[wire.Fields] = [{}, {"ResourceName": ""}, {"ResourceType": 4}, {"Principal": "alice"}, {"Host": "example.org"}]
        flaws += [{"Operation": 99}, {"ResourceType": 99}, {"PermissionType": 99}, {}]
        for version in (1, 2, 3):
            self.same(ADMIN, "CreateAcls", version, {"Creations": [good | flaw for flaw in flaws]})
        self.same(ADMIN, "DeleteAcls", 3, {"Filters": [ANY_ACL | {"Operation": 99}, ANY_ACL | {"ResourceTypeFilter": 99}, ANY_ACL]})
        names, users = ["a", "ab", "abc", "b", "*"], [OWNER, RENEWER, "*"]
        operations = ["All", "Read", "Write", "Describe", "Alter", "AlterConfigs", "DescribeConfigs", "Delete"]
        pool = [acl(*parts) for parts in itertools.product(users, operations, ["Topic", "Group"], names, (LITERAL, PREFIXED), (ALLOW, DENY))]
        for node in self.pair.both:
            node.wait_for_acls(0)
        for _ in range(12):
            chosen = chance.sample(pool, 16)
            for node in self.pair.both:
                node.add_acls(chosen)
            self.decisions()
            for _ in range(8):
                self.same(ADMIN, "DescribeAcls", chance.randint(1, 3), self.random_filter(chance, names))
            self.same(ADMIN, "DeleteAcls", chance.randint(1, 3), {"Filters": [self.random_filter(chance, names) for _ in range(3)]})
            self.same(ADMIN, "DeleteAcls", 3, {"Filters": [ANY_ACL]})
            for node in self.pair.both:
                node.wait_for_acls(0)

    @staticmethod
    def random_filter(chance: random.Random, names: list[str]) -> wire.Fields:
        return {
            "ResourceTypeFilter": chance.choice([1, 2, 3]),
            "ResourceNameFilter": chance.choice([None, "abcd", *names]),
            "PatternTypeFilter": chance.choice([1, MATCH, MATCH, LITERAL, PREFIXED]),
            "PrincipalFilter": chance.choice([None, None, f"User:{OWNER}", "User:*"]),
            "HostFilter": chance.choice([None, None, "*"]),
            "Operation": chance.choice([1, 1, 1, OPERATIONS["All"], OPERATIONS["Read"]]),
            "PermissionType": chance.choice([1, 1, ALLOW, DENY]),
        }

    def decisions(self) -> None:
        """The authorized operations of topics that do not exist show every decision of the authorizer."""
        topics = [{"Name": name} for name in ("a", "ab", "abc", "abcd", "ac", "b", "c")]
        request = {"Topics": topics, "AllowAutoTopicCreation": False, "IncludeTopicAuthorizedOperations": True}
        for user in (OWNER, RENEWER, STRANGER):
            self.compare(f"operations of {user}", [{"": node.call(user, "Metadata", 12, request)["Topics"]} for node in self.pair.both])
            ids = [node.call(user, "InitProducerId", 2, {"TransactionalId": None}) for node in self.pair.both]
            self.compare(f"{user} may write to some topic", [{"": each["ErrorCode"] == 31} for each in ids])

    def scram(self) -> None:
        def credential(name: str, mechanism: int = 1, iterations: int = 4096) -> wire.Fields:
            return {"Name": name, "Mechanism": mechanism, "Iterations": iterations, "Salt": b"salt", "SaltedPassword": b"x" * 32}

        invalid = [credential(""), credential("few", 1, 4095), credential("many", 2, 16385), credential("none", 0), credential("new", 3)]
        steps = [
            ({"Upsertions": [credential("a"), credential("b", 2, 16384), *invalid]}, 2),
            ({"Upsertions": [credential("a", 2, 5000), credential("twice"), credential("twice")]}, 3),
            ({"Deletions": [credential("a"), credential("b"), credential("nobody"), credential("")]}, 2),
            ({"Deletions": [credential("a", 2), credential("b", 2), credential("b", 2)], "Upsertions": [credential("a", 2)]}, 2),
        ]
        for request, count in steps:
            self.same(ADMIN, "AlterUserScramCredentials", 0, request)
            for node in self.pair.both:
                self.wait_for_credentials(node, count)
            for names in (None, [], ["a"], ["nobody", "b"], ["a", "b", "a"]):
                self.same(ADMIN, "DescribeUserScramCredentials", 0, {"Users": names and [{"Name": name} for name in names]})

    @staticmethod
    def wait_for_credentials(node: SecuredNode, count: int) -> None:
        node.wait_until("DescribeUserScramCredentials", 0, {}, lambda got: sum(len(r["CredentialInfos"]) for r in got["Results"]) == count)

    def tokens(self) -> None:
        def principal(name: str, kind: str = "User") -> wire.Fields:
            return {"PrincipalType": kind, "PrincipalName": name}

        for node in self.pair.both:
            node.add_acls([acl(AUDITOR, "DescribeTokens", "User", f"User:{OWNER}")])
        for api in ("Create", "Renew", "Expire", "Describe"):
            self.same(None, f"{api}DelegationToken", 2, {}, "plaintext")
        self.same(OWNER, "CreateDelegationToken", 3, {"Renewers": [principal("x", "Group")]})
        for version in (1, 2, 3):
            created = self.same(OWNER, "CreateDelegationToken", version, {"Renewers": [principal(RENEWER)], "MaxLifetimeMs": version * 36000000})
        self.same(ADMIN, "CreateDelegationToken", 3, {"OwnerPrincipalType": "User", "OwnerPrincipalName": OWNER})
        for node in self.pair.both:
            node.wait_until("DescribeDelegationToken", 3, {"Owners": [principal(OWNER)]}, lambda got: len(got["Tokens"]) == 4)
        for user, version, name in itertools.product((OWNER, RENEWER, STRANGER, AUDITOR), (1, 3), (None, OWNER, RENEWER, ADMIN)):
            self.same(user, "DescribeDelegationToken", version, {"Owners": name and [principal(name)]})
        steps = [(STRANGER, "Renew", -1), (RENEWER, "Renew", 7200000), (OWNER, "Renew", -1), (STRANGER, "Expire", -1)]
        for user, verb, period in [*steps, (OWNER, "Expire", 2**63 - 1), (RENEWER, "Expire", -1)]:
            bodies = [{"Hmac": token["Hmac"], "RenewPeriodMs": period, "ExpiryTimePeriodMs": period} for token in created]
            responses = [node.call(user, f"{verb}DelegationToken", 2, body) for node, body in zip(self.pair.both, bodies, strict=True)]
            self.compare(f"{verb}DelegationToken as {user} for {period} ms", responses)
        for verb in ("Renew", "Expire"):
            self.same(OWNER, f"{verb}DelegationToken", 1, {"Hmac": b"x" * 64})
        for node, token in zip(self.pair.both, created, strict=True):
            expected = hmac.digest(b"key", token["TokenId"].encode(), "sha512")
            self.results.check("a token's secret is the HMAC of its id", token["Hmac"] == expected, node.node.plan.kind)
