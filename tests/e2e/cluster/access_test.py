# SPDX-License-Identifier: Apache-2.0
"""Who may use a store: local users, holders of credentials, and readers of its disks and backups."""

import base64
import os
import shutil
import subprocess
import sys
import unittest

import cluster_keys
import machines_case
from cluster_case import TOP
from machines_case import FOUNDER, NOBODY, MachinesCase, can_change_user, contents
from s3_load import ACCESS_KEY, BUCKET, SECRET_KEY, s3_client

OWNER = 10001
KEY_OBJECT = f".ballast/access_keys/{ACCESS_KEY}"


class LocalUsersTest(MachinesCase):

    @unittest.skipUnless(can_change_user(), "needs root")
    def test_root_and_the_owner_need_no_setup_and_other_users_are_refused(self):
        a = self.machine("a")
        programs = self.programs_for_all_users()
        os.chown(a.disks[0], OWNER, OWNER)
        a.spawn("ballastd", "ballastd", *a.disks, user=OWNER, env={**FOUNDER, **programs})
        a.wait_serving()
        for secured in (False, True):
            if secured:
                a.output("ballast", "machine", "add", user=OWNER, env=programs)
            for user in (None, OWNER):
                data = f"{secured} {user} " * 1000
                a.output("ballast", "put", "-", "notes", user=user, env=programs, stdin=data)
                self.assertEqual(a.output("ballast", "get", "notes", "-", user=user, env=programs), data)
            for command in (["ls"], ["get", "notes", "-"], ["rm", "notes"], ["key", "create"], ["machine", "add"]):
                self.assert_refused(a.run("ballast", "--timeout=10s", *command, user=NOBODY, env=programs))
            self.assertEqual(a.output("ballast", "ls"), "notes\n")


class SecretsTest(MachinesCase):

    def assert_no_secret(self, machines, secrets):
        backup = machines[0].home / "backup"
        machines[0].output("ballast", "backup", backup)
        places = {"the backup": backup.read_bytes(),
                  "the object": machines[0].run("ballast", "get", KEY_OBJECT, "-").stdout.encode()}
        for machine in machines:
            places.update({**contents(machine.disks[0]), f"the log of {machine}": machine.log().encode()})
        self.assertIn(ACCESS_KEY.encode(), places["the backup"], "this search finds what is not encrypted")
        for secret in map(str.encode, secrets):
            forms = (secret, secret.hex().encode(), base64.b64encode(secret)[:20])
            self.assertEqual([place for place, data in places.items() if data and any(f in data for f in forms)], [])
        return backup

    def test_1_secrets_are_not_on_the_disks_or_in_a_backup(self):
        a = self.found("a")
        type(self).key = a.query("key", "create")
        s3_client(a, self.key["id"], self.key["secret"]).head_bucket(Bucket=BUCKET)
        self.load.advance()
        self.load.finish()
        type(self).backup = self.assert_no_secret([a], [SECRET_KEY, self.key["secret"]])
        sealing_key = (a.disks[0] / "security/sealing.key").read_bytes()
        self.assertFalse(sealing_key.strip() in self.backup.read_bytes())

    def test_2_keys_work_after_a_restore_onto_the_same_disks(self):
        a = self.machines["a"]
        a.stop()
        for directory in ("master", "shardctl"):
            shutil.rmtree(a.disks[0] / directory)
        a.output("ballast", "restore", self.backup, *a.disks)
        a.start()
        self.load.verify(a)
        s3_client(a, self.key["id"], self.key["secret"]).head_bucket(Bucket=BUCKET)

    def test_3_keys_work_after_a_restore_onto_a_new_disk_with_the_saved_sealing_key(self):
        a, new = self.machines["a"], self.machine("new")
        new.output("ballast", "restore", "--force", self.backup, *new.disks)
        (new.disks[0] / "security").mkdir(mode=0o700, exist_ok=True)
        key = cluster_keys.sealing_key(a.disks[0] / "security")
        shutil.copy(a.disks[0] / "security/sealing.key",
                    new.disks[0] / f"security/sealing-{cluster_keys.key_id(key)}.key")
        new.start("--degraded")
        self.assertEqual(cluster_keys.sealing_key(new.disks[0] / "security"), key)
        new.invite()  # needs the authority
        s3_client(new, self.key["id"], self.key["secret"]).head_bucket(Bucket=BUCKET)
        new.stop()

    def test_4_a_key_of_one_machine_works_on_another_and_is_on_neither_in_clear(self):
        a = self.machines["a"]
        b = self.join("b", a)
        self.wait_for_voters([a, b])
        key = b.query("key", "create")
        s3_client(a, key["id"], key["secret"]).head_bucket(Bucket=BUCKET)
        self.load.finish()
        self.wait_for_redundancy(a)
        type(self).backup = self.assert_no_secret([a, b], [SECRET_KEY, self.key["secret"], key["secret"]])

    def test_5_a_cluster_is_restored_on_one_machine_and_the_other_joins_it_again(self):
        a, b = self.named("ab")
        self.kill(a, b)
        for directory in ("master", "shardctl"):
            shutil.rmtree(b.disks[0] / directory)
        (b.disks[0] / "mirror").unlink()
        a.output("ballast", "restore", "--force", self.backup, *a.disks)
        a.start("--degraded")
        self.load.verify(a)
        b.start("--join", a.invite())
        self.load.add(b)
        self.wait_for_voters([a, b])
        self.load.verify(b)


class CredentialsTest(MachinesCase):
    STEPS = False

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.node, cls.client = cls.machine("node"), cls.machine("client")
        cls.node.start(env=FOUNDER)
        cls.node.invite()
        cls.client.environment["BALLAST_CLUSTER"] = cls.node.address

    def issue(self, name, *flags):
        self.node.output("ballast", "credentials", "--out", self.scratch / name, "--name", name, *flags)
        return {"BALLAST_CREDENTIALS": str(self.scratch / name)}

    def ballast(self, credentials, *arguments, **options):
        return self.client.run("ballast", "--timeout=10s", *arguments, env=credentials, **options)

    def test_a_client_stores_objects_and_cannot_administer(self):
        credentials = self.issue("application")
        directory = self.scratch / "application"
        self.assertEqual({path.name for path in directory.iterdir()}, {"ca.pem", "cert.pem", "key.pem"})
        self.assertEqual((directory / "key.pem").stat().st_mode & 0o077, 0)
        data = "stored in a chunk " * 1000
        self.client.output("ballast", "put", "-", "notes", env=credentials, stdin=data)
        self.assertEqual(self.client.output("ballast", "get", "notes", "-", env=credentials), data)
        for command in (["machine", "add"], ["key", "create"], ["settings", "--grace=1s"],
                        ["machine", "remove", "node"], ["backup", "file"],
                        ["credentials", "--role=administrator", "--out=more"],
                        ["get", KEY_OBJECT, "-"], ["rm", KEY_OBJECT], ["put", "-", KEY_OBJECT]):
            with self.subTest(command):
                self.assert_refused(self.ballast(credentials, *command))
        self.assert_refused(self.ballast({}, "get", "notes", "-"))

    def test_an_administrator_works_from_another_machine(self):
        credentials = self.issue("operator", "--role", "administrator")
        self.client.output("ballast", "key", "create", "--id", "remote", "--secret", "remote-secret", env=credentials)
        s3_client(self.node, "remote", "remote-secret").head_bucket(Bucket=BUCKET)
        self.assertIn("ballast1-", self.client.output("ballast", "machine", "add", env=credentials))

    def test_revoked_and_expired_credentials_are_refused_and_others_are_not(self):
        expiring = self.issue("expiring", "--valid", "1s")
        revoked, kept = self.issue("stolen"), self.issue("kept")
        self.client.output("ballast", "ls", env=revoked)
        ids = {entry["name"]: entry["id"] for entry in self.node.query("credentials", "list")["credentials"]}
        self.node.output("ballast", "credentials", "revoke", ids["stolen"])
        for credentials in (revoked, expiring):
            self.assert_refused(self.wait_for("they are refused", lambda: self.ballast(credentials, "ls"),
                                              lambda done: done.returncode != 0))
        self.client.output("ballast", "ls", env=kept)

    def check_example(self, name, put, get, **environment):
        credentials = self.issue(name)
        data = f"written by {name} " * 1000
        self.client.output(*put, "-", name, env={**credentials, **environment}, stdin=data)
        self.assertEqual(self.node.output("ballast", "get", name, "-"), data)
        self.assertEqual(self.client.output(*get, env={**credentials, **environment}), data)
        self.assert_refused(self.client.run(*get, env=environment))

    def test_the_python_example_uses_credentials(self):
        program = [sys.executable, "-B", TOP / "examples/python/ballast.py"]
        self.check_example("python", [*program, "put"], [*program, "get", "python", "-"])
        self.assertIn("python\n", self.client.output(*program, "--credentials", self.scratch / "python", "ls"))
        self.assertIn("ballast.v1.ShardControl", self.client.output(
            sys.executable, "-B", TOP / "examples/python/reflect.py", self.node.address,
            env=self.issue("reflection", "--role", "administrator")))

    def test_the_node_example_uses_credentials(self):
        node = shutil.which("node")
        if not node or subprocess.run([node, "-e", "require('./client')"], cwd=TOP / "examples/node",
                                      capture_output=True).returncode != 0:
            self.skipTest("needs Node, and npm install in examples/node")
        program = [node, TOP / "examples/node/ballast.js"]
        self.check_example("javascript", [*program, "put"], [*program, "get", "javascript"],
                           NODE_PATH=os.environ.get("NODE_PATH", ""))


if __name__ == "__main__":
    machines_case.main()
