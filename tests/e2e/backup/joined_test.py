# SPDX-License-Identifier: Apache-2.0
"""Backups from before machines were added still find the data that has moved to them."""

import random
import shutil

import machines_case
from machines_case import MachinesCase
from s3_load import BUCKET, s3_client

LARGE = random.Random(1).randbytes(5 << 20)


class JoinedTest(MachinesCase):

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
        self.kill(a, b)

        self.assert_one_line(b.run("ballast", "restore", "--force", secured, *b.disks), "joined after.*on a,")
        report = a.output("ballast", "restore", "--force", alone, *a.disks)
        self.assertIn("'ballast invite' secures it again", report)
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


class OtherMachinesTest(MachinesCase):

    def test_after_a_restore_they_do_not_start_until_they_join_again(self):
        a = self.found("a")
        b, c = self.join("b", a), self.join("c", a)
        self.wait_for_voters([a, b, c])
        self.load.finish()
        a.output("ballast", "backup", self.scratch / "backup")
        self.kill(a, b, c)
        self.assertIn("keep the other machines stopped",
                      b.output("ballast", "restore", "--force", self.scratch / "backup", *b.disks))
        b.start("--degraded")
        self.wait_for("the status says how they return", lambda: b.run("ballast", "status").stdout,
                      lambda text: "after the restore, start it only with --join" in text)
        for machine in (a, c):
            machine.launch()
            self.assertEqual(machine.wait_exit(), 2)
            self.assertIn("start this one with --join", machine.log())
        for machine in (a, c):
            machine.start("--join", b.invite())
        self.wait_for_voters([a, b, c])
        self.load.verify(c)


if __name__ == "__main__":
    machines_case.main()
