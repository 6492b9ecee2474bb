# SPDX-License-Identifier: Apache-2.0
"""The console's login at an OpenID provider, and the users and keys that come of it."""

import time
import unittest
from urllib.parse import parse_qs, urlsplit

from mock_provider import CLIENT_ID, CLIENT_SECRET, MockProvider, SigningKey
from openid_case import ROOT, Browser, Credentials, OpenIdCase, eventually

from console_case import console_url
from store_case import BALLASTD, StoreCase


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
        self.assertEqual(self.log_in(sub="ann", preferred_username="new", policy="readonly")[1]["account"], user["name"])
        self.assertNotEqual(self.log_in(sub="Ann", preferred_username="ann", policy="readonly")[1]["account"], user["name"])
        self.assertEqual(self.root.admin("CreateUser", {"name": user["name"] + "0"}).code, "INVALID_ARGUMENT")

    def test_admin_actions_give_the_role(self):
        self.add_provider()
        for policy, role, status in (("consoleAdmin", "admin", 200), ("diagnostics", "viewer", 403), ("readwrite", "user", 403)):
            browser, session = self.log_in(sub=policy, policy=policy)
            self.assertEqual((session["role"], browser.post("/api/admin/CreateUser", name=role).status), (role, status))

    def test_the_redirect_ignores_the_host(self):
        self.add_provider()
        headers = {"Host": "other.example", "X-Forwarded-Host": "other.example"}
        reply = Browser(self.console).send("POST", "/api/openid", f'{{"provider": "{self.name}"}}', headers)
        self.assertEqual(parse_qs(urlsplit(reply.json["url"]).query)["redirect_uri"], [self.console + "/oauth_callback"])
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
        self.assertIn("access_denied (no\\nway)", browser.finish(f"error=access_denied&error_description=no%0Away&{state}"))
        self.assertNotIn("call us", browser.finish("error=call+us"))
        self.assertIn("claim 'policy' names no policy", self.log_in()[1])
        self.assertNotIn(self.name, [user.get("provider") for user in self.admin("ListUsers")["users"]])
        self.provider.overrides["/token"] = lambda: self.provider.redeem("", {})
        self.assertIn("invalid_client (wrong secret)", self.log_in(policy="readwrite")[1])
        self.assertRegex(self.store.log.read_text(), "openid.login_failed .*invalid_client")
        self.provider.config_url += "/moved"
        self.add_provider("--replace")
        self.provider.config_url += "/again"
        eventually("the page has the reason", lambda: b"HTTP status 404" in browser.post("/api/openid", provider=self.name).body)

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
        self.assertTrue(time.time() + 29 * 86400 < listed["expires_unix_ms"] / 1000 <= time.time() + 30 * 86400)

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
        self.assertCountEqual([key["id"] for key in self.keys_of(logins[0][1])], [s["access_key"] for _, s in logins[1:]])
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


class VariablesTest(StoreCase):
    def test_a_provider_comes_and_goes_with_its_variables(self):
        provider = MockProvider(SigningKey(self.scratch / "signing-key"))
        self.addCleanup(provider.close)
        variables = {
            "MINIO_IDENTITY_OPENID_CONFIG_URL": provider.config_url,
            "MINIO_IDENTITY_OPENID_CLIENT_ID": CLIENT_ID,
            "MINIO_IDENTITY_OPENID_CLIENT_SECRET": CLIENT_SECRET,
            "MINIO_BROWSER_REDIRECT_URL": "https://console.example/ui",
        }
        self.environment.update(ROOT)
        browser = Browser(console_url(self.start(BALLASTD, "disk", **variables)))
        self.assertEqual(provider.paths, [])
        session = browser.finish(provider.authorize(browser.begin("default"), policy="readwrite"))
        key = browser.post("/api/admin/CreateKey", user=session["account"]).json
        self.call("ballast", "openid", "add", "added", "--client-id", "other", "--config-url", provider.config_url)
        record = self.call("ballast", "get", ".ballast/access_keys/.openid/default", "-")
        self.stop()

        self.start(BALLASTD, "disk", **variables)
        self.assertEqual(self.call("ballast", "get", ".ballast/access_keys/.openid/default", "-"), record)
        self.assertEqual(Credentials(self.url, key["id"], key["secret"]).status("PUT", "/bucket"), 200)
        self.stop()

        self.start(BALLASTD, "disk")
        self.assertEqual(Credentials(self.url, key["id"], key["secret"]).status("GET", "/bucket"), 403)
        self.assertRegex(self.call("ballast", "openid", "list"), r"\Aadded\n(  .*\n)+\Z")


if __name__ == "__main__":
    unittest.main()
