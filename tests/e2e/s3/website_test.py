# SPDX-License-Identifier: Apache-2.0
"""Static websites of a ballastd, on their own port and under their own domain."""

import json
import re
import unittest

from console_case import fetch
from s3_errors import error_code
from store_case import BALLASTD, StoreCase

SITE = {"IndexDocument": {"Suffix": "index.html"}, "ErrorDocument": {"Key": "error.html"}}
PAGES = ("index.html", "docs/index.html", "a+b.html", "error.html", "/evil.test/index.html")


class WebsiteTest(StoreCase):

    def setUp(self):
        super().setUp()
        greeting = self.start(BALLASTD, "disk", "--website-address", "127.0.0.1:0", "--website-domain", "Web.test")
        self.site = "http://127.0.0.1:" + re.search(r"websites +http://BUCKET.Web.test:(\d+)", greeting).group(1)
        self.client = self.s3()
        self.client.create_bucket(Bucket="site", ACL="public-read")
        for key in PAGES:
            self.client.put_object(Bucket="site", Key=key, Body=key.encode(), ContentType="text/html")

    def configure(self, bucket="site", **configuration):
        self.client.put_bucket_website(Bucket=bucket, WebsiteConfiguration=configuration)

    def get(self, path, method="GET", host="site.web.test", url=None, **headers):
        """The status, and the location or the body."""
        reply = fetch((url or self.site) + path, method, headers={"Host": host, **headers})
        return reply.status, reply.headers["Location"] or reply.body.decode()

    def test_pages_indexes_errors_and_redirects(self):
        self.assertIn("Code: NoSuchWebsiteConfiguration", self.get("/")[1])
        self.configure(**SITE, RoutingRules=[
            {"Condition": {"KeyPrefixEquals": "old/"}, "Redirect": {"ReplaceKeyPrefixWith": "docs/"}},
            {"Condition": {"KeyPrefixEquals": "app/", "HttpErrorCodeReturnedEquals": "404"},
             "Redirect": {"HostName": "other.test", "Protocol": "https", "ReplaceKeyPrefixWith": "#!/",
                          "HttpRedirectCode": "307"}}])
        for host in ("site.web.test.", "Site.:80"):
            self.assertEqual(self.get("/", host=host), (200, "index.html"))
        self.client.put_object(Bucket="site", Key="moved", WebsiteRedirectLocation="/docs/")
        for path, expected in {
                "/": (200, "index.html"), "/docs/?acl": (200, "docs/index.html"), "/a+b.html": (200, "a+b.html"),
                "/docs": (302, "/docs/"), "//evil.test": (302, "/%2Fevil.test/"), "/moved": (301, "/docs/"),
                "/missing": (404, "error.html"), "/minio/health/live": (404, "error.html"),
                "/old/a%20b": (301, "http://site.web.test/docs/a%20b"),
                "/app/x": (307, "https://other.test/#!/x")}.items():
            for url in (self.site, self.url):
                self.assertEqual(self.get(path, url=url), expected, path)
        self.assertEqual(self.get("/", host="SITE:80"), (200, "index.html"))
        self.assertEqual(self.get("/", Range="bytes=0-4"), (206, "index"))
        self.assertEqual(self.get("/missing", Range="bytes=0-4"), (404, "error.html"))
        etag = self.client.head_object(Bucket="site", Key="index.html")["ETag"]
        self.assertEqual(self.get("/", **{"If-None-Match": etag}), (304, ""))
        self.assertEqual(self.get("/missing", "HEAD"), (404, ""))
        self.assertEqual(self.get("/index.html", "DELETE")[0], 405)

        self.configure(RedirectAllRequestsTo={"HostName": "new.test"})
        self.assertEqual(self.get("/docs/a"), (301, "http://new.test/docs/a"))
        self.assertEqual(error_code(self.configure, IndexDocument={"Suffix": "a/b"}), "InvalidArgument")
        self.client.delete_bucket_website(Bucket="site")
        self.assertEqual(self.get("/")[0], 404)

    def test_a_visitor_gets_only_what_an_anonymous_request_may_read(self):
        self.configure(**SITE)
        self.client.put_object(Bucket="site", Key="private/index.html", Body=b"secret", ACL="private",
                               WebsiteRedirectLocation="/secret")
        self.assertEqual([self.get(path) for path in ("/private/", "/private")],
                         [(403, "error.html"), (404, "error.html")])
        self.client.put_bucket_policy(Bucket="site", Policy=json.dumps({"Statement": {
            "Effect": "Deny", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::site/*",
            "Condition": {"StringLike": {"aws:Referer": "*thief*"}}}}))
        status, page = self.get("/", Referer="http://thief.test/")
        self.assertEqual((status, "<li>Code: AccessDenied</li>" in page), (403, True))
        self.assertEqual(self.get("/")[0], 200)
        self.assertNotIn("<b>", self.get("/", host="<b>.web.test")[1])


if __name__ == "__main__":
    unittest.main()
