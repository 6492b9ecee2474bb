# SPDX-License-Identifier: Apache-2.0
"""What becomes of sessions and keys when the directory changes, fails or is switched off."""

import subprocess
import unittest
from contextlib import suppress

from directory_case import ENTRY, Caller, DirectoryCase, eventually, policy

from cluster_case import BINARIES, full_only
from console_case import Page
from ldap_server import PASSWORD, SUFFIX, assume_role
from local_cluster import free_ports


class SyncTest(DirectoryCase):
    SYNC_INTERVAL = "200ms"

    def log_in(self, name):
        """Returns a function for the statuses of a session, a console login and an access key."""
        session, page = self.session(name), Page(self.console)
        reply = page.post("/api/login", username=name, password=PASSWORD)
        page.headers = {"Cookie": reply.headers["Set-Cookie"].split(";")[0], "X-Ballast-Csrf": reply.json["csrf"]}
        key = self.own_key(session)
        return lambda: (session.put(), page.s3("PUT", "/files/object", b"").status, key.put())

    def test_rights_follow_the_groups(self):
        dn = self.ldap.add_user("gina")
        staff, banned = self.ldap.add_group("staff", [dn]), self.ldap.add_group("banned", [])
        self.attach(group=staff)
        self.attach(policy(Effect="Deny"), group=banned)
        statuses = self.log_in("gina")
        for group, members, status in (staff, [], 403), (staff, [dn], 200), (banned, [dn], 403):
            self.ldap.set_members(group, members)
            eventually(lambda: statuses() == (status,) * 3)

    def test_access_ends_with_the_user_and_only_the_same_person_gets_the_keys_back(self):
        self.configure(user_dn_search_filter="(&(uid=%s)(!(title=left)))")
        dns = {name: self.add_user(name) for name in ("deleted", "disabled", "filtered")}
        statuses = {name: self.log_in(name) for name in dns}
        self.assertEqual({one() for one in statuses.values()}, {(200, 200, 200)})
        self.ldap.delete(dns["deleted"])
        self.ldap.replace(dns["disabled"], "userAccountControl", "514")
        self.ldap.replace(dns["filtered"], "title", "left")
        for name in dns:
            eventually(lambda: statuses[name]() == (403, 401, 403))
            self.assertEqual(self.sts(name), self.sts("unknown"))
        self.ldap.add_user("deleted")
        self.ldap.replace(dns["disabled"], "userAccountControl", "512")
        eventually(lambda: statuses["disabled"]() == (403, 401, 200))
        for name, key_status in ("deleted", 403), ("disabled", 200):
            self.assertEqual(self.session(name).put(), 200)
            self.assertEqual(statuses[name](), (400, 401, key_status))

    def test_a_namesake_between_two_syncs_inherits_nothing(self):
        self.configure(sync_interval="1h")
        dn = self.add_user("nina")
        statuses = self.log_in("nina")
        self.ldap.delete(dn)
        self.ldap.add_user("nina")
        self.assertEqual(self.session("nina").put(), 200)
        eventually(lambda: statuses() == (400, 401, 403))

    def test_an_outage_or_wrong_settings_are_a_finding_and_end_nothing(self):
        for name in "olga", "otto":
            self.add_user(name)
            statuses = self.log_in(name)
        keys = self.admin("ListLdapKeys", users=["olga", "otto"])
        self.ldap.stop()
        for key, value, status in (("server_addr", self.ldap.settings()["server_addr"], 503),
                                   ("lookup_bind_password", "wrong", 503),
                                   ("user_dn_search_base_dn", "ou=x," + SUFFIX, 503),
                                   ("group_search_base_dn", "ou=x," + SUFFIX, 503),
                                   ("user_dn_search_filter", "(mail=%s)", 403)):
            self.configure(**{key: value})
            eventually(lambda: key in self.finding())
            self.assertEqual((self.sts("otto")[0], statuses(), self.root.put()), (status, (200, 200, 200), 200), key)
            self.assertEqual(self.admin("ListLdapKeys", users=["olga", "otto"]), keys)
            self.ldap.start()
            if key != "server_addr":
                self.configure()
            eventually(lambda: not self.finding())
            self.session("otto")

    def test_keys_stop_without_the_configuration_and_return_with_it(self):
        self.add_user("carl")
        session = self.session("carl")
        key = self.own_key(session)
        for end in (lambda: self.configure(enable="off"),
                    lambda: self.admin("RemoveIntegration", entry=ENTRY, force=True)):
            end()
            self.assertEqual((key.put(), session.put(), self.sts("carl")[0], self.root.put()), (403, 403, 400, 200))
            self.configure()
            self.assertEqual(key.put(), 200)


class RebuildTest(DirectoryCase):
    def test_new_ids_for_everybody_delete_no_key_and_can_be_accepted(self):
        dns = {name: self.add_user(name) for name in ("rita", "rolf")}
        keys = [self.own_key(self.session(name)) for name in dns]
        for name, dn in dns.items():
            self.ldap.delete(dn)
            self.ldap.add_user(name)
        self.assertEqual(self.sts("rita")[0], 503)
        self.assertIn("accept_new_ids", self.root.admin("CreateLdapKey", {"user": "rolf"}).text)
        eventually(lambda: "accept_new_ids" in self.finding() and {key.put() for key in keys} == {403})
        self.store.call("ballast", "integration", "add", ENTRY, "accept_new_ids=on")
        eventually(lambda: not self.finding() and {key.put() for key in keys} == {200})
        self.configure()
        self.assertEqual({caller.put() for caller in (*map(self.session, dns), *keys)}, {200})


@full_only
class GroupFilterTest(DirectoryCase):
    def add(self, text, status=0):
        return self.store.call("ballast", "integration", "add", ENTRY, f"group_search_filter={text}", status=status)

    def test_a_filter_that_finds_no_groups_is_refused_or_a_finding(self):
        for text in "(memberr=%d)", "(member=%s)", "(&(objectClass=misspelled)(member=%d))":
            self.assertIn("cannot evaluate group_search_filter", self.add(text, status=1))
        self.assertIn("no group has members yet", self.add("(member=%d)"))
        self.attach(policy("secret", Effect="Deny"), group=self.ldap.add_group("banned", [self.add_user("gina")]))
        for text in "(uniqueMember=%d)", "(&(objectClass=posixGroup)(member=%d))":
            self.assertIn("group_search_filter matches no", self.add(text, status=1))
        for text in ("(member:1.2.840.113556.1.4.1941:=%d)", "(|(memberr=%d)(memberUid=%s)(member=%d))",
                     "(&(!(|(cn=%s)(cn=old*)))(member=uid=%s,ou=people,dc=example,dc=org))", "(member=%d)"):
            self.assertIn("matches groups", self.add(text))
        credentials = self.own_key(self.session("gina")).credentials

        def restart(text):
            self.store.stop()
            self.store.environment.update(self.ldap.variables(group_search_filter=text))
            self.start_store()

        restart("(memberr=%d)")
        eventually(lambda: "cannot evaluate group_search_filter" in self.finding())
        key = Caller(self.store.url, *credentials)
        self.assertEqual((self.sts("gina")[0], key.put(), key.put("secret")), (503, 200, 403))
        restart("(uniqueMember=%d)")
        eventually(lambda: "group_search_filter matches no" in self.finding())


@full_only
class VariablesTest(DirectoryCase):
    def setUp(self):
        self.source = "127.0.0.1"

    def test_a_separate_gateway_uses_a_nodes_variables_until_the_last_user_leaves(self):
        self.store.stop()
        self.store.environment.update(self.ldap.variables(
            "starttls", tls_ca=str(self.ldap.authority), sync_interval="200ms",
            user_dn_search_filter="(&(uid=%s)(title=staff))"))
        self.start_store()
        dn = self.add_user("last", title="staff")
        address = f"127.0.0.1:{free_ports(1)[0]}"
        gateway = self.enterContext(subprocess.Popen(
            [BINARIES / "s3gateway", "--cluster", self.store.addresses["BALLAST_CLUSTER"], "--listen", address,
             "--console-address", "off"], env={"HOME": str(self.store.scratch)}, stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL))
        self.addCleanup(gateway.kill)

        def logs_in():
            with suppress(ConnectionError):
                return assume_role("http://" + address, "last")[0] == 200
            return False

        eventually(logs_in)
        session = Caller("http://" + address, *self.session("last").credentials)
        self.assertEqual(session.put(), 200)
        self.ldap.replace(dn, "title", "left")
        eventually(lambda: session.put() == 403 and "no user is visible" in self.finding())


if __name__ == "__main__":
    unittest.main()
