# SPDX-License-Identifier: Apache-2.0
"""The mappings and keys of directory users at a standby copy."""

import unittest

from cluster_case import CALL_SECONDS, full_only, poll_until
from faulty_proxy import FaultyProxy
from ldap_server import LdapServer, assume_role
from s3_errors import error_code
from system_records import fields_of
from whole_store import SECRET, WholeStoreCase, policy


class LdapTest(WholeStoreCase):

    def setUp(self):
        self.home, self.away = self.new_ballast("home"), self.new_ballast("away")
        self.ldap = LdapServer(self.home.directory).start()
        self.addCleanup(self.ldap.stop)
        self.alice, self.bob, self.carol = map(self.ldap.add_user, ("alice", "bob", "carol"))
        self.staff = self.ldap.add_group("staff", [self.alice, self.bob])
        self.configure(self.home)
        self.home.create_bucket("files")
        self.attach(self.home, "readwrite", group=self.staff)
        for name in ("alice", "bob"):
            self.admin(self.home, "CreateLdapKey", user=name, key={"id": name, "secret": SECRET})

    def configure(self, store):
        self.admin(store, "PutIntegration", entry="identity_ldap",
                   values=[{"key": key, "value": value} for key, value in self.ldap.settings().items()])

    def attach(self, store, *policies, **holder):
        self.admin(store, "AttachLdapPolicies", attach=policies, detach_others=True, **holder)

    def mappings(self, store):
        return {one["dn"]: one["policies"] for one in self.admin(store, "ListLdapPolicies")["mappings"]}

    def await_rights(self, store, **wanted):
        poll_until(lambda: {key: self.rights(store, key, "files") for key in wanted} == wanted, CALL_SECONDS, wanted)

    def test_keys_work_only_after_the_promotion_and_under_a_directory(self):
        self.attach(self.home, "consoleAdmin", user=self.carol)
        self.connect(self.home, self.away)
        self.home.wait()
        self.attach(self.home, user=self.carol)
        self.home.wait()
        self.assertEqual(self.mappings(self.away), {})
        entry = fields_of(self.away.run("get", f".ballast/s3/standby/entries/mapping/group {self.staff}", "-"))
        self.assertEqual(entry["mapping"],
                         {"dn": self.staff, "group": True, "only_allows": True, "policies": {"names": ["readwrite"]}})
        self.home.kill()
        self.ldap.delete(self.bob)
        self.assertIn("identity_ldap", str(self.admin(self.away, "PromoteCopy")["warnings"]))
        self.assertEqual(self.mappings(self.away), {self.staff: ["readwrite"]})
        self.assertEqual(self.rights(self.away, "alice", "files"), "none")
        self.configure(self.away)
        self.await_rights(self.away, alice="write", bob="none")

    def test_the_source_gives_no_right_before_the_promotion_and_none_without_its_denies(self):
        self.configure(self.away)
        self.admin(self.home, "PutNamedPolicy", name="barred", policy=policy({"Effect": "Deny", "Action": "s3:*"}))
        self.attach(self.home, "barred", user=self.bob)
        self.attach(self.away, "readonly", user=self.bob)
        self.attach(self.away, "readonly", user=self.alice)
        self.admin(self.home, "SetPolicy", user=self.admin(self.home, "GetKey", id="alice")["user"],
                   policy=policy({"Action": "admin:*"}))
        self.connect(self.home, self.away)
        poll_until(lambda: "uid=bob" in str(self.settings(self.home)["warnings"]), CALL_SECONDS, "the conflict")
        self.assertEqual(assume_role(self.away.url, "alice")[0], 403)
        self.home.kill()
        self.assertIn("may deny", str(self.admin(self.away, "PromoteCopy")["warnings"]))
        self.assertNotIn(self.staff, self.mappings(self.away))
        self.attach(self.away, user=self.bob)
        self.admin(self.away, "PromoteCopy")
        self.assertEqual(self.mappings(self.away),
                         {self.staff: ["readwrite"], self.bob: ["barred"], self.alice: ["readonly"]})
        self.await_rights(self.away, alice="write", bob="none")

    def send(self, store, source, mappings, denied="s3:*", **page):
        """One page of a transfer, in which the policy "barred" has a Deny."""
        self.admin(store, "ReceiveSettings", source=source, **page, identities={
            "policies": [{"name": "barred", "policy": policy({"Effect": "Deny", "Action": denied})}],
            "ldap": {"mappings": [{"dn": dn, "group": dn == self.staff, "policies": {"names": [name]},
                                   "only_allows": name != "barred"} for dn, name in mappings.items()]}})

    def test_the_deny_of_a_second_source_is_not_lost(self):
        def warnings(dry_run=True):
            return str(self.admin(self.away, "PromoteCopy", dry_run=dry_run)["warnings"])

        staff = {self.staff: "readwrite"}
        for of_staff in "unknown", "readwrite":  # a mapping that was left out recovers
            self.send(self.away, "first", {self.staff: of_staff, self.bob: "barred"})
        for source, of_bob, denied, lacks in (
                ("second", "barred", "s3:PutObject", True), ("second", "barred", "s3:*", False),
                ("first", None, "s3:*", True), ("first", "readonly", "s3:*", True), ("second", None, "s3:*", False),
                ("second", "writeonly", "s3:*", False), ("second", "barred", "s3:*", True)):
            self.send(self.away, source, {**staff, self.bob: of_bob} if of_bob else staff, denied)
            self.assertEqual("may deny" in warnings(), lacks, (source, of_bob, denied))
        entry = fields_of(self.away.run("get", f".ballast/s3/standby/entries/mapping/user {self.bob}", "-"))
        self.assertEqual(entry["other_denies"], {"second": {
            "dn": self.bob, "group": False, "only_allows": False, "policies": {"names": ["barred"]}}})
        self.assertIn("a Deny of the source second: barred", warnings(dry_run=False))
        self.assertEqual(self.mappings(self.away), {})
        self.attach(self.away, "barred", user=self.bob, skip_lookup=True)
        self.admin(self.away, "PromoteCopy")
        self.assertEqual(self.mappings(self.away), {self.staff: ["readwrite"], self.bob: ["barred"]})

    @full_only
    def test_an_interrupted_transfer_of_several_pages_gives_no_allow_without_the_denies(self):
        self.attach(self.home, "readonly", user=self.bob)
        proxy, refused = FaultyProxy(self, self.away.url), []
        self.connect(self.home, self.away, url=proxy.url)
        self.home.wait()

        def interrupt(exchange):
            if b"cn=g999" in exchange.request_body:
                exchange.status = 503
                refused.append(exchange)

        proxy.intercept = interrupt
        mappings = [{"dn": f"cn=g{n:03}", "group": True, "policies": {"names": ["readwrite"]}} for n in range(1000)]
        mappings += [{"dn": dn, "policies": {"names": ["barred", "writeonly"]}} for dn in (self.bob, self.carol)]
        self.admin(self.home, "ImportIdentities", identities={
            "policies": [{"name": "barred", "policy": policy({"Effect": "Deny", "Action": "s3:*"})}],
            "ldap": {"mappings": mappings}})
        poll_until(lambda: refused, CALL_SECONDS, "the second page of mappings")
        self.admin(self.away, "PromoteCopy")
        self.assertEqual(self.mappings(self.away), {self.staff: ["readwrite"], self.bob: ["readonly"]})
        self.admin(self.away, "DemoteCopy")
        proxy.intercept = lambda exchange: None
        poll_until(lambda: self.settings(self.home)["state"] == "complete", CALL_SECONDS, "a complete transfer")
        self.admin(self.away, "PromoteCopy")
        self.assertEqual(self.mappings(self.away), self.mappings(self.home))

    @full_only
    def test_a_demoted_store_keeps_its_denies_until_a_transfer_is_complete(self):
        self.admin(self.home, "PutNamedPolicy", name="barred", policy=policy({"Effect": "Deny", "Action": "s3:*"}))
        for dn, name in (self.alice, "diagnostics"), (self.bob, "barred"), (self.carol, "barred"):
            self.attach(self.home, name, user=dn)
        before, sent = self.mappings(self.home), {self.staff: "readonly", self.bob: "barred"}
        self.admin(self.home, "DemoteCopy")
        self.assertEqual(fields_of(self.home.run("get", f".ballast/s3/standby/entries/mapping/user {self.bob}", "-")),
                         {"offered": True, "source": "", "state": "received"})
        self.send(self.home, "next", sent, through={"kind": "mapping", "name": f"user {self.bob}"})
        self.assertEqual(self.mappings(self.home), before)
        self.admin(self.home, "PromoteCopy")
        self.assertEqual(self.mappings(self.home), before)
        self.admin(self.home, "DemoteCopy")
        self.send(self.home, "next", sent)
        self.assertEqual(self.mappings(self.home), {})
        self.attach(self.home, "diagnostics", group=self.staff)
        self.send(self.home, "next", sent)
        self.assertEqual(self.mappings(self.home), {self.staff: ["diagnostics"]})

    @full_only
    def test_a_bucket_whose_policy_has_not_arrived_is_closed_to_directory_users(self):
        self.configure(self.away)
        self.home.s3.put_object(Bucket="files", Key="a")
        self.home.add_destination("away", self.away.url, self.away.keys)
        self.home.run("replicate", "add", "files", "away")
        self.home.wait()
        self.admin(self.away, "ReceiveSettings", source="home", identities=self.admin(self.home, "ExportIdentities"))
        self.admin(self.away, "PromoteCopy")
        self.assertEqual(self.rights(self.away, "alice", "files"), "none")
        self.admin(self.away, "RemovePolicy", bucket="files")
        self.await_rights(self.away, alice="write")

    @full_only
    def test_changes_follow_a_switch_and_the_return(self):
        self.configure(self.away)
        self.attach(self.away, "diagnostics", user=self.alice)
        self.attach(self.home, "readonly", user=self.carol)
        for store in (self.home, self.away):
            self.assertEqual(assume_role(store.url, "alice")[0], 200)
        self.connect(self.home, self.away)
        self.home.wait()
        self.assertEqual(self.settings(self.home)["warnings"], [])
        secret = self.home.directory / "administrator"
        secret.write_text(self.away.keys[1])
        flags = ("--key", self.away.keys[0], "--secret-file", secret, "--url", self.home.url)
        self.home.run("replicate", "switch", *flags)
        # The fence holds at once, while the key works until it leaves the endpoint's cache.
        alice = self.home.client("alice", SECRET)
        self.addCleanup(alice.close)
        self.assertIn(error_code(alice.put_object, Bucket="files", Key="late"),
                      ("StoreMoved", "InvalidAccessKeyId", "AccessDenied"))
        self.await_rights(self.home, alice="none")
        self.await_rights(self.away, alice="write", bob="write")
        self.attach(self.away, user=self.carol)
        self.admin(self.away, "RemoveKey", id="bob")
        self.admin(self.away, "CreateLdapKey", user="bob", key={"id": "later", "secret": SECRET})
        self.home.run("replicate", "return", *flags)
        self.await_rights(self.home, alice="write", bob="none", later="write")
        self.assertEqual([assume_role(self.home.url, name)[0] for name in ("alice", "carol")], [200, 403])
        self.home.wait()
        self.assertEqual(self.mappings(self.away), {self.alice: ["diagnostics"]})
        self.assertEqual([assume_role(self.away.url, name)[0] for name in ("alice", "bob")], [200, 403])


if __name__ == "__main__":
    unittest.main()
