# SPDX-License-Identifier: Apache-2.0
"""`ballast hold` on a small disk, for other users, and in a cluster."""

import random
import unittest

import machines_case
from cluster_case import full_only
from machines_case import MachinesCase, can_change_user
from s3_load import BUCKET, s3_client

NOBODY = 65534


class HoldTest(MachinesCase):
    DISK_SIZE = "128M"

    def test_1_a_shortage_of_space_breaks_the_hold_and_fails_no_write(self):
        a = self.found("a")
        self.load.finish()
        a.spawn("hold", "ballast", "hold", "--", "sleep", "infinity")
        self.wait_for("the hold", lambda: "holding" in a.log("hold"))
        client, data = s3_client(a), random.randbytes(8 << 20)
        for _ in range(18):
            client.put_object(Bucket=BUCKET, Key="replaced", Body=data)
        self.assertEqual(a.wait_exit("hold"), 125)
        self.assertRegex(a.log("hold"), "the hold was broken.*short of space")
        client.delete_object(Bucket=BUCKET, Key="replaced")
        a.output("ballast", "free")

    @full_only
    def test_2_another_user_is_refused(self):
        if not can_change_user():
            raise unittest.SkipTest("needs a second user")
        done = self.machines["a"].run("ballast", "hold", "--", "true", user=NOBODY, env=self.programs_for_all_users())
        self.assert_one_line(done, "only root and the user of ballastd", 125)

    @full_only
    def test_3_in_a_cluster_it_covers_one_machine(self):
        a, b = self.machines["a"], self.machine("b")
        b.start("--join", a.invite())
        data = random.randbytes(2 << 20)
        s3_client(a).put_object(Bucket=BUCKET, Key="kept", Body=data)
        self.wait_for_redundancy(a)
        self.assert_one_line(b.run("ballast", "hold", "--", "true"), "has 2 machines.*--this-machine", 125)
        self.assertIn("files are held", b.output("ballast", "hold", "--this-machine", "--", "ballast", "status", "-v"))
        archive = self.scratch / "b.tar"
        b.output("ballast", "hold", "--this-machine", "--accept-status", "1", "--",
                 "tar", "-cSf", archive, "-C", b.disks[0], ".")
        cluster_id = a.status()["cluster_id"]
        a.kill()
        b.kill()
        machines_case.wipe(b)
        b.output("tar", "-xf", archive, "-C", b.disks[0])
        b.start("--recover", cluster_id)
        self.assertTrue(s3_client(b).get_object(Bucket=BUCKET, Key="kept")["Body"].read() == data)


if __name__ == "__main__":
    machines_case.main()
