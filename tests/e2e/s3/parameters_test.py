# SPDX-License-Identifier: Apache-2.0
"""A request runs the operation that it names, and each parameter is honoured or refused."""

import unittest

from request_case import FUTURE, OTHER_ETAG, PAST, PUBLIC, RequestCase, deletion, parse, tagging, texts

EVERYBODY = "http://acs.amazonaws.com/groups/global/AllUsers"
PRIVATE = {"x-amz-acl": "private"}
UNTIL = {"x-amz-object-lock-retain-until-date": "2100-01-01T00:00:00Z"}


def policy(*grants):
    """An ACL document; a grant is (type, the grantee's XML, permission)."""
    return ("<AccessControlPolicy><Owner><ID>ballast</ID></Owner><AccessControlList>" + "".join(
        f'<Grant><Grantee xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:type="{kind}">{who}</Grantee>'
        f"<Permission>{permission}</Permission></Grant>" for kind, who, permission in grants)
        + "</AccessControlList></AccessControlPolicy>")


class ParametersTest(RequestCase):

    def each_place(self, parameters):
        """The options of `send` that put the parameters into headers and, if S3 allows it, into a presigned URL."""
        yield {"headers": parameters}
        if all(name.startswith("x-amz-") for name in parameters):
            yield {"query": parameters, "presigned": True}

    def writers_and_form(self):
        return {**self.writers(), "form": lambda key, fields: self.form(key, fields=fields)}

    # --- wrong operation -----------------------------------------------------------------------

    def test_a_misplaced_sub_resource_leaves_the_object(self):
        upload_id = self.begin("k")["uploadId"]
        requests = [("DELETE", query) for query in (
            "uploads", "cors", "lifecycle", "delete", "partNumber=1", "uploadId=", "tagging&uploads")]
        requests += [("PUT", query) for query in (
            "partNumber=2", "uploads", "cors", "lifecycle", "delete", "uploadId=&partNumber=1",
            f"uploadId={upload_id}", "acl&tagging")]
        for method, query in requests:
            with self.subTest(method=method, query=query):
                self.store("k")
                response = self.send(method, "k", query, body=b"new" if method == "PUT" else b"")
                self.assert_holds("k", b"old")
                self.assert_client_error(response)

    def test_a_part_number_without_an_upload_copies_nothing(self):
        self.store("source", b"new")
        self.store("k")
        self.assert_client_error(self.copy("source", "k", query={"partNumber": 1}))
        self.assert_holds("k", b"old")

    def test_a_misplaced_sub_resource_neither_deletes_nor_creates_a_bucket(self):
        for query in ("uploadId=x", "uploads", "delete", "partNumber=1"):
            with self.subTest(query=query):
                self.new_bucket()
                self.assert_client_error(self.send("DELETE", None, query))
                self.ok("HEAD", None)
                self.assert_client_error(self.raw.send("PUT", "/not-created", query))
                self.assertEqual(self.raw.send("HEAD", "/not-created").status, 404)

    def test_two_sub_resources_change_neither(self):
        self.ok("PUT", None, "tagging", body=tagging(("a", "1")))
        self.assert_client_error(self.send("DELETE", None, "tagging&cors"))
        self.assertEqual(self.tags(None), {"a": "1"})

    def test_an_upload_is_reached_only_by_its_own_key(self):
        upload = self.begin("k")
        etag = self.part("k", upload, 1, b"new")
        self.assert_error(self.send("DELETE", "other", upload), 404, "NoSuchUpload")
        self.assert_error(self.send("PUT", "other", {**upload, "partNumber": 1}, body=b"x"), 404, "NoSuchUpload")
        self.assert_error(self.complete("other", upload, [etag]), 404, "NoSuchUpload")
        self.assert_ok(self.complete("k", upload, [etag]))

    def test_a_copy_source_in_the_query_copies(self):
        self.store("source", b"new")
        self.ok("PUT", "k", {"x-amz-copy-source": f"{self.bucket}/source"}, presigned=True)
        self.assert_holds("k", b"new")

    def test_a_copy_source_in_the_query_needs_the_right_to_read_it(self):
        self.store("secret")
        source = f"{self.bucket}/secret"
        self.new_bucket()
        limited = self.client_with_new_key("--bucket", self.bucket)
        response = limited.send("PUT", self.path("k"), {"x-amz-copy-source": source}, presigned=True)
        self.assert_error(response, 403, "AccessDenied")
        self.assert_missing("k")

    # --- parameters that are refused -----------------------------------------------------------

    def test_an_append_does_not_replace_the_object(self):
        for offset in (0, 3, 5):
            for place in self.each_place({"x-amz-write-offset-bytes": offset}):
                with self.subTest(place=place):
                    self.store("k")
                    self.assert_error(self.send("PUT", "k", body=b"new", **place), 501, "NotImplemented")
                    self.assert_holds("k", b"old")

    def test_a_put_refuses_what_it_does_not_understand(self):
        for parameters in ({"Content-Range": "bytes 3-5/6"}, {"x-amz-if-match-size": 99},
                           {"x-amz-copy-source-if-match": OTHER_ETAG}, {"x-amz-copy-source-range": "bytes=0-0"},
                           {"x-amz-rename-source": "other"}, {"x-amz-if-invented": "1"}):
            for place in self.each_place(parameters):
                with self.subTest(place=place):
                    self.store("k")
                    self.assertIn(self.send("PUT", "k", body=b"new", **place).status, (400, 412, 501))
                    self.assert_holds("k", b"old")

    def test_no_write_promises_protection_that_it_cannot_give(self):
        """This store has no master key, and the bucket has no object lock."""
        sse, retention = "x-amz-server-side-encryption", {"x-amz-object-lock-mode": "COMPLIANCE", **UNTIL}
        for way, write in self.writers_and_form().items():
            for parameters, status in (({sse: "AES256"}, 501), ({sse: "aws:kms"}, 501),
                                       ({f"{sse}-customer-algorithm": "AES256"}, 400),
                                       ({f"{sse}-aws-kms-key-id": "key"}, 400), ({f"{sse}-invented-later": "1"}, 501),
                                       (retention, 400), ({"x-amz-object-lock-mode": "COMPLIANCE"}, 400), (UNTIL, 400),
                                       ({"x-amz-object-lock-legal-hold": "ON"}, 400),
                                       ({"x-amz-grant-read": 'id="somebody"'}, 400)):
                with self.subTest(way=way, parameters=parameters):
                    self.assert_error(write(way, parameters), status)
        with self.subTest("an encrypted source"):
            self.assert_error(self.copy("source", "k", {
                "x-amz-copy-source-server-side-encryption-customer-algorithm": "AES256"}), 400)
        with self.subTest("a lock on a completion"):
            upload = self.begin("k")
            self.assert_error(self.complete("k", upload, [self.part("k", upload, 1, b"new")], retention), 501)
        self.assertEqual(self.keys(), ["source"])

    def test_unknown_values_are_refused(self):
        for way, write in self.writers().items():
            for name, value in (("x-amz-acl", "public-ready"), ("x-amz-storage-class", "FROZEN")):
                with self.subTest(way=way, name=name):
                    self.assert_error(write(way + name, {name: value}), 400)
        for headers in ({"x-amz-metadata-directive": "MERGE"}, {"x-amz-tagging-directive": "MERGE"},
                        {"x-amz-copy-source-range": "bytes=0-0"}):
            with self.subTest(headers=headers):
                self.assert_rejected(self.copy("source", "k", headers))
        self.assertEqual(self.keys(), ["source"])

    def test_conflicting_duplicates_are_refused(self):
        self.store("a")
        self.store("b")
        sources = [("x-amz-copy-source", f"{self.bucket}/{key}") for key in "ab"]
        for query, headers in ((None, sources), (sources, None), (sources[:1], sources[1:]),
                               ({"x-amz-tagging": "a=1"}, {"x-amz-tagging": "a=2"}),
                               ([*self.begin("k").items(), ("partNumber", 1), ("partNumber", 2)], None)):
            with self.subTest(query=query, headers=headers):
                self.assert_error(self.send("PUT", "k", query, headers), 400)
        self.assert_missing("k")

    def test_invalid_list_parameters_are_refused(self):
        upload = self.begin("k")
        for key, query in ((None, {"max-keys": -1}), (None, {"encoding-type": "base64"}), (None, {"list-type": 3}),
                           (None, {"uploads": None, "max-uploads": "many"}),
                           (None, {"uploads": None, "encoding-type": "base64"}),
                           (None, {"versions": None, "max-keys": "many"}),
                           ("k", {**upload, "max-parts": "many"}), ("k", {**upload, "max-parts": -1}),
                           ("k", {**upload, "part-number-marker": "first"})):
            with self.subTest(query=query):
                self.assert_error(self.send("GET", key, query), 400)

    def test_a_condition_on_a_setting_is_not_dropped(self):
        self.store("k", headers={"x-amz-tagging": "a=1"})
        for method, key, query, body in (("PUT", "k", "tagging", tagging(("b", "2"))), ("DELETE", "k", "tagging", ""),
                                         ("POST", None, "delete", deletion("<Key>k</Key>"))):
            with self.subTest(method=method, query=query):
                self.assertIn(self.send(method, key, query, {"If-Match": OTHER_ETAG}, body).status, (400, 412, 501))
                self.assertEqual(self.tags("k"), {"a": "1"})

    # --- parameters that are honoured ----------------------------------------------------------

    def test_a_delimiter_may_be_long(self):
        long = "-" * 500
        keys = [f"a{long}1", f"a{long}2", "b"]
        for key in keys:
            self.store(key)
        for query in ({}, {"list-type": 2}, {"versions": None}):
            for delimiter, wanted in ((long, (["a" + long], ["b"])), (long * 4, ([], keys))):
                page = parse(self.ok("GET", None, {**query, "delimiter": delimiter}))
                self.assertEqual((texts(page, "CommonPrefixes/Prefix"), texts(page, ".//Key")), wanted)

    def test_an_unknown_word_is_ignored_unless_it_could_name_the_operation(self):
        self.store("k")
        for method in ("PUT", "DELETE"):
            self.assert_error(self.send(method, "k", "word"), 501, "NotImplemented")
        self.ok("PUT", "k", "tagging&word", body=tagging(("a", "1")))
        self.assert_ok(self.copy("k", "copy", query="word"))
        self.assert_holds("copy", b"old")
        self.assertEqual(self.tags("copy"), {"a": "1"})
        upload = {**self.begin("k"), "word": None}
        self.assert_ok(self.complete("k", upload, [self.part("k", upload, 1, b"new")]))
        self.assert_holds("k", b"new")

    def test_harmless_parameters_keep_working(self):
        for way, write in self.writers().items():
            with self.subTest(way=way):
                self.assert_ok(write(way, {"x-amz-storage-class": "STANDARD_IA", "x-amz-request-payer": "requester",
                                           "x-amz-acl": "bucket-owner-full-control"}))
        self.ok("PUT", "k", {"x-id": "PutObject"}, {"x-amz-server-side-encryption-bucket-key-enabled": "false",
                                                    "x-amz-user-agent": "aws-sdk-js/3"}, b"new")
        self.assertEqual(self.ok("GET", "k", {"v": 12}, {"x-amz-invented-later": "1"}).body, b"new")
        upload = self.begin("k")
        described = {"Content-Type": "text/plain", "x-amz-meta-a": "1", "x-amz-storage-class": "STANDARD", **PRIVATE}
        self.assert_ok(self.complete("k", upload, [self.part("k", upload, 1, b"new", described)], described))
        self.ok("DELETE", "k", {"versionId": "null"}, {"x-amz-bypass-governance-retention": "true"})
        self.assert_missing("k")

    def test_every_write_stores_metadata_and_tags(self):
        for way, write in self.writers().items():
            with self.subTest(way=way):
                self.assert_ok(write(way, {"x-amz-meta-Colour": "dark red", "x-amz-tagging": "a=1&b=x%20y"}))
                self.assertEqual(self.ok("HEAD", way).headers["x-amz-meta-colour"], "dark red")
                self.assertEqual(self.tags(way), {"a": "1", "b": "x y"})

    def test_every_write_can_lock_its_version_for_compliance(self):
        self.new_bucket({"x-amz-bucket-object-lock-enabled": "true"})
        for way, write in self.writers_and_form().items():
            with self.subTest(way=way):
                written = self.assert_ok(write(way, {"x-amz-object-lock-mode": "COMPLIANCE", **UNTIL}))
                version = {"versionId": written.headers["x-amz-version-id"]}
                self.assertEqual(self.ok("HEAD", way, version).headers["x-amz-object-lock-mode"], "COMPLIANCE")
                self.assert_error(self.send("DELETE", way, version, {"x-amz-bypass-governance-retention": "true"}), 403)
                self.assert_holds(way, b"new")

    def test_each_condition_alone_decides_a_write(self):
        self.store("source", b"new")

        def complete(headers):
            upload = self.begin("k")
            return self.complete("k", upload, [self.part("k", upload, 1, b"new")], headers)

        writes = {"put": lambda headers: self.send("PUT", "k", None, headers, b"new"),
                  "copy": lambda headers: self.copy("source", "k", headers), "complete": complete,
                  "delete": lambda headers: self.send("DELETE", "k", None, headers)}
        etag = self.store("k")
        for way, write in writes.items():
            for name, false, true in (("If-Match", OTHER_ETAG, etag), ("If-None-Match", etag, OTHER_ETAG),
                                      ("If-None-Match", "*", OTHER_ETAG), ("If-Unmodified-Since", PAST, FUTURE),
                                      ("If-Unmodified-Since", "Saturday, 01-Jan-00 00:00:00 GMT", FUTURE),
                                      ("If-Unmodified-Since", "Sat Jan  1 00:00:00 2000", FUTURE),
                                      ("If-Modified-Since", None, PAST)):
                with self.subTest(way=way, name=name, value=false):
                    self.store("k")
                    value = false or self.ok("HEAD", "k").headers["Last-Modified"]
                    self.assert_error(write({name: value}), 412, "PreconditionFailed")
                    self.assert_holds("k", b"old")
                    self.assert_ok(write({name: true}))
                    self.assertNotEqual(self.send("GET", "k").body, b"old")

    def test_size_and_time_decide_a_delete(self):
        for name, false in (("x-amz-if-match-size", 4), ("x-amz-if-match-size", 0),
                            ("x-amz-if-match-last-modified-time", PAST), ("x-amz-if-match-last-modified-time", FUTURE)):
            for place in self.each_place({name: false}):
                with self.subTest(place=place):
                    self.store("k")
                    self.assert_error(self.send("DELETE", "k", **place), 412, "PreconditionFailed")
                    self.assert_error(self.send("DELETE", "k", None, {name: "unreadable"}), 400)
                    head = self.ok("HEAD", "k").headers
                    self.ok("DELETE", "k", None, {name: head["Content-Length" if "size" in name else "Last-Modified"]})
                    self.assert_missing("k")
                    self.assertEqual(self.send("DELETE", "k", **place).status, 204)
        self.assertEqual(self.send("DELETE", "k", None, {"If-Match": OTHER_ETAG}).status, 204)

    def test_each_object_of_a_batch_delete_has_its_own_conditions(self):
        etag = [self.store(key) for key in "abcde"][0]
        modified = self.ok("HEAD", "d").headers["Last-Modified"]
        result = parse(self.ok("POST", None, "delete", body=deletion(
            "<Key>a</Key><Size>4</Size>", f"<Key>b</Key><LastModifiedTime>{PAST}</LastModifiedTime>",
            f"<Key>c</Key><Size>3</Size><ETag>{OTHER_ETAG}</ETag>",
            f"<Key>d</Key><LastModifiedTime>{modified}</LastModifiedTime>",
            f"<Key>e</Key><Size>3</Size><ETag>{etag}</ETag>")))
        self.assertEqual(texts(result, "Error/Code"), ["PreconditionFailed"] * 3)
        self.assertEqual(texts(result, "Deleted/Key"), ["d", "e"])
        self.assertEqual(self.keys(), ["a", "b", "c"])

    def test_the_initiation_time_decides_an_abort(self):
        upload = self.begin("k")
        self.assert_error(self.send("DELETE", "k", upload, {"x-amz-if-match-initiated-time": PAST}), 412)
        initiated = self.client.list_multipart_uploads(Bucket=self.bucket)["Uploads"][0]["Initiated"]
        self.ok("DELETE", "k", upload,
                {"x-amz-if-match-initiated-time": initiated.strftime("%a, %d %b %Y %H:%M:%S GMT")})
        self.assert_error(self.send("GET", "k", upload), 404, "NoSuchUpload")

    def test_the_expected_size_decides_a_completion(self):
        upload = self.begin("k")
        etags = [self.part("k", upload, 1, b"new")]
        for size in (0, 4):
            self.assert_error(self.complete("k", upload, etags, {"x-amz-mp-object-size": size}), 400, "InvalidRequest")
        self.assert_missing("k")
        self.assert_ok(self.complete("k", upload, etags, {"x-amz-mp-object-size": 3}))

    def test_another_expected_owner_is_denied(self):
        self.store("k")
        for method, key in (("GET", None), ("GET", "k"), ("PUT", "k"), ("DELETE", "k"), ("DELETE", None)):
            for place in self.each_place({"x-amz-expected-bucket-owner": "111122223333"}):
                with self.subTest(method=method, key=key, place=place):
                    self.assert_error(self.send(method, key, **place), 403, "AccessDenied")
        self.assert_error(self.copy("k", "copy", {"x-amz-source-expected-bucket-owner": "111122223333"}), 403)
        self.assert_ok(self.copy("k", "copy", {"x-amz-source-expected-bucket-owner": "ballast",
                                               "x-amz-expected-bucket-owner": "ballast"}))
        self.assert_holds("copy", b"old")

    def test_buckets_are_listed_by_prefix_region_and_page(self):
        names = [f"listed-{letter}" for letter in "abcde"]
        for name in (*names, "listee"):
            self.client.create_bucket(Bucket=name)

        def page(query):
            return parse(self.assert_ok(self.raw.send("GET", "/", {"prefix": "listed-", **query})))

        whole = page({})
        self.assertEqual(texts(whole, "Buckets/Bucket/Name"), names)
        self.assertEqual((whole.findtext("Prefix"), whole.find("ContinuationToken")), ("listed-", None))
        pages, query = [], {}
        for _ in range(3):
            one = page({"max-buckets": 2, **query})
            pages.append(texts(one, "Buckets/Bucket/Name"))
            query = {"continuation-token": one.findtext("ContinuationToken")}
        self.assertEqual((pages, query["continuation-token"]), ([names[:2], names[2:4], names[4:]], None))
        self.assertEqual(texts(page({"bucket-region": "us-east-1"}), "Buckets/Bucket/BucketRegion"), ["us-east-1"] * 5)
        self.assertEqual(texts(page({"bucket-region": "eu-west-1"}), "Buckets/Bucket/Name"), [])
        for invalid in (0, 10_001, "many"):
            self.assert_error(self.raw.send("GET", "/", {"max-buckets": invalid}), 400)

    def test_a_new_bucket_has_the_tags_of_its_configuration(self):
        self.bucket = "tagged"
        self.ok("PUT", None, body="<CreateBucketConfiguration><LocationConstraint>EU</LocationConstraint><Tags><Tag>"
                                  "<Key>a</Key><Value>1</Value></Tag></Tags></CreateBucketConfiguration>")
        self.assertEqual(self.tags(None), {"a": "1"})

    def test_creating_a_bucket_again_does_not_claim_another_acl(self):
        self.ok("PUT", None)
        self.assert_error(self.send("PUT", None, None, PUBLIC), 409, "BucketAlreadyOwnedByYou")
        self.assert_error(self.anonymous.send("GET", self.path(None)), 403)
        self.new_bucket(PUBLIC)
        self.assert_error(self.send("PUT", None, None, PRIVATE), 409, "BucketAlreadyOwnedByYou")

    # --- ACLs ----------------------------------------------------------------------------------

    def assert_public(self, key, public):
        for method, headers in (("GET", {}), ("HEAD", {}), ("GET", {"Range": "bytes=0-"})):
            response = self.anonymous.send(method, self.path(key), None, headers)
            self.assertIn(response.status, (200, 206) if public else (403,))
        self.assertEqual(texts(parse(self.ok("GET", key, "acl")), ".//URI"), [EVERYBODY] if public else [])

    def test_a_private_object_in_a_public_bucket_is_private(self):
        self.new_bucket(PUBLIC)
        writers = {**self.writers(), "form": lambda key, _: self.form(key, fields={"acl": "private"})}
        for way, write in writers.items():
            with self.subTest(way=way):
                self.assert_ok(write(way, PRIVATE))
                self.assert_public(way, False)
                self.assert_holds(way, b"new")
                self.ok("PUT", way, "acl", PUBLIC)
                self.assert_public(way, True)
        self.assert_public("source", True)

    def test_a_public_object_in_a_private_bucket_is_public_until_it_is_replaced(self):
        for way, write in self.writers_and_form().items():
            with self.subTest(way=way):
                self.assert_ok(write(way, PUBLIC))
                self.assert_public(way, True)
                self.assert_ok(self.copy(way, "another"))
                self.assert_public("another", False)
                self.assert_ok(write(way, {}))
                self.assert_public(way, False)
        self.assert_error(self.anonymous.send("GET", self.path(None)), 403)

    def test_an_object_can_be_made_private_in_every_notation(self):
        self.new_bucket(PUBLIC)
        for headers, body in ((PRIVATE, ""), ({"x-amz-grant-full-control": 'id="ballast"'}, ""),
                              ({}, policy(("CanonicalUser", "<ID>ballast</ID>", "FULL_CONTROL")))):
            with self.subTest(headers=headers):
                self.store("k")
                self.assert_public("k", True)
                self.ok("PUT", "k", "acl", headers, body)
                self.assert_public("k", False)

    def test_a_private_object_stays_private_and_reveals_nothing(self):
        self.new_bucket(PUBLIC)
        etag = self.store("k", headers=PRIVATE)
        self.ok("PUT", "k", "tagging", body=tagging(("a", "1")))
        self.ok("DELETE", "k", "tagging")
        self.assert_ok(self.copy("k", "k", {"x-amz-metadata-directive": "REPLACE", **PRIVATE}))
        for query, headers in ((None, {}), (None, {"If-None-Match": etag}), (None, {"If-Match": OTHER_ETAG}),
                               (None, {"Range": "bytes=99-"}), ("partNumber=2", {}),
                               ("attributes", {"x-amz-object-attributes": "ETag"})):
            with self.subTest(query=query, headers=headers):
                response = self.anonymous.send("GET", self.path("k"), query, headers)
                self.assert_error(response, 403, "AccessDenied")
                self.assertEqual((response.headers["ETag"], response.headers["Content-Range"]), (None, None))

    def test_a_copy_of_a_private_object_is_public_only_on_request(self):
        self.new_bucket(PUBLIC)
        self.store("k", headers=PRIVATE)
        for key, headers in (("renamed", {}), ("published", PUBLIC)):
            self.assert_ok(self.copy("k", key, headers))
            self.assert_public(key, bool(headers))
            upload = self.begin("parts", headers)
            part = self.assert_ok(self.copy("k", "parts", query={**upload, "partNumber": 1}))
            self.assert_ok(self.complete("parts", upload, [parse(part).findtext("ETag")]))
            self.assert_public("parts", bool(headers))

    def test_only_the_same_completion_may_be_repeated(self):
        upload = self.begin("k")
        first, second = (self.part("k", upload, number, bytes([number])) for number in (1, 2))
        self.assert_error(self.complete("k", upload, [first], extras=["<Other/>"]), 400, "MalformedXML")
        for _ in range(2):
            self.assert_ok(self.complete("k", upload, [first]))
        for etags, headers in (([first, second], {}), ([second], {}), ([first], {"x-amz-mp-object-size": "2"})):
            self.assert_error(self.complete("k", upload, etags, headers), 404, "NoSuchUpload")

    def test_a_presigned_url_may_carry_stored_headers(self):
        given = {"Cache-Control": "max-age=60", "Content-Disposition": "inline"}
        self.ok("PUT", "k", given, None, b"new", presigned=True)
        stored = self.ok("HEAD", "k").headers
        self.assertEqual({name: stored[name] for name in given}, given)

    def test_an_acl_for_authenticated_users_does_not_publish(self):
        self.new_bucket(PUBLIC)
        self.store("k", headers={"x-amz-acl": "authenticated-read"})
        self.assert_error(self.anonymous.send("GET", self.path("k")), 403)

    def test_an_acl_that_cannot_be_applied_changes_nothing(self):
        for headers, body in (
                ({"x-amz-acl": "public-ready"}, ""), ({"x-amz-grant-read": 'id="somebody"'}, ""),
                ({"x-amz-grant-read": f'uri="{EVERYBODY}", id="somebody"'}, ""),
                ({"x-amz-grant-read": f'uri="{EVERYBODY}Else"'}, ""),
                ({**PRIVATE, "x-amz-grant-read": f'uri="{EVERYBODY}"'}, ""),
                (PRIVATE, policy(("Group", f"<URI>{EVERYBODY}</URI>", "READ"))),
                ({}, policy(("CanonicalUser", "<ID>somebody</ID>", "READ"))),
                ({}, policy(("Group", f"<URI>{EVERYBODY}Else</URI>", "READ"))),
                ({}, policy(("CanonicalUser", "<ID>ballast</ID>", "EVERYTHING")))):
            with self.subTest(headers=headers, body=body):
                self.new_bucket(PUBLIC)
                self.store("k")
                for key in ("k", None):
                    self.assert_error(self.send("PUT", key, "acl", headers, body), 400)
                self.assert_public("k", True)
        self.assert_error(self.raw.send("PUT", "/misspelt", None, {"x-amz-acl": "public-ready"}), 400)
        self.assertEqual(self.raw.send("HEAD", "/misspelt").status, 404)


if __name__ == "__main__":
    unittest.main(verbosity=2)
