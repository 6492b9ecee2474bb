# SPDX-License-Identifier: Apache-2.0
"""Responses have the headers and elements that Amazon documents, and no others that a client chose."""

import hashlib
import os
import unittest
from unittest import mock

from cluster_case import poll_until
from request_case import FUTURE, OTHER_ETAG, PAST, PUBLIC, RequestCase, cors, md5_etag, parse, texts, to_base64

OVERRIDES = {"content-type": "text/html", "content-language": "de", "expires": FUTURE, "cache-control": "max-age=9",
             "content-disposition": "inline", "content-encoding": "gzip"}
ORIGIN = "https://a.example"


class ResponsesTest(RequestCase):

    # --- objects -------------------------------------------------------------------------------

    def test_only_a_signed_request_overrides_response_headers(self):
        self.new_bucket(PUBLIC)
        self.store("k", headers={"Content-Type": "text/plain"})
        for name, value in OVERRIDES.items():
            for method in ("GET", "HEAD"):
                with self.subTest(name=name, method=method):
                    query = {f"response-{name}": value}
                    self.assert_error(self.anonymous.send(method, self.path("k"), query), 400)
                    self.assertEqual(self.ok(method, "k", query, presigned=True).headers.get_all(name), [value])

    def test_an_override_adds_no_other_header(self):
        self.store("k")
        response = self.send("GET", "k", {"response-content-disposition": "inline\r\nSet-Cookie: a=1"})
        self.assertIn(response.status, (200, 400))
        self.assertIsNone(response.headers["Set-Cookie"])

    def test_metadata_of_native_clients_adds_no_other_header(self):
        self.put(f"{self.bucket}/k", b"old", "--meta", "set-cookie=a=1", "--meta", "content-length=1")
        response = self.ok("GET", "k")
        self.assertEqual((response.headers["Set-Cookie"], response.headers.get_all("Content-Length")), (None, ["3"]))

    def test_ranges_in_chunks_that_the_first_lookup_leaves_out(self):
        parts = [os.urandom(5 << 20), os.urandom(5 << 20), os.urandom(100_000)]
        data, upload = b"".join(parts), self.begin("k")
        self.assert_ok(self.complete("k", upload, [self.part("k", upload, *part) for part in enumerate(parts, 1)]))
        last = len(data) - 1
        for query, headers, wanted in (
                (None, {"Range": "bytes=-8"}, data[-8:]),
                (None, {"Range": "bytes=-100001"}, data[-100_001:]),
                (None, {"Range": "bytes=5242879-5242880"}, data[5242879:5242881]),
                (None, {"Range": "bytes=5242881-"}, data[5242881:]),
                (None, {"Range": f"bytes={last}-{last}", "If-Range": OTHER_ETAG}, data),
                (None, {"Range": f"bytes={last + 1}-", "If-Range": OTHER_ETAG}, data),
                ({"partNumber": 2}, None, parts[1])):
            self.assert_same(self.ok("GET", "k", query, headers).body, wanted, str(query or headers))
        self.assert_error(self.send("GET", "k", headers={"Range": f"bytes={last + 1}-"}), 416, "InvalidRange")

    def test_not_modified_repeats_the_cache_headers(self):
        etag = self.store("k", headers={"Cache-Control": "max-age=60", "Expires": FUTURE})
        modified = self.ok("HEAD", "k").headers["Last-Modified"]
        wanted = {"ETag": etag, "Last-Modified": modified, "Cache-Control": "max-age=60", "Expires": FUTURE}
        for method in ("GET", "HEAD"):
            for condition in ({"If-None-Match": etag}, {"If-Modified-Since": modified}):
                with self.subTest(method=method, condition=condition):
                    response = self.send(method, "k", None, condition)
                    self.assertEqual((response.status, {name: response.headers[name] for name in wanted}),
                                     (304, wanted))

    def test_a_failed_precondition_is_named(self):
        etag = self.store("k")
        for method, name, value in (("GET", "If-Match", OTHER_ETAG), ("GET", "If-Unmodified-Since", PAST),
                                    ("PUT", "If-Match", OTHER_ETAG), ("PUT", "If-None-Match", "*"),
                                    ("DELETE", "If-Match", OTHER_ETAG),
                                    ("COPY", "x-amz-copy-source-If-Match", OTHER_ETAG),
                                    ("COPY", "x-amz-copy-source-If-None-Match", etag),
                                    ("COPY", "x-amz-copy-source-If-Unmodified-Since", PAST)):
            with self.subTest(method=method, name=name):
                sent = {name: value}
                response = self.copy("k", "copy", sent) if method == "COPY" else self.send(method, "k", None, sent)
                self.assert_error(response, 412, "PreconditionFailed")
                self.assertEqual(parse(response).findtext("Condition", "").lower(), name.lower())

    def test_an_error_does_not_have_the_headers_of_the_object(self):
        self.store("k", headers={"Content-Encoding": "gzip", "Content-Type": "text/html", "Cache-Control": "public"})
        for headers in ({"If-Match": OTHER_ETAG}, {"Range": "bytes=9-"}):
            found = self.send("GET", "k", None, headers).headers
            self.assertEqual((found.get_all("Content-Type"), found["Content-Encoding"], found["Cache-Control"]),
                             (["application/xml"], None, None))

    def test_every_response_has_its_own_request_id(self):
        successes = [self.ok("PUT", "k"), self.ok("GET", "k"), self.ok("HEAD", "k"), self.ok("GET", None),
                     self.send("GET", "k", None, {"If-None-Match": "*"}), self.form("k"), self.ok("DELETE", "k"),
                     self.raw.send("GET", "/"), self.send("HEAD", "k")]
        errors = [self.send("GET", "k"), self.anonymous.send("GET", self.path("k")), self.send("PATCH", "k"),
                  self.send("PUT", None, "website"), self.anonymous.send("OPTIONS", self.path("k")),
                  self.anonymous.send("GET", "/", "prefix=%zz")]
        ids = [response.headers["x-amz-request-id"] for response in successes + errors]
        self.assertTrue(all(ids), ids)
        self.assertEqual(len(set(ids)), len(ids), ids)
        self.assertEqual([parse(response).findtext("RequestId") for response in errors], ids[len(successes):])

    def test_empty_metadata_values_are_kept(self):
        for way, write in self.writers().items():
            with self.subTest(way=way):
                self.assert_ok(write(way, {"x-amz-meta-empty": ""}))
                self.assert_ok(self.copy(way, "copied"))
                for key in (way, "copied"):
                    self.assertEqual(self.client.head_object(Bucket=self.bucket, Key=key)["Metadata"], {"empty": ""})

    def test_repeated_metadata_is_joined(self):
        self.store("k", headers=[("x-amz-meta-a", "1"), ("X-Amz-Meta-A", "2")])
        self.assertEqual(self.ok("HEAD", "k").headers.get_all("x-amz-meta-a"), ["1,2"])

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

    # --- attributes ----------------------------------------------------------------------------

    def attributes(self, *names, **options):
        response = self.client.get_object_attributes(Bucket=self.bucket, Key="k", ObjectAttributes=names, **options)
        del response["ResponseMetadata"]
        return response

    def test_the_requested_attributes_are_returned(self):
        self.store("k")
        modified = {"LastModified": self.client.head_object(Bucket=self.bucket, Key="k")["LastModified"]}
        self.assertEqual(self.attributes("ObjectSize"), {**modified, "ObjectSize": 3})
        self.assertEqual(self.attributes("ETag", "StorageClass", "ObjectParts"),
                         {**modified, "ETag": md5_etag(b"old").strip('"'), "StorageClass": "STANDARD"})
        repeated = parse(self.ok("GET", "k", "attributes", [("x-amz-object-attributes", "ETag"),
                                                            ("x-amz-object-attributes", "ObjectSize")]))
        self.assertEqual({one.tag for one in repeated}, {"ETag", "ObjectSize"})
        for headers in ({}, {"x-amz-object-attributes": "Colour"}):
            self.assert_error(self.send("GET", "k", "attributes", headers), 400)
        self.assert_refused("NoSuchKey", self.client.get_object_attributes, Bucket=self.bucket, Key="other",
                            ObjectAttributes=["ETag"])

    def test_the_parts_of_an_object_are_listed_in_pages(self):
        upload = self.begin("k", {"x-amz-checksum-algorithm": "SHA1"})
        parts = [b"a", b"bb", b"ccc"]
        sums = [to_base64(hashlib.sha1(data).digest()) for data in parts]
        etags = [self.part("k", upload, len(data), data, {"x-amz-checksum-sha1": value})
                 for data, value in zip(parts, sums)]
        self.assert_ok(self.complete("k", upload, etags, {}, [f"<ChecksumSHA1>{one}</ChecksumSHA1>" for one in sums]))
        first = self.attributes("ObjectParts", MaxParts=2)["ObjectParts"]
        last = self.attributes("ObjectParts", PartNumberMarker=first["NextPartNumberMarker"])["ObjectParts"]
        self.assertEqual([(page["TotalPartsCount"], page["IsTruncated"],
                           [(one["PartNumber"], one["Size"]) for one in page["Parts"]]) for page in (first, last)],
                         [(3, True, [(1, 1), (2, 2)]), (3, False, [(3, 3)])])

    # --- lists and uploads ---------------------------------------------------------------------

    def test_lists_and_copies_report_the_time_of_the_header(self):
        self.store("source")
        copied = self.client.copy_object(Bucket=self.bucket, Key="k", CopySource=f"{self.bucket}/source")
        options = {"Bucket": self.bucket, "Prefix": "k"}
        described = [copied["CopyObjectResult"], *self.client.list_objects(**options)["Contents"],
                     *self.client.list_objects_v2(**options)["Contents"],
                     *self.client.list_object_versions(**options)["Versions"]]
        self.assertEqual([one["LastModified"] for one in described],
                         [self.client.head_object(Bucket=self.bucket, Key="k")["LastModified"]] * 4)

    def test_a_list_has_no_delimiter_unless_one_was_sent(self):
        for query in ("", "list-type=2", "versions", "uploads"):
            with self.subTest(query=query):
                self.assertIsNone(parse(self.ok("GET", None, query)).find("Delimiter"))

    def test_uploads_are_grouped_by_a_delimiter_in_pages(self):
        for key in ("a/1", "a/2", "a/b/3", "b", "b", "c/1", "c/1", "d"):
            self.begin(key)
        for prefix, wanted in (("", ["a/", "b", "b", "c/", "d"]), ("a/", ["a/1", "a/2", "a/b/"])):
            for size in (1, 2, 1000):
                with self.subTest(prefix=prefix, size=size):
                    found = []
                    for page in self.client.get_paginator("list_multipart_uploads").paginate(
                            Bucket=self.bucket, Prefix=prefix, Delimiter="/", PaginationConfig={"PageSize": size}):
                        names = [one.get("Key") or one["Prefix"]
                                 for one in page.get("Uploads", []) + page.get("CommonPrefixes", [])]
                        self.assertEqual(page["Delimiter"], "/")
                        self.assertLessEqual(len(names), size)
                        found += sorted(names)
                    self.assertEqual(found, wanted)

    def test_the_prefixes_of_uploads_are_encoded_on_request(self):
        self.begin("a%ü/1")
        listed = parse(self.ok("GET", None, {"uploads": None, "delimiter": "/", "encoding-type": "url"}))
        self.assertEqual(texts(listed, "CommonPrefixes/Prefix"), ["a%25%C3%BC/"])

    def test_lists_of_uploads_and_parts_name_the_owner_and_the_markers(self):
        upload = self.begin("k")
        self.part("k", upload, 1, b"new")
        parts = parse(self.ok("GET", "k", upload))
        for listed in (parts, parse(self.ok("GET", None, "uploads")).find("Upload")):
            self.assertEqual([listed.findtext(path) for path in ("Owner/ID", "Initiator/ID", "StorageClass")],
                             ["ballast", "ballast", "STANDARD"])
        self.assertEqual(texts(parse(self.ok("GET", "k", {**upload, "max-parts": 0})), "Part"), [])
        markers = {"key-marker": "k", "upload-id-marker": upload["uploadId"]}
        after = parse(self.ok("GET", None, {"uploads": None, **markers}))
        self.assertEqual((after.findtext("KeyMarker"), after.findtext("UploadIdMarker"), after.find("Upload")),
                         ("k", upload["uploadId"], None))

    def test_a_completed_upload_has_a_full_url(self):
        for headers, base in (({}, self.s3["endpoint_url"]), ({"Host": "s3.example:81"}, "http://s3.example:81")):
            with self.subTest(headers=headers):
                upload = self.begin("a b")
                result = self.assert_ok(self.complete("a b", upload, [self.part("a b", upload, 1, b"new")], headers))
                self.assertEqual(parse(result).findtext("Location"), f"{base}/{self.bucket}/a%20b")

    # --- CORS ----------------------------------------------------------------------------------

    def preflight(self, headers):
        return self.anonymous.send("OPTIONS", self.path("k"), None, headers)

    def allow_origins(self):
        self.ok("PUT", None, "cors", body=cors(
            f"<AllowedOrigin>{ORIGIN}</AllowedOrigin><AllowedMethod>GET</AllowedMethod>"
            "<AllowedMethod>POST</AllowedMethod><ExposeHeader>ETag</ExposeHeader>",
            "<AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod>"))
        poll_until(lambda: self.preflight({"Origin": ORIGIN, "Access-Control-Request-Method": "GET"}).status == 200,
                   1, "the rules apply")

    def test_credentials_are_allowed_for_a_named_origin_only(self):
        self.allow_origins()
        self.store("k")
        for origin, wanted in ((ORIGIN, (ORIGIN, "true")), ("https://b.example", ("*", None))):
            sent = {"Origin": origin}
            for name, response in {"preflight": self.preflight({**sent, "Access-Control-Request-Method": "GET"}),
                                   "get": self.ok("GET", "k", None, sent), "404": self.send("GET", "other", None, sent),
                                   "304": self.send("GET", "k", None, {**sent, "If-None-Match": "*"}),
                                   "403": self.anonymous.send("GET", self.path("k"), None, sent)}.items():
                with self.subTest(name, origin=origin):
                    self.assertEqual((response.headers["Access-Control-Allow-Origin"],
                                      response.headers["Access-Control-Allow-Credentials"]), wanted)
                    self.assertIn("Origin", response.headers["Vary"])
        posted = self.assert_ok(self.form("k", headers={"Origin": ORIGIN}))
        self.assertEqual(posted.headers["Access-Control-Expose-Headers"], "ETag")

    def test_a_preflight_varies_by_all_that_it_asks(self):
        self.allow_origins()
        varies = self.preflight({"Origin": ORIGIN, "Access-Control-Request-Method": "GET"}).headers["Vary"]
        self.assertEqual(set(varies.split(", ")),
                         {"Origin", "Access-Control-Request-Headers", "Access-Control-Request-Method"})

    def test_an_incomplete_preflight_is_a_bad_request(self):
        self.allow_origins()
        for headers in ({}, {"Access-Control-Request-Method": "GET"}, {"Origin": ORIGIN}):
            with self.subTest(headers=headers):
                self.assert_error(self.preflight(headers), 400)
        self.assert_error(self.preflight({"Origin": ORIGIN, "Access-Control-Request-Method": "DELETE"}), 403)


if __name__ == "__main__":
    unittest.main(verbosity=2)
