# SPDX-License-Identifier: Apache-2.0
"""A store that the tests of a class share. Each test has a mock provider and a bucket of its own."""

import json
import re
import unittest
from urllib.parse import urlencode

from mock_provider import CLIENT_ID, CLIENT_SECRET, MockProvider, SigningKey

from admin_case import AdminCase, HttpCaller
from cluster_case import CALL_SECONDS
from console_case import Page, console_url, fetch
from polling import poll_until
from raw_client import RawClient

ROOT = {"BALLASTD_ACCESS_KEY": "root", "BALLASTD_SECRET_KEY": "root-secret"}


def field(reply, name):
    found = re.search(f"<{name}>(.*?)</{name}>", reply.body.decode())
    return found and found.group(1)


def eventually(what, done):
    poll_until(done, CALL_SECONDS, what)


class Credentials:
    def __init__(self, url, key, secret, token=None):
        self.key, self.secret, self.token = key, secret, token
        self.client = RawClient(url, key, secret)
        self.admin = HttpCaller(url, key, secret, token).admin

    def status(self, method, path, **headers):
        if self.token:
            headers["x-amz-security-token"] = self.token
        return self.client.send(method, path, headers=headers).status


class Browser(Page):
    """Keeps cookies, whatever their path."""

    def __init__(self, url):
        super().__init__(url)
        self.cookies = {}

    def send(self, method, path, body=None, headers=None):
        self.headers["Cookie"] = "; ".join(f"{name}={value}" for name, value in self.cookies.items() if value)
        reply = super().send(method, path, body, headers)
        self.cookies.update(cookie.split(";")[0].split("=") for cookie in reply.headers.get_all("Set-Cookie", []))
        return reply

    def begin(self, provider):
        return self.post("/api/openid", provider=provider).json["url"]

    def finish(self, query):
        """Returns the session, or the error on the login page."""
        location = self.send("GET", "/oauth_callback?" + query).headers["Location"]
        if location == "./?login=failed":
            return self.send("GET", "/api/openid").json["error"]
        session = self.send("GET", "/api/session").json
        self.headers["X-Ballast-Csrf"] = session["csrf"]
        return session


class StsCaller:
    """For a test case with a `store` and the `name` of a provider."""

    def sts(self, token, **more):
        form = {"Action": "AssumeRoleWithWebIdentity", "Version": "2011-06-15", "WebIdentityToken": token}
        form |= {"RoleArn": "arn:minio:iam:::role/" + self.name, **more}
        headers = {"Content-Type": "application/x-www-form-urlencoded"}
        return fetch(self.store.url + "/", "POST", urlencode(form), headers)

    def session(self, token, **more):
        reply = self.sts(token, **more)
        self.assertEqual(reply.status, 200, reply.body)
        names = "AccessKeyId", "SecretAccessKey", "SessionToken"
        return Credentials(self.store.url, *(field(reply, name) for name in names))

    def assert_refused(self, reply, status, code, text=""):
        self.assertEqual((reply.status, field(reply, "Code")), (status, code), reply.body)
        self.assertIn(text, field(reply, "Message"))


class OpenIdCase(StsCaller, unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.store = AdminCase()
        cls.addClassCleanup(cls.store.doCleanups)
        cls.store.setUp()
        cls.store.environment.update(ROOT)
        cls.scratch = cls.store.scratch
        cls.console = console_url(cls.store.start_store("--verbose", "--access-log", "access.log"))
        cls.store.root = cls.store.http(*ROOT.values())
        cls.root = Credentials(cls.store.url, *ROOT.values())
        cls.key = SigningKey(cls.scratch / "signing-key")
        (cls.scratch / "secret").write_text(CLIENT_SECRET + "\r\n")

    def setUp(self):
        self.name = self._testMethodName.replace("_", "-")[5:45].strip("-")
        self.bucket = "/" + self.name
        self.provider = MockProvider(self.key)
        self.addCleanup(self.provider.close)
        self.assertEqual(self.root.status("PUT", self.bucket), 200)

    def admin(self, method, **fields):
        outcome = self.root.admin(method, fields)
        self.assertEqual(outcome.code, "OK", outcome.text)
        return outcome.responses[0]

    def put_policy(self, name, path="*", **more):
        statement = {"Effect": "Allow", "Action": "s3:*", "Resource": f"arn:aws:s3:::{self.name}/{path}", **more}
        self.admin("PutNamedPolicy", name=name, policy=json.dumps({"Version": "2012-10-17", "Statement": [statement]}))

    def add_provider(self, *flags, discovery=True):
        usual = ["--config-url", self.provider.config_url, "--client-secret-file", "secret"]
        usual += ["--redirect-uri", self.console + "/oauth_callback"]
        output = self.store.call(
            "ballast", "openid", "add", self.name, "--client-id", CLIENT_ID, *usual * discovery, *flags
        )
        self.addCleanup(self.root.admin, "RemoveOpenIdProvider", {"name": self.name})
        return output

    def listed_providers(self):
        """Those on the login page, once that has this test's alone."""

        def listed():
            return Browser(self.console).send("GET", "/api/openid").json["providers"]

        eventually("the provider is listed", lambda: [one["name"] for one in listed()] == [self.name])
        return listed()

    def log_in(self, **claims):
        """The browser, and its session or error."""
        browser = Browser(self.console)
        return browser, browser.finish(self.provider.authorize(browser.begin(self.name), **claims))

    def own_key(self, browser, session):
        reply = browser.post("/api/admin/CreateKey", user=session["account"])
        self.assertEqual(reply.status, 200, reply.body)
        return Credentials(self.store.url, reply.json["id"], reply.json["secret"])
