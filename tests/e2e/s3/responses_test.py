# SPDX-License-Identifier: Apache-2.0
"""Headers that another program adds or removes: the metadata of native clients, and what a proxy drops."""

import unittest
from unittest import mock

from request_case import RequestCase


class ResponsesTest(RequestCase):

    def test_metadata_of_native_clients_adds_no_other_header(self):
        self.put(f"{self.bucket}/k", b"old", "--meta", "set-cookie=a=1", "--meta", "content-length=1")
        response = self.ok("GET", "k")
        self.assertEqual((response.headers["Set-Cookie"], response.headers.get_all("Content-Length")), (None, ["3"]))

    def test_a_signed_expect_header_may_be_removed_by_a_proxy(self):
        for presigned in (False, True):
            with self.subTest(presigned=presigned), mock.patch("botocore.auth.SIGNED_HEADERS_BLACKLIST", []):
                target, headers = self.raw.sign("PUT", self.path("k"), None, {"Expect": "100-continue"}, b"new",
                                                presigned)
                self.assertRegex(target + dict(headers).get("Authorization", ""), "SignedHeaders=expect")
                forwarded = [pair for pair in headers if pair[0] != "Expect"]
                self.assert_ok(self.anonymous.send("PUT", self.path("k"), target.partition("?")[2], forwarded, b"new"))

    def test_another_signed_header_may_not_be_removed(self):
        _, headers = self.raw.sign("PUT", self.path("k"), None, {"If-None-Match": "*"}, b"new")
        forwarded = [pair for pair in headers if pair[0] != "If-None-Match"]
        self.assert_error(self.anonymous.send("PUT", self.path("k"), None, forwarded, b"new"), 403)


if __name__ == "__main__":
    unittest.main(verbosity=2)
