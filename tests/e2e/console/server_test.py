# SPDX-License-Identifier: Apache-2.0
"""The console's server: logins, rights, and the isolation of users' content. Its pages are tested in /console."""

import gzip
import http.client
import io
import itertools
import json
import re
import socket
import subprocess
import unittest
import zipfile
from urllib.parse import quote

from cluster_case import BINARIES, poll_until
from console_case import Page, console_url, fetch
from store_case import BALLASTD, StoreCase

ODD_KEYS = ["<img src=x onerror=alert(1)>", "a b+c%20#?&.txt", "up/../and/./down", "two//slashes", "é\n\u202e\"'"]


class ConsoleCase(StoreCase):

    def serve(self, *flags, disks=("disk",), **environment):
        self.console = console_url(self.start(BALLASTD, *disks, *flags, **environment))
        self.key = self.exported["ACCESS_KEY_ID"], self.exported["SECRET_ACCESS_KEY"]
        return self.page(*self.key)

    def page(self, key, secret):
        page = Page(self.console)
        self.assertEqual(page.log_in(key, secret).status, 200)
        return page

    def page_of_new_key(self, admin, **request):
        key = admin.result("CreateKey", **request)
        return self.page(key["id"], key["secret"])


class StartTest(ConsoleCase):

    def test_a_taken_or_invalid_address_does_not_stop_the_store(self):
        with socket.create_server(("127.0.0.1", 0)) as taken:
            for address in (f"127.0.0.1:{taken.getsockname()[1]}", "no-port"):
                greeting = self.start(BALLASTD, "disk", "--console-address", address, "--access-key", "admin",
                                      "--secret-key", "admin-secret")
                self.assertRegex(greeting, r"console +not started: .*--console-address")
                self.assertEqual(self.s3("admin", "admin-secret").list_buckets()["Buckets"], [])
                self.stop()

    def test_it_can_be_turned_off(self):
        self.assertNotIn("console", self.start(BALLASTD, "disk", "--console-address", "off"))

    def test_a_public_url_with_a_path_is_refused(self):
        self.assertIn("--public-url", self.call(BALLASTD, "disk", "--public-url", "https://host/s3", status=2))

    def test_s3gateway_has_a_console(self):
        self.serve()
        log = self.scratch / "gateway.log"
        with open(log, "wb") as output:
            gateway = subprocess.Popen([BINARIES / "s3gateway", "--listen", "127.0.0.1:0", "--cluster",
                                        self.addresses["BALLAST_CLUSTER"]], stdout=output, stderr=output)
        self.addCleanup(gateway.wait)
        self.addCleanup(gateway.kill)
        poll_until(lambda: "s3gateway.console" in log.read_text(), 30, "it has no console")
        self.console = re.search(r"s3gateway.console.*(http://[\d.:]+)", log.read_text()).group(1)
        page = self.page(*self.key)
        self.assertEqual(page.s3("PUT", "/made").status, 200)
        self.assertIn("made", json.dumps(page.result("ListBuckets")))

    def test_pages_are_served_with_a_policy_and_revalidated(self):
        self.serve()
        index, again = fetch(self.console + "/"), fetch(self.console + "/")
        policy = index.headers["Content-Security-Policy"]
        self.assertIn("default-src 'none'; script-src 'self';", policy)
        self.assertIn(re.search(r"'nonce-(\w+)'", policy).group(1).encode(), index.body)
        self.assertNotEqual(policy, again.headers["Content-Security-Policy"])
        plain = fetch(self.console + "/console.js")
        packed = fetch(self.console + "/console.js", headers={"Accept-Encoding": "gzip"})
        self.assertTrue(gzip.decompress(packed.body) == plain.body)
        unchanged = fetch(self.console + "/console.js", headers={"If-None-Match": plain.headers["ETag"]})
        self.assertEqual(unchanged.status, 304)
        self.assertIn(b"0; url=/", fetch(self.console + "/../etc/passwd").body)
        self.assertEqual(fetch(self.console + "/minio/health/live").status, 200)
        self.assertIn(f"S3 is at {self.url}", self.call("ballast", "trace", self.console, status=1))

    def test_metrics_need_a_local_client_or_the_token(self):
        self.serve()
        self.assertEqual(fetch(self.console + "/metrics").status, 200)
        self.assertEqual(fetch(self.console + "/metrics", headers={"X-Forwarded-For": "192.0.2.1"}).status, 403)
        self.stop()
        url = console_url(self.start(BALLASTD, "disk", BALLASTD_METRICS_TOKEN="token")) + "/metrics"
        self.assertEqual(fetch(url).status, 403)
        self.assertEqual(fetch(url, headers={"Authorization": "Bearer other"}).status, 403)
        self.assertEqual(fetch(url, headers={"Authorization": "Bearer token"}).status, 200)


class LoginTest(ConsoleCase):

    def test_every_route_needs_a_login_and_logout_ends_it(self):
        page = self.serve()
        cookie = Page(self.console).log_in(*self.key).headers["Set-Cookie"]
        self.assertIn("HttpOnly; SameSite=Strict", cookie)
        self.assertNotIn(self.key[1].encode(), page.send("GET", "/api/session").body)
        self.assertEqual(page.post("/api/logout").status, 200)
        for one in (page, Page(self.console)):
            for reply in (one.send("GET", "/api/session"), one.send("GET", "/api/traffic"), one.s3("GET", "/"),
                          one.admin("GetStatus"), one.post("/api/share", bucket="b", key="k", expires_s=1)):
                self.assertEqual(reply.status, 401)

    def test_failed_logins_are_limited_for_each_address(self):
        self.serve()
        guesser = Page(self.console, source="127.0.0.2")
        wrong = [guesser.log_in(key, "wrong") for key in (self.key[0], "unknown", "", "a/../b", "x" * 5000) * 2]
        self.assertEqual({(reply.status, reply.body) for reply in wrong}, {(401, wrong[0].body)})
        refused = guesser.log_in(*self.key)
        self.assertEqual(refused.status, 429)
        self.assertLessEqual(int(refused.headers["Retry-After"]), 30)
        for _ in range(12):
            self.page(*self.key)

    def test_a_login_ends_with_its_key(self):
        admin = self.serve()
        page = self.page_of_new_key(admin, id="temporary")
        admin.result("RemoveKey", id="temporary")
        admin.result("CreateKey", id="temporary")
        poll_until(lambda: page.s3("GET", "/").status == 401, 10, "the login outlives its key")

    def test_a_login_does_not_pass_to_a_later_user_with_the_same_key(self):
        admin = self.serve()
        user = {"name": "alice", "secret": "the-same-secret"}
        admin.result("CreateUser", **user)
        page = self.page(*user.values())
        admin.result("RemoveUser", name="alice")
        admin.result("CreateUser", **user)
        self.assertEqual(page.s3("GET", "/").status, 401)

    def test_the_audit_log_names_new_keys_and_known_keys_that_failed(self):
        key = self.serve("--audit-log", "audit").result("CreateKey")
        for name in (key["id"], key["secret"]):
            Page(self.console).log_in(name, "wrong")
        self.stop()
        lines = [json.loads(line) for line in (self.scratch / "audit").read_text().splitlines()]
        self.assertCountEqual([line.get("detail") for line in lines],  # a line is written after its response
                              [None, f"{{}} created {key['id']}", f"access key {key['id']}", None])

    def test_requests_from_other_pages_change_nothing(self):
        page = self.serve()
        for headers in ({"X-Ballast-Csrf": None}, {"X-Ballast-Csrf": "guess"}, {"Sec-Fetch-Site": "same-site"}):
            self.assertEqual(page.s3("PUT", "/forged", headers=headers).status, 403)
        self.assertEqual(page.s3("GET", "/", headers={"Sec-Fetch-Site": "cross-site"}).status, 403)
        body = json.dumps({"access_key": self.key[0], "secret_key": self.key[1]})
        self.assertEqual(fetch(self.console + "/api/login", "POST", body).status, 403)
        preflight = fetch(self.console + "/api/s3", "OPTIONS", headers={"Origin": self.url})
        self.assertNotIn("Access-Control-Allow-Origin", preflight.headers)
        self.assertEqual(self.s3().list_buckets()["Buckets"], [])

    def test_malformed_requests_get_an_error(self):
        page = self.serve()
        for path in ("/api/login", "/api/share", "/api/admin/CreateUser"):
            for body in ("", "[]", "{", "[" * 60000, " " * 70000, '{"access_key": 1, "bucket": [], "name": {}}',
                         b'{"name": "\xff"}'):
                self.assertEqual(page.send("POST", path, body).status, 400, (path, body[:20]))
        for target in ("", "bucket", "/%zz"):
            self.assertEqual(page.s3("GET", target).status, 400)


class RightsTest(ConsoleCase):

    def test_a_user_has_the_rights_of_the_policy_and_cannot_administer(self):
        admin = self.serve("--buckets", "shared")
        admin.result("CreateUser", name="alice")
        policy = {"Version": "2012-10-17", "Statement": [
            {"Effect": "Allow", "Action": "s3:*", "Resource": "arn:aws:s3:::shared/alice/*"}]}
        admin.result("SetPolicy", user="alice", policy=json.dumps(policy))
        alice = self.page_of_new_key(admin, user="alice")
        self.assertEqual(alice.send("GET", "/api/session").json["role"], "user")
        self.assertEqual(alice.s3("PUT", "/shared/alice/a", b"a").status, 200)
        self.assertEqual(admin.s3("PUT", "/shared/bob/b", b"b").status, 200)
        link = alice.post("/api/share", bucket="shared", key="bob/b", expires_s=60).json["url"]
        for reply in (alice.s3("GET", "/shared/bob/b"), alice.s3("PUT", "/other"), alice.admin("GetStatus"),
                      fetch(link), alice.admin("CreateKey"), alice.send("GET", "/api/traffic"),
                      alice.s3("PUT", "/shared/alice/c", headers={"x-amz-copy-source": "/shared/bob/b"})):
            self.assertEqual(reply.status, 403)
        self.assertTrue(admin.result("ExplainAccess", action="GetObject", resource="shared/alice/a",
                                     user="alice")["allowed"])

    def test_limited_keys_of_the_store_cannot_administer_it(self):
        admin = self.serve("--buckets", "one,two")
        viewer = self.page_of_new_key(admin, read_only=True)
        for method in ("GetStatus", "ListServers", "ListCopies", "ListMigrations", "GetShardMap", "CheckBalance",
                       "ListNodes", "GetSettings", "GetProtection", "ListKeys", "ListUsers", "ListBuckets"):
            self.assertNotIn(self.key[1], json.dumps(viewer.result(method)))
        for reply in (viewer.admin("CreateKey"), viewer.admin("SetQuota", bucket="one", quota="1KiB"),
                      viewer.admin("SetProtection", survive=1), viewer.admin("DrainServers", servers=["x"]),
                      viewer.admin("RemoveServers", servers=["x"]), viewer.s3("PUT", "/one/k", b"")):
            self.assertEqual(reply.status, 403)
        limited = self.page_of_new_key(admin, buckets=["one"])
        self.assertEqual([reply.status for reply in (limited.s3("GET", "/one"), limited.s3("GET", "/two"),
                                                     limited.admin("GetStatus"))], [200, 403, 403])

    def test_directories_on_one_file_system_count_its_capacity_once(self):
        self.serve(disks=("a", "b", "c"))
        total = re.search(r"^servers .* of (.*) used", self.call("ballast", "status", "-v"), re.M).group(1)
        self.assertIn(total, self.call("ballast", "disk", "list"))

    def test_a_disk_is_drained_and_returned(self):
        admin = self.serve("--replicas", "1", disks=("a", "b"))

        def state():
            return json.dumps(json.loads(self.call("ballast", "disk", "list", "--json"))).lower()

        admin.result("DrainServers", servers=[str(self.scratch / "b")])
        poll_until(lambda: "drain" in state(), 30, "it is not drained")
        admin.result("UndrainServers", servers=[str(self.scratch / "b")])
        poll_until(lambda: "drain" not in state(), 30, "it stays drained")


class ContentTest(ConsoleCase):

    def test_content_cannot_choose_its_headers(self):
        page = self.serve("--buckets", "files")
        for kind in ("text/html", "image/svg+xml", "application/pdf", "image/png,text/html", "text/javascript"):
            self.s3().put_object(Bucket="files", Key='a/"b".html', Body=b"<script>", ContentType=kind,
                                 ContentDisposition="inline", CacheControl="max-age=999", ContentEncoding="gzip")
            for query in ("", "?response-content-type=text/html&response-content-disposition=inline"):
                headers = page.s3("GET", "/files/a/%22b%22.html" + query, inline=True).headers
                self.assertEqual(headers.get_all("Content-Type"), ["application/octet-stream"])
                self.assertEqual(headers.get_all("Content-Disposition"), ["attachment; filename*=UTF-8''%22b%22.html"])
                self.assertEqual(headers.get_all("Cache-Control"), ["no-store"])
                self.assertEqual(headers["X-Content-Type-Options"], "nosniff")
                self.assertRegex(headers["Content-Security-Policy"], "^sandbox;")
                self.assertNotIn("Content-Encoding", headers)
        page.s3("PUT", "/files/picture", b"picture", {"Content-Type": "image/png"})
        self.assertEqual(page.s3("GET", "/files/picture", inline=True).headers["Content-Type"], "image/png")
        self.assertEqual(page.s3("GET", "/files/picture").headers["X-Ballast-Content-Type"], "image/png")

    def test_odd_keys_are_stored_and_shared_exactly(self):
        page = self.serve("--buckets", "files")
        self.s3().put_bucket_versioning(Bucket="files", VersioningConfiguration={"Status": "Enabled"})
        for key in ODD_KEYS:
            version = page.s3("PUT", "/files/" + quote(key), b"old").headers["x-amz-version-id"]
            page.s3("PUT", "/files/" + quote(key), key.encode())
            link = page.post("/api/share", bucket="files", key=key, expires_s=60).json["url"]
            self.assertTrue(link.startswith(self.url + "/files/") and "/../" not in link, link)
            self.assertEqual(fetch(link).body, key.encode())
            old = page.post("/api/share", bucket="files", key=key, version_id=version, expires_s=60).json["url"]
            self.assertEqual(fetch(old).body, b"old")
        listed = [entry["Key"] for entry in self.s3().list_objects_v2(Bucket="files")["Contents"]]
        self.assertEqual(listed, sorted(ODD_KEYS))
        for seconds in (0, -1, 7 * 86400 + 1, "60"):
            self.assertEqual(page.post("/api/share", bucket="files", key="k", expires_s=seconds).status, 400)

    def test_a_link_expires_no_later_than_its_key(self):
        admin = self.serve("--buckets", "files")
        key = admin.result("CreateKey", expires="1h")
        link = self.page(key["id"], key["secret"]).post("/api/share", bucket="files", key="k", expires_s=86400).json
        self.assertIn(key["expires_unix_ms"] - link["expires_unix_ms"], range(1001))

    def test_traffic_counts_requests_and_bytes(self):
        page = self.serve("--buckets", "files")
        page.s3("PUT", "/files/key", b"x" * 1000)
        self.s3().get_object(Bucket="files", Key="key")["Body"].read()

        def totals():
            samples = page.send("GET", "/api/traffic").json["samples"]
            return [sum(sample[name] for sample in samples) for name in ("requests", "received_bytes", "sent_bytes")]

        poll_until(lambda: totals() == [2, 1000, 1000], 30, "the traffic is not counted")


def policy(*statements):
    return json.dumps({"Statement": [{"Effect": effect, "Action": action, "Resource": "arn:aws:s3:::" + resource}
                                     for effect, action, resource in statements]})


class ArchiveTest(ConsoleCase):

    def test_an_archive_has_the_selection_under_safe_and_distinct_names(self):
        page = self.serve("--buckets", "files")
        names = {
            "a/é +%20.txt": "a/é +%20.txt", "a/../../up": "a/%2E./%2E./up", "a/%2E./up": "a/%252E./up",
            "a//root": "a/%2Froot", "a/..\\up\n": "a/..%5Cup%0A", "a/full/": "a/full/%00", "c:drive": "c%3Adrive",
        }
        for key in (*names, "other"):
            page.s3("PUT", "/files/top/" + quote(key), key.encode())
        for key in ("a/empty/", "a/nothing"):
            page.s3("PUT", "/files/top/" + key, b"")
        selection = page.post("/api/zip", bucket="files", directory="top/", prefixes=["a/"], keys=["c:drive"])
        url = "/api/zip?id=" + selection.json["id"]
        self.assertEqual(self.page(*self.key).send("GET", url).status, 404)
        with zipfile.ZipFile(io.BytesIO(page.send("GET", url, headers={"Range": "bytes=0-0"}).body)) as archive:
            self.assertEqual({name: archive.read(name).decode() for name in archive.namelist()},
                             {"a/empty/": "", "a/nothing": "", **{safe: key for key, safe in names.items()}})
        self.assertEqual(page.send("GET", url + "&progress=1").json, {"state": "done", "objects": 9, "error": ""})

    def test_an_object_that_may_not_be_read_breaks_the_archive_off(self):
        admin = self.serve("--buckets", "files")
        for key in ("a", "secret"):
            admin.s3("PUT", "/files/" + key, b"content of " + key.encode())
        page = self.page_of_new_key(admin, policy=policy(("Allow", "s3:*", "*"), ("Deny", "s3:*", "files/secret")))
        url = "/api/zip?id=" + page.post("/api/zip", bucket="files", prefixes=[""]).json["id"]
        with self.assertRaises(http.client.IncompleteRead) as broken:
            page.send("GET", url)
        self.assertTrue(broken.exception.partial.endswith(b"content of a"))
        progress = page.send("GET", url + "&progress=1").json
        self.assertEqual(progress["state"], "failed")
        self.assertRegex(progress["error"], "'files/secret' cannot be read: .*explicit Deny")


class UserTest(ConsoleCase):

    def test_only_an_owner_with_all_rights_undoes_deletions(self):
        admin = self.serve()
        for name in ("olga", "rita"):
            admin.result("CreateUser", name=name, create_buckets=True)
        admin.result("AttachPolicies", user="rita", attach=["readwrite"])
        olga, rita = (self.page_of_new_key(admin, user=name) for name in ("olga", "rita"))
        narrowed = self.page_of_new_key(admin, user="olga", policy=policy(("Allow", "s3:GetObject", "*")))
        for method, target in (("PUT", "/hers"), ("PUT", "/hers/a"), ("DELETE", "/hers/a")):
            self.assertLess(olga.s3(method, target).status, 300)

        def outcomes(page, **request):
            return [page.admin(method, **{"target": "hers/", **request}).status
                    for method in ("ListDeletedObjects", "Undelete")]

        def is_offered(page):
            return "undo" in page.send("GET", "/api/rights?bucket=hers").json

        self.assertEqual([is_offered(page) for page in (admin, olga, rita, narrowed)], [True, True, False, False])
        self.assertEqual(outcomes(rita) + outcomes(narrowed) + outcomes(olga, bucket_id="any"), [403] * 6)
        for denial in (("Deny", "s3:PutObject", "hers/frozen/*"), ("Deny", "admin:*", "*")):
            admin.result("SetPolicy", user="olga", policy=policy(denial))
            self.assertEqual(outcomes(olga), [403, 403])
        admin.result("RemovePolicy", user="olga")
        self.assertEqual(olga.s3("GET", "/hers/a").status, 404)
        self.assertEqual(outcomes(olga), [200, 200])
        self.assertEqual(olga.s3("GET", "/hers/a").status, 200)

        for target in ("/hers/a", "/hers"):
            olga.s3("DELETE", target)
        self.assertEqual([len(page.result("ListDeletedBuckets")["buckets"]) for page in (olga, rita)], [1, 0])
        self.assertEqual(outcomes(rita), [404, 404])
        self.assertEqual(outcomes(olga), [200, 200])
        self.assertEqual(olga.s3("GET", "/hers/a").status, 200)

    def test_a_trace_begins_with_earlier_refusals_and_their_reasons(self):
        admin = self.serve("--buckets", "files", "other")
        reader = self.page_of_new_key(admin, read_only=True)
        admin.s3("GET", "/files/missing")
        reader.s3("PUT", "/other/key")
        reader.s3("PUT", "/files/key")
        for key in (self.key[0], "a-secret-by-mistake"):
            with self.assertRaisesRegex(Exception, "SignatureDoesNotMatch|InvalidAccessKeyId"):
                self.s3(key, "wrong").list_objects_v2(Bucket="files")

        def earlier_lines():
            with admin.stream("Trace", bucket="files", recent=True) as results:
                lines = itertools.takewhile(lambda line: line["event"] == "request", itertools.islice(results, 1, 4))
                return {line["error"]: line for line in lines}

        poll_until(lambda: len(earlier_lines()) == 3, 30, "a refusal is missing")
        lines = earlier_lines()
        self.assertRegex(lines["AccessDenied"]["reason"], "needs s3:PutObject, but .*read-only")
        self.assertEqual(lines["SignatureDoesNotMatch"]["detail"], "access key " + self.key[0])
        self.assertNotIn("by-mistake", json.dumps(lines["InvalidAccessKeyId"]))

    def test_the_limits_of_a_key_are_edited_unless_no_administrator_is_left(self):
        admin = self.serve("--buckets", "files", "other")
        for limit in ({"read_only": True}, {"buckets": {"names": ["files"]}}):
            self.assertEqual(admin.admin("UpdateKey", id=self.key[0], **limit).status, 409)
        key = admin.result("CreateKey", read_only=True)
        page = self.page(key["id"], key["secret"])
        admin.result("UpdateKey", id=key["id"], read_only=False, buckets={"names": ["files"]}, edited=key)
        self.assertEqual([page.s3("PUT", f"/{name}/key").status for name in ("files", "other")], [200, 403])
        self.assertEqual(admin.admin("UpdateKey", id=key["id"], buckets={}, edited=key).json["error"], "StaleEdit")


if __name__ == "__main__":
    unittest.main()
