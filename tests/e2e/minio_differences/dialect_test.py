# SPDX-License-Identifier: Apache-2.0
"""Which buckets respond as MinIO does, and what every store accepts."""

import json
import sys
import unittest
import urllib.error
import urllib.request
from pathlib import Path
from xml.etree import ElementTree

import boto3
from botocore.config import Config

from conda_tools import find
from s3_errors import error_code
from store_case import BALLASTD

sys.path.append(str(Path(__file__).parent.parent / "minio_switch"))
from switch_case import ROOT, SwitchCase, root_variables  # noqa: E402

PUBLIC = {"Version": "2012-10-17", "Statement": [
    {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::files/*"}]}
FOUR = ("four1", "four2", "four3", "four4")
RULE = {"AllowedOrigins": ["https://example.com"], "AllowedMethods": ["GET"]}


def keys(s3, bucket="files"):
    return [one["Key"] for one in s3.list_objects_v2(Bucket=bucket).get("Contents", [])]


class DialectTest(SwitchCase):

    def start_plain(self):
        self.output = self.log
        self.start(BALLASTD, "--listen", self.address, "plain")
        return self.s3()

    def start_as_minio(self):
        self.environment.update(root_variables())
        self.run_ballastd(*self.server("data"))
        return self.client()

    def test_a_store_that_replaces_minio_responds_like_it(self):
        s3 = self.start_as_minio()
        s3.create_bucket(Bucket="files")
        self.assertEqual(error_code(s3.create_bucket, Bucket="files"), "BucketAlreadyOwnedByYou")
        s3.put_object(Bucket="files", Key="/docs/a.pdf", Body=b"a")
        self.assertEqual(keys(s3), ["docs/a.pdf"])
        s3.put_bucket_policy(Bucket="files", Policy=json.dumps(PUBLIC))
        self.wait_until(lambda: self.status("/files//docs/a.pdf") == 200, "the policy applies")
        self.assertEqual(self.status("/files/missing"), 404)
        s3.delete_object(Bucket="files", Key="/docs/a.pdf")
        self.assertEqual(keys(s3), [])

    def test_a_stored_key_with_a_leading_slash_stays_reachable(self):
        s3 = self.start_as_minio()
        s3.create_bucket(Bucket="files")
        s3.put_object(Bucket="files", Key="a", Body=b"plain")
        (self.scratch / "file").write_text("slash")
        self.call("ballast", "put", "file", "files//a")
        self.assertEqual(s3.get_object(Bucket="files", Key="/a")["Body"].read(), b"slash")
        s3.delete_object(Bucket="files", Key="/a")
        self.assertEqual(keys(s3), ["a"])

    def test_another_store_responds_like_amazon(self):
        s3 = self.start_plain()
        s3.create_bucket(Bucket="files")
        s3.put_object(Bucket="files", Key="/a", Body=b"a")
        self.assertEqual(keys(s3), ["/a"])
        s3.put_bucket_policy(Bucket="files", Policy=json.dumps(PUBLIC))
        self.wait_until(lambda: self.status("/files//a") == 200, "the policy applies")
        self.assertEqual(self.status("/files/missing"), 403)

    def test_an_imported_bucket_and_its_fork_respond_like_minio(self):
        self.unpack(*FOUR)
        self.start(BALLASTD, "--listen", self.address, "store")
        s3 = self.s3()
        self.call("ballast", "import", "--from-disks", *FOUR, "--destination", self.url, **root_variables())
        s3.put_bucket_versioning(Bucket="files", VersioningConfiguration={"Status": "Enabled"})
        self.call("ballast", "bucket", "fork", "files", "trial")
        s3.create_bucket(Bucket="own")
        for bucket, stored in (("files", "new"), ("trial", "new"), ("own", "/new")):
            s3.put_object(Bucket=bucket, Key="/new", Body=b"")
            self.assertIn(stored, keys(s3, bucket), bucket)

    def test_an_unsigned_header_grants_nothing(self):
        s3 = self.start_plain()
        s3.create_bucket(Bucket="files")
        url = s3.generate_presigned_url("put_object", {"Bucket": "files", "Key": "a"}).removeprefix(self.url)
        for name, value, status in (("acl", "public-read", 200), ("tagging", "k=v", 200), ("user-agent", "app", 200),
                                    ("copy-source", "files/a", 403), ("object-lock-legal-hold", "ON", 403)):
            self.assertEqual(self.status(url, "PUT", **{f"x-amz-{name}": value}), status, name)
            self.assertEqual(self.status("/files/a"), 403)
            self.assertEqual(s3.get_object_tagging(Bucket="files", Key="a")["TagSet"], [])

    def test_a_presigned_url_does_not_become_another_operation(self):
        s3 = self.start_as_minio()
        s3.create_bucket(Bucket="files", ObjectLockEnabledForBucket=True)
        s3.create_bucket(Bucket="plain")
        for bucket, key in (("files", "d"), ("plain", "d/child")):
            s3.put_object(Bucket=bucket, Key=key, Body=b"a")
        version_2 = boto3.client("s3", endpoint_url=self.url, aws_access_key_id=ROOT[0], aws_secret_access_key=ROOT[1],
                                 config=Config(signature_version="s3"))
        for signer in (s3, version_2):
            def path(operation, **names):
                return signer.generate_presigned_url(operation, names).removeprefix(self.url)

            for url in (path("delete_object", Bucket="plain", Key="d"), path("delete_bucket", Bucket="plain")):
                self.assertIn(self.status(url, "DELETE", **{"x-minio-force-delete": "true"}), (400, 403))
            self.assertIn(self.status(path("create_bucket", Bucket="trial"), "PUT",
                                      **{"x-tigris-fork-source-bucket": "files"}), (400, 403))
            self.assertEqual(self.status(path("put_object", Bucket="files", Key="d") + "&retention", "PUT"), 403)
        self.assertEqual((keys(s3, "plain"), self.buckets()), (["d/child"], ["files", "plain"]))

    def test_errors_have_the_elements_of_amazon_and_minio(self):
        s3 = self.start_plain()
        s3.create_bucket(Bucket="files")
        s3.put_object(Bucket="files", Key="a", Body=b"abc")

        def elements(key, suffix="", **headers):
            url = s3.generate_presigned_url("get_object", {"Bucket": "files", "Key": key}) + suffix
            with self.assertRaises(urllib.error.HTTPError) as raised:
                urllib.request.build_opener(urllib.request.ProxyHandler({})).open(
                    urllib.request.Request(url, headers=headers))
            with raised.exception as response:
                return {one.tag: one.text for one in ElementTree.parse(response).getroot()}

        common = {"Code", "Message", "Resource", "RequestId", "HostId", "BucketName", "Key", "Region"}
        self.assertEqual(set(elements("missing")), common)
        self.assertLessEqual({"RangeRequested": "bytes=9-", "ActualObjectSize": "3"}.items(),
                             elements("a", Range="bytes=9-").items())
        self.assertEqual(elements("a", **{"If-Match": '"other"'})["Condition"], "If-Match")
        self.assertLessEqual({"AWSAccessKeyId", "StringToSign", "SignatureProvided", "CanonicalRequest"},
                             set(elements("a", "&more=1")))

    def test_settings_are_read_as_other_tools_print_them(self):
        s3 = self.start_plain()
        s3.create_bucket(Bucket="files")
        expiry = {"ID": "r", "Status": "Enabled", "Filter": {"Prefix": ""}, "Expiration": {"Days": 3}}
        readers = {"cors": lambda: s3.get_bucket_cors(Bucket="files")["CORSRules"] == [RULE],
                   "policy": lambda: json.loads(s3.get_bucket_policy(Bucket="files")["Policy"]) == PUBLIC,
                   "lifecycle": lambda: s3.get_bucket_lifecycle_configuration(Bucket="files")["Rules"] == [expiry]}
        for name, document in (("cors", [RULE]), ("lifecycle", [expiry]), ("policy", {"Policy": json.dumps(PUBLIC)}),
                               ("lifecycle", {"TransitionDefaultMinimumObjectSize": "all_storage_classes_128K",
                                              "Rules": [expiry]})):
            (self.scratch / "file").write_text(json.dumps(document, indent=2))
            self.ballast("bucket", "set", "files", name, "file")
            self.assertTrue(readers[name](), document)
        (self.scratch / "file").write_text('[\n{"AllowedMethods": ["GET"],\n "AllowedOrigins": }]')
        self.assertRegex(self.ballast("bucket", "set", "files", "cors", "file", status=1), "file: .*line 3")
        (self.scratch / "file").write_text(json.dumps([{**RULE, "AllowHeaders": ["a"]}], indent=1))
        self.assertIn("file: line 9: unexpected", self.ballast("bucket", "set", "files", "cors", "file", status=1))
        self.assertIn("file: ", self.ballast("policy", "create", "rules", "file", status=1))

    @unittest.skipUnless(find("mc"), "needs micromamba, for ./dev test to install mc")
    def test_what_mc_prints_is_accepted(self):
        s3 = self.start_plain()
        s3.create_bucket(Bucket="files")
        s3.put_bucket_cors(Bucket="files", CORSConfiguration={"CORSRules": [RULE]})
        s3.put_bucket_policy(Bucket="files", Policy=json.dumps(PUBLIC))
        mc = (find("mc"), "--quiet")
        self.call(*mc, "alias", "set", "store", self.url,
                  self.exported["ACCESS_KEY_ID"], self.exported["SECRET_ACCESS_KEY"])
        self.call(*mc, "ilm", "rule", "add", "--expire-days", "3", "--prefix", "a", "store/files")
        for flags in ((), ("--json",)):
            for name, command in (("cors", "cors get"), ("lifecycle", "ilm rule export"),
                                  ("policy", "anonymous get-json")):
                printed = self.call(*mc, *flags, *command.split(), "store/files")
                (self.scratch / "file").write_text(printed)
                self.ballast("bucket", "unset", "files", name)
                self.ballast("bucket", "set", "files", name, "file")
                self.assertEqual(*(text.partition("updatedAt")[0] for text in (
                    self.call(*mc, *flags, *command.split(), "store/files"), printed)))
            (self.scratch / "file").write_text(self.call(*mc, *flags, "admin", "policy", "info", "store", "readonly"))
            self.ballast("policy", "create", f"copy{len(flags)}", "file")
            self.assertIn("s3:GetObject", self.ballast("policy", "show", f"copy{len(flags)}"))

    def test_a_comment_in_minios_variable_file_is_no_part_of_the_address(self):
        (self.scratch / "variables").write_text(f'MINIO_ADDRESS="{self.address}"  # for the applications\n')
        self.run_ballastd("server", "data", MINIO_CONFIG_ENV_FILE="variables", **root_variables())
        self.assertEqual(self.status("/minio/health/live"), 200)

    @unittest.skipUnless(find("minio"), "needs micromamba, for ./dev test to install minio")
    def test_the_check_names_the_rows_that_concern_the_data(self):
        self.environment.update(root_variables())
        self.run_minio(*self.server("data"))
        s3 = self.client()
        s3.create_bucket(Bucket="files")
        for key in ("a", "a.txt", "a/b"):
            s3.put_object(Bucket="files", Key=key, Body=b"x")
        s3.put_bucket_policy(Bucket="files", Policy=json.dumps(PUBLIC))
        self.assertIn("concern this data\n  Bucket policies, as for files\n  Keys below keys, as for files/a/b\n"
                      "  Policy status, as for files\n\n",
                      self.call(BALLASTD, *self.server("data", "--minio-data", "check")))


if __name__ == "__main__":
    unittest.main()
