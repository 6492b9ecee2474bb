# SPDX-License-Identifier: Apache-2.0
"""A restore does not bring back a certificate authority that a rotation has retired."""

import shutil
import unittest

from admin_case import AdminCase
from cluster_case import CALL_SECONDS, full_only
from polling import poll_until

REPLACED = "has a new certificate authority"


class AuthorityTest(AdminCase):

    def setUp(self):
        super().setUp()
        self.security = self.scratch / "disk1/security"
        self.environment.update(BALLASTD_ACCESS_KEY="root", BALLASTD_SECRET_KEY="root-secret")
        self.start_store()
        self.s3("root", "root-secret").create_bucket(Bucket="files")
        self.s3("root", "root-secret").put_object(Bucket="files", Key="a", Body=b"a", ServerSideEncryption="AES256")
        self.call("ballast", "secure", "--out", "old")
        self.assertTrue(self.is_admitted("old"))
        self.call("ballast", "backup", "backup")

    def is_admitted(self, credentials):
        """The client trusts the store, so only the store can refuse."""
        trusting = shutil.copytree(self.scratch / credentials, self.scratch / "trusting", dirs_exist_ok=True)
        shutil.copy(self.security / "ca.pem", trusting)
        return self.grpc("trusting").admin("ListKeys").code == "OK"

    def restore(self, *flags, status=0):
        return self.call("ballast", "restore", "--force", *flags, "backup", "disk1", status=status)

    def assert_only_new_credentials_work(self):
        self.start_store("--degraded")
        poll_until((self.security / "cert.pem").exists, CALL_SECONDS, "the node has enrolled")
        self.call("ballast", "credentials", "--role", "administrator", "--out", "new")
        poll_until(lambda: self.is_admitted("new"), CALL_SECONDS, "new credentials work")
        self.assertFalse(self.is_admitted("old"))
        self.assertEqual(self.s3("root", "root-secret").get_object(Bucket="files", Key="a")["Body"].read(), b"a")

    def test_credentials_that_a_rotation_has_cut_off_stay_out_even_if_the_restore_is_repeated(self):
        self.call("ballast", "secure", "--rotate", "--force")
        self.stop()
        reports = self.restore("--dry-run"), self.restore(), self.restore()
        self.assert_only_new_credentials_work()
        self.assertIn("clients will need new credentials", reports[0])
        self.assertIn(REPLACED, reports[2])

    @full_only
    def test_without_a_rotation_credentials_keep_working(self):
        self.stop()
        self.assertNotIn(REPLACED, self.restore())
        self.start_store()
        self.assertTrue(self.is_admitted("old"))

    @full_only
    def test_new_disks_need_the_option_or_the_later_sealing_key(self):
        key = (self.security / "sealing.key").read_bytes()
        self.call("ballast", "secure", "--rotate", "--force")
        self.stop()
        lost = (self.scratch / "disk1").rename(self.scratch / "lost")
        self.security.mkdir(parents=True)
        self.assertIn("needs the backup's sealing key", self.restore("--new-authority", status=1))
        (self.security / "sealing.key").write_bytes(key)
        self.assertIn("restore again with --new-authority", self.restore())
        self.assertIn(REPLACED, self.restore("--new-authority"))
        for path in lost.glob("security/sealing-*.key"):
            shutil.copy(path, self.security)
        self.assertIn(REPLACED, self.restore())
        self.assert_only_new_credentials_work()
        self.call("ballast", "credentials", "--role", "administrator", "--out", "old")
        self.assertTrue(self.is_admitted("old"))
        self.call("ballast", "secure", "--rotate", "--force")


if __name__ == "__main__":
    unittest.main(verbosity=2)
