# SPDX-License-Identifier: Apache-2.0
"""Connections to a real OpenLDAP server, AssumeRoleWithLDAPIdentity, and the rights of its sessions."""

import select
import socket
import unittest
from concurrent.futures import ThreadPoolExecutor, as_completed

import boto3
from botocore.config import Config
from directory_case import ENTRY, Caller, DirectoryCase, eventually, policy, values

from cluster_case import CALL_SECONDS
from ldap_server import GROUPS, LOOKUP_PASSWORD, PASSWORD, PEOPLE, SUFFIX, lines
from local_cluster import free_ports


class LoginTest(DirectoryCase):
    def problem(self, transport="plain", **changes):
        settings = values({**self.ldap.settings(transport), **changes})
        return self.admin("TestIntegration", entry=ENTRY, values=settings, replace=True)["problem"]

    def listener(self):
        listener = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        listener.settimeout(CALL_SECONDS)
        return listener, f"127.0.0.1:{listener.getsockname()[1]}"

    def test_tls_verifies_the_chain_and_the_name(self):
        self.add_user("tina")
        authority = self.ldap.authority.read_text()
        for transport, port in ("tls", self.ldap.tls_port), ("starttls", self.ldap.port):
            self.assertIn("self-signed", self.problem(transport))
            self.assertIn("mismatch", self.problem(transport, tls_ca=authority, server_addr=f"localhost:{port}"))
            self.assertEqual(self.problem(transport, tls_skip_verify="on"), "")
            self.configure(transport)
            self.assertEqual(self.sts("tina")[0], 503)
            self.configure(transport, tls_ca=authority)
            self.assertEqual(self.session("tina").put(), 200)

    def test_the_probe_names_the_wrong_setting(self):
        closed = f"127.0.0.1:{free_ports(1)[0]}"
        for key, value in {"server_addr": closed, "lookup_bind_password": "wrong",
                           "user_dn_search_base_dn": "ou=x," + SUFFIX, "user_dn_search_filter": "(title=%s)",
                           "group_search_base_dn": f"{GROUPS};dc=x", "group_search_filter": "(member=%d)(a)"}.items():
            self.assertIn(key, self.problem(**{key: value}))
        self.assertIn("server_starttls", self.problem("tls", server_addr=f"127.0.0.1:{self.ldap.port}"))
        self.assertIn("server_insecure", self.problem(server_addr=f"127.0.0.1:{self.ldap.tls_port}"))
        self.assertEqual(self.problem(server_addr=f"{closed},127.0.0.1:{self.ldap.port}"), "")
        for transport in "plain", "tls", "starttls":
            self.assertIn("timeout", self.problem(transport, server_addr=self.listener()[1], timeout="100ms"))

    def test_a_malformed_response_is_an_error(self):
        listener, address = self.listener()
        for response in b"HTTP/1.1 400 Bad Request\r\n\r\n", b"\x30\x84\x7f\xff\xff\xff\x02\x01\x01", b"\x30\x0c\x02":
            with ThreadPoolExecutor() as pool:
                problem = pool.submit(self.problem, server_addr=address)
                with listener.accept()[0] as connection:
                    connection.recv(4096)
                    connection.sendall(response)
                self.assertIn("server_addr", problem.result())

    def test_referrals_are_not_followed(self):
        listener, address = self.listener()
        dn = "ou=away," + PEOPLE
        self.ldap.modify(lines(dn=dn, objectClass=["referral", "extensibleObject"], ref=f"ldap://{address}/dc=x"))
        self.add_user("rita")
        self.assertEqual(self.sts("rita")[0], 200)
        self.assertIn("Referral", self.problem(user_dn_search_base_dn=dn))
        self.assertEqual(select.select([listener], [], [], 0)[0], [])

    def test_all_wrong_logins_get_one_response_and_are_not_logged(self):
        self.add_user("walter")
        self.add_user("twin")
        self.add_user("twin", dn="cn=twin," + PEOPLE)
        refusal = self.sts("walter", PASSWORD + "x")
        self.assertEqual(refusal[0], 403)
        for name in PASSWORD, "", "walt*", "walter)(uid=*", "\\77alter", "walter\0", b"\xff", "twin":
            self.assertEqual(self.sts(name), refusal, name)
        for password in "", "\0", PASSWORD + "\0":
            self.assertEqual(self.sts("walter", password), refusal)
        self.session("walter")
        logs = str(self.store.audited("marker")) + self.store.log.read_text()
        self.assertIn("LDAP user uid=walter", logs)
        self.assertNotIn(PASSWORD, logs)
        self.assertNotIn(LOOKUP_PASSWORD, logs)

    def test_failures_are_limited_and_successes_are_not(self):
        self.add_user("lena")
        self.add_user("neighbor")
        for name in "lena", "unknown":
            codes = [self.sts(name, "wrong")[1]["Code"] for _ in range(20)]
            self.assertEqual(codes[:10], ["AccessDenied"] * 10)
            self.assertIn("SlowDown", codes)
        with ThreadPoolExecutor(16) as pool:
            self.assertEqual({session.put() for session in list(pool.map(self.session, ["neighbor"] * 32))}, {200})
        self.assertIn("SlowDown", (self.sts(f"name{number}")[1]["Code"] for number in range(100)))
        self.source = "127.0.0.1"
        self.session("lena")

    def test_spellings_of_a_dn_are_one_mapping_and_the_bind_uses_the_directorys(self):
        dn = self.ldap.add_user("zoé (*)", dn="cn=Zoé\\, (É)," + PEOPLE)
        self.assertIn("no policy", self.sts("zoé (*)")[1]["Message"])
        name = self.attach(user="CN=ZO\\c3\\89\\2c (é), " + PEOPLE.upper(), skip_lookup=True)
        session = self.session("ZOÉ (*)")
        self.assertEqual(session.put(), 200)
        self.assertIn('BIND dn="cn=Zoé\\2C (É),', self.ldap.log.read_text(errors="replace"))
        self.assertEqual(self.admin("AttachLdapPolicies", user=dn.lower(), detach=[name])["detached"], [name])
        eventually(lambda: session.put() == 403)
        self.attach(group=self.ldap.add_group("Équipe", [dn]).lower())
        self.assertEqual(self.session("zoé (*)").put(), 200)

    def test_the_duration_and_the_policy_of_a_session(self):
        dn = self.add_user("dora")
        for seconds in 899, 365 * 86400 + 1:
            self.assertEqual(self.sts("dora", DurationSeconds=seconds)[0], 400)
        for seconds in 900, 365 * 86400:
            self.assertEqual(self.session("dora", DurationSeconds=seconds).put(), 200)
        self.assertEqual(self.sts("dora", Policy="{")[0], 400)
        narrow = self.session("dora", Policy=policy("a"))
        self.assertEqual((narrow.put("a"), narrow.put("b")), (200, 403))
        self.assertEqual(narrow.admin("CreateKey", {"user": narrow.account}).code, "PERMISSION_DENIED")
        self.attach(policy(Effect="Deny", Action="sts:AssumeRoleWithLDAPIdentity"), user=dn)
        self.assertEqual(self.sts("dora")[0], 403)

    def test_only_a_login_makes_keys_that_outlive_it(self):
        self.add_user("kim")
        session = self.session("kim")
        self.assertFalse(self.admin("GetKey", id=self.own_key(session).credentials[0]).get("expires_unix_ms"))
        key, secret = self.own_key(session, expires="1h").credentials
        sts = boto3.client("sts", "us-east-1", endpoint_url=self.store.url, aws_access_key_id=key,
                           aws_secret_access_key=secret, config=Config(proxies={}))
        self.addCleanup(sts.close)
        issued = sts.assume_role(RoleArn="arn:aws:iam:::role/any", RoleSessionName="any")["Credentials"]
        derived = Caller(self.store.url, issued["AccessKeyId"], issued["SecretAccessKey"], issued["SessionToken"])
        self.assertEqual(derived.admin("CreateKey", {"user": session.account}).code, "PERMISSION_DENIED")
        self.assertEqual(session.admin("CreateKey").code, "PERMISSION_DENIED")
        self.assertEqual(session.admin("CreateKey", {"user": session.account, "id": "ldap-sessions.x"}).code,
                         "INVALID_ARGUMENT")
        self.admin("UpdateUser", name=session.account, disabled=True)
        self.assertEqual((session.put(), self.sts("kim")[0]), (403, 403))

    def test_variables_and_conditions_through_one_of_hundreds_of_groups(self):
        self.configure("tls", tls_skip_verify="on")
        dn = self.ldap.add_user("vera")
        groups = self.ldap.add_groups([f"Team {number}" for number in range(400)], [dn])
        home = self.attach(policy("${ldap:username}/${aws:username}"), group=groups[-1])
        for path, key, value in ("dn", "user", dn), ("in", "groups", groups[7]), ("out", "groups", GROUPS):
            self.attach(policy(path, Condition={"ForAnyValue:StringEquals": {"ldap:" + key: value}}), group=groups[0])
        session = self.session(" VERA")
        callers = session, self.own_key(session)
        self.ldap.stop()
        for caller in callers:
            self.assertEqual([caller.put(path) for path in ("vera/vera", "dn", "in", "out", "VERA/VERA")],
                             [200, 200, 200, 403, 403])
        self.admin("PutNamedPolicy", name=home, policy=policy("new"))
        eventually(lambda: all((caller.put("new"), caller.put("vera/vera")) == (200, 403) for caller in callers))
        self.ldap.start()
        self.ldap.add_groups([f"More {number}" for number in range(101)], [dn])
        self.assertEqual(self.sts("vera")[0], 503)  # a group beyond the server's limit could deny
        eventually(lambda: callers[1].put("new") == 403 and "Size limit" in self.finding())

    def test_a_hung_directory_holds_up_no_other_request_and_no_restart(self):
        self.add_user("hugo")
        session = self.session("hugo")
        self.ldap.pause()
        self.addCleanup(self.ldap.resume)
        self.configure(timeout="2m")
        with ThreadPoolExecutor(80) as pool:
            logins = [pool.submit(self.sts, "hugo") for _ in range(80)]
            self.assertIn("too many logins", next(as_completed(logins)).result()[1]["Message"])
            self.assertEqual((session.put(), self.root.put()), (200, 200))
            self.store.stop()
        self.start_store()
        self.assertEqual(Caller(self.store.url, *session.credentials).put(), 200)


class RestoreTest(DirectoryCase):

    def test_a_session_that_was_ended_after_the_backup_stays_ended(self):
        self.add_user("leaver")
        session = self.session("leaver")
        self.assertEqual(session.put(), 200)
        self.store.call("ballast", "backup", "backup")
        self.admin("EndLdapSessions", user="leaver")
        self.store.stop()
        self.store.call("ballast", "restore", "--force", "backup", "disk1")
        self.start_store()
        self.assertEqual(Caller(self.store.url, *session.credentials).put(), 403)
        self.assertEqual(self.session("leaver").put(), 200)


if __name__ == "__main__":
    unittest.main()
