"""Which scenarios, and which other tests of the rotation, cover which folder.

A row names the start of paths, and the longest row that fits a file counts. Its patterns name the start of PART/TEST, so `tools/sql_` is the
scenarios of tests/cluster/tools/sql_*.py. A row without patterns says that the rotation adds nothing to the tests of every run."""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import PurePosixPath

from tests.harness.runner import Case

# Each folder in one of these needs a row. Deeper folders have the row of their parent, unless they have their own.
PARENTS = ("core", "io", "net", "net/tools", "replication", "tests", "tests/cluster", "tuning")

_CLUSTER = "replication/ operations/ peers/ year/"
_STORAGE = "replication/ tier/ slow-drive/ walks/ seeds-"
_LOGINS = "security/ mirror/mirror_security. tier/tier_credentials."
_QUORUM = "peers/quorum_ operations/voters. operations/identity. operations/migration. replication/recovery. seeds-"
_REGISTRY = "registry/ tools/schemas. tier/tier_restore_schemas."
_SHARE_GROUPS = "groups/share_groups. tier/tier_restore_shares."
_MONITORING = "operations/monitoring. mirror/monitoring. tier/tiered_metrics."
_CONSOLE = "operations/console registry/console_"
_ANSIBLE = "packaging/ansible_role. packaging/failures_of_ansible_role. packaging/settings_of_ansible_role."

ROWS = {
    "bench/": "benchmark/",
    "core/auth/": _LOGINS,
    "core/balancer/": "balancer/",
    "core/clients/": "operations/client_table.",
    "core/config/": "operations/shared_settings. operations/wrong_values. operations/refused_starts. operations/changes. tools/apply",
    "core/controller/": f"{_CLUSTER} balancer/ tools/followed_advice. tools/guards. tools/plans. seeds-",
    "core/coordinator/": "groups/ peers/broker_coordinators. controls/",
    "core/dirs/": "replication/disks. replication/hung_drive. replication/deleted_files. balancer/drives. operations/identity. walks/",
    "core/files/": "replication/deleted_files. operations/backups. operations/upgrade.",
    "core/group/": "groups/ mirror/mirror_offsets.",
    "core/group/share/": _SHARE_GROUPS,
    "core/journal/": "replication/recovery. replication/disks. replication/hung_drive. slow-drive/ threads/ walks/ seeds-",
    "core/json/": "registry/ tools/gateway fuzzers/",
    "core/log/": f"{_STORAGE} fuzzers/",
    "core/machine/": "server-",
    "core/meta/": f"{_CLUSTER} fuzzers/",
    "core/metrics/": _MONITORING,
    "core/partition/": f"{_STORAGE} peers/broker_ threads/ controls/",
    "core/peer/": "peers/ replication/firewalls. replication/gray_links. security/secure_links.",
    "core/producers/": "replication/producer_ids. groups/hanging_transactions. controls/",
    "core/registry/": _REGISTRY,
    "core/search/": "tools/sql_search. registry/console_records.",
    "core/sender/": "groups/ peers/broker_coordinators.",
    "core/shard/": f"{_CLUSTER} threads/",
    "core/share/": _SHARE_GROUPS,
    "core/tier/": "tier/",
    "core/txn/": "groups/hanging_transactions. groups/transactional_offsets. peers/broker_coordinators. controls/",
    "core/wire/": "peers/ operations/newest_versions. fuzzers/ cross/",
    "io/base/": f"{_CLUSTER} cross/ threads/",
    "io/certs/": "security/",
    "io/reactor/": f"{_CLUSTER} epoll/ threads/",
    "io/real/": f"{_CLUSTER} epoll/ threads/ cross/ slow-drive/ server- packaging/old_systems.",
    "io/sim/": "seeds- walks/",
    "io/stream/": "security/ operations/floods. operations/half_close. epoll/",
    "net/audit/": "security/audit_log.",
    "net/auth/": _LOGINS,
    "net/broker/": f"{_CLUSTER} groups/",
    "net/broker/share/": _SHARE_GROUPS,
    "net/client/": "tools/ mirror/",
    "net/conn/": "operations/floods. operations/half_close. operations/client_table. security/ epoll/",
    "net/handlers/": f"{_CLUSTER} groups/ security/acls. tools/",
    "net/handlers/groups/": "groups/",
    "net/handlers/security/": "security/",
    "net/handlers/share/": _SHARE_GROUPS,
    "net/http/": f"{_CONSOLE} {_MONITORING} operations/stalled_loop. balancer/status. mirror/mirror_status.",
    "net/http1/": f"registry/api. registry/listener. tools/gateway {_CONSOLE}",
    "net/main.c": "tools/ packaging/",
    "net/registry/": _REGISTRY,
    "net/start/": "operations/ packaging/units. packaging/setup_ docker/ year/",
    "net/tools/cli/": "tools/ year/",
    "net/tools/cli/apply/": "tools/apply",
    "net/tools/cli/bench/": "benchmark/ packaging/old_systems.",
    "net/tools/cli/cluster/": "tools/plans. tools/guards. tools/followed_advice. tools/tools. tools/rack_loss. balancer/ operations/voters. year/",
    "net/tools/cli/group/": "groups/group_types. groups/share_groups. groups/streams_groups. tools/admin_commands. tools/guards.",
    "net/tools/cli/mirror/": "mirror/",
    "net/tools/cli/schema/": "registry/schema_tools. tools/schemas.",
    "net/tools/cli/security/": "security/",
    "net/tools/cli/setup/": "packaging/setup_ packaging/deploy_script.",
    "net/tools/cli/tier/": "tier/tier_",
    "net/tools/cli/tune/": "server-",
    "net/tools/mirror/": "mirror/",
    "net/tools/rest/": "tools/gateway",
    "net/tools/sql/": "tools/sql_",
    "net/tune/": "server-",
    "replication/cluster/": f"{_CLUSTER} seeds-",
    "replication/cluster/balancer/": "balancer/",
    "replication/follower/": "replication/ peers/broker_follower. seeds-",
    "replication/quorum/": _QUORUM,
    "replication/raft/": _QUORUM,
    "replication/tier/": "tier/",
    "tests/ci/": "",
    "tests/cluster/balancer/": "balancer/",
    "tests/cluster/clients/": "groups/ registry/published_clients. mirror/applications. mirror/covering_clients.",
    "tests/cluster/differences.py": "replication/differences_stay_cheap.",
    "tests/cluster/groups/": "groups/",
    "tests/cluster/mirror/": "mirror/",
    "tests/cluster/operations/": "operations/",
    "tests/cluster/registry/": "registry/",
    "tests/cluster/replication/": "replication/",
    "tests/cluster/security/": "security/",
    "tests/cluster/tier/": "tier/",
    "tests/cluster/tools/": "tools/",
    "tests/cluster/year/": "year/",
    "tests/conformance/": "",
    "tests/crash/": "",
    "tests/cross/": "cross/",
    "tests/data/": "",
    "tests/engines/": "docker/ kubernetes/",
    "tests/fuzz/": "fuzzers/",
    "tests/golden/": "",
    "tests/harness/": f"{_CLUSTER} balancer/ groups/ mirror/ registry/ security/ tier/ tools/",
    "tests/harness/balancer.py": "balancer/",
    "tests/harness/costs.txt": "",
    "tests/harness/gateway.py": "tools/gateway",
    "tests/harness/mirror.py": "mirror/",
    "tests/harness/registry": _REGISTRY,
    "tests/harness/sql.py": "tools/sql_",
    "tests/harness/tiered.py": "tier/",
    "tests/histories/": "controls/ threads/",
    "tests/interop/": "epoll/",
    "tests/limits/": "",
    "tests/limits/slow_drive.py": "slow-drive/",
    "tests/lint/": "",
    "tests/mutation/": "",
    "tests/packaging/": "packaging/",
    "tests/peers/": "peers/",
    "tests/raft/": "seeds-",
    "tests/sim/": "seeds- walks/",
    "tests/suites/": "",
    "tests/support/": "",
    "tests/support/minio.sh": "tier/",
    "tests/support/run_sim.sh": "seeds- walks/",
    "tests/tuning/": "server-",
    "tests/unit/": "",
    "tests/unit/io/": "threads/",
    "tuning/": "packaging/ server-",
    "tuning/ansible/": _ANSIBLE,
    "tuning/check": "server-",
    "tuning/container/": "docker/ kubernetes/ packaging/image_ packaging/definitions. packaging/refused_definitions.",
    "tuning/debian/": "packaging/debian. packaging/units. packaging/deploy_script.",
    "tuning/deploy.sh": "packaging/deploy_script.",
    "tuning/dist/": "packaging/distributions.",
    "tuning/helm/": "kubernetes/ packaging/kubernetes.",
    "tuning/monitoring/": _MONITORING,
    "tuning/profiles/": "server-",
    # Scenarios run the commands that these pages print.
    "docs/ansible.md": "packaging/ansible_role.",
    "docs/apply.md": "tools/apply.",
    "docs/clusters.md": "operations/identity. year/",
    "docs/container-image.md": "docker/manual.",
    "docs/deploy.md": "packaging/units.",
    "docs/install.md": "packaging/debian. packaging/distributions.",
    "docs/kubernetes.md": "kubernetes/",
    "docs/mirroring.md": "mirror/mirror_procedures. mirror/mirror_failover.",
    "docs/monitoring.md": "operations/monitoring.",
    "docs/sasl.md": "security/examples.",
    "docs/security.md": "security/secure_page.",
    "docs/stream-processing.md": "groups/recipes. groups/connectors.",
    "docs/troubleshooting.md": "operations/identity.",
}


def matching(patterns: str, cases: Iterable[Case]) -> list[Case]:
    starts = tuple(patterns.split())
    return [case for case in cases if f"{case.part}/{case.name}".startswith(starts)]


def row_of(path: str) -> str:
    """It is empty if no row fits."""
    return max((row for row in ROWS if path.startswith(row)), key=len, default="")


def defines(path: str, case: Case) -> bool:
    """For a test that the file's row has matched. A scenario's name begins with the name of its file."""
    return path.startswith("tests/") and path.endswith(".py") and case.name.startswith(f"{PurePosixPath(path).stem}.")


def problems(paths: list[str], cases: list[Case]) -> list[str]:
    """Where the table disagrees with the project's files and the tests of the rotation."""
    folders = {str(folder) for path in paths for folder in PurePosixPath(path).parents if str(folder.parent) in PARENTS}
    found = [f"the folder {folder} has no row" for folder in sorted(folders - set(PARENTS)) if f"{folder}/" not in ROWS]
    found += [f"the row {row} fits no file" for row in sorted(set(ROWS) - set(map(row_of, paths)))]
    patterns = {pattern for each in ROWS.values() for pattern in each.split()}
    found += [f"the pattern {pattern} matches no test" for pattern in sorted(patterns) if not matching(pattern, cases)]
    covered = {case.name for case in matching(" ".join(patterns), cases)}
    return found + [f"no row has {case.part}/{case.name}" for case in cases if case.name not in covered]
