# SPDX-License-Identifier: Apache-2.0
"""What each kind of change does at a second Ballast."""

import datetime
import os
import unittest
import urllib.request

from any_destination import Changes
from cluster_case import poll_until
from replication_case import PART, ReplicationCase, moment_between, put_in_parts
from s3_errors import error_code


class ChangesTest(Changes, ReplicationCase):
    SOURCE_FLAGS = ("--lifecycle-interval", "1s")

    def test_objects_of_every_origin_are_replicated(self):  # rustfs#5753
        self.begin()
        self.put("rewound", b"first", ChecksumAlgorithm="SHA256")
        self.s3.copy_object(**self.at("copied"), CopySource=self.at("rewound"))
        moment = moment_between()
        self.put("rewound", b"second")
        self.source.run("rewind", self.bucket, "--to", self.time_text(moment))
        form = self.s3.generate_presigned_post(self.bucket, "form")
        body = "".join(f'--x\r\nContent-Disposition: form-data; name="{name}"\r\n\r\n{value}\r\n'
                       for name, value in {**form["fields"], "file": "posted"}.items()) + "--x--\r\n"
        urllib.request.build_opener(urllib.request.ProxyHandler({})).open(urllib.request.Request(
            form["url"], body.encode(), {"Content-Type": "multipart/form-data; boundary=x"})).close()
        (self.source.directory / "file").write_bytes(os.urandom(100_000))
        self.source.run("put", "file", f"{self.bucket}/grpc")
        self.wait()
        self.assertEqual(self.copy.bodies(self.bucket), self.source.bodies(self.bucket))
        self.assertEqual(self.copy.listing(self.bucket), ["copied", "form", "grpc", "rewound"])
        first = [store.s3.head_object(**self.at("rewound", store.entries(self.bucket)["rewound"][0][0]),
                                      ChecksumMode="ENABLED") for store in (self.source, self.copy)]
        self.assertEqual(first[1]["ChecksumSHA256"], first[0]["ChecksumSHA256"])
        self.assertEqual([head["ReplicationStatus"] for head in first], ["COMPLETED", "REPLICA"])

    def test_imported_objects_are_replicated(self):  # rustfs#5753
        target = f"{self.bucket}-copy"
        self.create()
        self.copy.create_bucket(target)
        self.source.run("replicate", "add", self.bucket, f"{self.bucket}/{target}")
        self.copy.s3.put_object(**self.at("key"), Body=b"imported")
        self.source.call("ballast", "import", self.copy.url, self.bucket, BALLAST_DESTINATION=self.source.url,
                         BALLAST_SOURCE_KEY=self.copy.keys[0], BALLAST_SOURCE_SECRET=self.copy.keys[1])
        self.wait()
        self.assertEqual(self.copy.bodies(target), {"key": b"imported"})

    def test_lifecycle_waits_for_delivery_and_is_not_sent(self):  # minio#18175
        self.begin("--permanent-deletes", versioned=False)
        with self.held(lambda exchange: exchange.key == "a-waiting") as await_write:
            self.put("a-waiting", b"data")
            await_write()
            self.put("b-delivered", b"data")
            self.s3.put_bucket_lifecycle_configuration(Bucket=self.bucket, LifecycleConfiguration={"Rules": [
                {"Status": "Enabled", "Filter": {}, "Expiration": {"Date": datetime.datetime(2020, 1, 1)}}]})
            poll_until(lambda: "b-delivered" not in self.source.listing(self.bucket), 30, "an object expires")
            self.assertEqual(self.source.listing(self.bucket), ["a-waiting"])
        poll_until(lambda: not self.source.listing(self.bucket), 30, "the other expires")
        self.wait()
        self.assertEqual(self.copy.bodies(self.bucket), {"a-waiting": b"data", "b-delivered": b"data"})

    def test_sse_s3_needs_consent_over_http_and_arrives_encrypted(self):  # minio#13171
        self.begin()
        self.put("small", ServerSideEncryption="AES256")
        put_in_parts(self.s3, self.bucket, "parts", [os.urandom(PART), b"end"], ServerSideEncryption="AES256")
        self.assertIn("plain", self.failures(2)["small"])
        self.assertEqual(self.copy.listing(self.bucket), [])
        self.source.run("destination", "set", self.bucket, "--allow-plaintext")
        self.wait()
        self.assertTrue(self.copy.bodies(self.bucket) == self.source.bodies(self.bucket))
        last = self.copy.s3.get_object(**self.at("parts"), PartNumber=2)
        self.assertEqual((last["Body"].read(), last["ServerSideEncryption"]), (b"end", "AES256"))

    def test_a_refused_object_holds_back_only_the_time(self):  # seaweedfs#5795
        self.begin()
        self.wait()
        version = self.put("sealed", ServerSideEncryption="AES256")
        written = moment_between()
        self.put("other", b"data")
        self.assertIn("plain HTTP", self.failures()["sealed"])
        self.assertLess(self.progress()["complete_unix_ms"], written)
        self.assertEqual(self.copy.bodies(self.bucket), {"other": b"data"})
        self.delete("sealed", version)
        self.assert_copied()

    def test_a_bucket_is_deleted_once_nothing_is_pending_and_the_copy_stays(self):  # minio#12402
        self.source.create_bucket(self.bucket, versioned=False)
        self.copy.create_bucket(self.bucket)
        self.replicate()
        self.put("key")
        self.wait()
        with self.held() as await_write:
            self.delete("key")
            await_write()
            self.assertEqual(error_code(self.s3.delete_bucket, Bucket=self.bucket), "InvalidBucketState")
        self.wait()
        self.s3.delete_bucket(Bucket=self.bucket)
        self.assertEqual(len(self.copy.entries(self.bucket)["key"]), 2)

    def test_nothing_is_sent_after_the_rule_is_removed(self):  # minio#20080, minio#12402
        self.begin("--permanent-deletes", versioned=False)
        self.put("key", b"data")
        self.wait()
        self.source.run("replicate", "remove", self.bucket)
        self.delete("key")
        self.s3.delete_bucket(Bucket=self.bucket)
        # Nor does an empty bucket of the same name erase anything.
        self.source.create_bucket(self.bucket, versioned=False)
        self.replicate("--permanent-deletes")
        self.put("later", b"data")
        self.wait()
        self.source.run("replicate", "verify", self.bucket, "--repair")
        self.wait()
        self.assertEqual(self.copy.bodies(self.bucket), {"key": b"data", "later": b"data"})

    def test_rewinding_the_copy_gives_the_state_of_the_source(self):
        self.begin()
        with self.held():
            for key in ("changed", "deleted", "gone before", "same"):
                self.put(key)
            self.delete("gone before")
            state, moment = self.source.bodies(self.bucket), moment_between()
            for key in ("changed", "gone before", "new"):
                self.put(key)
            self.delete("deleted")
        self.assert_copied()
        self.copy.run("rewind", self.bucket, "--to", self.time_text(moment))
        self.assertEqual(self.copy.bodies(self.bucket), state)

    @staticmethod
    def time_text(unix_ms):
        return f"{datetime.datetime.fromtimestamp(unix_ms // 1000, datetime.timezone.utc):%FT%T}.{unix_ms % 1000:03}Z"


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
