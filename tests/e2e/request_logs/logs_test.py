# SPDX-License-Identifier: Apache-2.0
"""--access-log and --audit-log."""

import base64
import os
import re
import unittest
import urllib.request

import boto3
from botocore.config import Config
from logging_case import LoggingCase, parse_lines

from console_case import Page, console_url
from store_case import BALLASTD, http_status
from raw_client import RawClient

BOTH = ("--access-log", "access", "--audit-log", "audit")


def outcomes(lines):
    """Sorted, because a line is queued after its response is sent."""
    return sorted((line["operation"], line.get("key", ""), line["status"], line.get("error", "")) for line in lines)


class LogsTest(LoggingCase):

    def test_all_requests_are_in_the_access_log_and_changes_and_denials_in_the_audit_log(self):
        self.serve(*BOTH)
        put = self.raw.send("PUT", "/files/a", body="12345", headers={"User-Agent": "tester"})
        get = self.raw.send("GET", "/files/a")
        self.raw.send("GET", "/files/missing")
        RawClient(self.url).send("GET", "/files/a")
        RawClient(self.url, self.key, "wrong-secret").send("GET", "/files/b")
        http_status(self.url, "/minio/health/live")
        self.s3().delete_objects(Bucket="files",
                                 Delete={"Objects": [{"Key": "a"}, {"Key": "b", "VersionId": "bad"}], "Quiet": True})
        self.stop()
        audited = [("DeleteObjects", "", 200, ""), ("DeleteObjectsEntry", "a", 200, ""),
                   ("DeleteObjectsEntry", "b", 404, "NoSuchVersion"), ("GetObject", "a", 403, "AccessDenied"),
                   ("GetObject", "b", 403, "SignatureDoesNotMatch"), ("PutObject", "a", 200, "")]
        reads = [("GetObject", "a", 200, ""), ("GetObject", "missing", 404, "NoSuchKey"),
                 ("Health", "health/live", 200, "")]
        self.assertEqual(outcomes(self.lines("audit")), audited)
        self.assertEqual(outcomes(self.lines("access")), sorted(audited + reads))
        by_id = {line["id"]: line for line in self.lines("access")}
        line = by_id[put.headers["x-amz-request-id"]]
        self.assertEqual([line[name] for name in ("method", "bucket", "received_bytes", "access_key", "user_agent")],
                         ["PUT", "files", 5, self.key, "tester"])
        self.assertEqual(by_id[get.headers["x-amz-request-id"]]["sent_bytes"], 5)
        self.assertEqual({(self.scratch / name).stat().st_mode & 0o777 for name in ("access", "audit")}, {0o600})

    def test_no_credential_is_logged(self):
        self.serve(*BOTH)
        settings = {"endpoint_url": self.url, "region_name": "us-east-1", "config": Config(proxies={})}
        sts = boto3.client("sts", aws_access_key_id=self.key, aws_secret_access_key=self.secret, **settings)
        self.addCleanup(sts.close)
        session = sts.assume_role(RoleArn="arn:aws:iam::0:role/any", RoleSessionName="test")["Credentials"]
        s3 = boto3.client("s3", aws_access_key_id=session["AccessKeyId"], aws_session_token=session["SessionToken"],
                          aws_secret_access_key=session["SecretAccessKey"], **settings)
        self.addCleanup(s3.close)
        s3.put_object(Bucket="files", Key="a", Body=b"private content")
        url = self.s3().generate_presigned_url("get_object", {"Bucket": "files", "Key": "a"})
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url) as response:
            self.assertEqual(response.read(), b"private content")
        form = self.s3().generate_presigned_post("files", "from-form")["fields"]
        parts = [f'--x\r\nContent-Disposition: form-data; name="{name}"\r\n\r\n{value}\r\n'
                 for name, value in {**form, "file": "private content"}.items()]
        RawClient(self.url).send("POST", "/files", headers={"Content-Type": "multipart/form-data; boundary=x"},
                                 body="".join(parts) + "--x--\r\n")
        customer_key = base64.b64encode(os.urandom(32)).decode()
        self.raw.send("PUT", "/files/b", headers={"x-amz-server-side-encryption-customer-algorithm": "AES256",
                                                  "x-amz-server-side-encryption-customer-key": customer_key})
        self.stop()
        self.assertEqual([outcome[:3] for outcome in outcomes(self.lines("access"))],
                         [("AssumeRole", "", 200), ("GetObject", "a", 200), ("PostObject", "from-form", 204),
                          ("PutObject", "a", 200), ("PutObject", "b", 400)])
        text = (self.scratch / "access").read_text() + (self.scratch / "audit").read_text()
        self.assertIn(session["AccessKeyId"], text)
        for secret in (self.secret, session["SecretAccessKey"], session["SessionToken"], customer_key, form["policy"],
                       "X-Amz-", "private content"):
            self.assertNotIn(secret, text)
        self.assertNotRegex(text, "[0-9a-f]{64}", "a signature")

    def test_logins_and_changes_in_the_console_are_audited(self):
        page = Page(console_url(self.serve("--audit-log", "audit")))
        page.log_in(self.secret, self.key)
        page.log_in(self.key, self.secret)
        page.result("GetStatus")
        created = page.result("CreateKey", read_only=True)
        put = page.s3("PUT", "/files/a")
        self.stop()
        lines = self.lines("audit")
        self.assertCountEqual([(line["origin"], line["operation"], line["status"]) for line in lines],
                              [("console", "ConsoleLogin", 401), ("console", "ConsoleLogin", 200),
                               ("console", "ballast key create", 200), ("console", "PutObject", 200)])
        self.assertIn(put.headers["x-amz-request-id"], [line["id"] for line in lines])
        for secret in (self.secret, created["secret"], page.headers["Cookie"].split("=")[1]):
            self.assertNotIn(secret, str(lines))

    def test_any_name_gives_one_line_of_json_on_standard_output(self):
        self.serve("--access-log", "-", "--audit-log", "-")
        keys = ['quote"back\\slash', "line\nbreak", "\x1b[2J\x7f\x9b\u2028", "ünï€"]
        for key in keys:
            self.assertEqual(self.raw.send("PUT", f"/files/{key}").status, 200)
        http_status(self.url, "/files/%FF%00", **{"User-Agent": "caf\xe9"})
        self.stop()
        output = self.process.stdout.read()
        self.assertIsNone(re.search("[\0-\t\v-\x1f\x7f-\x9f\u2028]", output))
        self.assertCountEqual([line["key"] for line in parse_lines(output.encode())], [*keys, "\ufffd\0"])

    def test_a_renamed_log_is_created_again_and_lines_wait_while_that_fails(self):
        (self.scratch / "logs").mkdir()
        self.serve("--access-log", "logs/access")
        self.raw.send("PUT", "/files/first")
        self.wait_for_text("logs/access", "first")
        (self.scratch / "logs/access").rename(self.scratch / "logs/access.1")
        self.raw.send("PUT", "/files/second")
        self.wait_for_text("logs/access", "second")
        (self.scratch / "logs").rename(self.scratch / "old")
        self.raw.send("PUT", "/files/third")
        self.wait_for_text("log", "request_log.write_failed")
        (self.scratch / "logs").mkdir()
        self.stop()
        self.assertEqual([[line["key"] for line in self.lines(name)]
                          for name in ("old/access.1", "old/access", "logs/access")],
                         [["first"], ["second"], ["third"]])

    def test_a_full_disk_fails_no_request_and_is_reported(self):
        self.serve("--audit-log", "/dev/full")
        self.assertEqual(self.raw.send("PUT", "/files/a").status, 200)
        self.wait_for_text("log", "No space left on device")
        self.assertEqual(self.raw.send("PUT", "/files/b").status, 200)
        self.stop()
        self.assertIn("request_log.incomplete", self.log.read_text())

    def test_a_path_that_cannot_be_opened_is_an_error_at_the_start(self):
        self.assertIn("--audit-log: cannot open 'missing/audit': No such file or directory",
                      self.call(BALLASTD, "disk", "--audit-log", "missing/audit", status=2))


if __name__ == "__main__":
    unittest.main()
