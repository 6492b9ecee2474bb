# SPDX-License-Identifier: Apache-2.0
"""The restore of a cluster of ballastd, and what becomes of its other machines."""

import random
import shutil

import machines_case
from cluster_case import full_only
from machines_case import MachinesCase, contents
from s3_load import BUCKET, s3_client

LARGE = random.Random(1).randbytes(5 << 20)


class JoinedTest(MachinesCase):
    """Backups from before machines were added still find the data that has moved to them."""

    def test_a_backup_of_the_single_machine_restores_the_cluster(self):
        a = self.found("a", disk_count=2)
        self.load.finish()
        s3_client(a).put_object(Bucket=BUCKET, Key="large", Body=LARGE)
        alone, secured = self.scratch / "alone.backup", self.scratch / "secured.backup"
        a.output("ballast", "backup", alone)
        a.invite()
        a.output("ballast", "backup", secured)
        b = self.machine("b", disk_count=2)
        b.start("--join", a.invite())
        a.output("ballast", "protection", "--erasure", "3+1", "--survive", "1", "--wait")
        self.wait_for("only fragments are left", lambda: a.query("explain", f"{BUCKET}/large")["chunks"],
                      lambda chunks: all(chunk.get("fragments") for chunk in chunks))
        a.output("ballast", "free")
        self.wait_for("a has recorded b", lambda: b.address in (a.disks[0] / "security/state").read_text())
        self.kill(a, b)

        self.assert_one_line(b.run("ballast", "restore", "--force", secured, *b.disks), "joined after.*on a,")
        report = a.output("ballast", "restore", "--force", alone, *a.disks)
        self.assertIn("'ballast machine add' secures it again", report)
        self.assertNotIn("delete them", report)
        a.start("--degraded")
        for disk in b.disks:
            shutil.rmtree(disk / "master", ignore_errors=True)
            shutil.rmtree(disk / "shardctl", ignore_errors=True)
            (disk / "mirror").unlink()
        b.start("--join", a.invite())
        self.wait_for_voters([a, b])
        self.wait_for_redundancy(a)
        self.assertTrue(s3_client(b).get_object(Bucket=BUCKET, Key="large")["Body"].read() == LARGE)


class OtherMachinesCase(MachinesCase):
    """Every machine keeps its metadata, as when a cluster is rolled back."""

    def restore(self, machine, name="backup"):
        return machine.output("ballast", "restore", "--force", self.scratch / name, *machine.disks)

    def assert_exits(self, machines, status, text):
        for machine in machines:
            machine.launch("--degraded")
        for machine in machines:
            self.assertEqual(machine.wait_exit(), status)
            self.assertIn(text, machine.log().splitlines()[-1])


@full_only
class OtherMachinesTest(OtherMachinesCase):

    def test_1_the_restored_node_does_not_start_beside_the_others(self):
        a = self.found("a")
        b, c = self.join("b", a), self.join("c", a)
        self.wait_for_voters([a, b, c])
        d = self.join("d", a)
        self.load.finish()
        self.wait_for_redundancy(a)
        a.output("ballast", "backup", self.scratch / "backup")
        self.kill(d)
        self.assertIn("keep the other machines stopped", self.restore(d))
        self.assert_exits([d], 1, "leads a second cluster")

    def test_2_the_voters_find_a_restored_node_that_was_none_of_them(self):
        a, b, c, d = self.named("abcd")
        self.kill(a, b, c)
        d.start("--degraded")
        self.wait_for("the status says how they return", lambda: d.run("ballast", "status", "-v").stdout,
                      lambda text: "after the restore, start it only with --join" in text)
        self.assert_exits([a, b, c], 2, "start this one with --join")
        d.output("ballast", "backup", self.scratch / "locked-out.backup")

    def test_3_a_node_that_was_locked_out_can_be_restored(self):
        a, b, d = self.named("abd")
        self.restore(b, "locked-out.backup")
        self.assert_exits([b], 1, "leads a second cluster")  # which must not lock it out again
        self.kill(d)
        b.start("--degraded")
        self.wait_for("it is a node", lambda: b.run("ballast", "machine", "add").returncode == 0)
        self.kill(b)
        self.restore(a)
        a.start("--degraded")

    def test_4_the_others_join_again_and_keep_their_earlier_metadata(self):
        a, b, c, d = self.named("abcd")
        earlier = contents(c.disks[0] / "shardctl")
        for machine in (b, c, d):
            machine.start("--join", a.invite())
        kept = c.disks[0] / "metadata.before-join-1"
        self.assertIn(f"its earlier metadata is in {kept}", c.greeting())
        self.assertEqual(sorted(filter(None, contents(kept / "shardctl").values())),
                         sorted(filter(None, earlier.values())))
        self.wait_for_voters([a, b, c, d])
        self.load.verify(c)


@full_only
class LaterMachinesTest(OtherMachinesCase):

    def test_1_machines_that_joined_after_the_backup_are_locked_out(self):
        a = self.found("a")
        self.load.finish()
        a.invite()
        a.output("ballast", "backup", self.scratch / "backup")
        b, c = self.machine("b"), self.machine("c")
        for machine in (b, c):
            machine.start("--join", a.invite())
        self.wait_for_voters([a, b, c])
        self.kill(a, b, c)
        self.restore(a)
        a.start("--degraded")
        self.assert_exits([b], 2, "start this one with --join")
        for machine in (b, c):
            machine.start("--join", a.invite())
        self.wait_for_voters([a, b, c])
        self.load.verify(c)

    def test_2_a_backup_from_before_a_rotation_keeps_the_others_from_starting(self):
        a, b, c = self.named("abc")
        a.output("ballast", "backup", self.scratch / "backup")
        a.output("ballast", "credentials", "--out", "old")
        a.output("ballast", "--credentials", "old", "ls")  # which remembers the masters
        a.output("ballast", "secure", "--rotate", "--force")
        for verb in "ls", "status":
            done = a.run("ballast", "--credentials", "old", "--timeout=3s", verb)
            self.assertEqual(done.stdout, "")
            self.assertIn("from before a rotation of the keys", done.stderr.splitlines()[-1])
            self.assertNotIn("is the store running", done.stderr)
        self.kill(a, b, c)
        self.assertIn("has a new certificate authority", self.restore(a))
        a.start("--degraded")
        credentials = contents(b.disks[0] / "security")
        self.assert_exits([b, c], 2, "has other keys than this machine")
        self.assertEqual(contents(b.disks[0] / "security"), credentials)
        for machine in (b, c):
            machine.start("--join", a.invite())
        self.wait_for_voters([a, b, c])
        self.load.verify(c)

    def test_3_no_address_leads_a_rejoined_node_to_the_former_cluster(self):
        a, b, c = self.named("abc")
        d, spent = self.machine("d"), a.invite()
        d.start("--join", spent)
        self.wait_for_voters([a, b, c, d])
        a.output("ballast", "backup", self.scratch / "backup")
        self.kill(a, b, c, d)
        self.restore(a)
        a.start("--degraded")
        d.start("--join", a.invite())
        self.kill(a, d)
        for machine in (b, c):
            machine.launch()
        self.wait_for("the former cluster has a leader", lambda: b.run("ballast", "machine", "list").returncode == 0)
        for flags in ("--join", spent), ("--peers", ",".join(one.address for one in (a, b, c, d))):
            self.kill(d)
            waits = d.log().count("no majority of the voters")
            d.launch(*flags)
            self.wait_for("d waits for its own cluster", lambda n=waits: d.log().count("no majority of the voters") > n)
            self.assertIn("d", b.output("ballast", "machine", "list").split())
            self.assertNotIn("ballast status", d.greeting())
        self.kill(b, c)
        a.start("--degraded")
        d.wait_serving()

    def test_4_a_join_continues_when_only_the_credentials_are_left_in_a_metadata_directory(self):
        a, e = self.machines["a"], self.machine("e")
        ssd = e.new_directory("ssd", self.DISK_SIZE)
        e.start("--metadata", ssd, "--join", a.invite())
        self.kill(e)
        for directory in (ssd, *e.disks):
            for name in ("shardctl", "master"):
                shutil.rmtree(directory / name, ignore_errors=True)
            (directory / "mirror").unlink(missing_ok=True)
        earlier = (ssd / "security/cert.pem").read_text()
        e.start("--metadata", ssd, "--join", a.invite())
        certificates = {(directory / "security/cert.pem").read_text() for directory in (ssd, *e.disks)}
        self.assertEqual(len(certificates), 1)
        self.assertNotIn(earlier, certificates)


@full_only
class ReplacementTest(OtherMachinesCase):

    def test_1_revocations_outlive_a_restore(self):
        a = self.found("a", disk_count=2)
        self.load.finish()
        b = self.machine("b")
        b.start("--join", a.invite())
        ids = [a.query("credentials", "--out", "before")["id"]]
        a.output("ballast", "backup", self.scratch / "backup")
        ids.append(a.query("credentials", "--out", "after")["id"])
        a.output("ballast", "credentials", "--out", "unlisted")
        renewed = a.query("credentials", "--out", "renewed")["id"]
        stolen = a.query("credentials", "--out", "stolen", "--role", "administrator")["id"]
        for name in ids:
            a.output("ballast", "credentials", "revoke", name)
        self.wait_for("a refuses them", lambda: a.run("ballast", "--credentials", "after", "ls").returncode)
        self.kill(a, b)
        report = self.restore(a)
        self.assertIn("'ballast credentials revoke --force ID' locks out one of them", report)
        self.assertNotIn("revoke again", report)
        self.assertNotIn("gone for good", report)
        a.start("--degraded")
        b.start("--join", a.invite())
        states = {line.split()[0]: line.split()[2] for line in b.output("ballast", "credentials", "list").splitlines()}
        self.assertEqual([states[name] for name in ids], ["revoked"] * 2)
        for name in "before", "after":
            self.assert_refused(a.run("ballast", "--credentials", name, "--cluster", b.address, "ls"))
        a.output("ballast", "--credentials", "stolen", "ls")
        self.assert_one_line(a.run("ballast", "credentials", "revoke", stolen), "--force revokes")
        a.output("ballast", "credentials", "revoke", "--force", stolen)
        for machine in (a, b):
            listing = "ballast", "--credentials", "stolen", "--cluster", machine.address, "ls"
            self.assert_refused(self.wait_for("they are refused", lambda command=listing: a.run(*command),
                                              lambda done: done.returncode != 0))
        self.assert_one_line(a.run("ballast", "credentials", "--out", "stolen", "--role", "administrator"), "revoked")
        self.assertIn(f"revoke --force {renewed}", a.run("ballast", "credentials", "--out", "renewed").stderr)
        again = a.run("ballast", "credentials", "--out", "renewed")
        self.assertEqual((again.returncode, again.stderr), (0, ""))
        a.output("ballast", "credentials", "revoke", a.query("credentials", "--out", "renewed")["id"])
        a.output("ballast", "--credentials", "unlisted", "ls")
        a.output("ballast", "secure", "--rotate")
        self.assertEqual(a.run("ballast", "--credentials", "unlisted", "--timeout=3s", "ls").returncode, 1)

    def test_2_an_empty_machine_at_another_address_takes_the_place_of_a_lost_one(self):
        a, b = self.named("ab")
        self.wait_for_redundancy(a)
        a.output("ballast", "backup", self.scratch / "backup")
        self.kill(a, b)
        c = self.machine("c")
        (c.disks[0] / "security").mkdir()
        shutil.copy(b.disks[0] / "security/sealing.key", c.disks[0] / "security")
        report = self.restore(c)
        self.assertIn(f"takes the place of a; if its address is not {a.address}, start it with --cluster-address",
                      report)
        self.assertIn("revoke again the credentials that were revoked after the backup", report)
        c.start("--degraded", "--cluster-address", c.address)
        b.start("--join", c.invite())
        self.load.verify(b)


@full_only
class FormerMajorityTest(OtherMachinesCase):

    def test_machines_from_after_the_backup_do_not_take_over_the_restored_node(self):
        a = self.found("a")
        self.load.finish()
        a.invite()
        a.output("ballast", "backup", self.scratch / "backup")
        b, c, d, e = (self.machine(name) for name in "bcde")
        peers = "--peers", ",".join(one.address for one in (a, b, c, d, e))
        for machine in (b, c):
            machine.start("--join", a.invite())
        self.wait_for_voters([a, b, c])
        self.kill(a, b, c)
        self.restore(a)
        a.start("--degraded", *peers)
        for machine in (d, e):
            machine.start("--join", a.invite())
        self.wait_for_voters([a, d, e])
        s3_client(a).put_object(Bucket=BUCKET, Key="after", Body=LARGE)
        self.kill(a, d, e)

        for _ in range(3):  # each election raises the former cluster's term
            self.kill(b, c)
            for machine in (b, c):
                machine.launch()
            self.wait_for("the former cluster leads", lambda: b.run("ballast", "machine", "list").returncode == 0)
        waits = a.log().count("no majority of the voters")
        a.launch(*peers)
        self.wait_for("a waits for its own cluster",
                      lambda: a.log().count("no majority of the voters") > waits or a.greeting())
        self.assertEqual(a.greeting(), "")
        for machine in (d, e):
            machine.launch(*peers)
        for machine in (a, d, e):
            machine.wait_serving()
            self.assertEqual(set(machine.nodes()), set("ade"))
            self.assertTrue(s3_client(machine).get_object(Bucket=BUCKET, Key="after")["Body"].read() == LARGE)


if __name__ == "__main__":
    machines_case.main()
