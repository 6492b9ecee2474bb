# SPDX-License-Identifier: Apache-2.0
"""Ten machines with two groups of masters: the split, what works across groups, failures, and the merge."""

import contextlib
import datetime
import functools
import json
import re
import shutil

import machines_case
from cluster_case import BINARIES, full_only
from machines import Machine, has_settled_groups
from machines_case import MachinesCase
from s3_load import BUCKET, s3_client
from spanning_features import SpanningFeatures

VERSIONED, KEYS = "versions", [f"key-{number:02}" for number in range(12)]


def groups_on(machine):
    """Of the copies of its master's directory."""
    groups = set()
    for disk in machine.disks:
        with contextlib.suppress(FileNotFoundError):
            groups.add(re.search(r"\ngroup (\d+)", (disk / "master/identity").read_text())[1])
    return groups


@full_only
class MasterGroupsTest(MachinesCase):
    TIMEOUT_SECONDS = 1800

    @classmethod
    def machine(cls, name, **options):
        """Ten nodes share a few cores, where a stall would start elections in all groups."""
        machine = super().machine(name, **options)
        machine.environment["BALLASTD_ELECTION_TIMEOUT"] = "3s"
        return machine

    def running(self):
        return [machine for machine in self.machines.values()
                if "ballastd" in machine.processes and machine.processes["ballastd"].poll() is None]

    def report(self):
        """`ballast machine list` fails during an election, which ends no wait."""
        done = self.running()[0].run("ballast", "--json", "--timeout=10s", "machine", "list")
        return json.loads(done.stdout)["master_groups"] if done.returncode == 0 else {}

    def wait_for_groups(self, count):
        """Returns the machines of each group."""
        report = self.wait_for(f"there are {count} groups", self.report,
                               lambda seen: has_settled_groups(seen, count) and
                               all(group["voters"] == 5 for group in seen["groups"]))
        # A machine that joins again may get its id appended to its name.
        return [self.named(name.partition("-")[0] for name in group["machines"]) for group in report["groups"]]

    def add(self, *names):
        """They join at the same time."""
        inviter = self.running()[0]
        for name in names:
            machine = self.machine(name, disk_count=2 if name in ("m7", "m9") else 1)
            machine.launch("--verbose", "--join", inviter.invite())
        for machine in self.named(names):
            machine.wait_serving()

    def check_features(self, machine):
        """After a migration, with a round of changes from before it."""
        self.features.check_pending(machine)
        self.features.resume_deliveries()
        self.features.check(machine)

    def assert_versions(self, machine):
        s3 = s3_client(machine)
        pages = s3.get_paginator("list_object_versions").paginate(Bucket=VERSIONED, PaginationConfig={"PageSize": 7})
        listed = [version for page in pages for version in page["Versions"]]
        self.assertEqual([version["Key"] for version in listed], sorted(KEYS * 2))
        for version in listed:
            body = s3.get_object(Bucket=VERSIONED, Key=version["Key"], VersionId=version["VersionId"])["Body"].read()
            self.assertEqual(body, f"{version['Key']} {int(version['IsLatest'])}".encode())
            with self.assertRaisesRegex(s3.exceptions.ClientError, "AccessDenied|InvalidRequest"):
                s3.delete_object(Bucket=VERSIONED, Key=version["Key"], VersionId=version["VersionId"])

    def test_1_a_number_that_the_machines_do_not_allow_is_explained(self):
        first = self.found("m0", "--verbose")
        s3 = s3_client(first)
        s3.create_bucket(Bucket=VERSIONED, ObjectLockEnabledForBucket=True)
        until = datetime.datetime(2090, 1, 1, tzinfo=datetime.timezone.utc)
        for number in range(2):
            for key in KEYS:
                s3.put_object(Bucket=VERSIONED, Key=key, Body=f"{key} {number}".encode(),
                              ObjectLockMode="COMPLIANCE", ObjectLockRetainUntilDate=until)
        for key in KEYS:
            s3.create_multipart_upload(Bucket=BUCKET, Key=key)
        self.load.advance(20)
        self.load.finish()  # scale_test.py has the same steps under load
        self.assert_one_line(first.run("ballast", "settings", "--master-groups", "65"),
                             "--master-groups must be auto or 1 to 64", status=2)
        self.assertEqual(first.query("settings", "--master-groups", "2")["master_groups"], 2)
        remote = Machine("remote", self.scratch, BINARIES)
        self.addClassCleanup(remote.kill)
        type(self).features = SpanningFeatures(self, first, remote)
        self.features.write(first)
        self.add(*(f"m{number}" for number in range(1, 9)))
        self.wait_for_groups(1)
        self.wait_for("the number is explained", lambda: first.run("ballast", "machine", "list").stdout,
                      lambda text: "1 (set to 2): 2 groups need 10 machines, and the cluster has 9" in text)

    def test_2_the_tenth_machine_brings_the_second_group(self):
        self.add("m9")
        s3, kinds = s3_client(self.machines["m0"]), set()

        def observe():
            try:
                uploads = s3.list_multipart_uploads(Bucket=BUCKET, Prefix="key-")["Uploads"]
                self.assertEqual([upload["Key"] for upload in uploads], KEYS)
            except s3.exceptions.ClientError as error:  # on a busy machine; a listing must only never be incomplete
                self.assertEqual(error.response["Error"]["Code"], "ServiceUnavailable")
            report = self.report()
            kinds.update(step["kind"] for step in report.get("steps", []))
            return has_settled_groups(report, 2)
        self.wait_for("the shards have migrated", observe)
        self.assertLessEqual(kinds, {"form", "split", "replace"})
        one, two = self.wait_for_groups(2)
        self.assertEqual(set(one) | set(two), set(self.machines.values()))
        report = self.machines["m0"].status()["master_groups"]
        self.assertEqual([group["shards"] for group in report["groups"]], [128, 128])
        self.assertEqual({node["master_group"] for name, node in two[0].nodes().items()
                          if self.machines[name] in two}, {report["groups"][1]["id"]})
        self.wait_for("no machine leads both the controllers and a group", two[0].nodes,
                      lambda nodes: [node["master"] == "leader" for node in nodes.values()
                                     if node["controller"] == "leader"] == [False])
        self.assert_versions(two[0])
        self.load.verify(two[0])
        self.check_features(two[0])
        self.wait_for("it survives the loss of two machines", lambda: two[0].status()["redundancy"],
                      lambda redundancy: redundancy["machine_losses"] == 2)

    def test_3_a_member_of_the_second_group_repairs_its_snapshot_and_its_log(self):
        victim = next(machine for machine in self.wait_for_groups(2)[1] if len(machine.disks) == 1)
        self.kill(victim)
        (victim.disks[0] / "master/log/damaged").touch()
        victim.start()
        self.assertIn("ballastd.metadata_repaired", victim.log())
        self.kill(victim)
        shutil.rmtree(victim.disks[0] / "master/log/wal")
        victim.start()
        self.assertIn("ballastd.metadata_reset", victim.log())
        self.assertIn(victim, self.wait_for_groups(2)[1])
        self.wait_for_redundancy(victim)

    def test_4_a_majority_of_the_second_group_changes_its_addresses(self):
        nodes = self.machines["m0"].nodes()
        moving = sorted(self.wait_for_groups(2)[1], key=lambda machine: nodes[machine.name]["controller"] != "none")[:3]
        self.kill(*moving)
        for number, machine in enumerate(moving):
            machine.move_to(f"{machine.host.rsplit('.', 1)[0]}.{200 + number}")
            machine.launch("--cluster-address", machine.address)
        for machine in moving:
            machine.wait_serving()
        self.wait_for_groups(2)
        self.wait_for_redundancy(moving[0])
        self.load.verify(moving[0])

    def test_5_the_controllers_and_both_groups_are_recovered(self):
        one, two = self.wait_for_groups(2)
        self.wait_for_redundancy(one[0])
        status = one[0].status()
        nodes = one[0].nodes()
        for group in (one, two):  # the controllers first
            group.sort(key=lambda machine: nodes[machine.name]["controller"] not in ("leader", "voter"))
        self.kill(*one[1:4], *two[:3])
        self.wait_for("the controllers have no leader", self.report, lambda seen: not seen)
        two[3].stop()
        self.assert_one_line(two[3].run("ballastd", "--recover", status["cluster_id"], *two[3].disks),
                             "recover them first")
        two[3].launch()
        one[0].stop()
        one[0].launch("--recover", status["cluster_id"])
        self.wait_for("group 1 has a leader", self.report, lambda seen: seen and seen["groups"][0]["leader"])
        self.kill(two[3])
        two[3].start("--recover", status["cluster_id"])
        one[0].wait_serving()
        self.assertIn("only voter of the shard controllers and of group 1", one[0].greeting())
        self.assertIn(f"only voter of group {status['master_groups']['groups'][1]['id']}", two[3].greeting())
        self.assert_versions(two[4])
        for machine in (*one[1:4], *two[:3]):
            machine.start("--join", one[0].invite(), "--cluster-address", machine.address)
        self.wait_for_groups(2)
        one[0].output("ballast", "confirm-copy")
        self.wait_for_redundancy(one[0])
        self.load.verify(one[4])

    def test_6_the_removal_of_a_machine_merges_the_groups(self):
        one, two = self.wait_for_groups(2)
        self.features.write(two[0])
        two[0].output("ballast", "backup", self.scratch / "backup")
        name = next(name for name, node in one[0].nodes().items() if node["address"] == one[1].address)
        one[0].output("ballast", "machine", "remove", name)
        self.assertEqual(one[1].wait_exit(), 2)
        self.wait_for_groups(1)
        for machine in two:
            self.wait_for(f"{machine} has discarded the metadata of group 2", functools.partial(groups_on, machine),
                          lambda groups: groups == {"1"})
        self.assert_versions(two[0])
        self.load.verify(two[0])
        self.check_features(two[0])

    def test_7_the_backup_of_two_groups_is_restored_as_one(self):
        survivor = self.running()[-1]
        self.kill(*self.running())
        new = self.machine("new")
        (new.disks[0] / "security").mkdir(mode=0o700)
        shutil.copy(survivor.disks[0] / "security/sealing.key", new.disks[0] / "security")
        for machine in (new, survivor):
            report = machine.output("ballast", "restore", "--force", self.scratch / "backup", *machine.disks)
            self.assertIn("keep the other machines stopped", report)
            self.assertNotIn("is not among these disks", report)  # those machines join again with theirs
            if machine is survivor:
                self.assertRegex(report, rf"shardctl: node \d+ at {machine.address}\n")
            machine.start("--degraded", "--cluster-address", machine.address)
            self.assert_versions(machine)
            s3_client(machine).put_object(Bucket=BUCKET, Key="after", Body=b"the restore")
            self.assertEqual([group["shard_count"] for group in machine.query("group", "list")["groups"]], [256])
            machine.kill()


if __name__ == "__main__":
    machines_case.main()
