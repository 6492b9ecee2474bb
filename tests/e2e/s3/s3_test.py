# SPDX-License-Identifier: Apache-2.0
"""What boto3 gets from the S3 endpoint of a cluster; other programs are in s3_clients_test.py."""

import base64
import io
import json
import os
import re
import socket
import ssl
import subprocess
import threading
import unittest
import urllib.error
import urllib.request
from unittest import mock

import boto3
from botocore.auth import S3SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.config import Config
from botocore.credentials import Credentials
from botocore.exceptions import ClientError

from cluster_case import BINARIES, poll_until
from member_table import IMPLEMENTED
from s3_case import S3Case


class RequestsTest(S3Case):
    SERVERS = 3

    def send(self, method, path, body, headers=None):
        """What boto3 would not send, and without its repeats. Returns the answer's body."""
        request = AWSRequest(method, f"{self.s3['endpoint_url']}/{path}", data=body, headers=headers)
        S3SigV4Auth(Credentials(self.s3["access_key"], self.s3["secret_key"]), "s3",
                    "us-east-1").add_auth(request)
        with urllib.request.urlopen(urllib.request.Request(
                request.url, request.data, dict(request.headers), method=method)) as answer:
            return answer.read()

    def test_objects_come_back_with_all_that_was_said_of_them(self):
        self.client.create_bucket(Bucket="facts")
        put = self.client.put_object(Bucket="facts", Key="dir/ü +~*", Body=b"hello",
                                     ContentType="text/plain", CacheControl="no-store",
                                     Metadata={"mtime": "12.5"}, Tagging="a=1&b=2")
        got = self.client.get_object(Bucket="facts", Key="dir/ü +~*")
        self.assertEqual(got["Body"].read(), b"hello")
        self.assertEqual(got["ETag"], put["ETag"])
        self.assertEqual((got["ContentType"], got["CacheControl"], got["Metadata"], got["TagCount"]),
                         ("text/plain", "no-store", {"mtime": "12.5"}, 2))
        # The same object to the other tools.
        self.assertEqual(self.get("facts/dir/ü +~*"), b"hello")
        self.put("facts/from-here", b"put by ballast")
        got = self.client.get_object(Bucket="facts", Key="from-here")
        self.assertEqual(got["Body"].read(), b"put by ballast")

    def test_uploads_in_parts_become_one_object(self):
        self.client.create_bucket(Bucket="parts")
        data = self.random_bytes(20 << 20, 1)
        self.client.upload_fileobj(io.BytesIO(data), "parts", "large")
        got = io.BytesIO()
        self.client.download_fileobj("parts", "large", got)
        self.assert_same(got.getvalue(), data)
        self.client.copy({"Bucket": "parts", "Key": "large"}, "parts", "copy")
        part = self.client.get_object(Bucket="parts", Key="copy", Range="bytes=9999999-10000098")
        self.assertEqual(part["ContentRange"], f"bytes 9999999-10000098/{len(data)}")
        self.assert_same(part["Body"].read(), data[9999999:10000099])

        upload = self.client.create_multipart_upload(Bucket="parts", Key="odd")["UploadId"]
        etags = {}
        for number, body in ((3, b"c"), (1, b"first"), (2, b"b"), (1, b"a")):  # 1 is replaced
            etags[number] = self.client.upload_part(Bucket="parts", Key="odd", UploadId=upload,
                                                    PartNumber=number, Body=body)["ETag"]
        listed = self.client.list_parts(Bucket="parts", Key="odd", UploadId=upload)["Parts"]
        self.assertEqual([(one["PartNumber"], one["ETag"]) for one in listed], sorted(etags.items()))
        self.assert_refused("InvalidPart", self.client.complete_multipart_upload, Bucket="parts",
                            Key="odd", UploadId=upload,
                            MultipartUpload={"Parts": [{"PartNumber": 1, "ETag": '"other"'}]})
        self.client.complete_multipart_upload(
            Bucket="parts", Key="odd", UploadId=upload,
            MultipartUpload={"Parts": [{"PartNumber": n, "ETag": etags[n]} for n in (1, 3)]})
        self.assertEqual(self.client.get_object(Bucket="parts", Key="odd")["Body"].read(), b"ac")
        last = self.client.get_object(Bucket="parts", Key="odd", PartNumber=2)  # by its place, not by its old number
        self.assertEqual((last["Body"].read(), last["PartsCount"], last["ContentRange"]), (b"c", 2, "bytes 1-1/2"))
        self.assertEqual(self.client.head_object(Bucket="parts", Key="odd", PartNumber=1)["ContentLength"], 1)
        self.assert_refused("InvalidPartNumber", self.client.get_object, Bucket="parts", Key="odd", PartNumber=3)
        self.assert_refused("NoSuchUpload", self.client.list_parts, Bucket="parts", Key="odd",
                            UploadId=upload)
        # An answer that was lost is asked for again.
        again = self.client.complete_multipart_upload(
            Bucket="parts", Key="odd", UploadId=upload,
            MultipartUpload={"Parts": [{"PartNumber": n, "ETag": etags[n]} for n in (1, 3)]})
        self.assertEqual(again["ETag"], self.client.head_object(Bucket="parts", Key="odd")["ETag"])

    def test_copies_do_not_pass_through_the_endpoint(self):
        def bytes_read():  # from files, as it reads the chunks of servers on its machine
            with open(f"/proc/{self.cluster.pid('s3gateway')}/io", encoding="ascii") as counts:
                return int(counts.readline().split()[1])

        self.client.create_bucket(Bucket="copies")
        body = os.urandom((9 << 20) + 5)
        self.client.put_object(Bucket="copies", Key="a", Body=body)
        before = bytes_read()
        self.client.copy_object(Bucket="copies", Key="b", CopySource="copies/a")
        upload = {"Bucket": "copies", "Key": "b"}
        upload["UploadId"] = self.client.create_multipart_upload(**upload)["UploadId"]
        self.assert_refused("InvalidRange", self.client.upload_part_copy, **upload, PartNumber=1,
                            CopySource="copies/b", CopySourceRange=f"bytes=0-{len(body)}")
        part = self.client.upload_part_copy(**upload, PartNumber=1, CopySource="copies/b",
                                            CopySourceRange="bytes=7-8999999")["CopyPartResult"]
        self.client.complete_multipart_upload(**upload, MultipartUpload={
            "Parts": [{"PartNumber": 1, "ETag": part["ETag"]}]})
        self.assertLess(bytes_read() - before, 1 << 20)
        self.assertTrue(self.client.get_object(Bucket="copies", Key="b")["Body"].read() == body[7:9000000])
        self.assertGreater(bytes_read() - before, 1 << 20, "this is no way to see what passes")

    def test_copies_of_what_is_being_replaced_end(self):
        self.client.create_bucket(Bucket="copies")
        stop = threading.Event()

        def overwrite():
            client = self.connect(self.s3["access_key"], self.s3["secret_key"])
            # Nothing replaced has a grace here, so a copy needs a moment without: on a busy machine, the end.
            for _ in range(100):
                if stop.is_set():
                    return
                client.put_object(Bucket="copies", Key="o", Body=b"short")
                client.put_object(Bucket="copies", Key="o", Body=b"long" * 300_000)
        self.client.put_object(Bucket="copies", Key="o", Body=b"short")
        upload = {"Bucket": "copies", "Key": "parts"}
        upload["UploadId"] = self.client.create_multipart_upload(**upload)["UploadId"]
        writer = threading.Thread(target=overwrite)
        writer.start()
        try:
            for number in range(30):
                self.client.copy_object(Bucket="copies", Key=f"c{number}", CopySource="copies/o")
                length = self.client.head_object(Bucket="copies", Key=f"c{number}")["ContentLength"]
                self.assertIn(length, (5, 1_200_000))
                self.client.upload_part_copy(**upload, PartNumber=number + 1, CopySource="copies/o")
            for part in self.client.list_parts(**upload)["Parts"]:
                self.assertIn(part["Size"], (5, 1_200_000))
        finally:
            stop.set()
            writer.join()

    def test_lists_have_folders_and_pages(self):
        self.client.create_bucket(Bucket="lists")
        keys = [f"{folder}/{number:02}" for folder in "abc" for number in range(10)] + ["z"]
        for key in keys:
            self.client.put_object(Bucket="lists", Key=key, Body=b"")
        for call in ("list_objects", "list_objects_v2"):
            pages = self.client.get_paginator(call).paginate(
                Bucket="lists", PaginationConfig={"PageSize": 7})
            self.assertEqual([one["Key"] for page in pages for one in page["Contents"]], keys)
            pages = self.client.get_paginator(call).paginate(
                Bucket="lists", Delimiter="/", PaginationConfig={"PageSize": 2})
            found = [one.get("Prefix", one.get("Key")) for page in pages
                     for one in page.get("CommonPrefixes", []) + page.get("Contents", [])]
            self.assertEqual(found, ["a/", "b/", "c/", "z"])
            for most in (30, 31):
                self.assertEqual(getattr(self.client, call)(Bucket="lists", MaxKeys=most)["IsTruncated"], most < 31)
        self.assert_refused("BucketNotEmpty", self.client.delete_bucket, Bucket="lists")
        removed = self.client.delete_objects(
            Bucket="lists", Delete={"Objects": [{"Key": key} for key in keys + ["never-there"]]})
        self.assertEqual(len(removed["Deleted"]), len(keys) + 1)
        self.client.delete_bucket(Bucket="lists")
        self.assert_refused("NoSuchBucket", self.client.list_objects_v2, Bucket="lists")

    def test_keys_say_who_may_do_what(self):
        for bucket in ("mine", "theirs"):
            self.client.create_bucket(Bucket=bucket)
            self.client.put_object(Bucket=bucket, Key="k", Body=b"v")

        def new_key(*flags):
            made = self.cluster.ballast("key", "create", "--json", *flags).stdout
            key = json.loads(made)
            return self.connect(key["id"], key["secret"])
        reader = new_key("--read-only")
        self.assertEqual(reader.get_object(Bucket="mine", Key="k")["Body"].read(), b"v")
        self.assert_refused("AccessDenied", reader.put_object, Bucket="mine", Key="k", Body=b"")
        owner = new_key("--bucket", "mine")
        self.assertEqual([one["Name"] for one in owner.list_buckets()["Buckets"]], ["mine"])
        owner.put_object(Bucket="mine", Key="k", Body=b"w")
        self.assert_refused("AccessDenied", owner.get_object, Bucket="theirs", Key="k")
        self.assert_refused("AccessDenied", owner.copy_object, Bucket="mine", Key="stolen",
                            CopySource="theirs/k")
        self.assert_refused("SignatureDoesNotMatch",
                            self.connect(self.s3["access_key"], "wrong-secret").list_buckets)
        self.assert_refused("InvalidAccessKeyId", self.connect("NOBODY", "secret-key").list_buckets)

        url = self.client.generate_presigned_url("get_object", {"Bucket": "mine", "Key": "k"})
        with urllib.request.urlopen(url) as answer:
            self.assertEqual(answer.read(), b"w")
        url = self.client.generate_presigned_url("create_bucket", {"Bucket": "by-url"})
        urllib.request.urlopen(urllib.request.Request(url, method="PUT")).close()
        self.client.head_bucket(Bucket="by-url")
        plain = f"{self.s3['endpoint_url']}/mine/k"
        with self.assertRaises(urllib.error.HTTPError):
            urllib.request.urlopen(plain)
        self.client.put_bucket_acl(Bucket="mine", ACL="public-read")
        with urllib.request.urlopen(plain) as answer:
            self.assertEqual(answer.read(), b"w")
        bucket = f"{self.s3['endpoint_url']}/mine"
        for settings in (f"{bucket}?acl", f"{bucket}?cors", f"{bucket}?lifecycle",
                         f"{bucket}?tagging", f"{bucket}?uploads", f"{plain}?tagging"):
            with self.assertRaises(urllib.error.HTTPError) as refused:
                urllib.request.urlopen(settings)
            self.assertEqual(refused.exception.code, 403, settings)

    def test_an_empty_object_holds_up_no_connection(self):
        client = self.connect(self.s3["access_key"], self.s3["secret_key"], read_timeout=20, retries={"max_attempts": 0})
        client.create_bucket(Bucket="empty")
        for body in (b"", b"full", b"", b"full"):
            client.put_object(Bucket="empty", Key="k", Body=body)
            self.assertEqual(client.get_object(Bucket="empty", Key="k")["Body"].read(), body)

    def test_answers_have_what_clients_look_for(self):
        self.client.create_bucket(Bucket="answers")
        etag = self.client.put_object(Bucket="answers", Key="dir/k", Body=b"value", ContentType="text/plain",
                                      Tagging="a=1")["ETag"]
        got = self.client.get_object(Bucket="answers", Key="dir/k", ResponseContentType="image/png")
        self.assertEqual(got["ContentType"], "image/png")
        for extra, code, header, value in (({"IfNoneMatch": etag}, "304", "etag", etag),
                                           ({"Range": "bytes=9-"}, "InvalidRange", "content-range", "bytes */5")):
            with self.assertRaises(ClientError) as refused:
                self.client.get_object(Bucket="answers", Key="dir/k", **extra)
            self.assertEqual(refused.exception.response["Error"]["Code"], code)
            self.assertEqual(refused.exception.response["ResponseMetadata"]["HTTPHeaders"][header], value)
        versions = self.client.list_object_versions(Bucket="answers")["Versions"]
        self.assertEqual([(one["Key"], one["VersionId"], one["IsLatest"]) for one in versions], [("dir/k", "null", True)])
        self.client.put_object_tagging(Bucket="answers", Key="dir/k", Tagging={"TagSet": [{"Key": "b", "Value": "ü"}]})
        self.assertEqual(self.client.get_object_tagging(Bucket="answers", Key="dir/k")["TagSet"], [{"Key": "b", "Value": "ü"}])
        self.client.delete_object_tagging(Bucket="answers", Key="dir/k")
        self.assertEqual(self.client.get_object_tagging(Bucket="answers", Key="dir/k")["TagSet"], [])
        self.assert_refused("NoSuchKey", self.client.get_object_acl, Bucket="answers", Key="never-there")

        upload = {"Bucket": "answers", "Key": "ü", "UploadId": self.client.create_multipart_upload(
            Bucket="answers", Key="ü")["UploadId"]}
        copied = self.client.upload_part_copy(**upload, PartNumber=1, CopySource="answers/dir/k")["CopyPartResult"]
        self.assertGreater(copied["LastModified"].year, 2000)
        self.client.upload_part(**upload, PartNumber=2, Body=b"more", ChecksumAlgorithm="SHA256")
        listed = self.client.list_multipart_uploads(Bucket="answers")["Uploads"]
        self.assertEqual([(one["Key"], one["UploadId"]) for one in listed], [("ü", upload["UploadId"])])
        wrong = base64.b64encode(bytes(32)).decode()
        self.assert_refused("InvalidPart", self.client.complete_multipart_upload, **upload, MultipartUpload={
            "Parts": [{"PartNumber": 2, "ChecksumSHA256": wrong}]})
        self.client.abort_multipart_upload(**upload)
        self.assertNotIn("Uploads", self.client.list_multipart_uploads(Bucket="answers"))

    def test_browsers_may_send_forms_and_ask_from_other_sites(self):
        self.client.create_bucket(Bucket="browsers")
        self.client.put_bucket_cors(Bucket="browsers", CORSConfiguration={"CORSRules": [
            {"AllowedOrigins": ["https://a.example"], "AllowedMethods": ["GET"]}]})
        url = f"{self.s3['endpoint_url']}/browsers"
        for origin, status in (("https://a.example", 200), ("https://b.example", 403)):
            asked = urllib.request.Request(f"{url}/k", method="OPTIONS", headers={
                "Origin": origin, "Access-Control-Request-Method": "GET"})
            try:
                with urllib.request.urlopen(asked) as answer:
                    self.assertEqual(answer.headers["Access-Control-Allow-Origin"], origin)
                    self.assertEqual(status, 200)
            except urllib.error.HTTPError as refused:
                self.assertEqual(refused.code, status)

        def post(asked):
            form = self.client.generate_presigned_post("browsers", "from/${filename}", Fields=dict(asked),
                                                       Conditions=[asked])
            fields = "".join(f'--B\r\nContent-Disposition: form-data; name="{name}"\r\n\r\n{value}\r\n'
                             for name, value in form["fields"].items())
            file = '--B\r\nContent-Disposition: form-data; name="file"; filename="f.txt"\r\n\r\nhello\r\n--B--\r\n'
            urllib.request.urlopen(urllib.request.Request(url, (fields + file).encode(), {
                "Content-Type": "multipart/form-data; boundary=B"})).close()

        post({"Cache-Control": "no-store"})
        with self.assertRaisesRegex(urllib.error.HTTPError, "501"):
            post({"x-amz-server-side-encryption": "aws:kms"})
        got = self.client.get_object(Bucket="browsers", Key="from/f.txt")
        self.assertEqual((got["Body"].read(), got["CacheControl"]), (b"hello", "no-store"))

    def test_odd_texts_of_a_bucket_end_no_endpoint(self):
        self.client.create_bucket(Bucket="odd")

        def put_cors(text):
            self.send("PUT", "odd?cors", b"<CORSConfiguration><CORSRule><ID>%s</ID><AllowedOrigin>*</AllowedOrigin>"
                      b"<AllowedMethod>GET</AllowedMethod></CORSRule></CORSConfiguration>" % text)

        put_cors("ü".encode())
        for text in (b"\xff\xfe", b"x" * (3 << 19)):  # neither could be read again
            with self.assertRaises(urllib.error.HTTPError) as refused:
                put_cors(text)
            self.assertEqual(refused.exception.code, 400)
        self.client.put_object(Bucket="odd", Key="k", Body=b"")
        # A record that is none, as any program may write it that reaches the masters.
        self.put(".ballast/s3/buckets/damaged", b'{"created_unix_ms": "yesterday"}')
        with self.assertRaises(urllib.error.HTTPError) as refused:
            self.send("PUT", "damaged/k", b"")
        self.assertEqual(refused.exception.code, 500)
        self.assertIn("odd", [one["Name"] for one in self.client.list_buckets()["Buckets"]])


class DocumentTest(S3Case):
    SERVERS = 3

    def test_only_the_implemented_operations_are_answered(self):
        """Every operation that boto3 knows, with the least that it needs, on a bucket of its own."""
        def least(shape):
            if shape.type_name == "structure":
                names = list(shape.members)[:1] if shape.metadata.get("union") else shape.required_members
                return {name: least(shape.members[name]) for name in names}
            return {"list": [], "integer": 1, "boolean": False}.get(shape.type_name, "k" * shape.metadata.get("min", 1))

        answered = set()
        for method, name in self.client.meta.method_to_api_mapping.items():
            shape = self.client.meta.service_model.operation_model(name).input_shape
            arguments = least(shape) if shape else {}
            if name in ("ListDirectoryBuckets", "WriteGetObjectResponse"):  # only their host names tell them apart
                continue
            bucket = name.lower()
            self.client.create_bucket(Bucket=bucket)
            self.client.put_object(Bucket=bucket, Key="k", Body=b"v")
            real = {"Bucket": bucket, "CopySource": f"{bucket}/k"}
            try:
                getattr(self.client, method)(**{key: real.get(key, value) for key, value in arguments.items()})
            except ClientError as error:
                if error.response["Error"]["Code"] == "NotImplemented":
                    self.assertEqual(self.client.get_object(Bucket=bucket, Key="k")["Body"].read(), b"v", name)
                    continue
            answered.add(name)
        self.assertEqual(answered, IMPLEMENTED | {"RestoreObject"},  # which changes nothing
                         "update member_table.py and docs/s3/README.md")


class SecondEndpointTest(S3Case):
    """Another endpoint before the same cluster: by HTTPS, with buckets as host names, and for old tools."""
    SERVERS = 1
    SETTINGS = {**S3Case.SETTINGS, "default-replicas": 1, "min-replicas": 1}

    def test_https_with_host_names_old_signatures_and_expiry(self):
        self.client.create_bucket(Bucket="logs")
        self.client.put_object(Bucket="logs", Key="old/1", Body=b"gone soon")
        self.client.put_object(Bucket="logs", Key="new/1", Body=b"stays")
        self.client.put_bucket_lifecycle_configuration(Bucket="logs", LifecycleConfiguration={"Rules": [
            {"ID": "old", "Status": "Enabled", "Filter": {"Prefix": "old/"},
             "Expiration": {"Date": "2020-01-01T00:00:00Z"}}]})
        certificate, key, log = (self.scratch / name for name in ("certificate", "key", "log"))
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                        "-keyout", key, "-out", certificate, "-days", "2", "-subj", "/CN=s3.test",
                        "-addext", "subjectAltName=DNS:s3.test,DNS:*.s3.test"], check=True, capture_output=True)
        with open(log, "wb") as output:
            endpoint = subprocess.Popen(
                [BINARIES / "s3gateway", "--cluster", self.cluster.shardctl, "--listen", "127.0.0.1:0",
                 "--tls-certificate", certificate, "--tls-key", key, "--domain", "s3.test", "--allow-v2"],
                stderr=output)
        self.addCleanup(endpoint.wait)
        self.addCleanup(endpoint.kill)
        poll_until(lambda: "s3gateway.serving" in log.read_text(), 10, "it does not serve")
        url = re.search(r"url=(https://s3\.test:\d+)", log.read_text()).group(1)
        look_up = socket.getaddrinfo
        here = mock.patch("socket.getaddrinfo", lambda host, *rest, **more: look_up(
            "127.0.0.1" if str(host).endswith("s3.test") else host, *rest, **more))
        here.start()
        self.addCleanup(here.stop)
        for version in ("s3v4", "s3"):
            for style in ("virtual", "path"):
                with self.subTest(version=version, style=style):
                    client = boto3.client(
                        "s3", endpoint_url=url, region_name="us-east-1", verify=str(certificate),
                        aws_access_key_id=self.s3["access_key"], aws_secret_access_key=self.s3["secret_key"],
                        config=Config(signature_version=version, s3={"addressing_style": style}))
                    client.put_object(Bucket="logs", Key="new/ü 1", Body=b"by " + version.encode())
                    got = client.get_object(Bucket="logs", Key="new/ü 1")
                    self.assertEqual(got["Body"].read(), b"by " + version.encode())
                    link = client.generate_presigned_url("get_object", {"Bucket": "logs", "Key": "new/1"})
                    self.assertEqual("logs.s3.test" in link, style == "virtual")
                    with urllib.request.urlopen(link, context=ssl.create_default_context(cafile=certificate)) as got:
                        self.assertEqual(got.read(), b"stays")

        def keys():
            return [one["Key"] for one in self.client.list_objects_v2(Bucket="logs")["Contents"]]
        poll_until(lambda: "old/1" not in keys(), 10, "nothing expires")
        self.assertEqual(keys(), ["new/1", "new/ü 1"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
