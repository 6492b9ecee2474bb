# SPDX-License-Identifier: Apache-2.0
"""The console's login with a name and password of the directory."""

import json
import unittest

from cluster_case import CALL_SECONDS, poll_until
from console_case import Page, console_url
from ldap_server import PASSWORD, LdapServer
from store_case import BALLASTD, StoreCase

SECRET = "secret-of-a-local-key"
BURST = 10


class DirectoryLoginTest(StoreCase):

    def setUp(self):
        super().setUp()
        self.directory = LdapServer(self.scratch).start()
        self.addCleanup(self.directory.stop)
        self.alice = self.directory.add_user("alice")
        self.console = console_url(self.start(BALLASTD, "disk", **self.directory.variables(sync_interval="1s")))
        self.root = Page(self.console)
        self.root.log_in(self.exported["ACCESS_KEY_ID"], self.exported["SECRET_ACCESS_KEY"])
        self.admin(self.root, "AttachLdapPolicies", user="alice", attach=["readwrite"])

    def admin(self, page, method, **request):
        reply = page.post(f"/api/admin/{method}", **request)
        self.assertEqual(reply.status, 200, reply.body)
        return reply.json

    def log_in(self, name, password=PASSWORD):
        page = Page(self.console)
        return page, page.log_in(name, password, fields=("username", "password"))

    def test_a_login_has_the_users_rights_and_ends_with_the_user(self):
        self.assertEqual(Page(self.console).send("GET", "/api/login").json, {"directory": True})
        refusals = [self.log_in(*pair)[1] for pair in (("alice", "wrong"), ("nobody", PASSWORD), ("a*", PASSWORD))]
        self.assertEqual({(one.status, one.body) for one in refusals}, {(401, refusals[0].body)})
        for pair in ("alice", ""), ("", ""), ("alice", None), (7, PASSWORD):
            self.assertIn(self.log_in(*pair)[1].status, (400, 401), pair)
        self.directory.add_user("bob")
        self.assertIn("no policy", self.log_in("bob")[1].json["message"])

        page, reply = self.log_in("alice")
        self.assertEqual([reply.json[name] for name in ("directory_name", "role", "manages_keys")],
                         ["alice", "user", True])
        self.assertEqual(page.s3("PUT", "/of-alice").status, 200)
        self.assertEqual(page.post("/api/admin/ListIntegrations").status, 403)
        key = self.admin(page, "CreateKey", user=reply.json["account"])
        self.assertFalse(key.get("expires_unix_ms"))
        self.assertEqual(page.post("/api/logout").status, 200)
        self.assertNotIn(reply.json["access_key"], json.dumps(self.admin(self.root, "ListKeys")))
        self.s3(key["id"], key["secret"]).head_bucket(Bucket="of-alice")

        page, reply = self.log_in("alice")
        self.assertEqual(reply.status, 200)
        self.directory.delete(self.alice)
        poll_until(lambda: page.send("GET", "/api/session").status == 401, CALL_SECONDS, "the login ends")
        self.assertNotIn(PASSWORD, self.log.read_text())

    def test_access_keys_neither_reach_nor_need_the_directory(self):
        bind = f'BIND dn="{self.alice}"'
        self.admin(self.root, "CreateKey", id="alice", secret=SECRET)
        self.assertEqual(self.log_in("alice", SECRET)[1].json["account"], "ballast")
        self.assertEqual(Page(self.console).log_in("alice", PASSWORD).status, 401)
        self.admin(self.root, "UpdateKey", id="alice", disabled=True)
        self.assertEqual(self.log_in("alice", SECRET)[1].status, 401)
        self.assertNotIn(bind, self.directory.log.read_text())
        for _ in range(BURST + 1):
            page, reply = self.log_in("alice")
            self.assertEqual(reply.json.get("directory_name"), "alice", reply.body)
        self.assertIn(bind, self.directory.log.read_text())

        self.admin(self.root, "UpdateKey", id="alice", disabled=False)
        self.directory.stop()
        self.assertEqual({self.log_in("bob")[1].status for _ in range(BURST + 1)}, {503})
        self.assertEqual(page.s3("GET", "/").status, 200)
        self.assertEqual(Page(self.console).log_in("alice", SECRET).status, 200)
        self.assertEqual(self.log_in("alice", SECRET)[1].status, 200)
        poll_until(lambda: self.log_in("alice", "a guess")[1].status == 429, CALL_SECONDS, "guesses are limited")


if __name__ == "__main__":
    unittest.main()
