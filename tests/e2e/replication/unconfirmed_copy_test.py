# SPDX-License-Identifier: Apache-2.0
"""A copy of a store's files sends nothing until someone confirms it."""

import shutil
import unittest

from cluster_case import poll_until
from receiver import Receiver, rule, subscribe
from whole_store import WholeStoreCase


class UnconfirmedCopyTest(WholeStoreCase):

    def test_a_test_of_a_backup_reaches_neither_the_off_site_copy_nor_a_webhook(self):
        home, away = self.new_ballast("home"), self.new_ballast("away")
        receiver = self.enterContext(Receiver())
        home.create_bucket("files", versioned=False)
        home.s3.put_object(Bucket="files", Key="kept", Body=b"original")
        home.run("webhook", "add", "hook", receiver.url)
        subscribe(home.s3, "files", rule("hook", ["s3:ObjectCreated:*", "s3:ObjectAccessed:*"]))
        self.connect(home, away)
        home.wait()
        home.kill()
        (home.directory / "disk").rename(home.directory / "original")
        shutil.copytree(home.directory / "original", home.directory / "disk")

        for _ in range(2):  # the second start no longer sees that the files were copied
            home.kill()
            home.start()
            home.run("key", "end-sessions")
        home.s3.put_object(Bucket="files", Key="kept", Body=b"test")
        home.s3.head_object(Bucket="files", Key="kept")
        self.add_user(home, "tester", "readwrite")
        poll_until(lambda: "confirm-copy" in self.settings(home)["error"] or away.bodies("files")["kept"] == b"test",
                   60, "the senders run")
        # The event of the read is stored only after an attempt to deliver it.
        poll_until(lambda: receiver.bodies or home.query("webhook", "list")["webhooks"][0]["backlog_events"] == 2,
                   60, "the events wait")
        self.assertEqual((away.bodies("files"), receiver.records()), ({"kept": b"original"}, []))
        self.admin(away, "GetUser", name="tester", code="NOT_FOUND")
        self.assertIn("ballast confirm-copy", home.run("status", "--check", status=1))

        self.assertIn("confirmed", home.run("confirm-copy"))
        self.assertNotIn("confirm-copy", str(self.settings(home)))
        home.wait()
        self.assertEqual(away.bodies("files"), {"kept": b"test"})
        receiver.wait(2)
        self.assertNotIn("COPY_LIMITED", str(home.query("status")["findings"]))

    def test_a_confirmed_copy_does_not_claim_a_destination_that_is_ahead_of_it(self):
        home, away = self.new_ballast("home"), self.new_ballast("away")
        home.create_bucket("files", versioned=False)
        home.s3.put_object(Bucket="files", Key="key", Body=b"old")
        self.connect(home, away)
        home.wait()
        home.kill()
        shutil.copytree(home.directory / "disk", home.directory / "backup")
        home.start()
        home.s3.put_object(Bucket="files", Key="key", Body=b"newer")
        home.wait()
        home.kill()
        shutil.rmtree(home.directory / "disk")
        (home.directory / "backup").rename(home.directory / "disk")
        home.start()
        self.assertNotIn("complete up to", home.run("replicate", "status", status=None))
        home.run("confirm-copy")
        self.assertNotIn("complete up to", home.run("replicate", "status", status=None))
        poll_until(lambda: "differs  " in home.run("replicate", "status", status=None), 60, "the check finds the key")
        self.assertEqual(away.bodies("files"), {"key": b"newer"})

    def test_a_snapshot_on_another_machine_is_a_copy(self):
        home, away = self.new_ballast("home"), self.new_ballast("away")
        home.create_bucket("files", versioned=False)
        self.connect(home, away)
        home.wait()
        mark = home.directory / "disk/chunkserver/hardware"
        if not mark.exists():
            self.skipTest("needs a network adapter with a permanent address")
        for addresses, is_copy in ((mark.read_text() + "02:00:00:00:00:01\n", False), ("02:00:00:00:00:01\n", True)):
            home.kill()
            mark.write_text(addresses)
            home.start()
            self.assertEqual("confirm-copy" in home.run("status"), is_copy)
        poll_until(lambda: "confirm-copy" in self.settings(home)["error"], 60, "a transfer is refused")
        home.run("confirm-copy")
        self.assertNotIn("confirm-copy", home.run("status"))
        home.kill()
        home.start()
        self.assertNotIn("confirm-copy", home.run("status"))


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
