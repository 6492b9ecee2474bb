# SPDX-License-Identifier: Apache-2.0
"""Users with several login names, and users whose state the lookup account cannot read."""

import os
import random
import unittest

from directory_case import ENTRY, DirectoryCase, eventually, policy, values

from cluster_case import scaled
from ldap_server import GROUPS, lines

SEED = int(os.environ.get("BALLAST_SEED", "1"))


class NamesTest(DirectoryCase):
    SYNC_INTERVAL = "200ms"

    def add_posix_group(self, name, members, text):
        dn = f"cn={name},{GROUPS}"
        self.ldap.modify(lines(dn=dn, objectClass="posixGroup", gidNumber="1", memberUid=["nobody", *members]))
        self.attach(text, group=dn)
        return dn

    def test_no_login_name_and_no_sync_lifts_a_deny_or_opens_anothers_directory(self):
        choices = random.Random(SEED)
        self.configure(user_dn_search_filter="(|(mail=%s)(uid=%s))", group_search_filter="(memberUid=%s)")
        names = {f"u{number}": [f"u{number}", f"u{number}-too", f"u{number}@example.org"]
                 for number in range(scaled(4, 20))}
        dns = {user: self.ldap.add_user(user, uid=own[:2], mail=own[2]) for user, own in names.items()}
        home = self.attach(policy("${ldap:username}/*"), user=dns["u0"])
        for dn in list(dns.values())[1:]:
            self.admin("AttachLdapPolicies", attach=[home], user=dn)
        self.add_posix_group("barred", [choices.choice(own) for own in names.values()],
                             policy("*/barred", Effect="Deny"))
        self.add_posix_group("chiefs", ["u0"], policy("of-chiefs"))
        marker = self.add_posix_group("marker", [], policy("marker"))
        typed = {user: choices.choice(own) for user, own in names.items()}
        keys = {user: self.own_key(self.session(name)) for user, name in typed.items()}

        def check():
            for user, key in keys.items():
                paths = [f"{name}/{last}" for name in {*names[user], *names["u0"]} for last in ("file", "barred")]
                self.assertEqual({path for path in (*paths, "of-chiefs") if key.put(path) == 200},
                                 {f"{typed[user]}/file", *["of-chiefs"] * (user == "u0")}, f"seed {SEED}: {user}")

        check()
        for user, own in names.items():
            self.session(choices.choice(own))
        # Somebody claims the chief's name in an attribute that users may edit.
        self.ldap.replace(dns["u1"], "mail", ["u0", names["u1"][2]])
        self.ldap.replace(marker, "memberUid", "u1")
        eventually(lambda: keys["u1"].put("marker") == 200)
        del keys["u0"]
        check()

    def test_an_unreadable_account_state_fails_the_test_and_is_a_finding(self):
        dn = self.add_user("hidden", objectGUID="0123456789abcdef")
        self.addCleanup(self.ldap.delete, dn)
        outcome = self.root.admin("PutIntegration", {"entry": ENTRY, "values": values({"timeout": "9s"})})
        self.assertIn("userAccountControl", outcome.text)
        eventually(lambda: "userAccountControl" in self.finding())
        self.assertEqual(self.session("hidden").put(), 200)
        self.ldap.replace(dn, "userAccountControl", "512")
        eventually(lambda: not self.finding())


if __name__ == "__main__":
    unittest.main()
