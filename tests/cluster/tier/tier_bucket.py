"""The S3 client against MinIO, and `ringmain tier`: test, status, verify and restore."""

from __future__ import annotations

import itertools
import re
import shutil
import struct
import threading
from concurrent.futures import ThreadPoolExecutor

from tests.harness import certificates
from tests.harness.bucket import ALONE, SETTINGS, TIERED, edit_backup, fill, numbers_of, offline, restore, status_of, verify, wait_for_backup, wait_for_upload
from tests.harness.checks import PATIENCE, differences, must, wait_until
from tests.harness.minio import SECRET_KEY, Fault, FaultProxy, Minio
from tests.harness.nodes import Cluster
from tests.harness.scenario import Need, Tier, scenario

ORPHAN = "gone-PGSRaVjdRFG2Xnl7AYX1nQ/0/{:020}-PGSRaVjdRFG2Xnl7AYX1nQ.log"


@scenario(Tier.CI, needs=[Need.MINIO], nodes="Rbc", settings=ALONE, start=False)
def wrong_store_settings_give_one_clear_message(cluster: Cluster) -> list[str]:
    certs = cluster.folder / "minio/certs"
    certs.mkdir(parents=True)
    identity = certificates.issue(cluster.folder / "store", "/CN=store", names="IP:127.0.0.1,DNS:bucket.localhost")
    shutil.copy(identity.certificate, certs / "public.crt")
    shutil.copy(identity.key, certs / "private.key")
    with Minio(cluster.folder, region="eu-north-1") as store:
        right = store.settings() | {"ringmain.tier.ca.file": str(identity.certificate)}
        by_host = {"ringmain.tier.endpoint": f"https://localhost:{store.port}", "rsm.config.storage.s3.path.style.access.enabled": "false"}
        cases = {
            "can be written, read, listed": right | {"ringmain.tier.checksum": "md5"},  # the region is discovered
            "s3://bucket/by-host/ can be": right | by_host | {"ringmain.tier.url": "s3://bucket/by-host"},
            "the bucket other does not exist": right | {"ringmain.tier.url": "s3://other"},
            "is in the region eu-north-1, not in us-west-2": right | {"ringmain.tier.region": "us-west-2"},
            "the secret access key is wrong": right | {"rsm.config.storage.aws.secret.access.key": "wrong"},
            "certificate is not trusted": store.settings(),
            "check its scheme and port": right | {"ringmain.tier.endpoint": store.endpoint.replace("https", "http")},
        }
        with ThreadPoolExecutor() as pool:
            runs = pool.map(lambda settings: offline(cluster, "test", settings=settings), cases.values())
            outputs = {expected: done.stdout + done.stderr for expected, done in zip(cases, runs, strict=True)}
        problems = [f"expected {expected!r}: {text!r}" for expected, text in outputs.items() if expected not in text or text.count("\n") != 1]

        cluster.settings |= right | {"ringmain.tier.url": "s3://other"}
        cluster.start()
        cluster.create("orders", *TIERED, replicas=1)
        fill(cluster, "orders", range(3))
        wait_until(lambda: "does not exist" in cluster.run("tier", "status").stdout, "the status has the reason")
        warnings = [line for line in cluster.node(1).log().splitlines() if "level=info" not in line and "bucket" in line]
        configuration = must(cluster, "config", "describe", "broker", "1", "--all")
        return problems + differences({
            "records": ([0, 1, 2], numbers_of(cluster, "orders")),
            "warnings": (1, len(warnings)),
            "the secret is shown": (False, SECRET_KEY in configuration + cluster.node(1).log()),
        })  # fmt: skip


@scenario(Tier.CI, needs=[Need.MINIO], nodes="")
def a_store_without_tls_and_a_refused_storage_class_are_explained(cluster: Cluster) -> list[str]:
    with Minio(cluster.folder) as store:
        cases = {
            "does not respond with TLS; check its scheme and port": {"ringmain.tier.endpoint": store.endpoint.replace("http", "https")},
            "refused the request (InvalidStorageClass: ": {"rsm.config.storage.s3.storage.class": "NONE"},
        }
        outputs = {expected: offline(cluster, "test", settings=store.settings() | wrong).stderr for expected, wrong in cases.items()}
        return [f"expected {expected!r}: {text!r}" for expected, text in outputs.items() if expected not in text]


def verify_finds_lost_and_orphaned_objects(cluster: Cluster, orphan_count: int) -> list[str]:
    with Minio(cluster.folder, prefix="a b+c=d/") as store:
        proxy, lock = FaultProxy(store), threading.Lock()
        faults = itertools.cycle([fault for kind in Fault if kind != Fault.STALL for fault in (kind, Fault.NONE, Fault.NONE)])

        def choose(method: str, target: str) -> Fault:
            with lock:
                return next(faults)

        proxy.choose = choose
        store.configure(cluster, proxy.endpoint)
        cluster.start()
        cluster.create("orders", *TIERED, "--config", "local.retention.bytes=1", replicas=1)
        fill(cluster, "orders", range(8))
        wait_until(lambda: status_of(cluster, "orders").get("local_start_offset", 0) >= 7, "the local segments are deleted")
        records, sound = numbers_of(cluster, "orders"), verify(cluster)
        proxy.choose = lambda method, target: Fault.NONE

        logs = [key for key in store.keys("orders") if key.endswith(".log")]
        store.delete(logs[1])
        store.put(logs[2], b"short")
        store.put(store.prefix + "notes.txt", b"not ours")
        with ThreadPoolExecutor(4) as pool:
            list(pool.map(lambda number: store.put(store.prefix + ORPHAN.format(number), b"x"), range(orphan_count)))
        wait_until(lambda: logs[1] in cluster.node(1).log(), "the periodic check names the missing object")
        return differences({
            "records through a failing proxy": (list(range(8)), records),
            "a sound bucket": ((0, [], [], 0, 0), sound),
            "young orphans": ((1, [logs[1]], [logs[2]], orphan_count, 0), verify(cluster, "--delete-orphans")),
            "deletion": ((1, [logs[1]], [logs[2]], orphan_count, orphan_count), verify(cluster, "--delete-orphans", "--min-age", "0")),
            "what is left": ((0, 1, 20), (len(store.keys("gone")), len(store.keys("notes")), len(store.keys("orders")))),
        })  # fmt: skip


@scenario(Tier.CI, needs=[Need.MINIO], nodes="Rbc", settings=ALONE, start=False)
def tier_verify_finds_lost_and_orphaned_objects(cluster: Cluster) -> list[str]:
    return verify_finds_lost_and_orphaned_objects(cluster, 3)


@scenario(Tier.PRODUCT, needs=[Need.MINIO], nodes="Rbc", settings=ALONE, start=False)
def tier_verify_reads_a_listing_of_several_pages(cluster: Cluster) -> list[str]:
    return verify_finds_lost_and_orphaned_objects(cluster, 2500)


def prepare_history(cluster: Cluster, store: Minio, replicas: int) -> None:
    """orders: 0 to 2 are deleted, 3 to 8 are uploaded, 9 is not. payments: one transaction whose marker is not uploaded."""
    cluster.create("orders", *TIERED, "--config", "retention.ms=987654321", partitions=2, replicas=replicas)
    cluster.create("payments", *TIERED, replicas=replicas)
    cluster.create("plain", "--config", "cleanup.policy=compact", replicas=replicas)
    fill(cluster, "orders", range(10))
    fill(cluster, "payments", [0])
    must(cluster, "produce", "payments", "--transactional-id", "payer", text=f"{1:<1900}\n")
    wait_for_upload(cluster, "orders", 9)
    wait_for_upload(cluster, "payments", 2)
    must(cluster, "topic", "delete-records", "orders", "--partition", "0", "--before-offset", "3")
    for group, offset in (("behind", "5"), ("ahead", "10")):
        must(cluster, "group", "reset-offsets", group, "--topic", "orders", "--partition", "0", "--to-offset", offset)
    must(cluster, "quota", "alter", "--user", "alice", "--set", "producer_byte_rate=123456")
    wait_until(lambda: len(store.keys("orders")) == 18, "the deleted segments are gone")
    wait_for_backup(store, b"alice", b"behind", b"ahead", struct.pack(">qq", 3, 10))


def committed(cluster: Cluster, group: str) -> list[int]:
    wait_until(lambda: cluster.run("group", "describe", group).returncode == 0, "the group is loaded")
    return [int(offset) for offset in re.findall(r'"committed\w*": *(\d+)', must(cluster, "group", "describe", group, "--json"))]


def check_history(cluster: Cluster, topic_id: str) -> list[str]:
    cluster.wait_for_leader("orders")
    problems = differences({
        "the id of orders": (topic_id, cluster.query("topic", "describe", "orders")[0]["id"]),
        "orders": (list(range(3, 9)), numbers_of(cluster, "orders")),
        "committed payments": ([0], numbers_of(cluster, "payments", "--isolation", "committed")),
        "all payments": ([0, 1], numbers_of(cluster, "payments", "--isolation", "uncommitted")),
        "offsets": ([5, 9], committed(cluster, "behind") + committed(cluster, "ahead")),
        "retention": (True, "987654321" in must(cluster, "config", "describe", "topic", "orders")),
        "the topic without tiering": (True, "compact" in must(cluster, "config", "describe", "topic", "plain")),
        "the quota": (True, "123456" in must(cluster, "quota", "describe")),
    })  # fmt: skip
    fill(cluster, "orders", range(20, 23))
    wait_for_upload(cluster, "orders", 11)
    must(cluster, "produce", "payments", "--transactional-id", "payer", text="2\n")
    wait_until(lambda: numbers_of(cluster, "payments", "--isolation", "committed") == [0, 2], "a new transaction is readable")
    return problems + differences({"orders with new records": ([*range(3, 9), 20, 21, 22], numbers_of(cluster, "orders"))})


@scenario(Tier.CI, needs=[Need.MINIO], nodes="Rbc", settings=ALONE, start=False)
def a_node_is_restored_from_its_bucket(cluster: Cluster) -> list[str]:
    node = cluster.node(1)
    with Minio(cluster.folder) as store:
        store.configure(cluster)
        cluster.start()
        prepare_history(cluster, store, 1)
        topic_id = cluster.query("topic", "describe", "orders")[0]["id"]
        node.kill()
        refusal = restore(cluster, node, "--execute")
        old = node.data.rename(node.folder / "old")
        dry_run, is_untouched = restore(cluster, node), not node.data.exists()
        restore(cluster, node, "--execute").check_returncode()
        node.lose_disk()  # a restore can be repeated although the new cluster has never run
        restore(cluster, node, "--execute").check_returncode()
        node.start()
        problems = check_history(cluster, topic_id)
        node.stop()

        node.lose_disk()
        old.rename(node.data)
        objects = store.keys()
        node.start()
        cluster.wait_for_leader("orders", seconds=PATIENCE)
        wait_until(lambda: cluster.run("topic", "delete-records", "orders", "--all").returncode == 0, "the empty partition has a leader")
        must(cluster, "topic", "delete", "payments")
        wait_until(lambda: "belongs to the cluster" in cluster.run("tier", "status").stdout, "the old cluster notices the new owner")
        deletion = verify(cluster, "--delete-orphans", "--min-age", "0")
        return problems + differences({
            "a used directory": (True, refusal.returncode == 1 and "is not empty" in refusal.stderr),
            "the dry run": (True, is_untouched and re.search(r"orders +2 +6 +6 +at least 1", dry_run.stdout) is not None),
            "exit code and deletions of the old cluster's verify": ((1, 0), (deletion[0], deletion[4])),
            "objects after the old cluster has run": (objects, store.keys()),
        })  # fmt: skip


@scenario(Tier.CI, needs=[Need.MINIO], nodes="Rbc", settings=ALONE, start=False)
def a_damaged_bucket_without_a_backup_is_restored(cluster: Cluster) -> list[str]:
    node = cluster.node(1)
    with Minio(cluster.folder) as store:
        store.configure(cluster)
        cluster.start()
        for topic in ("orders", "late"):
            cluster.create(topic, *TIERED, replicas=1)
            fill(cluster, topic, range(7))
            wait_for_upload(cluster, topic, 6)
        node.kill()
        node.lose_disk()
        for key in store.keys("ringmain/"):
            store.delete(key)
        objects = store.keys("orders")  # three for each offset: indexes, log, manifest
        store.put(objects[3 * 2 + 2], b"{")
        store.put(objects[3 * 5], bytes(len(store.get(objects[3 * 5]))))
        store.delete(store.keys("late")[3 * 3 + 2])
        node.settings = {"log.dirs": f"{node.data}/a,{node.data}/b", "metadata.log.dir": f"{node.data}/metadata"}
        done = restore(cluster, node, "--execute")
        node.start()
        cluster.wait_for_leader("orders")
        return differences({
            "warnings": ((2, 1, 1), tuple(map(done.stderr.count, ("is not restored", "Offsets 2 to 2", "Offsets 3 to 3")))),
            "records around the gap": ([0, 1, 3, 4], numbers_of(cluster, "orders", "--count", "2") + numbers_of(cluster, "orders", "--offset", "3")),
            "records after a lost manifest": ([4, 5], numbers_of(cluster, "late", "--offset", "4")),
        })  # fmt: skip


def grow_and_check(cluster: Cluster, topic_id: str) -> list[str]:
    """The other nodes serve everything without the restored one."""
    first = cluster.node(1)
    for topic in ("orders", "payments", "plain"):
        must(cluster, "topic", "alter", topic, "--replication-factor", "3")
    for topic in ("orders", "payments", "__remote_log_metadata", "__consumer_offsets"):
        cluster.wait_for_isr(topic, 3, seconds=PATIENCE)
    must(cluster, "cluster", "rebalance", "--execute")
    first.stop()
    cluster.wait_for_leader("orders", other_than=first)
    return check_history(cluster, topic_id)


@scenario(Tier.PRODUCT, needs=[Need.MINIO], nodes="Rbc,Rbc,Rbc", settings=SETTINGS, start=False)
def a_cluster_is_restored_from_its_bucket(cluster: Cluster) -> list[str]:
    """The steps of docs/tiered-storage.md, after a first start with empty disks, which gets the old cluster id."""
    first = cluster.node(1)
    with Minio(cluster.folder) as store:
        store.configure(cluster)
        for node in cluster.nodes:
            node.use_options("--cluster", cluster.hosts)
        cluster.start()
        prepare_history(cluster, store, 3)
        topic_id = cluster.query("topic", "describe", "orders")[0]["id"]
        for is_mistake in (True, False):
            for node in cluster.nodes:
                node.kill()
                node.lose_disk()
            if not is_mistake:
                offline(cluster, "restore", "--execute", settings=store.settings() | {"node.id": "1", "log.dirs": str(first.data)}).check_returncode()
            cluster.start()
            if is_mistake:
                cluster.create("orders", *TIERED)
                wait_until(lambda: "an earlier cluster" in first.log(), "the empty cluster notices that the bucket is not its own")
        return grow_and_check(cluster, topic_id)


@scenario(Tier.PRODUCT, needs=[Need.MINIO], nodes="Rbc,Rbc,Rbc", settings=SETTINGS, start=False)
def a_cluster_with_configuration_files_is_restored(cluster: Cluster) -> list[str]:
    with Minio(cluster.folder) as store:
        store.configure(cluster)
        cluster.start()
        prepare_history(cluster, store, 3)
        topic_id = cluster.query("topic", "describe", "orders")[0]["id"]
        for node in cluster.nodes:
            node.kill()
            node.lose_disk()
        refusal = restore(cluster, cluster.node(1), "--execute")
        cluster.settings["ringmain.quorum.wait.for.all.voters"] = "true"
        cluster.id = re.findall(r"new cluster (\S+)", restore(cluster, cluster.node(1), "--execute").stdout)[0]
        cluster.format_options = ["--ignore-formatted"]
        cluster.start()
        return grow_and_check(cluster, topic_id) + differences({"without waiting for all voters": (1, refusal.returncode)})


@scenario(Tier.CI, needs=[Need.MINIO], nodes="Rbc", settings=ALONE, start=False)
def a_backup_with_a_setting_that_only_kafka_accepts_is_restored(cluster: Cluster) -> list[str]:
    node = cluster.node(1)
    with Minio(cluster.folder) as store:
        store.configure(cluster)
        cluster.start()
        cluster.create("orders", *TIERED, "--config", "compression.type=snappy", replicas=1)
        wait_for_backup(store, b"snappy")
        node.kill()
        node.lose_disk()
        edit_backup(store, b"snappy", b"sna\0py")
        return differences({"the exit code": (0, restore(cluster, node, "--execute").returncode)})


@scenario(Tier.CI, needs=[Need.MINIO], nodes="Rbc", settings=ALONE, start=False)
def acls_are_restored_and_secrets_only_on_request(cluster: Cluster) -> list[str]:
    node = cluster.node(1)
    with Minio(cluster.folder) as store:
        store.configure(cluster)
        cluster.settings |= {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS"}
        cluster.start()
        cluster.create("orders", *TIERED, replicas=1)
        must(cluster, "user", "set", "carol", "--generate-password")
        must(cluster, "config", "alter", "broker", "1", "--set", "listener.name.plaintext.ssl.key.password=hidden")
        must(cluster, "acl", "add", "--allow-principal", "User:alice", "--producer", "--topic", "orders")
        wait_for_backup(store, b"alice")
        backup = b"".join(map(store.get, store.keys("ringmain/")))
        cluster.settings["ringmain.tier.backup.credentials"] = "true"
        users = []
        for name in ("admin", "stale"):
            node.kill()
            node.lose_disk()
            cluster.settings["ringmain.initial.scram.users"] = f"SCRAM-SHA-512=[name={name},password=password]"
            restore(cluster, node, "--execute").check_returncode()
            node.start()
            users.append(re.findall("admin|carol|stale", must(cluster, "user", "list")))
            wait_for_backup(store, b"admin")
        must(cluster, "user", "delete", "admin")
        must(cluster, "acl", "add", "--allow-principal", "User:bob-after", "--producer", "--topic", "orders")
        wait_for_backup(store, b"bob-after")
        node.kill()
        node.lose_disk()
        cluster.settings["ringmain.initial.scram.users"] = "SCRAM-SHA-512=[name=admin,password=password]"
        restore(cluster, node, "--execute").check_returncode()
        node.start()
        return differences({
            "the deleted initial user": (False, "admin" in must(cluster, "user", "list")),
            "secrets in the default backup": (False, b"carol" in backup or b"hidden" in backup),
            "the ACL": (True, "alice" in must(cluster, "acl", "list")),
            "the users from a backup without users, then from one with users": ([["admin"], ["admin"]], users),
        })  # fmt: skip
