#!/usr/bin/env python3
"""Authorization, ACLs, SCRAM users and delegation tokens of Ringmain compared with Apache Kafka's: acls.py BINARY"""

from __future__ import annotations

import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))

from tests.conformance.acl_admin import Admin
from tests.conformance.acl_hosts import compare_hosts
from tests.conformance.acl_pair import Pair, SecuredNode
from tests.conformance.acl_walk import Walk
from tests.harness.nodes import Cluster, Plan
from tests.harness.requirements import Need, missing
from tests.harness.results import Results

SETTINGS = {
    "offsets.topic.num.partitions": "1",
    "offsets.topic.replication.factor": "1",
    "transaction.state.log.num.partitions": "1",
    "transaction.state.log.replication.factor": "1",
    "transaction.state.log.min.isr": "1",
    "controller.quorum.append.linger.ms": "0",
}


def main() -> int:
    results = Results("ACL conformance")
    if reason := missing([Need.KAFKA]):
        results.skip("all", reason)
        return results.finish()
    with Cluster(sys.argv[1], Plan.read("Abc"), SETTINGS) as kafka, Cluster(sys.argv[1], Plan.read("Rbc"), SETTINGS) as ringmain:
        pair = Pair(SecuredNode(kafka.node(1)), SecuredNode(ringmain.node(1)))
        ringmain.start()
        kafka.start()
        admin = Admin(pair, results)
        admin.acls()
        compare_hosts(admin)
        admin.scram()
        admin.tokens()
        Walk(pair).run(results)
        results.check("no node has crashed", not ringmain.crashes(), ringmain.crashes())
    return results.finish()


if __name__ == "__main__":
    sys.exit(main())
