# SPDX-License-Identifier: Apache-2.0
"""The current programs open the stores that earlier releases wrote, and return what those returned."""

import contextlib
import os
import re
import shutil
import tempfile
import unittest
from subprocess import CalledProcessError
from unittest import mock

from botocore.exceptions import ClientError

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
from cluster_case import FULL, full_only, poll_until
from disk_case import garble
from fixture_store import BUCKET, FIXTURES, READER_KEY, FixtureStore, content_of, fixture_addresses
from make_fixture import UPDATED_KEYS
from releases import PREVIOUS_LEVEL, all_upgraded, directory_format, members_of

# Without --full, the second start is checked only for each directory format, and whole preallocated logs only once.
RESTARTED = ("fae2140-programs", "a0fa220-ballastd", "level2-secured", "level12-queues")
PREALLOCATED = "level6-events"


def without_additions(actual, expected):
    """Drops the fields that a later release added to a response. Lists keep their length."""
    if isinstance(actual, dict) and isinstance(expected, dict):
        return {key: without_additions(value, expected[key]) for key, value in actual.items() if key in expected}
    if isinstance(actual, list) and isinstance(expected, list) and len(actual) == len(expected):
        return [without_additions(*pair) for pair in zip(actual, expected)]
    return actual


def in_whole_seconds(s3):
    """Earlier releases listed modification times with milliseconds."""
    for entry in s3["objects"] + [part for upload in s3["uploads"] for part in upload["Parts"]]:
        entry["LastModified"] = re.sub(r"\.\d+", "", entry["LastModified"])


class FixturesTest(unittest.TestCase):
    maxDiff = None

    def new_store(self):
        self.enterContext(fixture_addresses())
        store = FixtureStore(self.enterContext(tempfile.TemporaryDirectory(dir=os.environ.get("BALLAST_SCRATCH"))))
        self.addCleanup(store.stop)
        return store

    def unpack(self, name):
        """The stopped store, and what today's programs must return for it."""
        store = self.new_store()
        expected = store.unpack(name, exact=FULL or name == PREALLOCATED)
        expected["pool"]["version"] = int(expected["pool"]["version"])  # fae2140 printed it as a string
        if "s3" in expected:
            in_whole_seconds(expected["s3"])
        return store, expected

    def check(self, name, member_format=3):
        store, expected = self.unpack(name)
        store.serve()
        self.assertEqual(without_additions(store.describe(), expected), expected)
        poll_until(lambda: all_upgraded(store), 20, "the feature level is not raised")

        added = content_of("added", 100_000)
        store.write("added", added)
        if FULL or name in RESTARTED:
            store.stop()
            store.serve()
            self.assertEqual(without_additions(store.describe(), expected), expected)
        self.assertEqual({directory_format(path) for path in store.member_directories()}, {member_format})
        self.assertEqual(store.read("added"), added)
        poll_until(lambda: store.ballast("fsck", "--deep", check=False).returncode == 0, 10, "fsck finds problems")
        if store.has_s3():
            self.check_open_upload_and_keys(store, *expected["s3"]["uploads"])
        return store

    def check_open_upload_and_keys(self, store, upload):
        admin = self.enterContext(contextlib.closing(store.s3()))
        reader = self.enterContext(contextlib.closing(store.s3(READER_KEY)))
        parts = [{"PartNumber": part["PartNumber"], "ETag": part["ETag"]} for part in upload["Parts"]]
        admin.complete_multipart_upload(Bucket=BUCKET, Key="open", UploadId=upload["UploadId"],
                                        MultipartUpload={"Parts": parts})
        self.assertEqual(reader.get_object(Bucket=BUCKET, Key="open")["Body"].read(), content_of("open", 30_000))
        with self.assertRaisesRegex(ClientError, "AccessDenied"):
            reader.delete_object(Bucket=BUCKET, Key="open")

    def test_fae2140_programs(self):
        self.check("fae2140-programs")

    def test_a0fa220_groups(self):
        self.check("a0fa220-groups")

    def test_an_old_cluster_serves_all_data_while_members_are_missing_and_then_reaches_todays_level(self) -> None:
        store, expected = self.unpack("a0fa220-groups")
        for name in store.names():
            if name not in ("shardctl3", "master3", "s3gateway"):
                store.start_process(name)
        store.wait_ready()
        store.restart_process("s3gateway")
        self.assertEqual(without_additions(store.describe(), expected), expected)
        members = members_of(store)
        for name in ("shardctl", "shardctl2", "master1", "master2"):
            self.assertEqual(members[store.address(name)]["feature_level"], PREVIOUS_LEVEL, name)
        added = content_of("added", 100_000)
        store.write("added", added)

        store.serve()
        poll_until(lambda: all_upgraded(store), 20, "the feature level is not raised")
        store.stop_process("master1")  # so that the majority needs the member that was missing
        self.assertEqual(without_additions(store.describe(), expected), expected)
        self.assertEqual(store.read("added"), added)

    def test_a0fa220_ballastd(self):
        self.check("a0fa220-ballastd")

    @full_only
    def test_format3_ballastd(self):
        self.check("format3-ballastd")

    def test_format3_updates(self):
        s3 = self.enterContext(contextlib.closing(self.check("format3-updates").s3()))
        for key in UPDATED_KEYS:
            grants = s3.get_object_acl(Bucket=BUCKET, Key=key)["Grants"]
            self.assertEqual([grant["Permission"] for grant in grants], ["FULL_CONTROL"])

    @full_only
    def test_level2_secured(self):
        store = self.check("level2-secured", member_format=4)
        self.assertEqual([node["state"] for node in store.query("machine", "list", "--all")["nodes"]],
                         ["active", "removed", "removed"])
        self.assertEqual([entry["revoked"] for entry in store.query("credentials", "list")["credentials"]],
                         [False, True, True])
        store.ballast("credentials", "--out", store.path("issued"))  # the authority's key still opens

    @full_only
    def test_level3_versions(self):
        store = self.check("level3-versions")
        for name in level3_records.NAMES:
            level3_records.check(self, store, name)

    @full_only
    def test_level4_versions(self):
        store = self.check("level4-versions")
        for name in level3_records.NAMES:
            level3_records.check(self, store, name)

    @full_only
    def test_old_tables_are_rewritten_so_that_damage_spares_the_buckets(self):
        store = self.new_store()
        store.unpack("level4-versions")
        pattern = "disk?/master/log/snapshot/table-*"
        old = list(store.folder.glob(pattern))
        store.serve()
        poll_until(lambda: not any(table.exists() for table in old), 20, "the old tables remain")
        expected = store.describe()["s3"]
        store.stop()
        # The checkpoint that shares the bucket rules may have added a table without buckets.
        tables = [table for table in store.folder.glob(pattern) if f"buckets/{BUCKET}".encode() in table.read_bytes()]
        self.assertGreaterEqual(len(tables), 2)
        for table in tables:
            content = table.read_bytes()
            garble(table, content.index(f"buckets/{BUCKET}".encode(), content.index(b"." * 8192)), 100)
        store.serve()
        self.assertEqual(store.describe()["s3"], expected)

    def test_level5_erasure(self):
        store = self.check("level5-erasure")
        for name in level5_records.NAMES:
            level5_records.check_layouts(self, store, name)
            level5_records.check_content(self, store, name)
        # Without two of its data fragments, this stripe is read from both of the stored parity fragments.
        stripe, = store.query("explain", f"stripes/{level5_records.NAMES[0]}")["chunks"]
        store.stop()
        for fragment in stripe["fragments"][:2]:
            shutil.rmtree(store.path(os.path.basename(fragment["replicas"][0]["name"])))
        store.add_arguments("ballastd", "--degraded")
        store.serve()
        for name in level5_records.NAMES:
            level5_records.check_content(self, store, name)

    @full_only
    def test_level6_events(self):
        level6_records.check(self, self.check("level6-events"))

    @full_only
    def test_level7_imports(self):
        store = self.check("level7-imports")
        for name in level7_records.NAMES:
            level7_records.check(self, store, name)

    @full_only
    def test_level7ids_imports(self):
        store = self.check("level7ids-imports")
        for name in level7_records.NAMES:
            self.assertGreaterEqual(store.query("stat", f"{name}/k")["generation"], 1 << 32)
            level7_records.check(self, store, name)

    @full_only
    def test_level8_labels(self):
        level8_records.check(self, self.check("level8-labels"))

    @full_only
    def test_level8_labels_lead_an_earlier_backup_to_converted_chunks(self):
        store = self.new_store()
        store.unpack("level8-labels")  # not started first, since a parity check would store the labels anew
        self.assertEqual(level8_records.remove_first_data_fragments(store), len(level8_records.KEYS))
        self.assertEqual(level8_records.restore(store)["missing_objects"], [])
        level8_records.check(self, store)

    @full_only
    def test_level8_index(self) -> None:
        index_records.check(self, self.check("level8-index"))

    @full_only
    def test_level8_index_starts_from_its_index_and_markers(self) -> None:
        index_records.check_start(self, self.new_store(), "level8-index", from_index=True)

    @full_only
    def test_level8_index_lists_the_same_chunks_after_a_scan(self) -> None:
        index_records.check_start(self, self.new_store(), "level8-index", from_index=False)

    @full_only
    def test_level9_history(self) -> None:
        store = self.check("level9-history")
        for name in level9_records.NAMES:
            level9_records.check(self, store, name)

    @full_only
    def test_level9_copies(self) -> None:
        level9_records.check_copies(self, self.check("level9-copies"))

    @full_only
    def test_level10_rotation(self) -> None:
        store = self.check("level10-rotation")
        self.assertIn("step 2 of 5", store.ballast("status", "-v").stdout)
        store.ballast("secure", "--rotate", timeout=120)
        s3 = self.enterContext(contextlib.closing(store.s3()))
        self.assertEqual(s3.get_object(Bucket="empty", Key="encrypted")["Body"].read(), b"before both")
        named = {path.name for path in store.path("disk2").glob("security/sealing-*.key")}
        needed, = store.query("restore", "--dry-run", store.path("backups") / "before.backup")["sealing_key_ids"]
        self.assertEqual(len(named), 3)
        self.assertIn(f"sealing-{needed}.key", named)

    def test_level10_survivors(self) -> None:
        store = self.check("level10-survivors")
        s3 = self.enterContext(contextlib.closing(store.s3()))
        self.assertEqual(s3.get_object(Bucket="empty", Key="encrypted")["Body"].read(), b"secret")
        self.assertNotIn("sealing-key export", store.ballast("status", "-v").stdout)

    @full_only
    def test_level10_records(self) -> None:
        store = self.check("level10-records")
        large_records.check(self, store)
        large_records.check_lost(self, store)

    @full_only
    def test_level11_records(self) -> None:
        store = self.check("level11-records")
        large_records.check(self, store)
        self.assertNotIn("big", large_records.restore(store))
        large_records.check(self, store)

    @full_only
    def test_level12_queues(self) -> None:
        level12_records.check(self, self.check("level12-queues"))

    @full_only
    def test_level13_rules(self) -> None:
        store = self.check("level13-rules")
        for name in level3_records.NAMES:
            level3_records.check(self, store, name)
        self.assertEqual([one["held_versions"] for one in store.query("snapshot", "list")["snapshots"]], [1])
        large_records.restore(store)
        level3_records.check(self, store, level3_records.NAMES[0])
        self.assertEqual([one["held_versions"] for one in store.query("snapshot", "list")["snapshots"]], [1])

    def test_b38ab038_bundles(self) -> None:
        bundle_records.check(self, self.check("b38ab038-bundles"))

    @full_only
    def test_level13_bundles(self) -> None:
        bundle_records.check(self, self.check("level13-bundles"))

    @full_only
    def test_level13_minio(self) -> None:
        self.enterContext(mock.patch.dict(os.environ, minio_records.KMS))
        store = self.check("level13-minio")
        self.assertIn("format 2", store.path("disk1/security/sealing.key").read_text())
        for name in minio_records.NAMES:
            minio_records.check(self, store, name)
        with mock.patch.dict(os.environ, MINIO_KMS_SECRET_KEY=""), self.assertRaises(CalledProcessError) as refused:
            large_records.restore(store)
        self.assertIn("MINIO_KMS_SECRET_KEY is not set", refused.exception.stderr)
        large_records.restore(store)
        minio_records.check(self, store, minio_records.NAMES[0])

    @full_only
    def test_level13_switches(self) -> None:
        copy_records.check(self, self.check("level13-switches"))

    @full_only
    def test_level13_held(self) -> None:
        self.enterContext(mock.patch.dict(os.environ, minio_records.KMS))
        held_records.check(self, self.check("level13-held"))

    def test_level14_origins(self) -> None:
        self.enterContext(mock.patch.dict(os.environ, level14_records.SUPPLIED))
        level14_records.check(self, self.check("level14-origins"))

    def test_level14_links(self) -> None:
        link_records.check(self, self.check("level14-links"))

    def test_level14_classes(self) -> None:
        class_records.check(self, self.check("level14-classes"))

    def test_level14_forks(self) -> None:
        fork_records.check(self, self.check("level14-forks"))

    def restore_bundles(self, backup: str) -> None:
        store = self.new_store()
        store.unpack("level13-bundles")
        bundle_records.check_restore(self, store, backup)

    @full_only
    def test_a_backup_from_before_the_bundles_survives_two_lost_disks(self) -> None:
        self.restore_bundles(bundle_records.BACKUPS[0])

    @full_only
    def test_a_backup_with_other_bundles_survives_two_lost_disks(self) -> None:
        self.restore_bundles(bundle_records.BACKUPS[1])

    @full_only
    def test_mirror2_metadata(self) -> None:
        store = self.check("mirror2-metadata")
        self.assertEqual({path.parent.name for path in store.member_directories()}, {"ssd1", "ssd2"})

    def test_every_fixture_has_a_test(self):
        for path in FIXTURES.glob("*.tar.xz"):
            self.assertIn("test_" + path.name.removesuffix(".tar.xz").replace("-", "_"), dir(self))


if __name__ == "__main__":
    unittest.main()
