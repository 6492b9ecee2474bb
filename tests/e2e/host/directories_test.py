# SPDX-License-Identifier: Apache-2.0
"""Directories that belong to other programs or users, and signals."""

import os
import signal
import unittest

from store_case import BALLASTD, StoreCase, http_status

NOBODY = 65534
AS_NOBODY = ("setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups")


class DirectoriesTest(StoreCase):

    def test_what_others_have_created_is_refused_and_left_unchanged(self):
        for path, message in (("a/mirror/object/xl.meta", "mirror was not created by Ballast"),
                              ("b/master/photo.jpg", "master was not created by Ballast")):
            (self.scratch / path).parent.mkdir(parents=True)
            (self.scratch / path).write_text("theirs")
            before = sorted(self.scratch.rglob("*"))
            self.assertIn(message, self.call(BALLASTD, path.split("/")[0], status=1))
            self.assertEqual(sorted(self.scratch.rglob("*")), before)

    def test_parents_are_created_and_a_hangup_is_survived(self):
        self.start(BALLASTD, "srv/ballast/disk")
        self.process.send_signal(signal.SIGHUP)
        self.assertEqual(http_status(self.url, "/minio/health/cluster"), 200)
        self.stop()

    @unittest.skipUnless(os.geteuid() == 0, "needs root")
    def test_root_leaves_the_files_to_their_owner(self):
        self.scratch.chmod(0o755)
        self.start(BALLASTD, "disk", "--access-key", "tester", "--secret-key", "test-secret")
        self.stop()
        self.call("cp", BALLASTD, "ballastd")
        self.call("chown", "-R", f"{NOBODY}:{NOBODY}", "disk")
        self.assertIn("switched to the owner", self.start(BALLASTD, "disk"))
        self.store_files(self.s3("tester", "test-secret"))
        (self.scratch / "new").mkdir(mode=0o755)
        self.call("sh", "-c", self.call("ballast", "disk", "add", "new", status=1).partition("run as root: ")[2])
        self.assertIn("added", self.call("ballast", "disk", "add", "new"))
        self.stop()
        self.assertEqual({path.stat().st_uid for path in (self.scratch / "disk").rglob("*")}, {NOBODY})

        os.chown(self.scratch / "disk/master/identity", 0, 0)
        refusal = self.call(*AS_NOBODY, "./ballastd", "disk", status=1)
        self.assertIn("permission denied", refusal)
        self.assertNotIn("restore", refusal)


if __name__ == "__main__":
    unittest.main()
