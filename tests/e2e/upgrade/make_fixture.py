# SPDX-License-Identifier: Apache-2.0
"""Writes a small store with the programs of one release and saves it in fixtures/ (see the README there)."""

import argparse
import os
import shutil
import subprocess
import tempfile

import bundle_records
import class_records
import copy_records
import fork_records
import held_records
import index_records
import large_records
import level3_records
import level5_records
import level6_records
import level7_records
import level8_records
import level9_records
import level12_records
import level14_records
import link_records
import minio_records
from cluster_case import poll_until
from fixture_store import (ADMIN_KEY, BUCKET, FIRST_PORT, FIXTURES, HOST, PREFIX, READER_KEY, FixtureStore, content_of,
                           digest, fixture_addresses)

SETTINGS = {"default-replicas": 2, "min-replicas": 2, "heartbeat-interval": "2s"}
UPDATED_KEYS = ("updated before the snapshot", "updated after it")


class Writer:
    """Fills a store and keeps the digests that its description must have."""

    def __init__(self, store):
        self.store = store
        self.digests = {}

    def body(self, key, size):
        data = content_of(key, size)
        self.digests[key] = digest(data)
        return data

    def put(self, name, size, *flags):
        self.store.write(PREFIX + name, self.body(PREFIX + name, size), *flags)

    def before_snapshot(self):
        self.put("empty", 0)
        self.put("inline", 4096, "--meta", "language=日本語")
        self.put("chunks", 200_000, "--chunk-size", "64KiB", "--meta", "a=1", "--meta", "b=2")
        self.put("on every server", 4097, "--replicas", min(self.store.alive_servers(), 5))
        self.put("replaced", 9000)
        self.store.write(PREFIX + "deleted", bytes(9000))
        self.store.ballast("pool", "create", "caches")
        self.store.ballast("pool", "add", "caches", "first", "--weight", "1.5")

    def after_snapshot(self):
        self.put("replaced", 70_000)
        self.put("später/größe", 17)
        self.store.ballast("rm", PREFIX + "deleted")
        self.store.ballast("pool", "add", "caches", "second")
        self.store.ballast("settings", "--repair-mbps", 77)

    def force_master_snapshot(self):
        """Logs more than the 64 MiB after which a master takes a snapshot."""
        self.store.ballast("settings", "--inline-bytes", "64KiB")
        shutil.rmtree(self.store.path("cache"), ignore_errors=True)  # the client caches the settings
        for _ in range(1040):
            self.store.write("filler", bytes(64 << 10))
        poll_until(lambda: any(self.store.folder.glob("**/master*/log/snapshot/manifest-*[0-9a-f]")), 30, "no snapshot")
        self.store.ballast("rm", "filler")
        self.store.ballast("settings", "--inline-bytes", "4KiB")

    def s3_records(self):
        self.store.ballast("key", "create", "--id", ADMIN_KEY[0], "--secret", ADMIN_KEY[1])
        s3 = self.store.s3()
        s3.create_bucket(Bucket="empty")
        s3.create_bucket(Bucket=BUCKET, ACL="public-read")
        self.store.ballast("key", "create", "--id", READER_KEY[0], "--secret", READER_KEY[1], "--read-only",
                           "--bucket", BUCKET)
        s3.put_bucket_tagging(Bucket=BUCKET, Tagging={"TagSet": [{"Key": "team", "Value": "media"}]})
        s3.put_bucket_cors(Bucket=BUCKET, CORSConfiguration={
            "CORSRules": [{"AllowedMethods": ["GET"], "AllowedOrigins": ["*"], "MaxAgeSeconds": 60}]})
        # It matches no object: a fixture must not expire.
        s3.put_bucket_lifecycle_configuration(Bucket=BUCKET, LifecycleConfiguration={
            "Rules": [{"ID": "scratch", "Status": "Enabled", "Filter": {"Prefix": "tmp/"}, "Expiration": {"Days": 3}}]})
        s3.put_object(Bucket=BUCKET, Key="small", Body=self.body("small", 100), ContentType="text/plain",
                      CacheControl="max-age=5", Metadata={"camera": "x100"}, Tagging="year=2020")
        s3.put_object(Bucket=BUCKET, Key="a b/large", Body=self.body("a b/large", 150_000))
        for key, data in (("multipart", self.body("multipart", 30_000)), ("open", content_of("open", 30_000))):
            upload = {"Bucket": BUCKET, "Key": key}
            upload["UploadId"] = s3.create_multipart_upload(**upload)["UploadId"]
            parts = [{"PartNumber": number, "ETag": s3.upload_part(**upload, PartNumber=number, Body=part)["ETag"]}
                     for number, part in enumerate((data[:20_000], data[20_000:]), 1)]
            if key != "open":
                s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": parts})

    def s3_updates(self, key):
        """Logs UpdateMetadata, RaiseWriteEpoch and the conditions that go with them."""
        s3 = self.store.s3()
        s3.create_bucket(Bucket="deleted")
        s3.delete_bucket(Bucket="deleted")
        name = {"Bucket": BUCKET, "Key": key}
        s3.put_object(**name, Body=self.body(key, 9000), ACL="private", ChecksumAlgorithm="SHA256")
        s3.put_object_tagging(**name, Tagging={"TagSet": [{"Key": "state", "Value": "updated"}]})
        s3.copy_object(**name, CopySource=name, MetadataDirective="REPLACE", Metadata={"mtime": "12.5"},
                       CopySourceIfUnmodifiedSince="2100-01-01")


def write_programs(store, writer):
    store.start(servers=3, shards=4, settings=SETTINGS)
    writer.before_snapshot()
    writer.force_master_snapshot()


def write_groups(store, writer):
    store.start(servers=3, shards=4, settings=SETTINGS)
    store.add_endpoint("s3gateway", "--cluster", store.shardctl)
    writer.before_snapshot()
    writer.s3_records()
    store.grow(3)  # takes a snapshot of the master and of shardctl
    store.ballast("group", "join", 2, *store.add_group(2))
    store.serve()


def start_ballastd(store, writer, disk_count=2, flags=()):
    store.state["shardctl"] = f"{HOST}:{FIRST_PORT}"
    disks = [store.path(f"disk{number + 1}") for number in range(disk_count)]
    store.add_endpoint("ballastd", *disks, *flags, "--cluster-address", store.shardctl)
    writer.before_snapshot()


def write_ballastd(store, writer):
    start_ballastd(store, writer)
    writer.force_master_snapshot()
    writer.s3_records()


def write_updates(store, writer):
    start_ballastd(store, writer)
    writer.s3_records()
    writer.s3_updates(UPDATED_KEYS[0])
    writer.force_master_snapshot()
    writer.s3_updates(UPDATED_KEYS[1])


def write_secured(store, writer):
    """Membership entries, the record of nodes and credentials, encrypted secrets and the security directory."""
    start_ballastd(store, writer)
    writer.s3_records()
    store.ballast("secure", "--certificate-lifetime", "87600h")
    for name in ("before-the-snapshot", "after-the-snapshot"):
        token = store.query("machine", "add", "--address", HOST)["token"]
        with tempfile.TemporaryDirectory() as disk, subprocess.Popen(
                [store.binaries / "ballastd", disk, "--join", token, "--node-name", name, "--listen", f"{HOST}:0",
                 "--cluster-address", f"{HOST}:{FIRST_PORT + 10}"]):
            poll_until(lambda: store.query("machine", "list")["nodes"][-1]["master"] == "learner", 60, "no learner")
            store.ballast("machine", "remove", name)
        if name == "before-the-snapshot":
            writer.force_master_snapshot()


def write_versions(store, writer):
    start_ballastd(store, writer)
    writer.s3_records()
    level3_records.write(store, level3_records.NAMES[0])
    writer.force_master_snapshot()
    level3_records.write(store, level3_records.NAMES[1])


def write_erasure(store, writer):
    start_ballastd(store, writer, disk_count=6)
    writer.s3_records()
    level5_records.write(store, level5_records.NAMES[0])
    writer.force_master_snapshot()
    level5_records.write(store, level5_records.NAMES[1])


def write_events(store, writer):
    start_ballastd(store, writer)
    writer.s3_records()
    level6_records.write(store, level6_records.NAMES[0])
    writer.force_master_snapshot()
    level6_records.write(store, level6_records.NAMES[1])


def write_imports(store, writer):
    start_ballastd(store, writer)
    writer.s3_records()
    level7_records.write(store, level7_records.NAMES[0])
    writer.force_master_snapshot()
    level7_records.write(store, level7_records.NAMES[1])


def write_labels(store, writer):
    start_ballastd(store, writer, disk_count=4)
    writer.s3_records()
    level8_records.write(store)


def write_index(store: FixtureStore, writer: Writer) -> None:
    start_ballastd(store, writer, disk_count=index_records.DISKS)
    writer.s3_records()
    index_records.write(store, index_records.NAMES[0])
    writer.force_master_snapshot()
    index_records.write(store, index_records.NAMES[1])


def write_history(store: FixtureStore, writer: Writer) -> None:
    start_ballastd(store, writer)
    writer.s3_records()
    level9_records.write(store, level9_records.NAMES[0])
    writer.force_master_snapshot()
    level9_records.write(store, level9_records.NAMES[1])


def write_copies(store: FixtureStore, writer: Writer) -> None:
    """The snapshot has a deleted object that follows default-replicas, and the log a change of that setting."""
    start_ballastd(store, writer)
    writer.s3_records()
    level9_records.delete_with_one_copy(store, level9_records.NAMES[0])
    writer.force_master_snapshot()
    level9_records.delete_with_one_copy(store, level9_records.NAMES[1])
    level9_records.raise_copies(store)


def write_rotation(store: FixtureStore, writer: Writer) -> None:
    """One finished rotation of the keys with a backup from before it, and another one after its second step."""
    start_ballastd(store, writer)
    writer.s3_records()
    store.ballast("secure", "--certificate-lifetime", "87600h")
    store.s3().put_object(Bucket="empty", Key="encrypted", Body=b"before both", ServerSideEncryption="AES256")
    store.path("backups").mkdir()
    store.ballast("backup", store.path("backups") / "before.backup")
    for flags in ((), ("--step",), ("--step",)):
        store.ballast("secure", "--rotate", *flags, timeout=120)


def write_metadata(store: FixtureStore, writer: Writer) -> None:
    start_ballastd(store, writer, flags=("--metadata", store.path("ssd1"), store.path("ssd2")))
    writer.force_master_snapshot()
    writer.s3_records()


def write_survivors(store: FixtureStore, writer: Writer) -> None:
    """Tables that have each record of the store twice, the marker of an exported sealing key, and a fingerprint."""
    start_ballastd(store, writer)
    writer.s3_records()
    store.ballast("secure", "--certificate-lifetime", "87600h")
    store.stop()
    store.serve()
    store.s3().put_object(Bucket="empty", Key="encrypted", Body=b"secret", ServerSideEncryption="AES256")
    with tempfile.TemporaryDirectory(dir="/dev/shm") as other_device:
        store.ballast("sealing-key", "export", f"{other_device}/key")
    writer.force_master_snapshot()


def write_records(store: FixtureStore, writer: Writer) -> None:
    start_ballastd(store, writer)
    writer.s3_records()
    large_records.write(store)


def snapshot_by_restore(store: FixtureStore) -> None:
    store.path("backups").mkdir()
    store.ballast("backup", store.path("backups") / "before.backup")
    large_records.restore(store)
    for replaced in store.folder.glob("disk?/metadata.before-restore-*"):
        shutil.rmtree(replaced)
    poll_until(lambda: any(store.folder.glob("disk1/master/log/snapshot/table-*")), 30, "no checkpoint")


def write_queues(store: FixtureStore, writer: Writer) -> None:
    """The events come last, so that their retries are not yet far apart. A restore makes the snapshot."""
    start_ballastd(store, writer)
    writer.s3_records()
    level12_records.write_job_report(store)
    level12_records.write_events(store, level6_records.NAMES[0])
    snapshot_by_restore(store)
    level12_records.write_events(store, level6_records.NAMES[1])


def use_spare_drafts(store: FixtureStore, writer: Writer) -> None:
    s3 = store.s3()
    for _ in range(14):
        s3.put_object(Bucket=BUCKET, Key="spare", Body=writer.body("spare", 5000))


def write_rules(store: FixtureStore, writer: Writer) -> None:
    start_ballastd(store, writer)
    writer.s3_records()
    level3_records.write(store, level3_records.NAMES[0])
    use_spare_drafts(store, writer)
    store.ballast("snapshot", "create", level3_records.NAMES[0], "kept")
    store.path("backups").mkdir()
    store.ballast("backup", store.path("backups") / "before.backup")
    writer.force_master_snapshot()
    level3_records.write(store, level3_records.NAMES[1])
    use_spare_drafts(store, writer)


def write_bundles(store: FixtureStore, writer: Writer) -> None:
    start_ballastd(store, writer, disk_count=6)
    writer.s3_records()
    bundle_records.write_before_snapshot(store)
    writer.force_master_snapshot()
    bundle_records.write_after_snapshot(store)


def write_minio(store: FixtureStore, writer: Writer) -> None:
    os.environ.update(minio_records.KMS)
    start_ballastd(store, writer)
    writer.s3_records()
    minio_records.write(store, minio_records.NAMES[0])
    store.path("backups").mkdir()
    store.ballast("backup", store.path("backups") / "before.backup")
    writer.force_master_snapshot()
    minio_records.write(store, minio_records.NAMES[1])


def write_switches(store: FixtureStore, writer: Writer) -> None:
    start_ballastd(store, writer)
    writer.s3_records()
    with copy_records.peer(store):
        copy_records.write(store, copy_records.NAMES[0])
        snapshot_by_restore(store)
        copy_records.write(store, copy_records.NAMES[1])


def write_held(store: FixtureStore, writer: Writer) -> None:
    os.environ.update(minio_records.KMS, MINIO_KMS_AUTO_ENCRYPTION="on")
    start_ballastd(store, writer)
    writer.s3_records()
    before, after = held_records.NAMES
    held_records.write(store, before)
    snapshot_by_restore(store)
    held_records.write(store, after)
    held_records.promote(store, before)
    held_records.promote(store, after, namesakes=after, policy_strangers=after)


def write_origins(store: FixtureStore, writer: Writer) -> None:
    os.environ.update(level14_records.SUPPLIED)
    start_ballastd(store, writer)
    writer.s3_records()
    level14_records.replace_supplied_secret(store)
    level14_records.write(store, level14_records.NAMES[0])
    snapshot_by_restore(store)
    level14_records.write(store, level14_records.NAMES[1])


def write_links(store: FixtureStore, writer: Writer) -> None:
    start_ballastd(store, writer)
    writer.s3_records()
    link_records.write(store, link_records.NAMES[0])
    snapshot_by_restore(store)
    link_records.write(store, link_records.NAMES[1])


def write_forks(store: FixtureStore, writer: Writer) -> None:
    start_ballastd(store, writer)
    writer.s3_records()
    fork_records.write(store, fork_records.NAMES[0])
    snapshot_by_restore(store)
    fork_records.write(store, fork_records.NAMES[1])


def write_classes(store: FixtureStore, writer: Writer) -> None:
    start_ballastd(store, writer, flags=("--lifecycle-interval", "1s"))
    writer.s3_records()
    class_records.write(store, class_records.NAMES[0])
    snapshot_by_restore(store)
    class_records.write(store, class_records.NAMES[1])


def main():
    kinds = {"programs": write_programs, "groups": write_groups, "ballastd": write_ballastd, "updates": write_updates,
             "secured": write_secured, "versions": write_versions, "erasure": write_erasure, "events": write_events,
             "imports": write_imports, "labels": write_labels, "index": write_index, "metadata": write_metadata,
             "history": write_history, "copies": write_copies, "rotation": write_rotation,
             "survivors": write_survivors, "records": write_records, "queues": write_queues, "rules": write_rules,
             "bundles": write_bundles, "minio": write_minio, "switches": write_switches, "held": write_held,
             "origins": write_origins, "links": write_links, "forks": write_forks, "classes": write_classes}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("release", help="first part of the fixture's name")
    parser.add_argument("kind", choices=kinds)
    parser.add_argument("binaries", help="directory of that release's programs")
    arguments = parser.parse_args()
    name = f"{arguments.release}-{arguments.kind}"
    if (FIXTURES / f"{name}.tar.xz").exists():
        parser.error(f"the fixture {name} exists; delete it first to replace it")
    if arguments.kind in ("erasure", "labels", "index", "copies", "links"):  # these depend on the sizes of their chunks
        os.environ["BALLASTD_COMPRESSION"] = "off"
    os.environ["BALLAST_NO_BUCKET"] = "1"
    # Always below /tmp, because ballastd records the paths of its disks.
    with fixture_addresses(), tempfile.TemporaryDirectory(prefix="ballast-fixture-", dir="/tmp") as folder:
        store = FixtureStore(folder, arguments.binaries)
        writer = Writer(store)
        try:
            kinds[arguments.kind](store, writer)
            writer.after_snapshot()
            content = store.describe()
            if arguments.kind == "index":
                index_records.kill_with_markers(store)
            if arguments.kind == "held":
                held_records.replace_by_held_copy(store)
        finally:
            store.stop()
        read = {item["key"]: item["sha256"] for item in content["objects"]}
        read.update((item["Key"], item["Body"]) for item in content.get("s3", {}).get("objects", []))
        if read != writer.digests:
            raise SystemExit(f"the store returned {read}, but {writer.digests} was written")
        store.pack(name, content)


if __name__ == "__main__":
    main()
