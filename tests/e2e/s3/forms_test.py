# SPDX-License-Identifier: Apache-2.0
"""Browser uploads: every field is honoured or refused, and the policy limits all that is stored."""

import hashlib
import hmac
import json
import re
import unittest
from pathlib import Path
from urllib.parse import parse_qs, urlsplit

from request_case import PUBLIC, RequestCase, md5_etag, parse, tagging, to_base64


def peak_memory_bytes(pid):
    return int(re.search(r"VmHWM:\s*(\d+) kB", Path(f"/proc/{pid}/status").read_text()).group(1)) << 10


class FormsTest(RequestCase):

    def post_with_policy(self, conditions, key="k"):
        """Posts a form whose policy has these conditions and those for the signature's fields, and no others."""
        fields = self.client.generate_presigned_post(self.bucket, key)["fields"]
        signing = [{name: fields[name]} for name in ("x-amz-algorithm", "x-amz-credential", "x-amz-date")]
        fields["policy"] = to_base64(json.dumps({"expiration": "2100-01-01T00:00:00Z",
                                                 "conditions": signing + conditions}).encode())
        secret = f"AWS4{self.s3['secret_key']}".encode()
        for word in fields["x-amz-credential"].split("/")[1:]:
            secret = hmac.digest(secret, word.encode(), hashlib.sha256)
        fields["x-amz-signature"] = hmac.digest(secret, fields["policy"].encode(), hashlib.sha256).hex()
        return self.post(fields.items(), b"new")

    # --- fields --------------------------------------------------------------------------------

    def test_the_fields_of_a_form_are_stored(self):
        stored = {"Content-Type": "text/plain", "Cache-Control": "no-store", "Content-Disposition": "inline",
                  "Content-Encoding": "gzip", "x-amz-meta-Colour": "red", "x-amz-meta-empty": "",
                  "x-amz-website-redirect-location": "/other"}
        self.assert_ok(self.form("k", fields={**stored, "tagging": tagging(("a", "1"), ("b<!--x-->c", "2")),
                                              "x-amz-storage-class": "STANDARD", "x-ignore-me": "1", "submit": "Go"}))
        headers = self.ok("HEAD", "k").headers
        self.assertEqual({name: headers[name] for name in stored}, stored)
        self.assertEqual(self.tags("k"), {"a": "1", "bc": "2"})

    def test_a_field_that_cannot_be_honoured_is_refused(self):
        for fields, status in (({"tagging": "a=1"}, 400), ({"acl": "public-ready"}, 400),
                               ({"x-amz-storage-class": "FROZEN"}, 400), ({"x-amz-meta-a": "x" * 20_000}, 400),
                               ({"x-amz-grant-read": "id=somebody"}, 400),
                               ({"x-amz-server-side-encryption": "aws:kms"}, 501),
                               ({"x-amz-write-offset-bytes": "3"}, 501), ({"x-amz-if-invented": "1"}, 501),
                               ({"x-amz-object-lock-mode": "COMPLIANCE"}, 400),
                               ({"x-amz-expected-bucket-owner": "111122223333"}, 403)):
            with self.subTest(name=list(fields), status=status):
                self.store("k")
                self.assert_error(self.form("k", fields=fields), status)
                self.assert_holds("k", b"old")

    def test_a_condition_on_a_form_is_not_dropped(self):
        for place in ("fields", "headers"):
            with self.subTest(place=place):
                self.store("k")
                self.assertIn(self.form("k", **{place: {"If-None-Match": "*"}}).status, (400, 412, 501))
                self.assert_holds("k", b"old")

    def test_a_field_name_that_is_no_header_name_is_refused(self):
        for name in ("x-amz-meta-a\nSet-Cookie: a=1\nb", "x-amz-meta-a\rb", "x-amz-meta-a: b", "x-amz-meta-a b",
                     "x-amz-meta-ü"):
            with self.subTest(name=name):
                self.assert_error(self.form("k", fields={name: "1"}), 400)
        self.assert_missing("k")

    def test_a_field_value_adds_no_header_to_a_response(self):
        for name in ("Content-Type", "x-amz-meta-a", "success_action_redirect"):
            with self.subTest(name=name):
                response = self.form(name, fields={name: "https://a.example/\r\nSet-Cookie: a=1"})
                self.assertLess(response.status, 500)
                self.assertIsNone(response.headers["Set-Cookie"])
                self.assertIsNone(self.send("GET", name).headers["Set-Cookie"])

    def test_the_file_name_is_expanded_in_every_field(self):
        self.assert_ok(self.form("in/${filename}/${filename}", filename="C:\\photos\\a.txt", fields={
            "Content-Disposition": "attachment; filename=${filename}", "x-amz-meta-name": "${filename}"}))
        headers = self.ok("HEAD", "in/a.txt/a.txt").headers
        self.assertEqual((headers["Content-Disposition"], headers["x-amz-meta-name"]),
                         ("attachment; filename=a.txt", "a.txt"))

    def test_an_empty_key_is_refused(self):
        self.assert_error(self.form("${filename}", filename=""), 400)

    def test_expanding_the_file_name_takes_bounded_memory(self):
        endpoint = self.start_endpoint()
        options = {"url": endpoint.raw.endpoint_url, "filename": "n" * 30_000}
        self.assert_ok(self.form("k", **options))
        before = peak_memory_bytes(endpoint.pid)
        many = "${filename}" * 2_800  # 84 MB when expanded.
        self.assert_error(self.form(many, **options), 400)
        self.assert_error(self.form("k", fields={"x-amz-meta-a": many}, **options), 400)
        spread = [(f"f{number}", "${filename}" * 28) for number in range(80)]
        self.assert_client_error(self.post(spread, b"", **options))
        self.assertLess(peak_memory_bytes(endpoint.pid) - before, 32 << 20)

    # --- policies ------------------------------------------------------------------------------

    def test_every_type_of_a_list_must_have_the_allowed_prefix(self):
        conditions = [["starts-with", "$Content-Type", "image/"]]
        for types in ("image/png,text/html", "image/png, text/html", "text/html,image/png"):
            with self.subTest(types=types):
                self.assert_error(self.form("k", fields={"Content-Type": types}, conditions=conditions), 403)
        self.assert_missing("k")
        self.assert_ok(self.form("k", fields={"Content-Type": "image/png,image/gif"}, conditions=conditions))
        self.assert_ok(self.form("k", fields={"x-amz-meta-a": "a,b"},
                                 conditions=[["starts-with", "$x-amz-meta-a", "a"]]))

    def test_a_repeated_field_does_not_evade_the_policy(self):
        for name, allowed, other in (("Content-Type", "image/png", "text/html"), ("x-amz-meta-user", "me", "admin")):
            for values in ((allowed, other), (other, allowed)):
                with self.subTest(values=values):
                    self.assert_client_error(self.form("k", fields=list(zip((name, name.upper()), values)),
                                                       conditions=[{name: allowed}]))
        self.assert_client_error(self.form("k", fields={"key": "other"}, conditions=[{"key": "k"}]))
        self.assertEqual(self.keys(), [])

    def test_a_header_does_not_evade_the_policy(self):
        response = self.form("k", headers={"x-amz-meta-user": "admin", "x-amz-tagging": "a=1"})
        if response.status == 204:
            self.assertEqual((self.ok("HEAD", "k").headers["x-amz-meta-user"], self.tags("k")), (None, {}))
        else:
            self.assertIn(response.status, (400, 403, 501))

    def test_every_length_range_applies(self):
        ranges = [["content-length-range", 2, 4], ["content-length-range", 0, 100]]
        for conditions in (ranges, ranges[::-1]):
            with self.subTest(conditions=conditions):
                self.assert_error(self.form("k", b"12345", conditions=conditions), 400, "EntityTooLarge")
                self.assert_error(self.form("k", b"1", conditions=conditions), 400, "EntityTooSmall")
        self.assert_missing("k")
        self.assert_ok(self.form("k", b"1234", conditions=ranges))

    def test_a_policy_must_name_the_bucket_and_the_key(self):
        for conditions in ([{"key": "k"}], [{"bucket": self.bucket}], [{"bucket": "other"}, {"key": "k"}]):
            with self.subTest(conditions=conditions):
                self.assert_error(self.post_with_policy(conditions), 403, "AccessDenied")
        self.assert_missing("k")
        self.assert_ok(self.post_with_policy([{"bucket": self.bucket}, {"key": "k"}]))

    def test_a_form_without_a_policy_cannot_write_to_a_public_bucket(self):
        self.new_bucket(PUBLIC)
        self.assert_error(self.post([("key", "k")], b"new"), 403, "AccessDenied")
        self.assert_missing("k")

    # --- responses -----------------------------------------------------------------------------

    def test_the_response_has_the_url_of_the_object(self):
        url = f"{self.s3['endpoint_url']}/{self.bucket}/a%20b"
        for fields, status in (({}, 204), ({"success_action_status": "200"}, 200),
                               ({"success_action_status": "404"}, 204), ({"success_action_status": "201"}, 201)):
            with self.subTest(fields=fields):
                response = self.form("a b", fields=fields)
                self.assertEqual((response.status, response.headers["Location"]), (status, url))
        self.assertEqual({one.tag: one.text for one in parse(response)},
                         {"Location": url, "Bucket": self.bucket, "Key": "a b", "ETag": md5_etag(b"new")})
        self.assertNotIn(b"xmlns", response.body)

    def test_both_redirect_fields_redirect(self):
        for name in ("success_action_redirect", "redirect"):
            with self.subTest(name=name):
                response = self.form("a&b", fields={name: "https://a.example/done?id=1"})
                self.assertEqual(response.status, 303)
                self.assertEqual(parse_qs(urlsplit(response.headers["Location"]).query),
                                 {"id": ["1"], "bucket": [self.bucket], "key": ["a&b"], "etag": [md5_etag(b"new")]})


if __name__ == "__main__":
    unittest.main(verbosity=2)
