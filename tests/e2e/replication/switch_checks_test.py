# SPDX-License-Identifier: Apache-2.0
"""What `replicate return`, `switch` and `takeover` check before they change anything."""

import unittest

from cluster_case import full_only, poll_until
from mock_clouds import Amazon
from raw_client import RawClient
from receiver import Receiver
from whole_store import WholeStoreCase, policy

PUBLIC = policy({"Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::plain/*"})


@full_only
class SwitchChecksTest(WholeStoreCase):

    def setUp(self):
        self.home, self.away = self.new_ballast("home"), self.new_ballast("away")
        for user in ("alice", "bob"):
            self.add_user(self.home, user, "readwrite")
        self.home.create_bucket("plain", versioned=False)
        self.home.s3.put_object(Bucket="plain", Key="page")
        self.home.s3.put_bucket_policy(Bucket="plain", Policy=PUBLIC)
        self.connect(self.home, self.away)
        self.home.wait()

    def move(self, command, *flags, url=None, status=0):
        secret = self.home.directory / "administrator"
        secret.write_text(self.away.keys[1])
        return self.home.run("replicate", command, "--key", self.away.keys[0], "--secret-file", secret,
                             "--url", url or self.home.url, *flags, status=status)

    def revoke(self, store):
        store.run("user", "remove", "alice")
        self.add_user(store, "bob", "readwrite", disabled=True)
        store.s3.delete_bucket_policy(Bucket="plain")

    def access(self):
        return (self.rights(self.home, "alice", "plain"), self.rights(self.home, "bob", "plain"),
                RawClient(self.home.url).send("GET", "/plain/page").status)

    def await_access(self, *expected):
        poll_until(lambda: self.access() == expected, 10, "cached settings expire")

    def lose_source(self, unsent):
        self.away.kill()
        if unsent:
            self.revoke(self.home)
            self.add_user(self.home, "carol", "readwrite")
        self.home.kill()
        self.away.start()
        self.away.run("replicate", "takeover")
        self.home.start()

    def test_integrations_that_the_copy_lacks_are_named(self):
        receiver = self.enterContext(Receiver())
        add = ("integration", "add", "notify_webhook:indexer", f"endpoint={receiver.url}")
        lack = "the copy lacks the integrations notify_webhook:indexer"
        self.home.run(*add)
        self.home.wait()
        for output in (self.home.run("replicate", "status"), self.home.run("status"), self.move("switch", "--dry-run")):
            self.assertIn(lack, output)
        self.away.run(*add)
        self.assertNotIn(lack, self.move("switch", "--dry-run"))

    def test_a_return_is_refused_until_unsent_revocations_are_repeated(self):
        self.lose_source(unsent=True)
        for flags in (["--dry-run"], []):
            output = self.move("return", *flags, status=1)
            for text in ("user 'alice' was removed", "key 'alice' was removed", "user 'bob' was changed.*disabled",
                         "bucket 'plain' was changed.*policy", "key 'carol' .* will be disabled", "undo 4 change"):
                self.assertRegex(output, text)
        self.assertEqual(self.admin(self.home, "GetSwitchState")["record"]["command"], "")
        self.revoke(self.away)
        self.assertEqual(self.move("return").count("key 'carol' is not at the copy"), 1)
        self.await_access("none", "none", 403)

    def test_a_demotion_is_the_consent_for_one_return(self):
        self.lose_source(unsent=True)
        self.assertIn("replicate demote", self.move("return", status=1))
        self.home.run("replicate", "demote")
        self.assertIn("user 'alice' was removed", self.move("return"))
        self.await_access("write", "write", 200)
        self.home.wait()
        self.lose_source(unsent=True)
        self.assertIn("replicate demote", self.move("return", status=1))

    def test_changes_at_the_copy_and_sent_removals_need_no_consent(self):
        self.add_user(self.home, "former", "readwrite")
        self.home.wait()
        self.home.run("user", "remove", "former")
        self.home.wait()
        self.lose_source(unsent=False)
        self.revoke(self.away)
        self.add_user(self.away, "dave", "readwrite")
        self.assertNotRegex(self.move("return"), "was (removed|changed) here|will be disabled")
        self.await_access("none", "none", 403)

    def test_a_dry_run_refuses_the_url_of_another_store(self):
        self.assertIn("another store responds", self.move("switch", "--dry-run", url=self.away.url, status=1))
        self.assertIn("authority with --ca-file",
                      self.move("switch", "--dry-run", url=self.untrusted_url(self.home), status=1))
        self.assertNotIn("cannot check", self.move("switch", "--dry-run"))

    def test_the_only_ballast_needs_no_name(self):
        self.connect(self.home, self.new_store(Amazon, "cloud"))
        self.home.wait()
        self.assertIn(f"{self.away.directory.name}: promote", self.move("switch", "--dry-run"))

    def test_a_dry_takeover_warns_of_a_running_source(self):
        self.assertIn("still running", self.away.run("replicate", "takeover", "--dry-run"))


if __name__ == "__main__":
    unittest.main()
