# SPDX-License-Identifier: Apache-2.0
"""The S3 test of ./dev check: a new ballastd stores files, and has them after a restart."""

import unittest

from store_case import BALLASTD, FILES, StoreCase


class SmokeTest(StoreCase):

    def test_files_survive_a_restart(self):
        self.start(BALLASTD, "disk1", "disk2")
        keys = self.exported["ACCESS_KEY_ID"], self.exported["SECRET_ACCESS_KEY"]
        self.store_files(self.s3())
        self.stop()
        self.start(BALLASTD, "disk1", "disk2")
        s3 = self.s3(*keys)
        self.assert_files(s3)
        s3.delete_object(Bucket="files", Key="large")
        listed = [entry["Key"] for entry in s3.list_objects_v2(Bucket="files")["Contents"]]
        self.assertEqual(listed, sorted(FILES.keys() - {"large"}))
        self.call("ballast", "fsck")


if __name__ == "__main__":
    unittest.main()
