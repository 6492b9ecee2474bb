# SPDX-License-Identifier: Apache-2.0
"""`ballast import --from-disks` on erasure sets and pools, with disks that are lost, damaged or behind."""

import os
import shutil
import unittest

from conda_tools import needs
from disks_case import PART, DisksCase, change_byte
from import_case import put_in_parts, set_versioning


@needs("minio")
class ErasureTest(DisksCase):

    def fill(self):
        self.old.create_bucket(Bucket="data")
        for size in (0, 1, 1000, 500_000, (1 << 20) + 1, (3 << 20) - 1):
            self.old.put_object(Bucket="data", Key=f"size/{size}", Body=os.urandom(size))
        put_in_parts(self.old, "data", "parts", [os.urandom(PART + 1), b"end"])
        for size in (100, 101, 102, 600_000, 600_001, 600_002):  # MinIO then records wrong shard numbers
            edited = {"Bucket": "data", "Key": f"edited {size}"}
            self.old.put_object(**edited, Body=os.urandom(size))
            self.old.copy_object(**edited, CopySource=edited, MetadataDirective="REPLACE", Metadata={"a": "b"})

    def test_merges_sets_and_pools_in_any_order_and_refuses_foreign_or_too_few_disks(self):
        self.start_minio("other{1...4}")
        self.stop_minio()
        sets = {"MINIO_ERASURE_SET_DRIVE_COUNT": "4"}
        self.start_minio("a{1...8}", **sets)
        self.fill()
        self.fill_history("history")
        self.stop_minio()
        self.start_minio("a{1...8}", "b{1...4}", **sets)
        for number in range(60):
            self.old.put_object(Bucket="data", Key=f"{number % 7}/{number}", Body=b"%d" % number)
        self.stop_minio("data", "history")
        self.assertTrue(all(self.paths(f"{disk}/data/*/*/xl.meta") for disk in ("a1", "a5", "b1")))
        self.start_destination()
        self.assert_not_started("different deployments", "a{1...8}", "b{1...4}", "other1")
        self.assert_not_started("2 pools, but these disks belong to 1", "a{1...8}")
        self.assert_not_started("has 4 disks, of which 1 were found", "a{1...5}", "b{1...4}")
        self.assert_not_started("the same disk", "a{1...8}", "b{1...4}", "./a1")
        report = self.convert("b4", "a{5...8}", "b{1...3}", "a{1...4}")
        self.assertEqual(set(self.notes(report)), set())
        self.assert_converted()

    def test_reads_from_parity_and_names_keys_with_one_fault_more(self):
        self.start_minio("d{1...5}")  # 3+2
        self.fill()
        old = self.old
        for key in ("rotten", "rotten in turns", "rotten thrice", "deleted thrice", "no parts"):
            old.put_object(Bucket="data", Key=key, Body=os.urandom(3 << 20))
        for key in ("inline", "inline thrice"):
            old.put_object(Bucket="data", Key=key, Body=os.urandom(1000))
        old.put_object(Bucket="data", Key="one parity", Body=os.urandom(900_000), StorageClass="REDUCED_REDUNDANCY")
        old.create_bucket(Bucket="history")
        set_versioning(old, "history", "Enabled")
        old.put_object(Bucket="history", Key="key", Body=os.urandom(900_000))
        old.put_object(Bucket="history", Key="key", Body=b"newer")
        self.stop_minio("data")
        self.start_destination()

        for lost in (("d1", "d2"), ("d3", "d5")):
            disks = [f"d{number}" if f"d{number}" not in lost else f"lost{number}" for number in range(1, 6)]
            report = self.convert(*disks, "--bucket", "data", status=1)
            self.assertEqual(self.failures(report), {"one parity": "it is on 3 of the 4 disks needed"})
            self.assertIn("of which 3 were found", str(report["notes"]))
            self.assert_converted(but={"one parity"})
            self.new.delete_objects(Bucket="data", Delete={"Objects": [{"Key": key} for key in self.keys("data")]})

        for part in self.paths("d[12]/data/rotten/*/part.1") + self.paths("d[123]/data/rotten thrice/*/part.1"):
            change_byte(part, 500_000)
        for number, part in enumerate(self.paths("d?/data/rotten in turns/*/part.1")):
            change_byte(part, number // 2 * 400_000)
        for record in self.paths("d[45]/data/inline/xl.meta") + self.paths("d[345]/data/inline thrice/xl.meta"):
            change_byte(record, -1)
        for directory in (self.paths("d[135]/data/deleted thrice") + self.paths("d[234]/data/no parts/*-*")
                          + self.paths("d[234]/history/key/*-*")):
            shutil.rmtree(directory)
        os.truncate(self.paths("d1/data/parts/*/part.1")[0], 1000)
        self.paths("d2/data/parts/*/part.1")[0].unlink()
        change_byte(self.scratch / "d3/data/size/1000/xl.meta", 50)
        (self.scratch / "d1/.minio.sys/buckets/.healing.bin").touch()  # so it is no deletion
        lost = {"rotten thrice", "inline thrice", "deleted thrice", "no parts"}
        failures = self.failures(self.convert("d{1...5}", status=1))
        self.assertEqual(set(failures), lost | {"key"})
        self.assertIn("newer versions held back: 1", failures["key"])
        self.assert_converted(but=lost)
        self.assertEqual((lost & set(self.keys("data")), self.keys("history")), (set(), []))
        self.convert("d{1...5}", "--skip-damaged", "--bucket", "history", status=1)
        self.assertEqual(self.new.get_object(Bucket="history", Key="key")["Body"].read(), b"newer")

    def test_takes_what_a_quorum_of_disks_has(self):
        self.start_minio("d{1...5}")
        old = self.old
        for bucket in ("data", "history"):
            old.create_bucket(Bucket=bucket)
        set_versioning(old, "history", "Enabled")
        old.put_object(Bucket="data", Key="overwritten", Body=os.urandom(900_000))
        old.put_object(Bucket="data", Key="tagged", Body=b"t", Tagging="state=old")
        dropped = old.put_object(Bucket="history", Key="key", Body=b"dropped")["VersionId"]
        old.put_object(Bucket="history", Key="key", Body=b"kept")
        old.create_bucket(Bucket="gone")
        for bucket in ("data", "gone"):
            old.put_object(Bucket=bucket, Key="deleted", Body=b"d")
        behind = self.paths("d[12]/[dgh]*") + self.paths("d[12]/.minio.sys/buckets/gone")
        for directory in behind:
            shutil.copytree(directory, directory.with_name(f".{directory.name}"))
        for bucket in ("data", "gone"):
            old.delete_object(Bucket=bucket, Key="deleted")
        old.delete_bucket(Bucket="gone")
        old.put_object(Bucket="data", Key="overwritten", Body=os.urandom(900_000))
        old.put_object_tagging(Bucket="data", Key="tagged", Tagging={"TagSet": [{"Key": "state", "Value": "new"}]})
        old.delete_object(Bucket="history", Key="key", VersionId=dropped)
        old.delete_object(Bucket="history", Key="key")
        self.stop_minio("data", "history")
        for directory in behind:
            shutil.rmtree(directory, ignore_errors=True)
            directory.with_name(f".{directory.name}").rename(directory)
        self.start_destination()
        notes = self.notes(self.convert("d{1...5}"))
        self.assertIn(dropped, notes["key"])
        self.assertIn("the others have dropped it", notes["deleted"])
        self.assertEqual([bucket["Name"] for bucket in self.new.list_buckets()["Buckets"]], ["data", "history"])
        self.assert_converted()
        for directory in self.paths("d[345]/data"):  # no deletion looks like this
            shutil.rmtree(directory)
        self.assertIn("tagged", self.failures(self.convert("d{1...5}", "--dry-run", status=1)))


if __name__ == "__main__":
    unittest.main()
