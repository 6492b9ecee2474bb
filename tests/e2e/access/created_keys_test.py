# SPDX-License-Identifier: Apache-2.0
"""`ballast key remove` and `key disable` reach the keys that a leaked key has made."""

import json
import re
import unittest

from admin_case import AdminCase
from cluster_case import CALL_SECONDS, poll_until


class CreatedKeysTest(AdminCase):

    def create(self, caller, name, user="alice"):
        fields = {"user": user} if user else {}
        outcome = caller.admin("CreateKey", {"id": name, "secret": "the-secret", **fields})
        self.assertEqual(outcome.code, "OK", outcome.text)
        return self.http(name, "the-secret")

    def disabled(self):
        return {key["id"] for key in self.root.admin("ListKeys").responses[0]["keys"] if key.get("disabled")}

    def test_neither_a_change_nor_a_chain_of_removed_keys_hides_a_key(self):
        self.start_store()
        self.call("ballast", "user", "create", "alice")
        self.call("ballast", "policy", "attach", "consoleAdmin", "--user", "alice")
        leaked = self.create(self.root, "leaked")
        self.create(self.root, "unrelated")
        self.create(leaked, "changed")
        self.assertEqual(leaked.admin("UpdateKey", {"id": "changed", "expires": "1h"}).code, "OK")
        last = leaked
        for number in range(31):
            last = self.create(last, f"link{number}")
        self.assertEqual(last.admin("CreateKey", {"user": "alice"}).code, "FAILED_PRECONDITION")
        for number in range(30):
            request = {"id": f"link{number}", "disable_created": False}
            self.assertEqual(last.admin("RemoveKey", request).code, "OK")
        last = self.create(last, "last")

        self.assertEqual(self.call("ballast", "key", "disable", "leaked", "--keep-created"), "")
        self.assertEqual(self.call("ballast", "key", "remove", "leaked", "--keep-created"), "")
        self.assertEqual(self.disabled(), set())
        output = self.call("ballast", "key", "remove", "leaked")
        self.assertEqual(re.findall(r"^disabled (.*)", output, re.M), ["changed", "last", "link30"])
        self.assertEqual(self.disabled(), {"changed", "last", "link30"})
        poll_until(lambda: last.client.send("GET", "/").status == 403, CALL_SECONDS, "the refusal of the key")
        self.assertIn("no such access", self.call("ballast", "key", "remove", "typo", "--disable-created", status=1))
        output = self.call("ballast", "--json", "key", "remove", "unrelated", "--disable-created")
        self.assertEqual(json.loads(output), {"created": {"disabled": []}})

    def test_users_disable_only_their_own_keys_and_not_the_one_that_they_use(self):
        self.start_store()
        self.call("ballast", "user", "create", "alice", "--manage-keys")
        admin = self.create(self.root, "admin", user=None)
        self.create(admin, "of-store", user=None)
        leaked = self.create(admin, "leaked")
        self.create(leaked, "unknown")
        successor = self.create(leaked, "successor")
        request = {"id": "leaked"}
        self.assertEqual(successor.admin("RemoveKey", request).responses, [{"created": {"disabled": ["unknown"]}}])
        self.assertEqual(self.root.admin("RemoveKey", {"id": "admin", "disable_created": False}).code, "OK")
        self.assertEqual(successor.admin("RemoveKey", {"id": "admin"}).code, "PERMISSION_DENIED")
        self.assertEqual(self.disabled(), {"unknown"})
        self.assertRegex(self.call("ballast", "get", ".ballast/access_keys/unknown", "-"),
                         r'"creators":\["\w+","admin","leaked"\]')


if __name__ == "__main__":
    unittest.main(verbosity=2)
