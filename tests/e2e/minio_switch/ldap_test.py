# SPDX-License-Identifier: Apache-2.0
"""LDAP identities from a MinIO, and `mc idp`. With BALLAST_WRITE_FIXTURES=1, McTest writes the fixture again."""

import json
import os
import pty
import shlex
import shutil
import subprocess
import unittest
from pathlib import Path

from cluster_case import CALL_SECONDS
from conda_tools import find, needs
from ldap_server import LOOKUP_PASSWORD, PASSWORD, PEOPLE, LdapServer, assume_role
from s3_errors import error_code
from switch_case import BALLASTD, ROOT, SwitchCase, root_variables

FIXTURE = Path(__file__).resolve().parent / "fixtures/ldap.tar.xz"
HOME = {"Version": "2012-10-17", "Statement": [
    {"Effect": "Allow", "Action": ["s3:*"], "Resource": ["arn:aws:s3:::files/${ldap:username}"]}]}
BARRED = {"Version": "2012-10-17", "Statement": [
    {"Effect": "Deny", "Action": ["s3:*"], "Resource": ["arn:aws:s3:::files/alice"]}]}
RIGHTS = {"alice": ["alice"], "emile": ["emile", "other"]}


class LdapCase(SwitchCase):

    def setUp(self):
        super().setUp()
        self.environment.update(root_variables())
        self.command = self.server("data")
        self.ldap = LdapServer(self.scratch).start()
        self.addCleanup(self.ldap.stop)
        self.alice = self.ldap.add_user("alice")
        self.emile = self.ldap.add_user("emile", dn=f"cn=Zola\\, Émile,{PEOPLE}", cn="Zola, Émile")
        self.staff = self.ldap.add_group("Staff", [self.alice, self.emile])

    def rights(self):
        """The objects that each user's key may write."""
        clients = {name: self.client((f"of-{name}", f"secret-of-{name}")) for name in RIGHTS}
        return {name: [key for key in (*RIGHTS, "other") if error_code(s3.put_object, Bucket="files", Key=key) == "ok"]
                for name, s3 in clients.items()}

    def mappings(self):
        return {one["dn"].lower(): one["policies"]
                for one in json.loads(self.call("ballast", "ldap", "policies", "--json"))["mappings"]}


class FixtureTest(LdapCase):

    def setUp(self):
        super().setUp()
        self.call("tar", "--no-same-owner", "-xf", FIXTURE)

    def test_a_volume_converts_while_the_directory_is_down_and_survives_a_restore(self):
        mappings = self.scratch / "data/.minio.sys/config/iam/policydb"
        for spelling, like in ((self.alice, "groups"), (self.alice.upper(), "sts-users")):
            shutil.copytree(next((mappings / like).glob("cn=*")),
                            mappings / "sts-users" / f"{spelling[:4]}x{spelling[4:]}.json")
        self.ldap.stop()
        self.environment.update(self.ldap.variables(sync_interval="1s"))
        self.run_ballastd(*self.command)
        self.assertEqual(self.mappings(), {self.staff.lower(): ["home"], self.emile.lower(): ["barred", "readwrite"],
                                           f"uid=xalice,{PEOPLE}": ["barred", "home", "readwrite"]})
        self.assertEqual(self.rights(), RIGHTS)
        self.call("ballast", "backup", "store.backup")
        self.stop()
        for name in ("master", "shardctl"):
            shutil.rmtree(self.scratch / "data/.ballast" / name)
        self.call("ballast", "restore", "store.backup", "data")
        self.ldap.start()
        self.ldap.delete(self.alice)
        self.run_ballastd(*self.command)
        self.wait_until(lambda: self.rights() == {**RIGHTS, "alice": []}, "the deleted user's key ends")
        self.assertEqual(assume_role(self.url, "emile")[0], 200)

    def test_invalid_settings_stop_the_keys_that_no_directory_has_confirmed(self):
        invalid = self.ldap.variables(user_dn_search_filter="")
        self.run_ballastd(*self.command, **invalid)
        self.assertEqual(self.rights(), {"alice": [], "emile": []})
        self.stop()
        self.run_ballastd(*self.command, **self.ldap.variables())
        self.assertEqual([assume_role(self.url, name)[0] for name in RIGHTS], [200, 200])
        self.stop()
        self.run_ballastd(*self.command, **invalid)
        self.assertEqual((assume_role(self.url, "alice")[0], self.rights()), (503, RIGHTS))

    def test_an_import_gives_no_mapping_without_the_denies_and_no_access_without_a_directory(self):
        self.run_ballastd(*self.server("other"))
        self.environment["BALLAST_DESTINATION"] = self.url
        (self.scratch / "own").write_text(json.dumps(HOME))
        self.call("ballast", "policy", "create", "barred", "own")
        self.assertIn("may deny", self.call("ballast", "import", "--from-disks", "data"))
        self.assertEqual(self.mappings(), {})
        self.call("ballast", "import", "--from-disks", "data", "--force-settings")
        self.assertEqual(self.rights(), {"alice": [], "emile": []})
        self.stop()
        self.run_ballastd(*self.server("other"), **self.ldap.variables())
        self.assertEqual(self.rights(), RIGHTS)


@needs("mc")
@needs("minio")
class McTest(LdapCase):

    def setUp(self):
        super().setUp()
        self.environment["MC_HOST_m"] = self.url.replace("//", f"//{ROOT[0]}:{ROOT[1]}@")
        self.add = "idp ldap add m " + shlex.join(map("=".join, self.ldap.settings().items()))

    def mc(self, line, status=0):
        return self.call(find("mc"), *shlex.split(line), status=status)

    def populate(self):
        self.mc("mb m/files")
        for name, document in (("home", HOME), ("barred", BARRED)):
            (self.scratch / name).write_text(json.dumps(document))
            self.mc(f"admin policy create m {name} {name}")
        self.mc(f"idp ldap policy attach m home --group {self.staff.upper().replace('GROUPS', 'groups')}")
        self.mc("idp ldap policy attach m readwrite barred --user emile")
        self.mc("idp ldap accesskey create m alice --access-key of-alice --secret-key secret-of-alice")
        self.mc("admin user svcacct add m emile --access-key of-emile --secret-key secret-of-emile")
        self.assertEqual(self.rights(), RIGHTS)

    def test_a_minio_is_imported_and_converted_and_takes_the_export_back(self):
        self.run_minio(*self.command, **self.ldap.variables())
        self.populate()
        self.stop()
        if os.environ.get("BALLAST_WRITE_FIXTURES"):
            self.call("tar", "--exclude=tmp/*", "-cJf", FIXTURE, "data")
        self.run_minio(*self.command)
        self.mc(self.add)
        self.stop()
        self.run_minio(*self.command)
        minio, url = self.process, self.url
        self.start(BALLASTD, "second", "--listen", "127.0.0.1:0", **self.ldap.variables())
        self.call("ballast", "import", url, "--source-key", ROOT[0], "--source-secret", ROOT[1],
                  BALLAST_DESTINATION=self.url)
        self.wait_until(lambda: self.rights() == RIGHTS, "the imported keys work")
        self.stop()
        self.process, self.url = minio, url
        self.stop()
        self.run_ballastd(*self.command)
        self.assertEqual(self.rights(), RIGHTS)
        self.assertEqual(assume_role(self.url, "emile")[0], 200)
        self.mc("admin cluster iam export m")
        self.stop()
        self.run_minio(*self.server("back"), **self.ldap.variables())
        self.mc("mb m/files")
        self.mc("admin cluster iam import m m-iam-info.zip")
        self.assertEqual(self.rights(), RIGHTS)

    def result(self, line):
        """The JSON that mc prints, or the code of its error."""
        def stable(fields):
            return {name: sorted(value, key=str) if isinstance(value, list) else value
                    for name, value in fields.items() if name not in ("timestamp", "stsKeys")}

        terminal = pty.openpty()  # create-with-login needs one
        for descriptor in terminal:
            self.addCleanup(os.close, descriptor)
        os.write(terminal[0], f"alice\n{PASSWORD}\n".encode())
        done = subprocess.run([find("mc"), "--json", *shlex.split(line)], env=self.environment, stdin=terminal[1],
                              capture_output=True, text=True, timeout=CALL_SECONDS, check=False)
        lines = [json.loads(one, object_hook=stable) for one in done.stdout.splitlines() if "Enter LDAP" not in one]
        self.assertTrue(lines or done.returncode == 0, f"{line}: {done.stderr}")
        return sorted(lines, key=str) if done.returncode == 0 else lines[0]["error"]["cause"]["error"]["Code"]

    def transcript(self, run, disk):
        run(*self.server(disk))
        results = [self.result(line) for line in ("idp ldap ls m", "idp ldap update m server_insecure=on")]
        self.mc(self.add)
        self.stop()
        run(*self.server(disk))
        self.populate()
        policy, key = "idp ldap policy", "idp ldap accesskey"
        return results + [(line, self.result(line)) for line in (
            self.add, "idp ldap ls m", "idp ldap info m", f"{policy} attach m readonly --user {self.alice}",
            f"{policy} detach m readwrite barred --user emile", f"{policy} entities m",
            f"{policy} entities m --user alice", f"{policy} entities m --group {self.staff} --policy readonly",
            f"{policy} attach m unknown --user alice", f"{policy} attach m home --user nobody",
            f"{policy} attach m home --group cn=no,{self.staff}", f"{key} rm m of-emile",
            f"{key} create-with-login {self.url} --access-key by-login --secret-key secret-by-login",
            f"{key} edit m by-login --name laptop", f"{key} disable m by-login", f"{key} enable m by-login",
            f"admin user svcacct ls m {self.alice}", f"{key} rm m by-login", f"{key} rm m by-login",
            f"{key} ls m alice --users-only")]

    def test_mc_prints_the_same_as_with_minio(self):
        expected = self.transcript(self.run_minio, "minio")
        self.stop()
        for ours, theirs in zip(self.transcript(self.run_ballastd, "data"), expected):
            with self.subTest(theirs[0]):
                self.assertEqual(ours, theirs)

    def test_changes_need_no_restart(self):
        self.run_ballastd(*self.command)
        self.assertIn("lookup_bind_password", self.mc(self.add + " lookup_bind_password=wrong", status=1))
        self.assertNotIn("restart", self.mc(self.add))
        self.populate()
        self.assertRegex(self.mc("idp ldap accesskey info m of-alice --json"), f'{self.alice}.*"username":"alice"')
        self.assertRegex(self.mc("idp ldap accesskey ls m --all --json"), f"{self.alice}.*of-alice")
        self.assertIn(self.staff, self.mc(f"admin policy entities m --user {self.alice}"))
        self.assertIn("by DN", self.mc("idp ldap accesskey sts-revoke m alice --all", status=1))
        self.assertEqual(assume_role(self.url, "alice")[0], 200)
        self.assertIn("ldap-sessions", self.call("ballast", "key", "list"))
        self.mc(f"idp ldap accesskey sts-revoke m {self.alice} --all")
        self.assertNotIn("ldap-sessions", self.call("ballast", "key", "list"))
        self.mc("idp ldap update m sync_interval=7m")
        shown = self.mc("idp ldap info m")
        self.assertEqual(("7m" in shown, LOOKUP_PASSWORD in shown), (True, False))
        for line, works in (("idp ldap disable m", False), ("idp ldap enable m", True), ("idp ldap rm m", False),
                            (self.add, True)):
            self.mc(line)
            self.assertEqual((self.result("idp ldap ls m")[0][0]["enabled"], self.rights() == RIGHTS), (works, works))
        self.mc(f"idp openid add m sso config_url={self.url}/a client_id=web client_secret=hidden role_policy=home")
        self.assertIn("arn:", self.mc("idp openid ls m"))
        self.assertNotIn("hidden", self.mc("idp openid info m sso"))
        for verb, exists in (("disable", False), ("enable", True), ("rm", False)):
            self.mc(f"idp openid {verb} m sso")
            self.assertEqual("sso" in self.call("ballast", "openid", "list"), exists)


if __name__ == "__main__":
    unittest.main()
