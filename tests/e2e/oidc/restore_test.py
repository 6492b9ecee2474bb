# SPDX-License-Identifier: Apache-2.0
"""No session or login outlives the return of a store to an earlier state."""

import json
import shutil
import unittest

import boto3
from openid_case import ROOT, Credentials, OpenIdCase, eventually

from cluster_case import full_only
from console_case import console_url, fetch
from local_cluster import free_ports

ENDED = [400, 400, 403]


class RestoreTest(OpenIdCase):

    def setUp(self):
        super().setUp()
        self.s3_address, self.console_address = (f"127.0.0.1:{port}" for port in free_ports(2))
        self.store.stop()
        self.start()
        self.add_provider()
        self.assertEqual(self.root.status("PUT", self.bucket + "/a"), 200)

    def assume_role(self):
        sts = boto3.client("sts", endpoint_url=self.store.url, region_name="us-east-1",
                           aws_access_key_id=self.root.key, aws_secret_access_key=self.root.secret)
        self.addCleanup(sts.close)
        issued = sts.assume_role(RoleArn="arn:aws:iam:::role/any", RoleSessionName="any")["Credentials"]
        return Credentials(self.store.url, issued["AccessKeyId"], issued["SecretAccessKey"], issued["SessionToken"])

    def begin_sessions(self):
        """Returns a function for the statuses of an STS session, an OpenID session and the share link of a login."""
        sessions = self.assume_role(), self.session(self.provider.token(policy="readwrite"))
        browser, _ = self.log_in(sub="ann", policy="readwrite")
        link = browser.post("/api/share", bucket=self.name, key="a", expires_s=3600).json["url"]

        def statuses():
            fresh = (Credentials(self.store.url, one.key, one.secret, one.token) for one in sessions)
            return [one.status("GET", self.bucket + "/a") for one in fresh] + [fetch(link).status]

        self.assertEqual(statuses(), [200] * 3)
        return statuses

    def start(self):
        greeting = self.store.start_store("--listen", self.s3_address, "--console-address", self.console_address)
        self.console = console_url(greeting)
        type(self).root = Credentials(self.store.url, *ROOT.values())
        return greeting

    def restore(self):
        self.store.stop()
        output = self.store.call("ballast", "restore", "--force", "backup", "disk1")
        self.start()
        return output

    def test_sessions_end_with_each_restore_and_the_keys_are_named(self):
        self.admin("CreateKey", id="revoked")
        first = self.begin_sessions()
        self.store.call("ballast", "backup", "backup")
        self.admin("RemoveKey", id="revoked")
        output = self.restore()
        self.assertEqual(first(), ENDED)
        self.assertRegex(output, r"2 access keys:\n  revoked\n  root\n.* work again")
        report = json.loads(self.store.call("ballast", "--json", "restore", "--dry-run", "backup"))
        self.assertEqual(report["access_keys"], ["revoked", "root"])

        second = self.begin_sessions()
        self.store.call("ballast", "backup", "backup")
        self.restore()
        self.assertEqual((first(), second()), (ENDED, ENDED))

        third = self.begin_sessions()
        self.store.call("ballast", "hold", "--accept-status", "24", "--", "rsync", "-a", "disk1/", "copy")
        self.store.stop()
        self.assertNotIn("work again", self.start())
        self.assertEqual(third(), [200] * 3)
        self.store.stop()
        shutil.rmtree(self.scratch / "disk1")
        (self.scratch / "copy").rename(self.scratch / "disk1")
        self.assertIn("work again", self.start())
        self.assertEqual(third(), ENDED)
        self.begin_sessions()

    def copy_disk(self):
        self.store.stop()
        shutil.rmtree(self.scratch / "stopped", ignore_errors=True)
        self.store.call("cp", "-a", "disk1", "stopped")
        self.assertNotIn("have ended", self.start())

    def put_copy_back(self, *flags, host_record):
        self.store.stop()
        self.store.call("rsync", "-aI", "--delete", *flags, "stopped/", "disk1")
        if not host_record:
            shutil.rmtree(self.scratch / ".local/state/ballast")

    def test_a_plain_copy_ends_them_although_its_first_start_dies(self):
        sessions = self.begin_sessions()
        self.copy_disk()
        self.put_copy_back("--inplace", host_record=False)
        self.store.call("ballastd", "disk1", status=-9, BALLAST_TEST_CRASH_AT="connected")
        greeting = self.start()
        self.assertEqual(sessions(), ENDED)
        self.assertRegex(greeting, "ballast secure --rotate'\n.*have ended")
        self.store.stop()
        self.assertNotIn("have ended", self.start())

    @full_only
    def test_the_host_record_reveals_a_snapshot_although_its_first_start_dies(self):
        sessions = self.begin_sessions()
        self.copy_disk()
        self.put_copy_back("--exclude=origin", host_record=True)  # a snapshot keeps the identity of files
        self.store.call("ballastd", "disk1", status=-9, BALLAST_TEST_CRASH_AT="connected")
        self.start()
        self.assertEqual(sessions(), ENDED)

    def test_one_command_ends_them_and_keeps_the_keys(self):
        sessions = self.begin_sessions()
        self.store.call("ballast", "key", "end-sessions")
        eventually("the sessions end", lambda: sessions() == ENDED)
        self.begin_sessions()


if __name__ == "__main__":
    unittest.main(verbosity=2)
