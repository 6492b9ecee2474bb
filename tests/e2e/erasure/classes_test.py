# SPDX-License-Identifier: Apache-2.0
"""Storage classes on labelled disks."""

import shutil
import unittest
from pathlib import Path

from botocore.exceptions import ClientError

from disk_case import KEY, SECRET
from erasure_case import BUCKET, MIB, REPLICAS, ErasureCase, holders

COLD, SCRATCH = "STANDARD_IA", "REDUCED_REDUNDANCY"
SMALL = 200_000


class ClassesTest(ErasureCase):

    def create_tiers(self, ssds=2, hard_disks=4):
        self.create_store(ssds + hard_disks, "--lifecycle-interval", "1s")
        self.define_tiers(ssds)

    def define_tiers(self, ssds):
        self.fast, self.slow = self.disks[:ssds], self.disks[ssds:]
        self.ballast("disk", "label", "fast", *self.fast)
        self.ballast("disk", "label", "slow", *self.slow)
        self.ballast("class", "set", "STANDARD", "--label", "fast", "--survive", "1")
        self.ballast("class", "set", COLD, "--label", "slow", "--erasure", "2+2")

    def classes(self):
        return {one["definition"]["name"]: one for one in self.query("class", "list")["classes"]}

    def places(self, key):
        chunks = self.chunks(key)
        return {Path(name) for chunk in chunks for piece in chunk["fragments"] or [chunk] for name in holders(piece)}

    def await_on(self, disks, *keys):
        self.wait_until(lambda: all(set() < self.places(key) <= set(disks) for key in keys), f"{keys} are on {disks}")

    def head(self, key, **arguments):
        head = self.client.head_object(Bucket=BUCKET, Key=key, **arguments)
        return {name: head.get(name) for name in ("ETag", "LastModified", "VersionId", "StorageClass")}

    def write_each_kind(self):
        for key, size in (("large", 3 * MIB), ("small", SMALL)):
            self.write(f"hot-{key}", size)
            self.write(f"cold-{key}", size, StorageClass=COLD)

    def test_each_class_has_its_disks_and_protection(self):
        self.create_tiers()
        self.write_each_kind()
        self.write("undefined", 2 * MIB, StorageClass="GLACIER")
        self.ballast("bucket", "class", BUCKET, COLD.lower())
        self.write("by-default", 2 * MIB)
        self.write("named", 2 * MIB, StorageClass="STANDARD")
        (self.scratch / "native").write_bytes(self.objects["named"])
        self.ballast("put", "native", f"{BUCKET}/native")
        self.client.copy_object(Bucket=BUCKET, Key="copy", CopySource=f"{BUCKET}/hot-large")
        self.objects["copy"] = self.objects["hot-large"]
        for key in ("hot-large", "hot-small", "undefined", "named"):
            self.assertEqual((self.places(key), self.layouts(key)), (set(self.fast), {REPLICAS}), key)
        for key in ("cold-large", "by-default", "native", "copy"):
            self.assertEqual((self.places(key), self.layouts(key)), (set(self.slow), {"2+2"}), key)
            self.assertEqual(self.head(key)["StorageClass"], COLD, key)
        self.assertLessEqual(self.places("cold-small"), set(self.slow))
        cold = f"{BUCKET}/cold-large"
        for words in (("explain", cold), ("stat", cold), ("space",), ("protection",)):
            self.assertRegex(self.ballast(*words), f"(?m)(class +|^){COLD}")
        self.assertEqual([self.head(key)["StorageClass"] for key in ("named", "undefined")], [None, "GLACIER"])
        self.assertEqual({name: (one["survive"], one["stored_bytes"]) for name, one in self.classes().items()},
                         {"STANDARD": (1, 7 * MIB + SMALL), COLD: (2, 10 * MIB + SMALL)})
        self.await_healthy()

        self.kill()
        self.run_on(*self.disks)
        self.assert_objects()
        self.ballast("class", "remove", COLD)
        self.await_on(self.fast, "cold-large", "cold-small")
        self.assertEqual(self.head("cold-large")["StorageClass"], COLD)
        self.assert_objects()

    def test_a_transition_moves_the_data_and_keeps_the_identity(self):
        self.create_tiers()
        self.client.put_bucket_versioning(Bucket=BUCKET, VersioningConfiguration={"Status": "Enabled"})
        old = self.write("kept/key", 2 * MIB)["VersionId"], self.objects["kept/key"]
        sizes = {"kept/key": 3 * MIB, "aged/large": 3 * MIB, "aged/small": SMALL, "aged/tiny": 100_000}
        for key, size in sizes.items():
            self.write(key, size)
        before = {key: self.head(key) for key in sizes}
        self.client.put_bucket_lifecycle_configuration(Bucket=BUCKET, LifecycleConfiguration={"Rules": [
            {"Status": "Enabled", "Filter": {"Prefix": "aged/"}, "Transitions": [
                {"Days": 0, "StorageClass": COLD}, {"Days": 30, "StorageClass": "GLACIER"}]},
            {"Status": "Enabled", "Filter": {}, "NoncurrentVersionTransitions": [
                {"NoncurrentDays": 0, "StorageClass": COLD}]}]})
        self.await_on(self.slow, "aged/large", "aged/small")
        self.wait_until(lambda: self.classes()[COLD]["stored_bytes"] == 5 * MIB + SMALL, "the old version has moved")
        for key in ("aged/large", "aged/small"):
            before[key]["StorageClass"] = COLD
        self.assertEqual({key: self.head(key) for key in sizes}, before)
        self.assertEqual(self.layouts("aged/large"), {"2+2"})
        self.assertEqual([one["StorageClass"] for one in self.client.list_object_versions(
            Bucket=BUCKET, Prefix="kept/")["Versions"]], ["STANDARD", COLD])
        self.assert_objects()
        self.await_clean_fsck()
        self.take_away(*self.slow[:2])
        self.assert_read("kept/key", old[1], VersionId=old[0])

    def test_what_the_disks_cannot_protect_is_refused(self):
        self.create_tiers()
        before = [one["definition"] for one in self.classes().values()]
        for status, text, *arguments in (
                (1, "needs 6 disks", "class", "set", "GLACIER", "--label", "slow", "--erasure", "4+2"),
                (1, "with the label tape", "class", "set", "GLACIER", "--label", "tape"),
                (1, "with the label fast", "protection", "--survive", "2"),
                (1, "with the label fast", "disk", "label", "slow", self.fast[0]),
                (1, "4 disks with the label slow for 2+2", "disk", "label", "typo", self.slow[0]),
                (1, "3 disks with the label fast for 2+1", "protection", "--erasure", "2+1"),
                (2, "is empty", "class", "set", "GLACIER", "--label", ""),
                (1, "cannot be expendable", "class", "set", "STANDARD", "--expendable"),
                (1, "lower-case", "disk", "label", "Very Fast", self.fast[0]),
                (2, "DEEP_ARCHIVE", "class", "set", "COLD", "--label", "slow"),
                (1, "DEEP_ARCHIVE", "bucket", "class", BUCKET, "COLD")):
            with self.subTest(arguments):
                self.assertIn(text, self.ballast(*arguments, status=status))
        self.assertEqual([one["definition"] for one in self.classes().values()], before)

    def test_data_follows_labels_and_drains(self):
        self.create_tiers(ssds=3)
        self.write_each_kind()
        moved = min(self.places("hot-large"))
        self.ballast("disk", "label", "slow", moved)
        self.fast.remove(moved)
        self.await_on(self.fast, "hot-large", "hot-small")
        self.ballast("disk", "drain", self.slow[0])
        self.await_on([moved, *self.slow[1:]], "cold-large", "cold-small")
        self.ballast("disk", "drain", self.fast[0])
        self.assertIn("so it uses all disks", self.ask("status", "-v"))
        self.await_on(set(self.disks) - {self.fast[0], self.slow[0]}, "hot-large", "hot-small")
        self.ballast("disk", "undrain", self.fast[0])
        self.await_on(self.fast, "hot-large", "hot-small")
        self.assert_objects()

    def test_the_loss_of_one_class_spares_the_other(self):
        self.create_tiers()
        self.ballast("class", "set", "GLACIER", "--label", "fast", "--survive", "1")
        self.ballast("class", "set", "STANDARD", "--label", "slow", "--survive", "2")
        self.write("kept", 3 * MIB)
        self.write("lost", 3 * MIB, StorageClass="GLACIER")
        self.await_healthy()
        self.assertIn("class GLACIER (survive 1)", self.ask("status", "-v"))
        self.take_away(*self.fast)
        self.await_status(lambda status: status["objects_unavailable"] == 1)
        self.write("later", 3 * MIB, StorageClass="GLACIER")
        self.assertEqual(len(self.places("later")), 2)
        for key in ("kept", "later"):
            self.assert_read(key, self.objects[key])
        self.bring_back(*self.fast)
        self.await_on(self.fast, "later")
        self.assert_objects()

    def test_a_lost_expendable_object_is_gone_and_harms_nothing_else(self):
        self.create_store(4)
        self.ballast("class", "set", SCRATCH, "--expendable")
        self.ballast("bucket", "undo", BUCKET, "1d")
        self.client.create_bucket(Bucket="versioned")
        self.client.put_bucket_versioning(Bucket="versioned", VersioningConfiguration={"Status": "Enabled"})
        self.client.put_object(Bucket="versioned", Key="key", Body=bytes(range(256)) * 800, StorageClass=SCRATCH)
        self.assertGreater(len(holders(self.chunks("key", "versioned")[0])), 1)
        self.client.create_bucket(Bucket="protected")
        self.ballast("protection", "protected", "--survive", "1")
        self.client.put_object(Bucket="protected", Key="key", Body=bytes(range(256)) * 800, StorageClass=SCRATCH)
        self.assertEqual(self.classes()[SCRATCH]["stored_bytes"], 0)
        self.write("kept", 2 * MIB)
        self.await_healthy()
        claim = self.redundancy()["summary"]
        keys = [f"scratch{number}" for number in range(16)]
        for key in keys:
            self.write(key, SMALL, StorageClass=SCRATCH)
        homes = {key: disk for key in keys for [disk] in [self.places(key)]}
        self.await_healthy()
        self.assertEqual(self.redundancy()["summary"], claim)

        victim = max(homes.values(), key=list(homes.values()).count)
        lost = [key for key in keys if homes[key] == victim]
        self.take_away(victim)
        with self.assertRaisesRegex(ClientError, "NoSuchKey"):
            self.client.get_object(Bucket=BUCKET, Key=lost[0])
        self.await_status(lambda status: status["objects_unavailable"] == 0)
        self.wait_until(lambda: self.classes()[SCRATCH]["lost_objects"] == len(lost), "all lost objects are counted")
        listed = [one["Key"] for one in self.client.list_objects_v2(Bucket=BUCKET)["Contents"]]
        self.assertEqual(listed, sorted(self.objects.keys() - lost))
        self.bring_back(victim)
        self.wait_until(lambda: not self.failed_disks(), "the disk is back")
        self.await_healthy()
        self.ballast("undelete", f"{BUCKET}/")
        self.assert_objects()

    def test_a_full_class_spills_and_moves_back(self):
        self.disks = [self.mount(f"d{number}", mib) for number, mib in enumerate((96, 96, *[256] * 4))]
        self.objects = {}
        self.run_on(*self.disks, "--access-key", KEY, "--secret-key", SECRET, "--buckets", BUCKET)
        self.ballast("settings", "--heartbeat-interval", "1s", "--grace", "0s")
        self.define_tiers(2)
        keys = [str(number) for number in range(26)]
        for key in keys:
            self.write(key, 4 * MIB)
        self.assertEqual(self.places(keys[0]), set(self.fast))
        self.assertEqual(len(self.places(keys[-1]) - set(self.fast)), 2)
        self.wait_until(lambda: "of the class STANDARD are on other disks" in self.ask("status", "-v"), "it says so")
        for disk in self.fast:
            (disk / "other").write_bytes(bytes(shutil.disk_usage(disk).free - 12 * MIB))
        self.wait_until(lambda: "class STANDARD are at least 85% full" in self.ask("status"), "it warns")
        for disk in self.fast:
            (disk / "other").unlink()
        for key in keys[:-3]:
            self.client.delete_object(Bucket=BUCKET, Key=key)
            del self.objects[key]
        self.await_on(self.fast, *self.objects)
        self.wait_until(lambda: "class STANDARD" not in self.ask("status", "-v"), "the warnings end")
        self.assert_objects()

    def test_a_replaced_disk_keeps_the_label(self):
        self.create_tiers()
        self.write_each_kind()
        self.kill()
        shutil.rmtree(self.fast[0])
        self.fast[0].mkdir()
        self.run_on(*self.disks)
        self.wait_until(lambda: self.places("hot-large") == set(self.fast), "the new disk has the class's data")

    def test_a_provisioning_file_defines_everything(self):
        self.create_store(4)
        disks = "".join(f"  - {{name: {disk}, label: slow}}\n" for disk in self.disks[1:])
        (self.scratch / "store.yaml").write_text(f"""
disks:
{disks}
classes:
  - {{name: standard_ia, label: slow, erasure: 2+1}}
buckets:
  - name: {BUCKET}
    storage_class: {COLD}
    lifecycle:
      - {{id: aging, transitions: [{{class: GLACIER, days: 90}}, {{class: {COLD}, noncurrent_days: 7}}]}}
""")
        self.ballast("apply", "store.yaml", "--dry-run")
        self.assertNotIn(COLD, self.classes())
        self.ballast("apply", "store.yaml")
        self.assertEqual(self.query("apply", "store.yaml")["changes"], [])
        self.write("key", 2 * MIB)
        self.assertEqual((self.places("key"), self.layouts("key")), (set(self.disks[1:]), {"2+1"}))
        self.assertIn(f"moves objects to GLACIER after 90d, old versions to {COLD} after 7d",
                      self.ballast("bucket", "show", BUCKET))

        renamed = (self.scratch / "store.yaml").read_text().replace("slow", "cold")
        for wrong, text in ((renamed.replace("cold, erasure", "typo, erasure"), "with the label typo"),
                            (renamed.replace(str(self.disks[3]), "/nowhere"), "no disk /nowhere")):
            (self.scratch / "store.yaml").write_text(wrong)
            for flags in (["--dry-run"], []):
                self.assertIn(text, self.ballast("apply", "store.yaml", *flags, status=1))
        self.assertIn("3 slow", self.ballast("class", "list"))
        (self.scratch / "store.yaml").write_text(renamed)
        self.ballast("apply", "store.yaml")
        self.assertEqual(self.classes()[COLD]["definition"]["label"], "cold")
        self.await_on(self.disks[1:], "key")


if __name__ == "__main__":
    unittest.main()
