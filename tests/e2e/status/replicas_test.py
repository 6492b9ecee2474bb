# SPDX-License-Identifier: Apache-2.0
"""Objects follow the store's number of copies unless they have their own."""

import json
import os
import unittest

from chunk_replicas import replicas
from cluster_case import poll_until
from status_case import SECONDS, StatusCase

DATA = os.urandom(20_000)


class ReplicasTest(StatusCase):

    def wanted(self, prefix):
        objects = map(json.loads, self.ballast("ls", prefix, "--json").splitlines())
        return {one["key"].removeprefix(prefix): one["wanted_replicas"] for one in objects if not one["inline"]}

    def test_existing_objects_follow_the_setting_up_and_down(self):
        s3 = self.serve("d1")
        s3.create_bucket(Bucket="files")
        for key in ("plain", "tagged"):
            s3.put_object(Bucket="files", Key=key, Body=DATA)
        s3.put_object_tagging(Bucket="files", Key="tagged", Tagging={"TagSet": [{"Key": "a", "Value": "b"}]})
        upload = {"Bucket": "files", "Key": "multipart"}
        upload["UploadId"] = s3.create_multipart_upload(**upload)["UploadId"]
        part = {"PartNumber": 1, "ETag": s3.upload_part(**upload, PartNumber=1, Body=DATA)["ETag"]}
        (self.scratch / "data").write_bytes(DATA)
        self.ballast("put", "data", "files/own", "--replicas", "1")
        self.await_redundancy(  # the uploaded part counts too
            summary="does not survive the loss of a disk; 4 objects have one copy; the metadata has one copy")
        self.stop()

        s3 = self.serve("--replicas", "2", "d1", "d2")
        s3.complete_multipart_upload(**upload, MultipartUpload={"Parts": [part]})
        self.await_redundancy(degraded=False, objects_with_one_copy=1)
        self.assertEqual(self.wanted("files/"), {"plain": 2, "tagged": 2, "multipart": 2, "own": 1})
        self.assertEqual(len(replicas(self.scratch / "d2/chunkserver")), 3)

        self.ballast("replicas", "files/own", "2")
        self.ballast("settings", "--default-replicas", "1")
        poll_until(lambda: self.wanted("files/") == {"plain": 1, "tagged": 1, "multipart": 1, "own": 2},
                   SECONDS, "the lower setting")

    def test_replicas_takes_a_prefix_and_returns_objects_to_the_setting(self):
        self.serve("d1")
        (self.scratch / "many").mkdir()
        for number in range(260):  # more than one page
            (self.scratch / "many" / str(number)).write_bytes(DATA)
        (self.scratch / "many/small").write_bytes(b"inline")
        self.ballast("put", "-r", "many", "a", "--no-bucket")
        self.ballast("put", "many/0", "ab")

        self.assertEqual(self.query("replicas", "a/", "2"),
                         {"prefix": "a/", "wanted_replicas": 2, "objects": 260, "inline_objects": 1})
        self.assertEqual(set(self.wanted("a/").values()), {2})
        self.assertEqual(self.query("stat", "ab")["wanted_replicas"], 1)
        self.await_redundancy(degraded=True, objects_below_wanted=260)
        self.assertIn("no such object", self.ballast("replicas", "a", "3", status=1))
        self.assertIn("no such object", self.ballast("replicas", "b/", "3", status=1))
        self.assertIn("or default", self.ballast("replicas", "a/", "0", status=2))

        self.assertIn("261 objects set to the store's setting", self.ballast("replicas", "--prefix", "a", "default"))
        self.assertTrue(self.query("explain", "a/7")["object"]["follows_default_replicas"])
        self.await_redundancy(degraded=False)


if __name__ == "__main__":
    unittest.main()
