# SPDX-License-Identifier: Apache-2.0
"""What S3 clients and `ballast` read through a view, and what they cannot change."""

import http.client
import os
import random
import unittest
import urllib.request

from cluster_case import CALL_SECONDS, FULL
from store_case import http_status
from views_case import CHUNKED, ViewsCase, moment, refusal, view_at

KEYS = ["a", "b/1", "b/2", "b/c/3", "c é", "d/1"]


class History:
    """The entries of each key, oldest first, with the steps from which and until which each was the newest."""

    def __init__(self):
        self.entries = {key: [] for key in KEYS}

    def add(self, step, key, version, body):
        if self.entries[key]:
            self.entries[key][-1]["until"] = step
        self.entries[key].append({"id": version, "body": body, "from": step, "until": None})

    def remove(self, key, entry):
        self.entries[key].remove(entry)
        if self.entries[key]:
            self.entries[key][-1]["until"] = None

    def newest(self):
        return {key: entries[-1] for key, entries in self.entries.items() if entries}

    def at(self, step):
        return {key: entry for key, entries in self.entries.items() for entry in entries
                if entry["from"] <= step and (entry["until"] is None or step < entry["until"])}


class ReadsTest(ViewsCase):
    FLAGS = ("--domain", "localhost")

    def pages(self, operation, view, **more):
        return list(self.s3.get_paginator(operation).paginate(Bucket=view, **more))

    def assert_shows(self, view, entries, choose):
        shown = {key: entry for key, entry in sorted(entries.items()) if entry["body"] is not None}
        size = choose.choice([2, 1000])
        versions = [(one["Key"], one["VersionId"], one["IsLatest"], one.get("Size"))
                    for page in self.pages("list_object_versions", view, MaxKeys=size)
                    for one in page.get("Versions", []) + page.get("DeleteMarkers", [])]
        self.assertEqual(versions, [(key, entry["id"], True, len(entry["body"])) for key, entry in shown.items()], view)
        pages = self.pages(choose.choice(["list_objects", "list_objects_v2"]), view, MaxKeys=size, Delimiter="/")
        names = [one.get("Key") or one["Prefix"]
                 for page in pages for one in page.get("Contents", []) + page.get("CommonPrefixes", [])]
        self.assertEqual(sorted(names), sorted({"".join(key.partition("/")[:2]) for key in shown}), view)
        self.assertEqual({page["Name"] for page in pages}, {view})
        for key in choose.sample(KEYS, 3):
            if key in shown:
                self.assertTrue(self.read(view, key) == shown[key]["body"], (view, key))
            else:
                self.assertRegex(refusal(self.s3.get_object, Bucket=view, Key=key), "^NoSuchKey", (view, key))

    def test_views_of_a_random_history_equal_a_model(self):
        seed = int(os.environ.get("BALLAST_SEED", random.randrange(1 << 30)))
        print(f"BALLAST_SEED={seed}", flush=True)
        choose = random.Random(seed)
        history, times, snapshots = History(), [moment()], {}
        for step in range(1, 400 if FULL else 60):
            key, draw = choose.choice(KEYS), choose.random()
            if draw < 0.5:
                body = f"{step}".encode() + choose.choice([b"", CHUNKED[:5000]])
                history.add(step, key, self.write(body, key), body)
            elif draw < 0.7:
                history.add(step, key, self.delete(key), None)
            elif draw < 0.88 and history.entries[key]:
                entry = choose.choice(history.entries[key])
                if any(held.get(key) is entry for held in snapshots.values()):
                    self.assertRegex(refusal(self.delete, key=key, VersionId=entry["id"]), "^AccessDenied.*snapshot")
                else:
                    self.delete(key, VersionId=entry["id"])
                    history.remove(key, entry)
            elif draw < 0.97:
                snapshots[f"s{step}"] = history.newest()
                self.snapshot(f"s{step}")
            elif snapshots:
                name = choose.choice(sorted(snapshots))
                self.admin("RemoveSnapshot", bucket=self.bucket, name=name)
                del snapshots[name]
            times.append(moment())
            earlier = choose.randrange(len(times))
            self.assert_shows(view_at(self.bucket, times[earlier]), history.at(earlier), choose)
        for name, entries in snapshots.items():
            self.assert_shows(f"{self.bucket}--snap-{name}", entries, choose)

    def test_every_kind_of_read_gets_the_version_of_that_time(self):
        at = {"Bucket": self.bucket, "Key": "k"}
        upload = self.s3.create_multipart_upload(**at, Metadata={"by": "me"}, Tagging="a=b")["UploadId"]
        bodies = [os.urandom(5 << 20), b"last"]
        parts = [{"PartNumber": number,
                  "ETag": self.s3.upload_part(**at, UploadId=upload, PartNumber=number, Body=body)["ETag"]}
                 for number, body in enumerate(bodies, 1)]
        old = self.s3.complete_multipart_upload(**at, UploadId=upload, MultipartUpload={"Parts": parts})
        view = self.view_of_now()
        new = self.write(b"new", Tagging="c=d")
        unfinished = self.s3.create_multipart_upload(**at)["UploadId"]

        at = {"Bucket": view, "Key": "k"}
        self.assertTrue(self.read(view) == b"".join(bodies))
        self.assertEqual(self.read(view, Range="bytes=-6"), bodies[0][-2:] + b"last")
        self.assertEqual(self.read(view, PartNumber=2, VersionId=old["VersionId"]), b"last")
        self.assertRegex(refusal(self.s3.get_object, **at, VersionId=new), "^NoSuchVersion")
        self.assertRegex(refusal(self.s3.get_object, **at, IfNoneMatch=old["ETag"]), "^304")
        head = self.s3.head_object(**at)
        self.assertEqual((head["ETag"], head["VersionId"], head["Metadata"]),
                         (old["ETag"], old["VersionId"], {"by": "me"}))
        attributes = self.s3.get_object_attributes(**at, ObjectAttributes=["ObjectParts"])
        self.assertEqual(attributes["ObjectParts"]["TotalPartsCount"], 2)
        self.assertEqual(self.s3.get_object_tagging(**at)["TagSet"], [{"Key": "a", "Value": "b"}])
        self.assertTrue(self.s3.get_object_acl(**at)["Grants"])
        self.assertIsNone(self.s3.get_bucket_location(Bucket=view)["LocationConstraint"])
        self.assertEqual(self.s3.get_bucket_versioning(Bucket=view)["Status"], "Enabled")
        headers = self.s3.head_bucket(Bucket=view)["ResponseMetadata"]["HTTPHeaders"]
        self.assertEqual(headers["x-amz-ballast-view-of"], self.bucket)
        self.assertEqual(view_at(self.bucket, int(headers["x-amz-ballast-view-at-ms"])), view)
        self.assertNotIn("Uploads", self.s3.list_multipart_uploads(Bucket=view))
        self.assertRegex(refusal(self.s3.list_parts, **at, UploadId=unfinished), "^NoSuchUpload")

    def test_presigned_urls_virtual_hosts_and_cors(self):
        self.write(b"old")
        view = self.view_of_now()
        self.delete()
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(self.s3.generate_presigned_url("get_object", {"Bucket": view, "Key": "k"})) as response:
            self.assertEqual(response.read(), b"old")
        self.s3.put_bucket_policy(Bucket=self.bucket, Policy=(
            '{"Statement": {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObjectVersion",'
            f'"Resource": "arn:aws:s3:::{self.bucket}/*"}}}}'))
        self.s3.put_bucket_cors(Bucket=self.bucket, CORSConfiguration={
            "CORSRules": [{"AllowedOrigins": ["https://app.example"], "AllowedMethods": ["GET"]}]})
        connection = http.client.HTTPConnection(self.store.url.removeprefix("http://"), timeout=CALL_SECONDS)
        self.addCleanup(connection.close)
        connection.request("GET", "/k", headers={"Host": f"{view}.localhost", "Origin": "https://app.example"})
        response = connection.getresponse()
        self.assertEqual((response.read(), response.getheader("Access-Control-Allow-Origin")),
                         (b"old", "https://app.example"))

    def test_copies_restore_plain_and_encrypted_objects(self):
        customer = {"SSECustomerAlgorithm": "AES256", "SSECustomerKey": "k" * 32}
        kinds = {"plain": {}, "managed": {"ServerSideEncryption": "AES256"}}
        for key, encryption in kinds.items():
            self.write(CHUNKED, key, **encryption)
        view = self.view_of_now()
        for key in kinds:
            self.write(b"new", key)
        self.versioning("Suspended")  # a copy to the same key would otherwise change the object in place
        for key, encryption in kinds.items():
            source, at = {"Bucket": view, "Key": key}, {"Bucket": self.bucket, "Key": key}
            self.assertEqual(self.read(view, key, Range="bytes=70000-70009"), CHUNKED[70000:70010])
            self.s3.copy_object(**at, CopySource=source, **encryption)
            self.assertTrue(self.read(self.bucket, key) == CHUNKED)
            upload = self.s3.create_multipart_upload(**at)["UploadId"]
            part = self.s3.upload_part_copy(**at, UploadId=upload, PartNumber=1, CopySource=source,
                                            CopySourceRange="bytes=1-9")["CopyPartResult"]
            self.s3.complete_multipart_upload(**at, UploadId=upload,
                                              MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": part["ETag"]}]})
            self.assertEqual(self.read(self.bucket, key), CHUNKED[1:10])
        self.versioning("Enabled")
        self.write(CHUNKED, "customer", **customer)
        view = self.view_of_now()
        self.delete("customer")
        self.assertTrue(self.read(view, "customer", **customer) == CHUNKED)

    def test_every_change_is_refused(self):
        version = self.write(b"old")
        before = self.s3.list_object_versions(Bucket=self.bucket)["Versions"]
        upload = self.s3.create_multipart_upload(Bucket=self.bucket, Key="k")["UploadId"]
        unlisted = [self.view_of_now(), self.snapshot("s")]
        for view in unlisted + [self.listed_view()]:
            for call, arguments in (
                (self.s3.put_object, {"Key": "k"}),
                (self.s3.copy_object, {"Key": "k", "CopySource": f"{self.bucket}/k"}),
                (self.s3.delete_object, {"Key": "k"}),
                (self.s3.delete_object, {"Key": "k", "VersionId": version}),
                (self.s3.delete_objects, {"Delete": {"Objects": [{"Key": "k"}]}}),
                (self.s3.delete_object_tagging, {"Key": "k"}),
                (self.s3.put_object_acl, {"Key": "k", "ACL": "public-read"}),
                (self.s3.create_multipart_upload, {"Key": "k"}),
                (self.s3.upload_part, {"Key": "k", "UploadId": upload, "PartNumber": 1}),
                (self.s3.abort_multipart_upload, {"Key": "k", "UploadId": upload}),
                (self.s3.put_bucket_acl, {"ACL": "public-read"}),
                (self.s3.delete_bucket_policy, {}),
                (self.s3.put_bucket_versioning, {"VersioningConfiguration": {"Status": "Suspended"}}),
            ):
                self.assertRegex(refusal(call, Bucket=view, **arguments), f"^AccessDenied.*'{view}' is a read-only")
            form = self.s3.generate_presigned_post(view, "k")["fields"]
            body = "".join(f'--B\r\nContent-Disposition: form-data; name="{name}"\r\n\r\n{value}\r\n'
                           for name, value in {**form, "file": "new"}.items()) + "--B--\r\n"
            connection = http.client.HTTPConnection(self.store.url.removeprefix("http://"), timeout=CALL_SECONDS)
            self.addCleanup(connection.close)
            connection.request("POST", f"/{view}", body, {"Content-Type": "multipart/form-data; boundary=B"})
            self.assertIn(b"read-only view", connection.getresponse().read())
        for view in unlisted:
            self.assertIn("read-only view", refusal(self.s3.delete_bucket, Bucket=view))
        self.assertEqual(self.s3.list_object_versions(Bucket=self.bucket)["Versions"], before)

    def test_names_that_show_nothing_get_a_clear_error(self):
        plain = self.new_bucket(versioned=False)
        for name, error in (
            (view_at(self.bucket, moment() + 3_600_000), "^InvalidBucketName.*future"),
            (view_at(plain, moment()), "^InvalidBucketState.*not versioned"),
            (view_at("missing", moment()), "^NoSuchBucket"),
            (view_at(self.view_of_now(), moment()), "^NoSuchBucket"),
            (f"{self.bucket}--snap-missing", "^NoSuchBucket.*no snapshot 'missing'"),
            (f"{self.bucket}--at-20200230t000000z", "^NoSuchBucket"),
        ):
            self.assertRegex(refusal(self.s3.list_objects_v2, Bucket=name), error, name)
        self.write(b"1")
        self.assertEqual(self.keys(f"{self.bucket}--at-19700101t000000z"), [])
        self.assertEqual(http_status(self.store.url, f"/{self.view_of_now()}/k"), 403)

    def test_a_name_of_any_length_has_views(self):
        self.bucket = self.new_bucket("l" * 63)
        self.write(b"old")
        views = [self.view_of_now(), self.snapshot("s" * 63)]
        self.write(b"new")
        self.assertEqual([self.read(view) for view in views], [b"old"] * 2)

    def test_an_older_bucket_with_the_name_of_a_view_keeps_working(self):
        self.write(b"source")
        name = self.snapshot("taken")
        self.assertRegex(refusal(self.s3.create_bucket, Bucket=name), "^InvalidBucketName.*reserved for views")
        self.new_bucket("look--at-this", versioned=False)
        (self.store.scratch / "record").write_text('{"created_unix_ms": 1}')
        self.ballast("put", "record", f".ballast/s3/buckets/{name}")
        self.s3.put_object(Bucket=name, Key="k", Body=b"own")
        self.assertEqual((self.read(name), self.read(self.bucket)), (b"own", b"source"))

    def test_the_command_reads_views_by_their_s3_url(self):
        self.write(b"old", "d/k")
        views = [self.view_of_now(), self.listed_view()]
        self.write(b"newer", "d/k")
        self.write(b"newer", "later")
        for view in views:
            self.assertEqual(self.ballast("ls", f"s3://{view}"), f"{view}/d/k\n")
            self.assertEqual(self.ballast("get", f"s3://{view}/d/k", "-"), "old")
        self.assertEqual(self.json("stat", f"s3://{view}/d/k")["size_bytes"], 3)
        self.ballast("get", "-r", f"s3://{view}", view)
        self.assertEqual([path.read_text() for path in (self.store.scratch / view).rglob("*") if path.is_file()],
                         ["old"])
        self.assertIn("read-only view", self.ballast("rm", f"s3://{view}/d/k", status=1))
        self.assertEqual(self.read(self.bucket, "d/k"), b"newer")


if __name__ == "__main__":
    unittest.main()
