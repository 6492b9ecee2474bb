# SPDX-License-Identifier: Apache-2.0
"""XML documents are read in full or refused: batch deletes, tags, lifecycle rules and CORS rules."""

import datetime
import email.utils
import unittest

from cluster_case import poll_until
from request_case import RequestCase, cors, deletion, lifecycle, parse, tagging, texts

ENABLED = "<Status>Enabled</Status>"
FILTER = "<Filter><Prefix>logs/</Prefix></Filter>"
ONE_DAY = "<Expiration><Days>1</Days></Expiration>"
DATE = "<Date>2020-01-01T00:00:00Z</Date>"
EXPIRED = f"<Expiration>{DATE}</Expiration>"
GET_FROM_ANYWHERE = "<AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod>"


def midnight_after(time, days):
    """The HTTP date of the first midnight UTC at least `days` after `time`, which was truncated to seconds."""
    day = time.astimezone(datetime.timezone.utc).replace(hour=0, minute=0, second=0, microsecond=0)
    return email.utils.format_datetime(day + datetime.timedelta(days=days + 1), usegmt=True)


class DocumentsTest(RequestCase):

    def test_markup_that_resembles_a_comment_hides_no_nul(self):
        self.store("a")
        for start in ("<?x <!-- ?><Delete>", '<Delete note="<![CDATA[">'):
            body = start + "<Object><Key>a&#0;b</Key></Object></Delete>"
            self.assert_error(self.send("POST", None, "delete", body=body), 400, "MalformedXML")
        self.assertEqual(self.keys(), ["a"])

    # --- text ----------------------------------------------------------------------------------

    def test_a_batch_delete_reads_the_whole_key(self):
        for text, key in (("a<![CDATA[&]]>b", "a&b"), ("a<!--x-->b", "ab"), ("a<?x y?>c", "ac"),
                          ("<![CDATA[a]]><![CDATA[]]]]><![CDATA[>]]>", "a]]>"), ("a&amp;&#x62;&#252;", "a&bü"),
                          ("<![CDATA[a]]> <![CDATA[b]]>", "a b"), ("<![CDATA[a]]> ", "a "), (" a ", " a "),
                          (" ", " "), ("a&#13;", "a\r"), ("<![CDATA[a&amp;]]>", "a&amp;")):
            with self.subTest(text=text):
                self.store("a")
                self.store(key)
                result = parse(self.ok("POST", None, "delete", body=deletion(f"<Key>{text}</Key>")))
                self.assertEqual(texts(result, "Deleted/Key"), [key])
                self.assert_missing(key)
                self.assert_holds("a", b"old")

    def test_an_ambiguous_batch_delete_deletes_nothing(self):
        keys = ["a", "a&e;", "ab", "b"]
        valid = deletion("<Key>a</Key>")
        for body in (deletion("<Key>a<x/>b</Key>"), deletion("<Key>a</Key><Key>b</Key>"),
                     deletion("<Key>a&#0;b</Key>"), deletion("<Key>a\0b</Key>"), deletion("<Key>a&e;</Key>"),
                     deletion("<Key>a&#4294967394;</Key>"), deletion("<Key>a</Key><IfMatch>other</IfMatch>"),
                     deletion("<Key>a</Key><Size>three</Size>"), deletion("<Key>a</Key><Size>3<!--x-->0</Size>"),
                     deletion("<Key>a</Key><LastModifiedTime>yesterday</LastModifiedTime>"),
                     deletion("<Key>a</Key><VersionId>null<!--x-->2</VersionId>"),
                     '<!DOCTYPE Delete [<!ENTITY e "c">]>' + deletion("<Key>a&e;</Key>"),
                     valid + deletion("<Key>b</Key>"), valid + "\0<", valid[:-1], deletion(*["<Key>a</Key>"] * 1001)):
            with self.subTest(body=body[:100]):
                for key in keys:
                    self.store(key)
                response = self.send("POST", None, "delete", body=body)
                self.assertEqual(self.keys(), keys)
                if response.status == 200:
                    self.assertEqual([one.tag for one in parse(response)], ["Error"])
                else:
                    self.assert_rejected(response)

    def test_a_document_may_be_indented_and_have_a_declaration(self):
        self.store("a")
        self.ok("POST", None, "delete", body='\ufeff<?xml version="1.0" encoding="UTF-8"?>\n<!-- comment -->\n'
                '<Delete xmlns="http://s3.amazonaws.com/doc/2006-03-01/">\n  <Quiet>true</Quiet>\n'
                "  <Object>\n    <Key>a</Key>\n  </Object>\n</Delete>\n")
        self.assert_missing("a")

    def test_a_deeply_nested_document_is_refused(self):
        for method, query, root in (("POST", "delete", "Delete"), ("PUT", "cors", "CORSConfiguration"),
                                    ("PUT", "lifecycle", "LifecycleConfiguration"), ("PUT", "tagging", "Tagging"),
                                    ("PUT", "versioning", "VersioningConfiguration"),
                                    ("PUT", "object-lock", "ObjectLockConfiguration"),
                                    ("PUT", "encryption", "ServerSideEncryptionConfiguration"),
                                    ("PUT", "ownershipControls", "OwnershipControls"),
                                    ("PUT", "publicAccessBlock", "PublicAccessBlockConfiguration")):
            with self.subTest(query=query):
                body = f"<{root}>{'<a>' * 100_000}{'</a>' * 100_000}</{root}>"
                self.assert_rejected(self.send(method, None, query, body=body))

    def test_a_completion_reads_the_whole_part_number(self):
        upload = self.begin("k")
        self.part("k", upload, 1, b"one")
        etag = self.part("k", upload, 12, b"twelve")

        def complete(number, etag):
            return self.send("POST", "k", upload, body=f"<CompleteMultipartUpload><Part><PartNumber>{number}"
                             f"</PartNumber><ETag>{etag}</ETag></Part></CompleteMultipartUpload>")
        self.assert_error(complete((1 << 32) + 12, etag), 400)
        self.assert_ok(complete("1<!--x-->2", f"{etag[:9]}<![CDATA[{etag[9:]}]]>"))
        self.assert_holds("k", b"twelve")

    # --- tags ----------------------------------------------------------------------------------

    def test_tags_keep_their_whole_text(self):
        self.store("k")
        for key in ("k", None):
            with self.subTest(key=key):
                self.ok("PUT", key, "tagging", body=tagging(("a<!--x-->b", "c<![CDATA[+d]]>"), ("e", " f "), ("g", "")))
                self.assertEqual(self.tags(key), {"ab": "c+d", "e": " f ", "g": ""})

    def test_tags_up_to_the_limits_are_stored(self):
        self.store("k")
        longest = [(str(number) * 128, "v" * 256) for number in range(10)]
        for key, pairs in (("k", longest), ("k", [("ü" * 128, "ü" * 256)]), ("k", []),
                           (None, [(f"{number:0128}", "v" * 256) for number in range(50)])):
            with self.subTest(key=key, count=len(pairs)):
                self.ok("PUT", key, "tagging", body=tagging(*pairs))
                self.assertEqual(self.tags(key), dict(pairs))
        self.store("k", headers={"x-amz-tagging": "&".join(map("=".join, longest)), "x-amz-meta-a": "x" * 2000})
        self.assertEqual(self.tags("k"), dict(longest))

    def test_tags_beyond_the_limits_are_refused_on_every_write(self):
        writers = self.writers()
        self.store("k")
        for name, pairs in {"long key": [("k" * 129, "v")], "long value": [("k", "v" * 257)], "empty key": [("", "v")],
                            "duplicate": [("k", "1"), ("k", "2")], "reserved": [("aws:k", "v")],
                            "many": [(f"k{number}", "v") for number in range(11)]}.items():
            code = None if name == "many" else "InvalidTag"
            with self.subTest(name, way="object"):
                self.assert_error(self.send("PUT", "k", "tagging", body=tagging(*pairs)), 400, code)
            with self.subTest(name, way="form"):
                self.assert_error(self.form("form", fields={"tagging": tagging(*pairs)}), 400)
            for way, write in writers.items():
                with self.subTest(name, way=way):
                    self.assert_error(write(way, {"x-amz-tagging": "&".join(map("=".join, pairs))}), 400)
            with self.subTest(name, way="bucket"):
                pairs = [(f"k{number}", "v") for number in range(51)] if name == "many" else pairs
                self.assert_error(self.send("PUT", None, "tagging", body=tagging(*pairs)), 400, code)
        self.assertEqual((self.keys(), self.tags("k")), (["k", "source"], {}))

    def test_a_malformed_tag_set_leaves_the_tags(self):
        self.store("k")
        for key in ("k", None):
            for body in ("<Tagging/>", "<Tagging><Tag><Key>b</Key><Value>2</Value></Tag></Tagging>",
                         "<Tagging><TagSet><tag><Key>b</Key><Value>2</Value></tag></TagSet></Tagging>",
                         "<Tagging><TagSet><Tag><Value>2</Value></Tag></TagSet></Tagging>"):
                with self.subTest(key=key, body=body):
                    self.ok("PUT", key, "tagging", body=tagging(("a", "1")))
                    self.assert_error(self.send("PUT", key, "tagging", body=body), 400)
                    self.assertEqual(self.tags(key), {"a": "1"})

    # --- lifecycle -----------------------------------------------------------------------------

    def test_a_rule_expires_exactly_the_objects_with_its_whole_prefix(self):
        buckets = {}
        for selection in ("<Filter><Prefix>logs<!--x-->/tmp/</Prefix></Filter>",
                          "<Prefix>logs<![CDATA[/tmp/]]></Prefix>",
                          "<Filter><And><Prefix>logs/tmp/</Prefix></And></Filter>",
                          "<Filter>\n  <And>\n    <Prefix>logs/tmp/</Prefix>\n  </And>\n</Filter>"):
            with self.subTest(selection=selection):
                self.new_bucket()
                self.store("logs/keep")
                self.store("logs/tmp/old")
                self.ok("PUT", None, "lifecycle", body=lifecycle(ENABLED + selection + EXPIRED))
                self.assertEqual(texts(parse(self.ok("GET", None, "lifecycle")), ".//Prefix"), ["logs/tmp/"])
                buckets[self.bucket] = selection
        self.start_endpoint()  # It sweeps when it starts.
        for self.bucket, selection in buckets.items():
            with self.subTest(selection=selection):
                poll_until(lambda: "logs/tmp/old" not in self.keys(), 10, "the object expires")
                self.assertEqual(self.keys(), ["logs/keep"])

    def test_a_rule_expires_only_the_objects_that_meet_all_its_conditions(self):
        for key, size, tags in (("logs/due", 3, "a=1&b=2&c=3"), ("other", 3, "a=1&b=2"), ("logs/one tag", 3, "a=1"),
                                ("logs/other value", 3, "a=1&b=22"), ("logs/small", 2, "a=1&b=2"),
                                ("logs/large", 4, "a=1&b=2")):
            self.store(key, b"x" * size, {"x-amz-tagging": tags})
        kept = [key for key in self.keys() if key != "logs/due"]
        self.ok("PUT", None, "lifecycle", body=lifecycle(
            f"{ENABLED}{EXPIRED}<Filter><And><Prefix>logs/</Prefix><Tag><Key>b</Key><Value>2</Value></Tag>"
            "<Tag><Key>a</Key><Value>1</Value></Tag><ObjectSizeGreaterThan>2</ObjectSizeGreaterThan>"
            "<ObjectSizeLessThan>4</ObjectSizeLessThan></And></Filter>"))
        self.start_endpoint()
        poll_until(lambda: "logs/due" not in self.keys(), 10, "the object expires")
        self.assertEqual(self.keys(), kept)

    def test_an_invalid_rule_is_refused_and_leaves_the_old_rules(self):
        valid = ENABLED + FILTER + ONE_DAY

        def expiration(content):
            return [f"{ENABLED}{FILTER}<Expiration>{content}</Expiration>"]

        def selection(content):
            return [ENABLED + content + ONE_DAY]

        self.ok("PUT", None, "lifecycle", body=lifecycle("<ID>old</ID>" + valid))
        for name, rules in {
                "days and date": expiration("<Days>1</Days>" + DATE), "empty expiration": expiration(""),
                "zero days": expiration("<Days>0</Days>"), "negative days": expiration("<Days>-1</Days>"),
                "fraction": expiration("<Days>1.5</Days>"), "overflow": expiration(f"<Days>{(1 << 64) + 1}</Days>"),
                "days twice": expiration("<Days>1</Days><Days>30</Days>"), "date": expiration("<Date>tomorrow</Date>"),
                "lower case": ["<Status>enabled</Status>" + FILTER + ONE_DAY], "no status": [FILTER + ONE_DAY],
                "two statuses": [valid + "<Status>Disabled</Status>"], "two expirations": [valid + EXPIRED],
                "disabled": [f"<Status>Disabled</Status>{FILTER}<Expiration><Days>0</Days></Expiration>"],
                "prefix and filter": selection("<Prefix>a</Prefix>" + FILTER), "two filters": selection(FILTER * 2),
                "two prefixes": selection("<Filter><Prefix>a</Prefix><Prefix>b</Prefix></Filter>"),
                "text as filter": selection("<Filter>logs/</Filter>"),
                "element in prefix": selection("<Filter><Prefix><Value>logs/</Value></Prefix></Filter>"),
                "no action": [ENABLED + FILTER], "no rule": [], "same id": ["<ID>a</ID>" + valid] * 2,
                "long id": [f"<ID>{'i' * 256}</ID>{valid}"],
                "too many": [f"<ID>{number}</ID>{valid}" for number in range(1001)],
                "abort without days": [ENABLED + FILTER + "<AbortIncompleteMultipartUpload/>"]}.items():
            with self.subTest(name):
                self.assert_error(self.send("PUT", None, "lifecycle", body=lifecycle(*rules)), 400)
        tag = "<Tag><Key>a</Key><Value>1</Value></Tag>"
        sizes = "<ObjectSizeGreaterThan>9</ObjectSizeGreaterThan><ObjectSizeLessThan>9</ObjectSizeLessThan>"
        for content in (f"<Prefix>a</Prefix>{tag}", f"<And>{tag}{tag}</And>", "<Tag><Value>1</Value></Tag>",
                        "<ObjectSizeLessThan>nine</ObjectSizeLessThan>", f"<And>{sizes}</And>",
                        "<And><Suffix>.log</Suffix></And>", "<prefix>logs/</prefix>"):
            with self.subTest(content):
                self.assert_error(self.send("PUT", None, "lifecycle",
                                            body=lifecycle(*selection(f"<Filter>{content}</Filter>"))), 400)
        for action in ("<Expiration><ExpiredObjectDeleteMarker>true</ExpiredObjectDeleteMarker></Expiration>",
                       "<AbortIncompleteMultipartUpload><DaysAfterInitiation>1</DaysAfterInitiation>"
                       "</AbortIncompleteMultipartUpload>"):
            with self.subTest(action):
                self.assert_error(self.send("PUT", None, "lifecycle",
                                            body=lifecycle(f"{ENABLED}<Filter>{tag}</Filter>{action}")), 400)
        self.assertEqual(texts(parse(self.ok("GET", None, "lifecycle")), "Rule/ID"), ["old"])

    def test_valid_rules_are_returned_as_they_were_set(self):
        rules = [{"ID": "all", "Status": "Disabled", "Filter": {}, "Expiration": {"Days": 3650}},
                 {"ID": "uploads", "Status": "Enabled", "Filter": {"Prefix": "a&b "},
                  "AbortIncompleteMultipartUpload": {"DaysAfterInitiation": 2}},
                 {"ID": "versions", "Status": "Enabled", "Filter": {"Prefix": ""},
                  "NoncurrentVersionExpiration": {"NoncurrentDays": 1},
                  "Expiration": {"ExpiredObjectDeleteMarker": True}}]
        self.client.put_bucket_lifecycle_configuration(Bucket=self.bucket, LifecycleConfiguration={"Rules": rules})
        self.assertEqual(self.client.get_bucket_lifecycle_configuration(Bucket=self.bucket)["Rules"], rules)

    def test_expiry_is_reported_and_rounded_up_to_midnight(self):
        self.ok("PUT", None, "lifecycle", body=lifecycle(
            f"<ID>late</ID>{ENABLED}{FILTER}<Expiration><Days>30</Days></Expiration>",
            f"<ID>soon</ID>{ENABLED}{FILTER}<Expiration><Days>1<!--x-->0</Days></Expiration>",
            f"<ID>off</ID><Status>Disabled</Status><Filter/>{ONE_DAY}",
            f"<ID>by date</ID>{ENABLED}<Filter><Prefix>dated</Prefix></Filter>"
            "<Expiration><Date>2100-01-01T00:00:00Z</Date></Expiration>"))
        self.store("dated")
        poll_until(lambda: self.ok("HEAD", "dated").headers["x-amz-expiration"], 1, "the rules apply")
        self.assertRegex(self.ok("HEAD", "dated").headers["x-amz-expiration"],
                         r'^expiry-date="Fri, 01 Jan 2100 00:00:00 GMT", rule-id="by(%20|\+)date"$')
        for way, write in {**self.writers(), "form": lambda key, _: self.form(key)}.items():
            with self.subTest(way=way):
                key = f"logs/{way}"
                written = self.assert_ok(write(key, {}))
                date = midnight_after(self.client.head_object(Bucket=self.bucket, Key=key)["LastModified"], 10)
                for response in (written, self.ok("HEAD", key), self.ok("GET", key)):
                    self.assertEqual(response.headers["x-amz-expiration"], f'expiry-date="{date}", rule-id="soon"')
        self.assertIsNone(self.ok("HEAD", "source").headers["x-amz-expiration"])

    def test_an_upload_reports_when_a_rule_aborts_it(self):
        self.ok("PUT", None, "lifecycle", body=lifecycle(
            f"<ID>abort</ID>{ENABLED}{FILTER}<AbortIncompleteMultipartUpload>"
            "<DaysAfterInitiation>2</DaysAfterInitiation></AbortIncompleteMultipartUpload>"))
        created = self.ok("POST", "logs/k", "uploads")
        upload = self.client.list_multipart_uploads(Bucket=self.bucket)["Uploads"][0]
        for response in (created, self.ok("GET", "logs/k", {"uploadId": upload["UploadId"]})):
            self.assertEqual((response.headers["x-amz-abort-date"], response.headers["x-amz-abort-rule-id"]),
                             (midnight_after(upload["Initiated"], 2), "abort"))
        self.assertIsNone(self.ok("POST", "other", "uploads").headers["x-amz-abort-date"])

    # --- CORS ----------------------------------------------------------------------------------

    def test_a_cors_rule_allows_only_its_whole_origin(self):
        self.ok("PUT", None, "cors", body=cors("<AllowedOrigin>https://*<!--x-->.example</AllowedOrigin>"
                                               "<AllowedMethod>G<![CDATA[ET]]></AllowedMethod>"
                                               "<AllowedMethod>PUT</AllowedMethod>"))

        def preflight(origin, method):
            return self.anonymous.send("OPTIONS", self.path("k"), None,
                                       {"Origin": origin, "Access-Control-Request-Method": method}).status
        poll_until(lambda: preflight("https://a.example", "PUT") == 200, 1, "the rule applies")
        self.assertEqual((preflight("https://a.test", "PUT"), preflight("https://a.example", "GET")), (403, 200))

    def test_an_invalid_cors_rule_is_refused(self):
        for rules in ([], ["<AllowedOrigin>*</AllowedOrigin>"], ["<AllowedMethod>GET</AllowedMethod>"],
                      [GET_FROM_ANYWHERE] * 101, *([GET_FROM_ANYWHERE + extra] for extra in (
                          "<AllowedMethod>FETCH</AllowedMethod>", "<AllowedOrigin>https://*.*.example</AllowedOrigin>",
                          "<AllowedHeader>x-*-*</AllowedHeader>", "<MaxAgeSeconds>long</MaxAgeSeconds>",
                          "<AllowedHeaders>*</AllowedHeaders>"))):
            with self.subTest(rules=rules[:1], count=len(rules)):
                self.assert_error(self.send("PUT", None, "cors", body=cors(*rules)), 400)
        self.assert_error(self.send("GET", None, "cors"), 404, "NoSuchCORSConfiguration")


if __name__ == "__main__":
    unittest.main(verbosity=2)
