# SPDX-License-Identifier: Apache-2.0
"""Who may call the routes of MinIO's admin API, and what bad requests do."""

import io
import json
import re
import unittest
import zipfile
from urllib.parse import urlencode

from cluster_case import CALL_SECONDS, TOP
from minio_admin_case import ROOT, AdminCase, Client, Store, allow, deny, encrypt, policy
from polling import poll_until
from store_case import http_status

ROUTES = sorted(set(re.findall(r'\{\s*"([A-Z]+)",\s*"([\w/-]+)",\s*"(admin:\w+)"',
                               (TOP / "admin/minio/admin_api.cc").read_text())))
# Users' policies name these actions, so a route must keep its action. docs/s3/minio_admin.md lists them by command.
ROUTES_BY_ACTION = {
    "AddUserToGroup": "update-group-members",
    "AttachUserOrGroupPolicy": "set-user-or-group-policy",
    "ConfigUpdate": "config del-config-kv get-config-kv help-config-kv idp-config/ idp-config/ldap "
                    "idp-config/openid set-config-kv",
    "ConsoleLog": "log",
    "CreatePolicy": "add-canned-policy",
    "CreateServiceAccount": "add-service-account idp/ldap/add-service-account",
    "CreateUser": "add-user",
    "DataUsageInfo": "datausageinfo",
    "DeletePolicy": "remove-canned-policy",
    "DeleteUser": "remove-user",
    "EnableGroup": "set-group-status",
    "EnableUser": "set-user-status",
    "ExportBucketMetadata": "export-bucket-metadata",
    "ExportIAM": "export-iam",
    "GetBucketQuota": "get-bucket-quota",
    "GetBucketTarget": "list-remote-targets",
    "GetGroup": "group",
    "GetPolicy": "info-canned-policy",
    "GetUser": "user-info",
    "ImportIAM": "import-iam import-iam-v2",
    "ListGroups": "groups",
    "ListServiceAccounts": "idp/ldap/list-access-keys idp/ldap/list-access-keys-bulk info-access-key "
                           "info-service-account list-access-keys-bulk list-service-accounts",
    "ListUserPolicies": "idp/builtin/policy-entities idp/ldap/policy-entities list-canned-policies",
    "ListUsers": "list-users",
    "RemoveServiceAccount": "delete-service-account revoke-tokens/builtin revoke-tokens/ldap",
    "ServerInfo": "info",
    "ServerTrace": "trace",
    "ServiceRestart": "service",
    "SetBucketQuota": "set-bucket-quota",
    "SetBucketTarget": "remove-remote-target set-remote-target",
    "UpdatePolicyAssociation": "idp/builtin/policy/attach idp/builtin/policy/detach idp/ldap/policy/attach "
                               "idp/ldap/policy/detach",
    "UpdateServiceAccount": "update-service-account",
}
READ = policy(allow("GetObject", "files/*"))
# Parameters and a body that every route understands. They name the user "victim" or the user's key.
QUERY = {"accessKey": "victim-key", "user": "victim", "users": "victim", "listType": "all", "group": "absent",
         "name": "absent", "bucket": "absent", "status": "enabled", "userOrGroup": "absent",
         "userDN": "victim", "userDNs": "victim", "fullRevoke": "true",
         "action": "restart", "dry-run": "true", "threshold": "invalid", "node": "absent"}  # no restart, and no stream
WITH_SECRETS = ("export-iam", "config", "get-config-kv", "help-config-kv", "trace", "log",
                "idp-config/", "idp-config/ldap", "idp-config/openid")
BODY = {"targetUser": "victim", "user": "absent", "policies": ["absent"]}


def archive(**files):
    out = io.BytesIO()
    with zipfile.ZipFile(out, "w") as written:
        for name, content in files.items():
            written.writestr(f"iam-assets/{name}.json", content if isinstance(content, str) else json.dumps(content))
    return out.getvalue()


def export(client):
    reply = client.request("GET", "export-iam")
    assert reply.status == 200, reply
    with zipfile.ZipFile(io.BytesIO(reply.body)) as read:
        return {name: read.read(name).decode() for name in read.namelist()}


class RoutesTest(AdminCase):

    @classmethod
    def setUpClass(cls):
        cls.store = Store(cls).start_ballast("--audit-log", "audit.log")
        cls.root = cls.store.root
        cls.root.send("PUT", "/files")
        cls.root.send("PUT", "/files/file", b"content")
        cls.root.add_user("victim", "readonly")
        cls.root.add_key(targetUser="victim", accessKey="victim-key", secretKey="victim-key-secret")

    @staticmethod
    def status_of(client, method, route):
        return client.request(method, route, b"" if method == "GET" else encrypt(client.secret, BODY), **QUERY).status

    def test_each_route_needs_its_own_action(self):
        self.assertGreaterEqual(len(ROUTES), 30)
        actions = sorted({action for _, _, action in ROUTES})
        without_any = self.root.add_user("no-action", "readwrite", policy(allow("*") | {"Action": "*"}))
        for action in actions:
            name = action.removeprefix("admin:")
            only = self.root.add_user(f"only-{name}", policy(allow(action)))
            others = self.root.add_user(f"all-but-{name}", policy(allow(" ".join(set(actions) - {action}))))
            for method, route, _ in [row for row in ROUTES if row[2] == action]:
                with self.subTest(route=route):
                    self.assertEqual([self.status_of(one, method, route) for one in (without_any, others)], [403, 403])
                    self.assertEqual(http_status(self.store.url, f"/minio/admin/v3/{route}", method,
                                                 **{"User-Agent": "MinIO (linux; amd64) madmin-go/3.0.0"}), 403)
                    if route != "delete-service-account":
                        self.assertIn(self.status_of(only, method, route), (200, 204, 400, 404))
        self.assertEqual(self.root.call("GET", "info-service-account", accessKey="victim-key")["parentUser"], "victim")

    def test_each_route_keeps_its_action(self):
        expected = {(route, f"admin:{name}") for name, routes in ROUTES_BY_ACTION.items() for route in routes.split()}
        self.assertEqual({(route, action) for _, route, action in ROUTES}, expected)

    def test_a_read_only_key_of_the_store_changes_nothing_and_gets_no_secret(self):
        made = json.loads(self.store.call("ballast", "--json", "key", "create", "--read-only"))
        reader = Client(self.store.url, made["id"], made["secret"])
        for method, route, _ in ROUTES:
            with self.subTest(route=route):
                self.assertEqual(self.status_of(reader, method, route) == 403, method != "GET" or route in WITH_SECRETS)
        self.assert_refused(404, self.root.add_key, targetUser=reader.key)

    def test_a_narrowed_key_or_a_session_creates_no_key(self):
        user = self.root.add_user("narrowing", "readwrite")
        form = urlencode({"Action": "AssumeRole", "Version": "2011-06-15"}).encode()
        reply = user.send("POST", "/", form, {"Content-Type": "application/x-www-form-urlencoded"}, service="sts")
        session = Client(user.url, *(re.search(f"<{name}>(.*?)<", reply.body.decode())[1]
                                     for name in ("AccessKeyId", "SecretAccessKey", "SessionToken")))
        narrowed = user.add_key(policy=READ)
        for client in (session, narrowed, self.root.add_key(policy=READ)):
            self.assert_refused(403, client.add_key)
            self.assert_refused(403, client.add_key, targetUser="narrowing")
            self.assert_refused(403, client.call, "POST", "update-service-account", accessKey=narrowed.key,
                                encrypted={"newPolicy": {"Version": "", "Statement": None}})
            self.assert_refused(403, client.call, "PUT", "add-user", encrypted={"secretKey": "taken-over"},
                                accessKey="narrowing")
        self.assertEqual(narrowed.send("PUT", "/files/new", b"x").status, 403)

    def test_a_user_manages_only_own_keys(self):
        user = self.root.add_user("owner", "readonly")
        key = user.add_key(name="backup")
        self.assertEqual(key.send("GET", "/files/file").body, b"content")
        listed = user.call("GET", "list-service-accounts")["accounts"]
        self.assertEqual([(one["accessKey"], one["name"]) for one in listed], [(key.key, "backup")])
        for other in ("victim", "ballast", ROOT[0], "absent"):
            self.assert_refused(403, user.add_key, targetUser=other)
            self.assert_refused(403, user.call, "GET", "list-service-accounts", user=other)
        for other in ("victim-key", "victim", ROOT[0]):
            self.assert_refused(403, user.call, "POST", "update-service-account", accessKey=other,
                                encrypted={"newSecretKey": "taken-over"})
            self.assert_refused(403, user.call, "DELETE", "delete-service-account", accessKey=other)
        error = self.assert_refused(403, user.call, "GET", "list-access-keys-bulk", listType="all", all="true")
        self.assertEqual(error.message, "Access Denied.")
        user.call("DELETE", "delete-service-account", accessKey=key.key)
        self.assert_refused(403, self.root.add_user("keyless", policy(deny("admin:CreateServiceAccount"))).add_key)

    def test_an_administrator_gets_no_key_of_the_store(self):
        admin = self.root.add_user("administrator", "consoleAdmin")
        of_store = self.root.add_key(accessKey="store-key", secretKey="store-key-secret")
        for name in ("ballast", ROOT[0]):
            self.assert_refused(403, admin.add_key, targetUser=name)
        self.assert_refused(403, admin.call, "POST", "update-service-account", accessKey=of_store.key,
                            encrypted={"newSecretKey": "taken-over"})
        self.assertNotRegex(str(export(admin)), f"{of_store.secret}|{ROOT[1]}")
        self.assertIn(of_store.secret, str(export(self.root)))
        planted = {"secretKey": "planted-secret"}
        admin.request("PUT", "import-iam", archive(
            users={"ballast": planted}, svcaccts={"planted": {"parent": "ballast", **planted},
                                                  "planted2": {"parent": ROOT[0], **planted}}))
        native = archive(ballast={"keys": [{"id": "planted3", "user": "ballast", "secret": "planted-secret"}]})
        self.assertIn(admin.request("PUT", "import-iam", native).status, (400, 403))
        self.assertNotIn("planted", str(export(self.root)))

    def test_changing_the_own_secret_changes_no_right(self):
        user = self.root.add_user("changer", "readonly")
        user.call("PUT", "add-user", accessKey="changer",
                  encrypted={"secretKey": "a new secret", "status": "enabled", "policy": "consoleAdmin"})
        self.await_status(200, Client(user.url, "changer", "a new secret"), "GET", "/files/file")
        self.await_status(403, user, "GET", "/files/file")
        self.assertEqual(self.root.call("GET", "user-info", accessKey="changer")["policyName"], "readonly")

    def test_an_absent_field_changes_nothing(self):
        key = self.root.add_key(targetUser="victim", policy=READ, description="kept", expiration="2090-01-01T00:00:00Z")
        before = self.root.call("GET", "info-service-account", accessKey=key.key)
        self.root.call("POST", "update-service-account", encrypted={"newName": "renamed"}, accessKey=key.key)
        after = self.root.call("GET", "info-service-account", accessKey=key.key)
        self.assertEqual(after, {**before, "name": "renamed"})
        self.assertEqual((json.loads(before["policy"]), before["expiration"]), (READ, "2090-01-01T00:00:00Z"))

    def test_a_taken_id_replaces_nothing(self):
        self.root.add_user("taker")
        before = export(self.root)
        for taken in ("victim", "taker", "victim-key", ROOT[0]):
            self.assert_refused(400, self.root.add_key, targetUser="taker", accessKey=taken, secretKey="taker-secret")
        for taken in ("victim-key", ROOT[0], "ballast"):
            self.assert_refused(400, self.root.add_user, taken)
        for primary in ("victim", ROOT[0]):
            self.assert_refused(404, self.root.call, "DELETE", "delete-service-account", accessKey=primary)
        self.assertEqual(export(self.root), before)

    def test_creating_a_key_again_succeeds_only_if_it_is_no_wider(self):
        plain = {"targetUser": "victim", "accessKey": "plain", "secretKey": "plain-secret"}
        limited = {**plain, "accessKey": "limited", "policy": READ, "expiration": "2090-01-01T00:00:00Z"}
        for fields in (plain, limited):
            self.root.add_key(**fields)
        before = export(self.root)
        for fields in (plain, limited, {**limited, "expiration": "2091-01-01T00:00:00Z"}):
            self.assertEqual(self.root.add_key(**fields).secret, "plain-secret")
        for fields in ({**plain, "secretKey": "other-secret"}, {**plain, "secretKey": None}, {**plain, "policy": READ},
                       {**plain, "targetUser": None}, {**plain, "expiration": "2090-01-01T00:00:00Z"},
                       {**limited, "expiration": "2089-01-01T00:00:00Z"}):
            self.assertEqual(self.refusal(self.root.add_key, **fields).code, "XMinioIAMServiceAccountNotAllowed")
        self.assertEqual(export(self.root), before)

    def test_what_is_disabled_stays_so_and_stops_working(self):
        user = self.root.add_user("leaver", "readonly")
        key = user.add_key()
        self.root.call("PUT", "update-group-members", {"group": "paused"})
        self.root.call("PUT", "set-group-status", group="paused", status="disabled")
        self.root.call("PUT", "update-group-members", {"group": "paused", "members": ["leaver"]})
        self.assertEqual(self.root.call("GET", "group", group="paused")["status"], "disabled")
        self.assertEqual(key.send("GET", "/files/file").status, 403)
        self.root.call("PUT", "set-group-status", group="paused", status="enabled")
        self.assertEqual(key.send("GET", "/files/file").status, 200)
        self.root.call("PUT", "set-user-status", accessKey="leaver", status="disabled")
        for client in (user, key):
            self.await_status(403, client, "GET", "/files/file")
            self.assert_refused(403, client.add_key)

    def test_an_upload_of_a_minio_user_ignores_its_acl_and_a_new_right_holds_at_once(self):
        user = self.root.add_user("uploader")
        request = ("PUT", "/files/upload", b"x", {"x-amz-acl": "public-read"})
        self.assertEqual(user.send(*request).status, 403)
        for name in ("writeonly", "readwrite"):
            self.root.call("POST", "idp/builtin/policy/attach", encrypted={"policies": [name], "user": "uploader"})
            self.assertEqual(user.send(*request).status, 200)
            self.assertEqual(http_status(user.url, "/files/upload"), 403)

    def test_a_private_upload_of_a_minio_user_stays_private_in_a_public_bucket(self):
        user = self.root.add_user("publisher")
        self.root.call("POST", "idp/builtin/policy/attach", encrypted={"policies": ["readwrite"], "user": "publisher"})
        self.assertEqual(user.send("PUT", "/site").status, 200)
        self.assertEqual(user.send("PUT", "/site?acl", b"", {"x-amz-acl": "public-read"}).status, 200)
        for acl, status in (("private", 403), ("public-read", 200)):
            self.assertEqual(user.send("PUT", "/site/page", b"x", {"x-amz-acl": acl}).status, 200)
            self.assertEqual(http_status(user.url, "/site/page"), status)
        for path in ("/site/page", "/site"):
            self.assertEqual(user.send("DELETE", path).status, 204)

    def test_every_algorithm_is_accepted(self):
        for algorithm in range(3):
            body = encrypt(ROOT[1], {"secretKey": "a-secret", "padding": "x" * 40_000}, algorithm)
            self.assertEqual(self.root.request("PUT", "add-user", body, accessKey=f"cipher{algorithm}").status, 200)

    def test_a_callers_responses_need_one_key_derivation(self):
        first, second = (self.root.request("GET", "list-users").body for _ in range(2))
        self.assertEqual(first[:32], second[:32])  # the salt
        self.assertNotEqual(first[33:41], second[33:41])  # the nonce

    def test_info_has_the_capacity(self):
        pool = self.root.call("GET", "info")["pools"]["0"]["0"]
        self.assertGreater(pool["rawCapacity"], pool["usage"])
        self.assertGreaterEqual(pool["usage"], len(b"content"))

    def test_a_wrong_password_or_body_changes_nothing(self):
        before = export(self.root)
        good = encrypt(ROOT[1], {"secretKey": "a-secret"})
        wrong = Client(self.store.url, ROOT[0], "wrong-password")
        self.assertEqual(self.refusal(wrong.add_user, "newcomer").code, "SignatureDoesNotMatch")
        self.assertEqual(self.refusal(Client(wrong.url, "absent", "x").add_user, "newcomer").code, "InvalidAccessKeyId")
        for body in (encrypt("wrong-password", {"secretKey": "a-secret"}), good[:-1], good + b"x", b"", b'{"a": 1}',
                     *(encrypt(ROOT[1], value) for value in ([], {}, {"secretKey": 1}, {"secretKey": "short"},
                                                             {"secretKey": "a-secret", "status": "paused"}))):
            self.assertEqual(self.root.request("PUT", "add-user", body, accessKey="newcomer").status, 400, body)
        replaced = encrypt(ROOT[1], {"secretKey": "b-secret"})
        self.assertIn(self.root.request("PUT", "add-user", good, replaced, accessKey="newcomer").status, (400, 403))
        self.assertEqual(self.root.request("PUT", "add-user", good, accessKey=b"new\xffcomer").status, 400)
        for body in (b"{", b"[]", b'{"Statement": 1}', json.dumps(policy(allow("Fly"))).encode(), b"[" * 100_000):
            self.assertEqual(self.root.request("PUT", "add-canned-policy", body, name="broken").status, 400, body[:50])
        self.assert_refused(400, self.root.add_key, policy={"Statements": READ["Statement"]})
        self.assert_refused(400, self.root.add_key, expiration="soon")
        self.assertEqual(export(self.root), before)

    def test_a_damaged_archive_changes_nothing(self):
        before = export(self.root)
        files = {"policies": {"imported": READ}, "users": {"imported": {"secretKey": "imported-secret"}}}
        good = archive(**files)
        for body, reason in (
                (good[:-30], "not a ZIP file"), (good.replace(b"imported-secret", b"imported-secreT"), "CRC"),
                (b"", "archive"), (archive(**files, groups="{"), "groups.json"),
                (archive(**files, svcaccts={"key": {"parent": "imported", "secretKey": "x"}}), "key 'key'"),
                (archive(**{**files, "policies": {"odd": policy(allow("Fly"))}}), "policy 'odd'")):
            reply = self.root.request("PUT", "import-iam-v2", body)
            self.assertEqual(reply.status, 400, reply)
            self.assertIn(reason, json.loads(reply.body)["Message"])
        self.assertEqual(export(self.root), before)

    def test_imported_keys_with_a_zero_or_blank_expiration_never_expire(self):
        times = {"year-one": "0001-01-01T00:00:00Z", "epoch": "1970-01-01T00:00:00Z", "blank": "", "null": None,
                 "past": "2020-01-01T00:00:00Z"}
        keys = {name: {"parent": "timeless", "secretKey": "timeless-secret", "expiration": time}
                for name, time in times.items()}
        reply = self.root.request("PUT", "import-iam-v2", archive(
            users={"timeless": {"secretKey": "timeless-secret"}}, user_mappings={"timeless": {"policy": "readonly"}},
            svcaccts={**keys, "of-sso": {"parent": "a-subject", "secretKey": "timeless-secret"}}))
        report = json.loads(reply.body)
        self.assertEqual(set(report["added"]["serviceAccounts"]), set(times))
        self.assertRegex(report["skipped"]["serviceAccounts"][0], "of-sso .*OpenID")
        for name in times:
            status = Client(self.store.url, name, "timeless-secret").send("GET", "/files/file").status
            self.assertEqual(status, 403 if name == "past" else 200, name)

    def test_imports_the_leftovers_that_minio_accepts(self):
        leftover = policy(allow("PutObjectFanOut GetObject", "files/${ldap:username}*", Principal="*"))
        key = {"parent": "leftover", "secretKey": "leftover-secret", "description": "two\nlines"}
        reply = self.root.request("PUT", "import-iam", archive(
            policies={"leftover": leftover}, users={"leftover": {"secretKey": "leftover-secret"}},
            user_mappings={"leftover": {"policy": "leftover,removed"}}, svcaccts={"leftover-key": key}))
        self.assertEqual(reply.status, 200, reply)
        self.assertEqual(self.root.call("GET", "info-access-key", accessKey="leftover-key")["description"], "two lines")
        self.assertEqual(Client(self.store.url, "leftover", "leftover-secret").send("GET", "/files/file").status, 403)

    def test_other_versions_and_routes_and_a_bucket_named_minio(self):
        self.assertEqual(self.root.send("GET", "/minio/admin/v4/info", region="").status, 426)
        self.assert_refused(501, self.root.call, "POST", "service", action="freeze")
        self.root.send("PUT", "/minio")
        self.root.send("PUT", "/minio/admin/v3/info", b"an object")
        self.assertEqual(self.root.send("GET", "/minio/admin/v3/info").body, b"an object")
        info = self.root.call("GET", "info")
        self.assertEqual((info["mode"], info["buckets"]["count"], info["servers"][0]["state"]), ("online", 2, "online"))

    def test_changes_and_refusals_are_audited_without_secrets(self):
        self.assert_refused(403, self.root.add_user("audited").call, "GET", "export-iam")
        imported = archive(users={"audited": {"secretKey": "audited-secret"}})
        self.assertEqual(self.root.request("PUT", "import-iam", imported).status, 200)
        self.root.add_key(targetUser="audited", accessKey="audited-key", secretKey="audited-key-secret")
        log = self.store.scratch / "audit.log"
        poll_until(lambda: "audited-key" in log.read_text(), CALL_SECONDS, "the key is in the audit log")
        self.assertRegex(log.read_text(), "user create.*audited")
        self.assertTrue(any("export-iam" in line and "audited" in line for line in log.read_text().splitlines()))
        self.assertNotRegex(log.read_text() + self.store.log.read_text(), f"audited(-key)?-secret|{ROOT[1]}")


class DisabledApiTest(AdminCase):

    def test_every_route_is_refused(self):
        root = Store(type(self)).start_ballast("--admin-api", "off").root
        for method, route, _ in ROUTES:
            self.assertIn("--admin-api", self.assert_refused(403, root.call, method, route).message)


if __name__ == "__main__":
    unittest.main()
