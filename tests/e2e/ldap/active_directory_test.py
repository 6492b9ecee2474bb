# SPDX-License-Identifier: Apache-2.0
"""Against Samba's domain controller. Its ports and paths are fixed, so this file runs in namespaces of its own."""

import json
import os
import socket
import subprocess
import sys
import unittest

from admin_case import HttpCaller
from cluster_case import CALL_SECONDS, FULL, TOP, full_only, poll_until
from ldap_server import assume_role
from store_case import BALLASTD, StoreCase

SAMBA = TOP / "build/deps/samba"
UNSHARE = ["unshare", "--net", "--mount", "--uts", "--pid", "--mount-proc", "--kill-child"]
ENTER = """ip link set lo up; hostname localhost
mount -t overlay -o "ro,lowerdir=$0/usr:/usr" overlay /usr
for directory in /run /var/lib /var/log /var/cache; do mount -t tmpfs -o mode=755 tmpfs $directory; done
mkdir /run/samba /var/lib/samba /var/log/samba
BALLAST_TEST_ENCLOSED=1 "$@" """
DOMAIN = "DC=corp,DC=test"
PASSWORD = "Password-0f-a-user"


@full_only
@unittest.skipUnless(os.environ.get("BALLAST_TEST_ENCLOSED"), "needs root, and samba-ad-dc in build/deps/samba")
class ActiveDirectoryTest(StoreCase):

    def tool(self, *arguments):
        done = subprocess.run(["samba-tool", *arguments, "-s", self.scratch / "dc/etc/smb.conf"], text=True,
                              capture_output=True, timeout=10 * CALL_SECONDS, check=False)
        self.assertEqual(done.returncode, 0, done.stderr[-3000:])

    def setUp(self):
        super().setUp()
        self.call("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=dc", "-addext",
                  "subjectAltName=IP:127.0.0.1", "-keyout", "dc.key", "-out", "dc.crt")
        (self.scratch / "dc/etc").mkdir(parents=True)
        (self.scratch / "dc/etc/smb.conf").touch()
        options = [f"--option={option}" for option in (
            "interfaces=127.0.0.1", "bind interfaces only=yes", "server services=ldap",
            "vfs objects=acl_xattr xattr_tdb", f"tls keyfile={self.scratch}/dc.key",
            f"tls certfile={self.scratch}/dc.crt", f"tls cafile={self.scratch}/dc.crt")]
        self.tool("domain", "provision", "--realm=CORP.TEST", "--domain=CORP", "--host-name=dc", "--host-ip=127.0.0.1",
                  "--dns-backend=NONE", f"--targetdir={self.scratch}/dc", f"--adminpass={PASSWORD}", *options)
        self.tool("user", "add", "lookup", PASSWORD)
        self.tool("user", "add", "jmueller", PASSWORD, "--given-name=Jörg", "--surname=Müller (IT)")
        for group, member in (("Backend", "jmueller"), ("Engineering", "Backend")):
            self.tool("group", "add", group)
            self.tool("group", "addmembers", group, member)
        samba = subprocess.Popen(["/usr/sbin/samba", "-i", "-M", "single", "-s", "dc/etc/smb.conf", *options],
                                 cwd=self.scratch, stdin=subprocess.PIPE)
        self.addCleanup(samba.communicate)
        self.addCleanup(samba.kill)

        def listens():
            self.assertIsNone(samba.poll())
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", 636)) == 0

        poll_until(listens, CALL_SECONDS, "Samba listens")
        self.start(BALLASTD, "data")

    def configure(self, *more, status=0):
        # A search from the domain's root also returns referrals to its other partitions.
        return self.call(
            "ballast", "integration", "add", "identity_ldap", "lookup_bind_dn=lookup@corp.test", "sync_interval=1s",
            f"user_dn_search_base_dn={DOMAIN}", "user_dn_search_filter=(&(objectCategory=person)(sAMAccountName=%s))",
            f"group_search_base_dn={DOMAIN}",
            "group_search_filter=(&(objectClass=group)(member:1.2.840.113556.1.4.1941:=%d))", *more,
            "--from-env", "lookup_bind_password=SECRET", status=status, SECRET=PASSWORD)

    def login(self, name="JMueller", password=PASSWORD):
        return assume_role(self.url, name, password)[0]

    def await_key(self, works):
        caller = HttpCaller(self.url, "of-joerg", "secret-of-joerg")
        poll_until(lambda: (caller.admin("ListUsers", {}).code == "OK") == works, CALL_SECONDS, f"it works: {works}")

    def test_rights_follow_nested_groups_and_the_state_of_the_account(self):
        self.assertIn("encryption required",
                      self.configure("server_addr=127.0.0.1:389", "server_insecure=on", status=1))
        self.assertIn("certificate", self.configure("server_addr=127.0.0.1", status=1))
        self.configure("server_addr=127.0.0.1", "--from-file", "tls_ca=dc.crt")
        self.assertEqual(self.login(), 403)
        self.call("ballast", "ldap", "attach", "consoleAdmin", "--group", "cn=engineering,cn=users,dc=corp,dc=test")
        self.assertEqual([self.login(), self.login(password="wrong"), self.login(password=""), self.login("jm*")],
                         [200, 403, 403, 403])
        self.call("ballast", "ldap", "create-key", "--user", "CN=JÖRG MÜLLER (it),CN=Users," + DOMAIN,
                  "--id", "of-joerg", "--secret", "secret-of-joerg")
        (account,) = json.loads(self.call("ballast", "ldap", "keys", "--json"))["accounts"]
        self.assertEqual((account["username"], account["dn"]),
                         ("jmueller", "cn=Jörg Müller (IT),cn=Users,dc=corp,dc=test"))
        self.configure("server_addr=127.0.0.1:389", "server_starttls=on")
        for change, works in (("user disable jmueller", False), ("user enable jmueller", True),
                              ("user setexpiry jmueller --days=0", False), ("user setexpiry jmueller --noexpiry", True),
                              ("group removemembers Engineering Backend", False),
                              ("group addmembers Engineering Backend", True), ("user delete jmueller", False)):
            with self.subTest(change):
                self.tool(*change.split())
                self.await_key(works)
                self.assertEqual(self.login(), 200 if works else 403)


if __name__ == "__main__":
    if (FULL and not os.environ.get("BALLAST_TEST_ENCLOSED") and (SAMBA / "usr").exists()
            and subprocess.run([*UNSHARE, "true"], capture_output=True, check=False).returncode == 0):
        os.execvp("unshare", [*UNSHARE, "sh", "-ec", ENTER, str(SAMBA), sys.executable, *sys.argv])
    unittest.main()
