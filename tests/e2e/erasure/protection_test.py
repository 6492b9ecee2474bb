# SPDX-License-Identifier: Apache-2.0
"""`ballast protection` and `ballastd --erasure`, and the conversions that they start."""

import unittest

from cluster_case import FULL
from erasure_case import BUCKET, MIB, REPLICAS, ErasureCase, content
from store_case import BALLASTD
from fixture_store import FixtureStore, fixture_addresses


class ProtectionTest(ErasureCase):

    def rules(self):
        return {rule["bucket"]: (rule["survive"], rule["erasure"], rule["layout"])
                for rule in self.query("protection")["rules"]}

    def write_versions(self):
        """Current and noncurrent versions, one behind a delete marker. Returns their content by key and id."""
        self.client.put_bucket_versioning(Bucket=BUCKET, VersioningConfiguration={"Status": "Enabled"})
        versions = {}
        for number, key in enumerate(("a", "a", "a", "b", "b", "deleted")):
            encryption = {"ServerSideEncryption": "AES256"} if key == "b" else {}
            version = self.write(key, MIB + 4097 * number, **encryption)["VersionId"]
            versions[key, version] = self.objects[key]
        self.client.delete_object(Bucket=BUCKET, Key="deleted")
        return versions

    def identities(self):
        """What a conversion must not change."""
        stats = [self.query("stat", f"{BUCKET}/{key}") for key in "ab"]
        return (self.client.list_object_versions(Bucket=BUCKET)["Versions"],
                [(stat["generation"], stat["modified_unix_ms"], stat["crc32c"]) for stat in stats])

    def assert_converted(self, versions, identities, disk_per_byte):
        self.assertEqual(self.identities(), identities)
        for (key, version), data in versions.items():
            self.assert_read(key, data, VersionId=version)
        size = sum(map(len, versions.values()))
        self.wait_until(lambda: disk_per_byte <= self.disk_bytes() / size < disk_per_byte + 0.1,
                        "only the new layout is on the disks")

    def test_conversions_keep_the_generation_etag_and_date_of_every_version(self):
        self.create_store(6, "--erasure", "off")
        versions = self.write_versions()
        identities = self.identities()
        self.assertEqual(self.stored_layouts(), {REPLICAS})
        for flags, layout, disk_per_byte in ((["--erasure", "auto"], "4+2", 1.5), (["--erasure", "3+3"], "3+3", 2),
                                             (["--survive", "1"], "4+1", 1.25), (["--erasure", "off"], REPLICAS, 2)):
            first = self.query("protection", *flags)
            self.assertTrue(first["converting"] or set(first["layouts"]) == {layout}, first)
            layouts = self.query("protection", "--wait")["layouts"]
            self.assertEqual({name: usage["chunks"] for name, usage in layouts.items()}, {layout: len(versions)})
            self.assert_converted(versions, identities, disk_per_byte)
        self.await_clean_fsck()

    def test_a_conversion_that_is_killed_completes_after_the_restart_and_leaves_nothing_behind(self):
        self.create_store(6, "--erasure", "off")
        versions = self.write_versions()
        identities = self.identities()
        steps = ("4+2", "4+2", 1.5), ("2+2", "2+2", 2), ("off", REPLICAS, 3)
        for erasure, layout, disk_per_byte in steps if FULL else steps[:1]:
            self.ballast("settings", "--rebalance-mbps-total", "4")
            self.ballast("protection", "--erasure", erasure)
            self.wait_until(lambda: layout in self.stored_layouts(), "a chunk is converted")
            self.kill()
            self.run_on(*self.disks)
            self.ballast("settings", "--rebalance-mbps-total", "0")
            self.await_layout(layout)
            self.assert_converted(versions, identities, disk_per_byte)
        self.await_clean_fsck()

    def test_a_bucket_has_its_own_protection_until_it_inherits_again(self):
        self.create_store(6)
        self.client.create_bucket(Bucket="files2")
        self.client.put_object(Bucket="files2", Key="large", Body=content(MIB))
        self.write("large", MIB)
        self.write("small", 100_000)
        self.ballast("protection", BUCKET, "--erasure", "3+3", "--wait")
        self.write("new", MIB)
        self.assertEqual(self.rules(), {"": (2, "compact", "4+2"), BUCKET: (3, "3+3", "3+3")})
        self.assertEqual([self.layouts("large"), self.layouts("new"), self.layouts("large", "files2")],
                         [{"3+3"}, {"3+3"}, {"4+2"}])
        self.wait_until(lambda: len(self.chunks("small")[0]["replicas"]) == 4, "the small object survives three")
        self.ballast("protection", "--erasure", "off", "--wait")
        self.assertEqual([self.layouts("large"), self.layouts("large", "files2")], [{"3+3"}, {REPLICAS}])
        self.ballast("protection", BUCKET, "--inherit", "--wait")
        self.assertEqual((self.rules(), self.stored_layouts()), ({"": (2, "off", REPLICAS)}, {REPLICAS}))
        self.wait_until(lambda: all(len(self.chunks(key)[0]["replicas"]) == 3 for key in self.objects),
                        "all have the store's number of replicas")
        self.assert_objects()

    def test_a_rule_for_a_bucket_that_does_not_exist_gets_a_warning(self):
        self.create_store(2)
        self.assertNotIn("no bucket", self.call("ballast", "protection", BUCKET, "--survive", "1"))
        self.assertIn("there is no bucket 'typo'", self.call("ballast", "protection", "typo", "--survive", "1"))
        self.assertNotIn("no bucket", self.call("ballast", "protection", "typo", "--inherit"))
        self.assertEqual(set(self.rules()), {"", BUCKET})

    def test_a_new_bucket_does_not_inherit_less_protection_from_a_deleted_one(self):
        self.create_store(3)
        self.ballast("protection", "--survive", "1")
        for name, survive in (("cheap", "0"), ("precious", "2")):
            self.client.create_bucket(Bucket=name)
            self.ballast("protection", name, "--survive", survive)
            self.client.delete_bucket(Bucket=name)
        self.assertEqual(set(self.rules()), {"", "precious"})

    def test_a_store_with_replicas_is_coded_only_with_the_flag_which_later_starts_remember(self):
        self.assertIn("3 copies of each object", self.create_store(6, "--replicas", "3"))
        self.write("large", 2 * MIB)
        for flags, erasure, layout in (([], "off", REPLICAS), (["--erasure", "3+2"], "3+2", "3+2"), ([], "3+2", "3+2")):
            self.stop()
            self.run_on(*self.disks, *flags)
            self.ballast("protection", "--wait")
            self.assertEqual((self.rules(), self.layouts("large")), ({"": (2, erasure, layout)}, {layout}))
        self.assert_objects()

    def test_a_store_of_the_previous_release_is_replicated_until_it_is_asked(self):
        self.enterContext(fixture_addresses())
        store = FixtureStore(self.scratch)
        self.addCleanup(store.stop)
        store.unpack("level4-versions")
        store.add_arguments("ballastd", *self.paths(5)[2:])
        store.serve()
        store.write("large", content(2 * MIB))
        self.assertEqual(store.query("protection", "--wait")["rules"],
                         [{"bucket": "", "survive": 1, "erasure": "off", "layout": REPLICAS}])
        self.assertEqual(len(store.query("explain", "large")["chunks"][0]["replicas"]), 2)
        self.assertEqual(list(store.query("protection", "--erasure", "auto", "--wait")["layouts"]), ["4+1"])
        self.assertTrue(store.read("large") == content(2 * MIB))

    def test_bad_input_to_protection_is_refused_in_one_line_and_changes_nothing(self):
        self.create_store(4)
        before = self.query("settings"), self.rules()
        self.assertEqual(before[1], {"": (2, "compact", "2+2")})
        cases = [*((["--erasure", text], 2, "--erasure is compact, auto, off or")
                   for text in ("", "on", "4", "4+", "+2", "4+0", "1+1", "2+3", "9+2", "8+5", "4+2+1", "4294967300+2")),
                 (["--survive", "5"], 2, "0 to 4"), (["--survive", "4294967297"], 2, "0 to 4"),
                 (["--survive", "two"], 2, "--survive"), (["--survive=-1"], 2, "--survive"),
                 (["--survive", "1", "--erasure", "4+2"], 2, "survives 2, not 1"),
                 (["--erasure", "8+4"], 1, "8+4 needs 12 disks, and there are 4"),
                 (["--inherit"], 2, "needs a bucket"), ([BUCKET, "--inherit", "--survive", "1"], 2, "excludes"),
                 (["", "--survive", "1"], 2, "BUCKET is empty"),
                 *(([bucket, "--survive", "1"], 1, "bucket must have") for bucket in ("a/b", ".s3", "b" * 64))]
        for arguments, status, message in cases:
            with self.subTest(arguments=arguments):
                error = self.ballast("protection", *arguments, status=status)
                self.assertIn(message, error)
                self.assertEqual(len(error.splitlines()), 1, error)
        self.assertEqual((self.query("settings"), self.rules()), before)

    def test_a_profile_that_needs_more_disks_is_noted_and_not_used(self):
        self.create_store(4)
        self.assertIn("4+2 is not used", self.ballast("protection", "--erasure", "4+2"))
        self.write("large", MIB)
        self.assertEqual(self.layouts("large"), {"2+2"})

    def test_bad_input_to_ballastd_is_refused_before_a_disk_is_formatted(self):
        disks = self.paths(6)
        for flags, message in ((["--erasure", "on"], "--erasure is compact, auto, off or"),
                               (["--erasure", "2+3"], "--erasure is compact, auto, off or"),
                               (["--erasure", "4+2", "--replicas", "2"], "survives 2, not 1")):
            with self.subTest(flags=flags):
                self.assertIn(message, self.call(BALLASTD, *disks, *flags, status=2))
                self.assertEqual([disk for disk in disks if disk.exists()], [])


if __name__ == "__main__":
    unittest.main(verbosity=2)
