# SPDX-License-Identifier: Apache-2.0
"""The console's login at an OpenID provider, and the users and keys that come of it."""

import base64
import json
import unittest
from urllib.parse import parse_qs, urlsplit

from mock_provider import CLIENT_ID, CLIENT_SECRET, MockProvider, SigningKey
from openid_case import ROOT, Browser, Credentials, OpenIdCase, eventually

from admin_case import HttpCaller
from console_case import console_url
from store_case import BALLASTD, StoreCase
from system_records import fields_of


class LoginTest(OpenIdCase):
    def keys_of(self, session):
        return self.admin("ListKeys", user=session["account"])["keys"]

    def test_a_subject_is_never_a_local_user(self):
        self.admin("CreateUser", name="ann", email="ann@example.com")
        self.add_provider("--display-name", "Company")
        listed = self.listed_providers()
        self.assertIn({"name": self.name, "display_name": "Company", "console_url": self.console + "/"}, listed)
        browser, session = self.log_in(sub="ann", preferred_username="ann", email="ann@example.com", policy="readwrite")
        self.assertEqual((session["role"], session["openid_name"], session["manages_keys"]), ("user", "ann", True))
        self.assertEqual(browser.s3("PUT", self.bucket + "/a", b"data").status, 200)
        user = self.admin("GetUser", name=session["account"])
        self.assertEqual((user["provider"], user["subject"], user["policies"]), (self.name, "ann", ["readwrite"]))
        self.assertFalse(user.get("email"))
        _, renamed = self.log_in(sub="ann", preferred_username="new", policy="readonly")
        self.assertEqual(renamed["account"], user["name"])
        _, namesake = self.log_in(sub="Ann", preferred_username="ann", policy="readonly")
        self.assertNotEqual(namesake["account"], user["name"])
        self.assertEqual(self.root.admin("CreateUser", {"name": user["name"] + "0"}).code, "INVALID_ARGUMENT")

    def test_admin_actions_give_the_role(self):
        self.add_provider()
        cases = ("consoleAdmin", "admin", 200), ("diagnostics", "viewer", 403), ("readwrite", "user", 403)
        for policy, role, status in cases:
            browser, session = self.log_in(sub=policy, policy=policy)
            self.assertEqual((session["role"], browser.post("/api/admin/CreateUser", name=role).status), (role, status))

    def test_the_redirect_ignores_the_host(self):
        self.add_provider()
        headers = {"Host": "other.example", "X-Forwarded-Host": "other.example"}
        reply = Browser(self.console).send("POST", "/api/openid", f'{{"provider": "{self.name}"}}', headers)
        query = parse_qs(urlsplit(reply.json["url"]).query)
        self.assertEqual(query["redirect_uri"], [self.console + "/oauth_callback"])
        self.assertIn("HttpOnly; SameSite=Lax; Path=/oauth_callback", reply.headers["Set-Cookie"])

    def test_a_login_belongs_to_the_browser_that_began_it(self):
        self.add_provider()
        first, second = Browser(self.console), Browser(self.console)
        query = self.provider.authorize(first.begin(self.name), policy="readwrite")
        self.assertIn("try again", second.finish(query))
        own_state = self.provider.authorize(second.begin(self.name)).split("&")[1]
        self.assertIn("try again", second.finish(query))
        self.assertIn("invalid_grant", second.finish(query.split("&")[0] + "&" + own_state))
        self.assertIn("another login", self.log_in(policy="readwrite", nonce="old")[1])
        self.assertEqual(second.send("GET", "/api/session").status, 401)
        query = self.provider.authorize(first.begin(self.name), policy="readwrite")
        self.assertEqual(first.finish(query)["role"], "user")
        self.assertIn("try again", first.finish(query))

    def test_the_page_and_the_log_say_why_a_login_failed(self):
        self.add_provider()
        browser = Browser(self.console)
        state = self.provider.authorize(browser.begin(self.name)).split("&")[1]
        error = browser.finish(f"error=access_denied&error_description=no%0Away&{state}")
        self.assertIn("access_denied (no\\nway)", error)
        self.assertNotIn("call us", browser.finish("error=call+us"))
        self.assertIn("claim 'policy' names no policy", self.log_in()[1])
        self.assertNotIn(self.name, [user.get("provider") for user in self.admin("ListUsers")["users"]])
        self.provider.overrides["/token"] = lambda: self.provider.redeem("", {})
        self.assertIn("invalid_client (wrong secret)", self.log_in(policy="readwrite")[1])
        self.assertRegex(self.store.log.read_text(), "openid.login_failed .*invalid_client")
        self.provider.config_url += "/moved"
        self.add_provider("--replace")
        self.provider.config_url += "/again"
        eventually("the page says why", lambda: b"status 404" in browser.post("/api/openid", provider=self.name).body)

    def test_a_key_outlives_the_login_and_follows_the_claims(self):
        self.put_policy("home", "${jwt:preferred_username}/*")
        self.admin("PutUserGroup", name="staff", create=True)
        self.admin("AttachPolicies", group="staff", attach=["readwrite"])
        self.add_provider("--groups-claim", "groups")
        browser, session = self.log_in(preferred_username="ann", policy="home", groups=["staff"])
        key = self.own_key(browser, session)
        self.assertEqual(browser.post("/api/logout").status, 200)
        (listed,) = self.keys_of(session)
        self.assertEqual(listed["id"], key.key)
        self.assertEqual(round((listed["expires_unix_ms"] - listed["created_unix_ms"]) / 86_400_000), 30)

        def statuses():
            return [key.status("PUT", f"{self.bucket}/{name}/a") for name in ("ann", "bob")]

        self.assertEqual(statuses(), [200, 200])
        self.log_in(preferred_username="ann", policy="home")
        eventually("the key has lost the group", lambda: statuses() == [200, 403])
        self.provider.issuer = "https://moved.example"
        self.add_provider("--replace")
        self.assertIn(key.key, [one["id"] for one in self.keys_of(session)])
        eventually("the issuer is known", lambda: "names no policy" in self.log_in(preferred_username="ann")[1])
        eventually("the key has no rights", lambda: statuses() == [403, 403])

    def test_a_login_extends_keys_and_only_an_administrator_chooses_a_later_expiry(self):
        self.add_provider()
        browser, session = self.log_in(policy="readwrite")
        user, own = session["account"], self.own_key(browser, session)
        self.store.call("ballast", "key", "create", "--user", user, "--id", "for-a-year", "--expires", "365d")
        self.assertEqual(browser.post("/api/admin/CreateKey", user=user, expires="365d").status, 400)
        before = {key["id"]: key["expires_unix_ms"] for key in self.keys_of(session)}
        self.assertEqual(round((before["for-a-year"] - before[own.key]) / 86_400_000), 335)
        self.log_in(policy="readwrite")
        after = {key["id"]: key["expires_unix_ms"] for key in self.keys_of(session)}
        self.assertEqual([name for name in before if after[name] > before[name]], [own.key])

    def test_a_provider_may_have_a_second_issuer(self):
        self.add_provider("--issuer", "https://public.example")
        self.assertIn("MINIO_IDENTITY_OPENID_ISSUER", self.log_in(policy="readwrite", iss="https://other.example")[1])
        self.assertTrue(self.log_in(policy="readwrite", iss="https://public.example")[1]["account"])

    def test_a_short_key_makes_no_longer_one(self):
        self.add_provider()
        browser, session = self.log_in(policy="readwrite")
        short = browser.post("/api/admin/CreateKey", user=session["account"], expires="1h").json
        caller = HttpCaller(self.store.url, short["id"], short["secret"])
        made = caller.admin("CreateKey", {"user": session["account"]}).responses[0]
        self.assertEqual(made["expires_unix_ms"], short["expires_unix_ms"])
        self.assertEqual(caller.admin("CreateKey", {"user": session["account"], "id": "openid-login.1.a.b"}).code,
                         "INVALID_ARGUMENT")
        self.assertEqual(caller.admin("UpdateKey", {"id": session["access_key"], "secret": "taken-over"}).code,
                         "PERMISSION_DENIED")

    def test_keys_follow_a_changed_role(self):
        self.add_provider("--role-policy", "readwrite", "--any-subject")
        key = self.own_key(*self.log_in())
        self.assertEqual(key.status("GET", self.bucket), 200)
        self.add_provider("--role-policy", "writeonly", "--any-subject", "--replace")
        eventually("the key cannot list", lambda: key.status("GET", self.bucket) == 403)
        self.assertEqual(key.status("PUT", self.bucket + "/a"), 200)

    def test_a_disabled_user_stays_disabled(self):
        self.add_provider()
        token = self.provider.token(policy="readwrite")
        temporary = self.session(token)
        browser, session = self.log_in(policy="readwrite")
        self.admin("UpdateUser", name=session["account"], disabled=True)
        eventually("the login has ended", lambda: browser.send("GET", "/api/session").status == 401)
        self.assertEqual(temporary.status("GET", self.bucket), 403)
        self.assert_refused(self.sts(token), 403, "AccessDenied", "disabled")
        self.assertIn("disabled", self.log_in(policy="readwrite")[1])

    def test_login_keys_do_not_pile_up(self):
        self.add_provider()
        _, other = self.log_in(sub="other", policy="readonly")
        self.admin("CreateKey", id="openid-login.1000.a.b", user=other["account"], name="console login")
        logins = [self.log_in(policy="readonly") for _ in range(17)]
        newest = [session["access_key"] for _, session in logins[1:]]
        self.assertCountEqual([key["id"] for key in self.keys_of(logins[0][1])], newest)
        self.assertEqual([key["id"] for key in self.keys_of(other)], [other["access_key"]])

    def test_removing_the_provider_ends_logins_and_keys(self):
        self.add_provider()
        browser, session = self.log_in(policy="readwrite")
        key = self.own_key(browser, session)
        self.assertIn("its 1 user", self.store.call("ballast", "openid", "remove", self.name))
        eventually("the login has ended", lambda: browser.send("GET", "/api/session").status == 401)
        eventually("the key is refused", lambda: key.status("GET", self.bucket) == 403)
        self.assertEqual(self.root.admin("GetKey", {"id": key.key}).code, "NOT_FOUND")

    def test_an_interrupted_removal_leaves_no_access(self):
        self.add_provider()
        key = self.own_key(*self.log_in(policy="readwrite"))
        self.store.call("ballast", "rm", f".ballast/access_keys/.openid/{self.name}")
        eventually("the key is refused", lambda: key.status("GET", self.bucket) == 403)
        self.add_provider()
        self.assertEqual(self.root.admin("GetKey", {"id": key.key}).code, "NOT_FOUND")


class RecordTest(StoreCase):
    RECORD = ".ballast/access_keys/.openid/default"

    def setUp(self):
        super().setUp()
        self.provider = MockProvider(SigningKey(self.scratch / "signing-key"))
        self.addCleanup(self.provider.close)
        self.environment.update(ROOT)
        self.variables = {
            "MINIO_IDENTITY_OPENID_CONFIG_URL": self.provider.config_url,
            "MINIO_IDENTITY_OPENID_CLIENT_ID": CLIENT_ID,
            "MINIO_IDENTITY_OPENID_CLIENT_SECRET": CLIENT_SECRET,
            "MINIO_BROWSER_REDIRECT_URL": "https://console.example/ui",
        }
        self.browser = Browser(console_url(self.start(BALLASTD, "disk", **self.variables)))

    def restart(self, **variables):
        self.stop()
        self.start(BALLASTD, "disk", **variables)

    def record(self):
        return fields_of(self.call("ballast", "get", self.RECORD, "-"))

    def write_record(self, record):
        (self.scratch / "record").write_text(json.dumps(record))
        self.call("ballast", "put", "record", self.RECORD)

    def test_a_provider_comes_and_goes_with_its_variables(self):
        self.assertEqual(self.provider.paths, [])
        session = self.browser.finish(self.provider.authorize(self.browser.begin("default"), policy="readwrite"))
        key = self.browser.post("/api/admin/CreateKey", user=session["account"]).json
        self.call("ballast", "openid", "add", "added", "--client-id", "other", "--config-url", self.provider.config_url)
        record = self.record()
        self.restart(**self.variables)
        self.assertIn("would bring this provider back", self.call("ballast", "openid", "remove", "default", status=1))
        self.assertEqual(self.record(), record)
        self.assertEqual(Credentials(self.url, key["id"], key["secret"]).status("PUT", "/bucket"), 200)
        self.restart()
        self.assertEqual(Credentials(self.url, key["id"], key["secret"]).status("GET", "/bucket"), 403)
        self.assertRegex(self.call("ballast", "openid", "list"), r"\Aadded\n(  .*\n)+\Z")
        self.restart(**self.variables)
        self.assertEqual(Credentials(self.url, key["id"], key["secret"]).status("GET", "/bucket"), 200)
        self.restart()
        self.restart(**self.variables | {"MINIO_IDENTITY_OPENID_CLIENT_ID": "another"})
        self.assertEqual(Credentials(self.url, key["id"], key["secret"]).status("GET", "/bucket"), 403)

    def test_a_node_leaves_the_provider_of_another_node_or_a_command(self):
        record = self.record()
        self.write_record(record | {"nodes": sorted([*record["nodes"], "other", "77"])})
        self.restart()
        self.assertEqual(self.record()["nodes"], ["other"])  # the cluster has no node 77
        flags = "--client-id", "added", "--config-url", self.provider.config_url
        self.assertIn("--replace", self.call("ballast", "openid", "add", "default", *flags, status=1))
        self.call("ballast", "openid", "add", "default", *flags, "--replace")
        self.restart(**self.variables)
        self.assertEqual(self.record()["client_id"], "added")
        self.assertIn("openid.variables_ignored", self.log.read_text())

    def test_a_damaged_record_is_reported_and_a_plain_one_is_sealed(self):
        record = self.record()
        self.write_record(record | {"conditions": {"sub": "not an array"}})
        self.assertIn("damaged", self.call("ballast", "openid", "list", status=1))
        del record["sealed_secrets"]
        self.write_record(record | {"secrets": base64.b64encode(b"s" * 40).decode()})
        self.call("ballast", "secure")
        self.assertEqual(set(self.record()) - set(record), {"sealed_secrets"})
        self.call("ballast", "credentials", "--role", "client", "--out", "client")
        refused = self.call("ballast", "--credentials", "client", "get", self.RECORD, "-", status=1)
        self.assertIn("role client may not read", refused)


if __name__ == "__main__":
    unittest.main()
