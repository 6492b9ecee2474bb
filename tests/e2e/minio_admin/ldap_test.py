# SPDX-License-Identifier: Apache-2.0
"""The policies and keys of directory users, through `ballast ldap` and MinIO's routes."""

import io
import json
import unittest
import zipfile

from admin_case import HttpCaller
from ldap_server import GROUPS, LOOKUP, PEOPLE, LdapServer, assume_role
from minio_admin_case import ROOT, AdminCase, Client, Store, allow, deny, policy


class LdapTest(AdminCase):

    @classmethod
    def setUpClass(cls):
        cls.store = Store(cls)
        cls.ldap = LdapServer(cls.store.scratch).start()
        cls.addClassCleanup(cls.ldap.stop)
        cls.ldap.add_user("anybody")
        cls.store.environment.update(cls.ldap.variables())
        cls.root = cls.store.start_ballast().root
        cls.root.send("PUT", "/files")

    def ballast(self, *arguments, status=0):
        return self.store.call("ballast", *arguments, status=status)

    def admin(self, method, code="OK", pair=ROOT, store=None, **request):
        done = HttpCaller((store or self.store).url, *pair).admin(method, request)
        self.assertEqual(done.code, code, done.text)
        return done.responses[0] if code == "OK" else done.text

    def session(self, name, **form):
        status, found = assume_role(self.store.url, name, **form)
        self.assertEqual(status, 200, found)
        return Client(self.store.url, found["AccessKeyId"], found["SecretAccessKey"], found["SessionToken"])

    def member(self, name, **key):
        """A user who may write through a group, and a key."""
        group = self.ldap.add_group(name, [self.ldap.add_user(name)])
        self.admin("AttachLdapPolicies", group=group, attach=["readwrite"])
        made = self.admin("CreateLdapKey", user=name, key={"id": f"of-{name}", **key})
        return Client(self.store.url, made["id"], made["secret"])

    def test_all_spellings_are_one_mapping_which_can_be_detached_without_the_directory(self):
        dn = self.ldap.add_user("emile", dn=f"cn=Zola\\, Émile,{PEOPLE}", cn="Zola, Émile")
        self.admin("PutNamedPolicy", name="novels", policy=json.dumps(policy(allow("GetObject"))))
        for name, spelling in (("novels", "EMILE"), ("readonly", dn.upper()), ("novels", dn.replace("\\,", "\\2c"))):
            self.ballast("ldap", "attach", name, "--user", spelling)
        self.assertEqual(json.loads(self.ballast("ldap", "policies", "--user", "emile", "--json"))["mappings"],
                         [{"dn": dn, "group": False, "policies": ["novels", "readonly"]}])
        self.assertIn(dn, self.admin("RemoveNamedPolicy", "FAILED_PRECONDITION", name="novels"))
        self.member("known")
        self.ldap.delete(dn)
        self.assertIn("by the user's DN", self.ballast("ldap", "detach", "novels", "--user", "emile", status=1))
        self.ldap.stop()
        self.addCleanup(self.ldap.start)
        self.admin("AttachLdapPolicies", "UNAVAILABLE", user=dn, attach=["writeonly"])
        self.admin("AttachLdapPolicies", user=dn, attach=["novels"])
        self.ballast("ldap", "detach", "novels", "readonly", "--user", dn.lower().replace(",ou", " , OU"))
        self.ballast("ldap", "detach", "readonly", "--user", "known", status=1)
        self.assertIn("readwrite", self.ballast("ldap", "policies", "--user", "known"))
        self.assertNotIn("Zola", self.ballast("ldap", "policies"))
        self.admin("RemoveNamedPolicy", name="novels")

    def test_bad_input_changes_nothing(self):
        before = self.admin("ExportIdentities")
        for code, holders in (
                ("NOT_FOUND", [{"user": "nobody"}, {"user": "any*"}, {"user": LOOKUP}, {"group": f"cn=no,{GROUPS}"},
                               {"group": f"uid=anybody,{PEOPLE}"}, {"user": "anybody", "attach": ["unknown"]}]),
                ("INVALID_ARGUMENT", [{}, {"user": ""}, {"group": "staff"}, {"user": "a", "group": GROUPS},
                                      {"user": "anybody", "skip_lookup": True}]),
                ("OK", [{"user": "anybody", "dry_run": True}])):
            for holder in holders:
                with self.subTest(holder):
                    self.admin("AttachLdapPolicies", code, **{"attach": ["readonly"], **holder})
        self.assertIn("no policy", self.ballast("ldap", "create-key", "--user", "anybody", status=1))
        self.ballast("ldap", "create-key", status=2)
        self.assert_refused(400, self.root.call, "PUT", "idp/ldap/add-service-account", encrypted={})
        for route in ("idp-config/ldap/_", "idp-config/ldap/second", "idp-config/saml/_", "idp-config/"):
            self.assert_refused(400, self.root.call, "DELETE", route)
        report = self.admin("ImportIdentities", skip_problems=True, identities={
            "users": [{"name": "alias", "ldap": {"dn": LOOKUP}}],
            "ldap": {"mappings": [{"dn": LOOKUP, "policies": {"names": ["readwrite"]}},
                                  {"dn": GROUPS, "group": True, "policies": {"names": ["a-lost-deny"]}}]}})
        self.assertEqual([one["kind"] for one in report["problems"]], ["mapping", "mapping", "user"])
        self.assertEqual(self.admin("ExportIdentities"), before)

    def test_users_reach_only_their_own_keys_and_sessions(self):
        other, key = self.member("other"), self.member("user", expires="1h")
        self.assertEqual(key.send("PUT", "/files/a").status, 200)
        pair = (key.key, key.secret)
        self.assertEqual(self.admin("CreateLdapKey", pair=pair, user="USER")["expires_unix_ms"],
                         self.admin("GetKey", id=key.key)["expires_unix_ms"])
        for method, request in (("CreateLdapKey", {"user": "other"}), ("ListLdapKeys", {"users": ["user", "other"]}),
                                ("EndLdapSessions", {"user": "other"}), ("RemoveKey", {"id": other.key}),
                                ("AttachLdapPolicies", {"user": "user", "attach": ["consoleAdmin"]}),
                                ("ListLdapPolicies", {})):
            self.admin(method, "PERMISSION_DENIED", pair, **request)
        session = self.session("user")
        narrow = self.session("user", Policy=json.dumps(policy(allow("GetObject"))))
        create = ("PUT", "idp/ldap/add-service-account")
        session.call(*create, encrypted={"targetUser": "user"})
        self.assert_refused(403, narrow.call, *create, encrypted={})
        self.assert_refused(403, session.call, *create, encrypted={"targetUser": "other"})
        self.assert_refused(403, session.call, "GET", "idp-config/ldap/_")
        listed = session.call("GET", "idp/ldap/list-access-keys-bulk", listType="all")
        self.assertEqual({dn: len(one["serviceAccounts"]) for dn, one in listed.items()}, {f"uid=user,{PEOPLE}": 3})
        self.ballast("ldap", "logout", "user")
        self.await_status(403, session, "GET", "/files/a")
        self.assertEqual(key.send("GET", "/files/a").status, 200)

    def test_an_archive_carries_mappings_keys_and_restrictions_but_no_session(self):
        self.member("carried")
        self.member("reader", read_only=True)
        self.member("barred")
        self.session("carried")

        def export():
            body = self.root.request("GET", "export-iam").body
            with zipfile.ZipFile(io.BytesIO(body)) as archive:
                self.assertFalse(any(b"ldap-sessions" in archive.read(name) for name in archive.namelist()))
                return body, json.loads(archive.read("iam-assets/group_mappings.json"))

        self.assertIn(f"cn=carried,{GROUPS}", export()[1])
        self.admin("SetPolicy", user=self.admin("GetKey", id="of-barred")["user"], policy=json.dumps(policy(deny("*"))))
        body, for_minio = export()
        self.assertEqual(for_minio, {})
        second = Store(type(self)).start_ballast()
        for _ in range(2):
            self.assertEqual(second.root.request("PUT", "import-iam-v2", body).status, 200)
            self.assertEqual(self.admin("ExportIdentities", store=second), self.admin("ExportIdentities"))

    def test_outdated_groups_of_a_key_keep_their_denies_and_give_no_right(self):
        dn, second = f"uid=moved,{PEOPLE}", Store(type(self)).start_ballast()
        groups = {name: f"cn={name},{GROUPS}" for name in ("barred", "readonly", "readwrite")}
        key = {"parent": dn, "secretKey": "secret-of-a-key"}
        files = {"policies": {"barred": policy(deny("DeleteObject"))},
                 "group_mappings": {group: {"policy": name} for name, group in groups.items()},
                 "svcaccts": {"first": {**key, "groups": [*groups.values()], "claims": {"ldapUser": dn}},
                              "later": {**key, "groups": [groups["readonly"].upper()],
                                        "claims": {"ldapUser": dn, "ldapUsername": "Moved"}}}}
        with zipfile.ZipFile(body := io.BytesIO(), "w") as archive:
            for name, content in files.items():
                archive.writestr(f"iam-assets/{name}.json", json.dumps(content))
        self.assertEqual(second.root.request("PUT", "import-iam", body.getvalue()).status, 200)
        (user,) = self.admin("ExportIdentities", store=second)["users"]
        self.assertEqual((user["ldap"]["username"], user["ldap"]["groups"]),
                         ("Moved", [groups["barred"], groups["readonly"]]))


if __name__ == "__main__":
    unittest.main()
