# SPDX-License-Identifier: Apache-2.0
"""MinIO's client and OpenTofu use versioning, object lock, policies and encryption of a ballastd."""

import json
import subprocess
import unittest
from pathlib import Path

from cluster_case import poll_until
from store_case import BALLASTD, StoreCase, http_status
from conda_tools import OFFLINE, find, needs
from manual_blocks import marked

OUTPUT = """
variable "text" {}
output "text" { value = var.text }
"""
RESOURCE = 'resource "aws_s3_bucket_{}" "logs" {{\nbucket = aws_s3_bucket.logs.id\n{}\n}}\n'
SETTINGS = "".join(RESOURCE.format(kind, body) for kind, body in {
    "versioning": 'versioning_configuration { status = "Enabled" }',
    "cors_configuration": 'cors_rule {\nallowed_methods = ["GET"]\nallowed_origins = ["*"]\n}',
    "server_side_encryption_configuration":
        'rule {\napply_server_side_encryption_by_default { sse_algorithm = "AES256" }\n}',
    "ownership_controls": 'rule { object_ownership = "BucketOwnerEnforced" }',
    "public_access_block": "block_public_acls = true",
    "website_configuration": 'index_document { suffix = "index.html" }',
    "lifecycle_configuration": 'rule {\nid = "old"\nstatus = "Enabled"\nfilter {}\nexpiration { days = 30 }\n}',
    "policy": """policy = jsonencode({Version = "2012-10-17", Statement = [{
        Effect = "Allow", Principal = "*", Action = "s3:GetObject", Resource = "${aws_s3_bucket.logs.arn}/*"}]})""",
}.items())


class ToolCase(StoreCase):

    def setUp(self):
        super().setUp()
        self.start(BALLASTD, "store")
        self.client = self.s3()
        self.client.create_bucket(Bucket="files")
        self.environment.update(OFFLINE)


@needs("mc")
class McTest(ToolCase):

    def setUp(self):
        super().setUp()
        self.environment["MC_HOST_b"] = self.url.replace(
            "//", f"//{self.exported['ACCESS_KEY_ID']}:{self.exported['SECRET_ACCESS_KEY']}@")

    def mc(self, *arguments, status=0):
        return self.call(find("mc"), "--config-dir", "mc", "--quiet", *arguments, status=status)

    def background_mc(self, *arguments):
        """Returns the file of its output."""
        output = self.scratch / f"{arguments[0]}.txt"
        with open(output, "wb") as file:
            process = subprocess.Popen([find("mc"), "--config-dir", "mc", "--json", *arguments], cwd=self.scratch,
                                       env=self.environment, stdout=file, stderr=file)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return output

    def test_watch_and_mirror_follow_changes(self):
        self.mc("mb", "b/copy")
        watched = self.background_mc("watch", "b/files")
        self.background_mc("mirror", "--watch", "--remove", "b/files", "b/copy")

        def write_is_seen():
            self.client.put_object(Bucket="files", Key="a b", Body=b"text")
            return "s3:ObjectCreated:Put" in watched.read_text()

        poll_until(write_is_seen, 10, "mc watch shows nothing", pause_seconds=0.5)
        self.client.put_object(Bucket="files", Key="later", Body=b"text")
        poll_until(lambda: "later" in self.mc("ls", "b/copy"), 10, "the new object is not mirrored")
        self.client.delete_object(Bucket="files", Key="later")
        poll_until(lambda: "later" not in self.mc("ls", "b/copy"), 10, "the deletion is not mirrored")

    def put(self, target, text):
        (self.scratch / "file").write_text(text)
        self.mc("cp", "file", target)

    def versioning(self):
        return json.loads(self.mc("--json", "version", "info", "b/files"))["versioning"]["status"]

    def test_version_and_undo(self):
        self.assertEqual(self.versioning(), "")
        self.mc("version", "enable", "b/files")
        self.assertEqual(self.versioning(), "Enabled")
        self.put("b/files/note", "first")
        self.put("b/files/note", "second")
        self.mc("rm", "b/files/note")
        self.assertEqual(len(self.mc("ls", "--versions", "b/files").splitlines()), 3)
        for expected in ("second", "first"):
            self.mc("undo", "b/files/note")
            self.assertEqual(self.mc("cat", "b/files/note"), expected)
        self.mc("version", "suspend", "b/files")
        self.assertEqual(self.versioning(), "Suspended")

    def test_retention_and_legal_hold(self):
        self.mc("mb", "--with-lock", "b/locked")
        self.mc("retention", "set", "--default", "governance", "1d", "b/locked")
        self.assertIn("GOVERNANCE", self.mc("retention", "info", "--default", "b/locked"))
        self.put("b/locked/note", "kept")
        version = ("--version-id", self.client.head_object(Bucket="locked", Key="note")["VersionId"], "b/locked/note")
        self.mc("retention", "set", "governance", "30d", "b/locked/note")
        self.assertRegex(self.mc("retention", "info", "b/locked/note"), r"GOVERNANCE, expiring in (29|30) days")
        self.mc("rm", *version, status=1)
        self.mc("legalhold", "set", "b/locked/note")
        self.assertIn("ON", self.mc("legalhold", "info", "b/locked/note"))
        self.mc("retention", "clear", "b/locked/note")
        self.mc("rm", "--bypass", *version, status=1)
        self.assertEqual(self.mc("cat", "b/locked/note"), "kept")
        self.mc("legalhold", "clear", "b/locked/note")
        self.mc("rm", *version)
        self.assertEqual(self.mc("ls", "--versions", "b/locked"), "")

    def test_anonymous_download(self):
        self.put("b/files/public/note", "open")
        self.put("b/files/private", "closed")
        self.mc("anonymous", "set", "download", "b/files/public")
        self.assertIn("download", self.mc("anonymous", "get", "b/files/public"))
        self.assertEqual(http_status(self.url, "/files/public/note"), 200)
        self.assertEqual(http_status(self.url, "/files/private"), 403)
        self.assertEqual(http_status(self.url, "/files/public/note", "DELETE"), 403)
        self.mc("anonymous", "set", "none", "b/files/public")
        self.assertEqual(http_status(self.url, "/files/public/note"), 403)

    def test_transitions(self):
        self.mc("ilm", "rule", "add", "b/files", "--transition-days", "0", "--transition-tier", "GLACIER",
                "--noncurrent-transition-days", "7", "--noncurrent-transition-tier", "GLACIER_IR")
        self.assertIn("GLACIER_IR", self.mc("ilm", "rule", "ls", "b/files"))
        self.assertIn("moves old versions to GLACIER_IR after 7d, objects to GLACIER at once",
                      self.ballast("bucket", "show", "files"))

    def test_purge(self):
        self.mc("version", "enable", "b/files")
        for key in ("dir/a", "dir/a", "other"):
            self.put(f"b/files/{key}", "text")
        self.mc("rm", "--force", "--purge", "b/files/dir")
        self.assertEqual([one["Key"] for one in self.client.list_object_versions(Bucket="files")["Versions"]],
                         ["other"])

    def test_an_alias_with_a_wrong_secret_is_refused(self):
        self.assertIn("signature", self.mc("alias", "set", "wrong", self.url, self.exported["ACCESS_KEY_ID"],
                                           "a-wrong-secret", status=1))

    def test_encrypt(self):
        self.mc("encrypt", "set", "sse-s3", "b/files")
        self.assertIn("sse-s3", self.mc("encrypt", "info", "b/files"))
        self.put("b/files/secret", "secret text")
        self.assertEqual(self.mc("cat", "b/files/secret"), "secret text")
        self.mc("encrypt", "clear", "b/files")
        self.put("b/files/plain", "plain text")
        self.assertEqual([self.client.head_object(Bucket="files", Key=key).get("ServerSideEncryption")
                          for key in ("secret", "plain")], ["AES256", None])


@needs("tofu")
class OpenTofuTest(ToolCase):

    def tofu(self, *arguments, status=0):
        return self.call(find("tofu"), *arguments, status=status, AWS_ACCESS_KEY_ID=self.exported["ACCESS_KEY_ID"],
                         AWS_SECRET_ACCESS_KEY=self.exported["SECRET_ACCESS_KEY"])

    def test_keeps_encrypted_versions_of_its_state(self):
        self.client.put_bucket_versioning(Bucket="files", VersioningConfiguration={"Status": "Enabled"})
        backend = marked("docs/s3/applications.md", "tofu-backend").replace("http://HOST:9000", self.url)
        (self.scratch / "main.tf").write_text(backend + OUTPUT)
        self.tofu("init", "-input=false", "-backend-config=bucket=files", "-backend-config=encrypt=true")
        for text in ("first", "second"):
            self.tofu("apply", "-auto-approve", "-var", f"text={text}")
            self.assertEqual(self.tofu("output", "-raw", "text"), text)
        self.assertEqual(self.client.head_object(Bucket="files", Key="state")["ServerSideEncryption"], "AES256")
        self.assertEqual([entry["Key"] for entry in self.client.list_objects_v2(Bucket="files")["Contents"]], ["state"])
        versions = self.client.list_object_versions(Bucket="files")["Versions"]
        self.assertGreaterEqual([version["Key"] for version in versions].count("state"), 2)

    def use_provider(self, text):
        mirror = Path(find("tofu")).parent.parent
        provider = next(mirror.rglob("terraform-provider-aws*[!n]"))
        (self.scratch / "plugins").mkdir(exist_ok=True)
        if not (link := self.scratch / "plugins/terraform-provider-aws").exists():
            link.symlink_to(provider)
        (self.scratch / ".tofurc").write_text(
            f'provider_installation {{\n dev_overrides {{ "hashicorp/aws" = "{link.parent}" }}\n}}')
        (self.scratch / "main.tf").write_text(text.replace("http://HOST:9000", self.url))

    def test_the_aws_provider_manages_buckets(self):
        manual = marked("docs/s3/applications.md", "tofu-provider")
        self.use_provider(manual + SETTINGS)
        self.tofu("apply", "-auto-approve")
        self.assertIn("No changes", self.tofu("plan"))
        logs, = [one for one in self.query("export")["buckets"] if one["name"] == "logs"]
        self.assertEqual([logs[name] for name in ("tags", "versioning", "encryption", "ownership")],
                         [{"team": "web"}, True, True, "BucketOwnerEnforced"])
        self.assertEqual([logs["cors"][0]["origins"], logs["lifecycle"][0]["expire_days"]], [["*"], 30])

        self.use_provider(manual + 'resource "aws_iam_user" "one" { name = "alice" }')
        self.assertRegex(self.tofu("apply", "-auto-approve", "-target=aws_iam_user.one", "-no-color", status=1),
                         "(?s)501.*ballast user")
        self.use_provider(manual + SETTINGS)
        self.tofu("destroy", "-auto-approve")
        self.assertEqual([one["Name"] for one in self.client.list_buckets()["Buckets"]], ["files"])


if __name__ == "__main__":
    unittest.main()
