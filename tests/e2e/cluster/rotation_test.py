# SPDX-License-Identifier: Apache-2.0
"""`ballast secure --rotate` under S3 load: interrupted after each step, with machines that crash or are gone, and with
backups from before, during and after it."""

import json
import re
import shutil

import cluster_keys as keys
import firewall
import machines_case
from cluster_case import FULL, full_only, scaled
from machines import run_separate_programs, start_s3gateway, start_separate_programs
from machines_case import FOUNDER, MachinesCase, wipe
from s3_load import ACCESS_KEY, BUCKET, SECRET_KEY, s3_client

ROTATE = ("ballast", "secure", "--rotate")
FINISHED = "the sealing key are replaced"
NOWHERE = "http://127.0.0.1:1"
ROOT = {"MINIO_ROOT_USER": "root", "MINIO_ROOT_PASSWORD": "the-root-password"}


def security(machine):
    return machine.disks[0] / "security"


def put_encrypted(machine, name):
    s3_client(machine).put_object(Bucket=BUCKET, Key=name, Body=name.encode(), ServerSideEncryption="AES256")


def read(machine, name):
    return s3_client(machine).get_object(Bucket=BUCKET, Key=name)["Body"].read().decode()


def principal_id(machine):
    return keys.common_name(security(machine)).removeprefix("node:")


class RotationCase(MachinesCase):

    def connect(self, address, authorities, identity):
        connection = keys.Connection(address, self.cluster_id, authorities, *identity)
        self.addCleanup(connection.close)
        return connection

    def kill_when_it_says(self, machine, pattern, *flags):
        """Runs the command until it waits."""
        (machine.home / "rotate.log").unlink(missing_ok=True)
        machine.spawn("rotate", *ROTATE, *flags)
        self.wait_for(f"the command says {pattern}", lambda: re.search(pattern, machine.log("rotate")))
        machine.processes["rotate"].kill()
        machine.wait_exit("rotate")

    def wait_for_status(self, machine, pattern):
        """On a busy machine, the status may omit the rotation."""
        self.wait_for(f"the status says {pattern}", lambda: machine.run("ballast", "status", "-v").stdout,
                      lambda status: re.search(pattern, status))

    def lock_out(self, operator, machine):
        operator.output("ballast", "machine", "remove", machine.name, "--no-wait")
        operator.output("ballast", "credentials", "revoke", principal_id(machine))

    def report_a_new_key(self, operator, identity):
        """In the first step, as the server that this key and certificate name."""
        authority = (security(operator) / "ca.pem").read_bytes()
        leader = self.connect(self.machines[operator.leader("controller")].address, authority, identity)
        # An order in the first phase has the same two fields as a report.
        order = re.search(rb"\x0a\x24[-0-9a-f]{36}\x10\x01$", leader.call("Cluster/GetTrust"))[0]
        public_key = operator.output("openssl", "pkey", "-pubout", stdin=identity[0].decode()).encode()
        report = order + bytes([0x1a, len(public_key) | 0x80, 1]) + public_key
        leader.call("Cluster/GetTrust", bytes([0x0a, len(report) | 0x80, 1]) + report)

    def restart(self, machine, *flags):
        self.kill(machine)
        machine.start(*flags)
        self.load.add(machine)


class JoinedTest(RotationCase):
    """c keeps the token of its join in its configuration."""

    def test_1_a_cluster_with_every_kind_of_secret(self):
        cls = type(self)
        a = self.found("a", disk_count=2)
        b = self.join("b", a)
        c = self.machine("c")
        cls.first_token = a.invite()
        c.start("--join", cls.first_token)
        self.load.add(c)
        self.wait_for_voters([a, b, c])
        (a.home / "secret").write_text("the-secret-of-the-test")
        (a.home / "key").write_text(SECRET_KEY)
        a.output("ballast", "webhook", "add", "hook", NOWHERE, "--token-file", "secret")
        a.output("ballast", "destination", "add", "far", b.url, "--key", ACCESS_KEY, "--secret-file", "key")
        a.output("ballast", "openid", "add", "sso", "--config-url", NOWHERE, "--client-id", "store",
                 "--client-secret-file", "secret")
        put_encrypted(a, "before")
        a.output("ballast", "credentials", "--out", "app", "--name", "billing")
        cls.unused_token = a.invite()
        cls.cluster_id = a.query("backup", self.scratch / "before.backup")["cluster_id"]
        cls.old = shutil.copytree(security(b), self.scratch / "old-disk")
        cls.old_key = keys.sealing_key(cls.old)
        authority_key, = keys.authority_keys(cls.old_key, self.scratch / "before.backup")
        cls.forged = keys.sign((cls.old / "ca.pem").read_bytes(), authority_key, keys.common_name(cls.old))

    def test_2_it_continues_after_each_step_and_the_old_authority_gets_nothing_new(self):
        a, b, c = self.named("abc")
        established = self.connect(a.address, (self.old / "ca.pem").read_bytes(), self.forged)
        self.assertTrue(established.is_admitted())
        for step, operator in enumerate((a, b, c, a, b), 1):
            self.assertIn(f"stopped after step {step} of 5", operator.output(*ROTATE, "--step"))
            if step == 2:
                self.check_that_only_known_clients_get_credentials()
            if step <= 3:
                self.assertEqual(established.call("Cluster/GetSealingKey"), b"\x0a\x20" + self.old_key)
            else:
                self.assertFalse(established.is_admitted())
            if FULL or step == 4:
                self.wait_for_status(c, f"being rotated .step {step} of 5")
                a.output("ballast", "backup", self.scratch / f"step{step}.backup")
                opened = keys.authority_keys(self.old_key, self.scratch / f"step{step}.backup")
                self.assertEqual(len(opened), 1 if step <= 3 else 0)
            self.load.advance(scaled(1, 3))
        report = c.output(*ROTATE)
        for key in (self.old_key, keys.sealing_key(security(a))):
            self.assertIn(f": security/sealing-{keys.key_id(key)}.key on each disk", report)
        self.assertNotIn("rotated", a.output("ballast", "status", "-v"))
        a.output("ballast", "--credentials", "app", "ls")

    def check_that_only_known_clients_get_credentials(self):
        a = self.machines["a"]
        if FULL:
            self.kill_when_it_says(a, "waiting for billing .client.: renew")
        self.assert_one_line(a.run("ballast", "credentials", "--out", "new"), "being rotated")
        self.assert_one_line(a.run("ballast", "machine", "add"), "being rotated")
        a.output("ballast", "credentials", "--out", "app")

    def test_3_the_keys_of_an_old_disk_are_refused_on_every_port(self):
        a, b = self.named("ab")
        authority = (security(a) / "ca.pem").read_bytes()
        current = [(security(b) / name).read_bytes() for name in ("key.pem", "cert.pem")]
        previous = [(self.old / name).read_bytes() for name in ("key.pem", "cert.pem")]
        self.assertNotEqual(current[0], previous[0])
        for machine in self.named(scaled("c", "abc")):
            for port in (7400, 7401, 7402):
                admitted = [self.connect(f"{machine.host}:{port}", authority, identity).is_admitted()
                            for identity in (current, previous, self.forged)]
                self.assertEqual(admitted, [True, False, False], (machine, port))

    def test_4_every_secret_is_sealed_with_the_new_key(self):
        a, b, c = self.named("abc")
        new_key, = {keys.sealing_key(disk / "security") for machine in (a, b, c) for disk in machine.disks}
        self.assertNotEqual(new_key, self.old_key)
        a.output("ballast", "key", "create", "--id", "later", "--secret", "the-secret-of-later")
        records = {name: b.output("ballast", "get", name, "-")
                   for name in b.output("ballast", "ls", ".ballast/").splitlines()}
        sealed = {name: text for name, text in records.items() if "sealed_secret" in text}
        origins = {name for name in sealed if name.startswith(".ballast/s3/origins/")}
        self.assertEqual({name.rsplit("/", 1)[1] for name in sealed.keys() - origins},
                         {ACCESS_KEY, "later", "hook", "far", "sso"})
        for name, text in sealed.items():
            self.assertIsNone(keys.unseal_record(self.old_key, name, text), name)
            self.assertIn(b"option" if name in origins else b"secret-of-",
                          keys.unseal_record(new_key, name, text), name)
        self.assertEqual(a.query("encryption", "status")["master_key"]["source"], "key_file")
        put_encrypted(b, "after")
        self.assertEqual([read(c, "before"), read(c, "after")], ["before", "after"])
        s3_client(c, "later", "the-secret-of-later").list_buckets()
        d = self.machine("d")
        self.assert_one_line(d.run("ballastd", "--join", self.unused_token, *d.disks), "before a rotation")
        self.load.verify(c)

    @full_only
    def test_5_the_leader_crashes_after_each_step(self):
        a, b, c = self.named("abc")
        self.load.add(a, b, c)
        for step in range(1, 6):
            self.assertIn(f"step {step} of 5", a.output(*ROTATE, "--step", "--force"))
            for victim in {self.machines[a.leader("controller")], c}:
                self.restart(victim, *(("--join", self.first_token) if victim is c else ()))
                self.wait_for_redundancy(victim)
        self.assertIn(FINISHED, b.output(*ROTATE))
        self.assertRegex(a.output("ballast", "credentials", "list"), "client +expired")
        a.output("ballast", "credentials", "--out", "app")
        a.output("ballast", "--credentials", "app", "ls")
        self.load.advance()

    @full_only
    def test_6_a_machine_that_is_down_is_named_until_it_returns_or_is_locked_out(self):
        a, b, c = self.named("abc")
        self.kill(c)
        self.kill_when_it_says(a, "waiting for c .*may only be slow.*'ballast status' says", "--force")
        self.wait_for_status(b, "ballast machine remove c")
        self.assertRegex(b.output("ballast", "--json", "status"), "CODE_KEY_ROTATION")
        self.check_that_a_forged_report_does_not_count(c)
        c.start()
        self.assertIn("step 2 of 5", a.output(*ROTATE, "--step", "--force"))
        self.wait_for_redundancy(c)

        self.kill(c)
        self.lock_out(a, c)
        self.assertRegex(a.output(*ROTATE, "--force"), "ROTATE AGAIN: .*: ballastd c\n")
        self.assertNotEqual(keys.sealing_key(security(c)), keys.sealing_key(security(a)))
        self.wait_for("c is removed", a.nodes, lambda nodes: "c" not in nodes)
        c.start("--join", a.invite())
        self.load.add(c)
        self.assertEqual(keys.sealing_key(security(c)), keys.sealing_key(security(a)))
        self.wait_for_redundancy(c)
        self.load.verify(c)

    def check_that_a_forged_report_does_not_count(self, absent):
        a = self.machines["a"]
        a.output("ballast", "backup", self.scratch / "waiting.backup")
        authority = (security(a) / "ca.pem").read_bytes()
        authority_key, = keys.authority_keys(keys.sealing_key(security(a)), self.scratch / "waiting.backup")
        self.report_a_new_key(a, keys.sign(authority, authority_key, keys.common_name(security(absent))))
        self.wait_for_status(a, f"waiting for {absent.name};")

    @full_only
    def test_7_the_backup_from_before_all_rotations_restores_the_cluster(self):
        a, b, c = self.named("abc")
        self.kill(a, b, c)
        report = a.output("ballast", "restore", "--force", self.scratch / "before.backup", *a.disks)
        self.assertIn("ballast secure --rotate", report)
        a.start("--degraded")
        self.assertEqual(keys.sealing_key(security(a)), self.old_key)
        for machine in (b, c):
            machine.start("--join", a.invite())
        self.wait_for_voters([a, b, c])
        self.assertEqual(read(b, "before"), "before")
        self.assertIn(FINISHED, b.output(*ROTATE, "--force"))
        self.assertEqual(read(c, "before"), "before")

    @full_only
    def test_8_a_second_holder_of_a_running_nodes_key_blocks_the_first_step_under_any_leader(self):
        a, c = self.named("ac")
        a.output(*ROTATE, "--step")
        self.report_a_new_key(a, [(security(c) / name).read_bytes() for name in ("key.pem", "cert.pem")])
        leader = self.machines[a.leader("controller")]
        self.kill(leader)
        leader.start()
        self.wait_for_voters(self.named("abc"))
        self.kill_when_it_says(a, "waiting for c .*two different new keys", "--force")
        self.lock_out(a, c)
        self.assertNotIn("ROTATE AGAIN", a.output(*ROTATE, "--force"))


@full_only
class RecoveryTest(RotationCase):

    def test_1_metadata_from_before_a_rotation_is_refused(self):
        a = self.found("a")
        b, c = self.join("b", a), self.join("c", a)
        self.wait_for_voters([a, b, c])
        type(self).cluster_id = a.query("backup", "backup")["cluster_id"]
        disk = c.disks[0]
        self.kill(c)
        shutil.copytree(disk / "shardctl", c.home / "before")
        c.start()
        self.assertIn(FINISHED, a.output(*ROTATE))
        self.kill(a, b, c)
        (disk / "shardctl").rename(disk / "aside")
        shutil.copytree(c.home / "before", disk / "shardctl")
        self.assert_one_line(c.run("ballastd", "--recover", self.cluster_id, disk), "from before a rotation")
        shutil.rmtree(disk / "shardctl")
        (disk / "aside").rename(disk / "shardctl")
        for machine in (a, b, c):
            machine.launch()
        for machine in (a, b, c):
            machine.wait_serving()

    @firewall.needs_firewall
    def test_2_a_member_whose_log_is_stalled_stops_the_rotation_and_can_be_recovered(self):
        leader = self.wait_for("the controllers have a leader", lambda: self.machines["a"].leader("controller"))
        stalled, other = (machine for machine in self.named("abc") if machine.name != leader)
        with firewall.rejecting(stalled, "tcp dport 7400"):
            self.kill_when_it_says(other, f"(?s)step 3 of 5.*waiting for {stalled.name} ")
            self.wait_for("it says why", lambda: "the rotation waits until" in stalled.log())
            self.kill(*self.named("abc"))
        stalled.start("--recover", self.cluster_id)
        d = self.machine("d")
        d.start("--join", stalled.invite())
        self.assertIn(FINISHED, d.output(*ROTATE))


@full_only
class SingleMachineTest(RotationCase):

    def test_1_a_store_that_was_never_secured_keeps_its_removed_root_key_removed(self):
        a = self.machine("a", disk_count=2)
        a.start(env=ROOT)
        a.output("ballast", "key", "create", "--id", ACCESS_KEY, "--secret", SECRET_KEY)
        a.output("ballast", "key", "remove", "root")
        s3_client(a).create_bucket(Bucket=BUCKET)
        self.load.add(a)
        put_encrypted(a, "before")
        a.output("ballast", "backup", "before.backup")
        shutil.copytree(security(a), a.home / "old")
        for step in range(1, 6):
            a.output(*ROTATE, "--step")
            a.output("ballast", "backup", f"step{step}.backup")
        self.assertIn(FINISHED, a.output(*ROTATE))
        a.output("ballast", "backup", "after.backup")
        shutil.copytree(security(a), a.home / "new")
        self.load.verify(a)
        a.stop()
        a.start(env=ROOT)
        self.assertNotIn("root", a.output("ballast", "key", "list"))
        a.stop()

    def test_2_each_backup_is_restored_on_the_same_disks(self):
        a = self.machines["a"]
        for name in ("after", "step5", "step4", "step3", "step1", "after", "before"):
            with self.subTest(name):
                a.output("ballast", "restore", "--force", f"{name}.backup", *a.disks)
                a.start()
                self.assertEqual(read(a, "before"), "before")
                self.assertEqual(a.query("backup", "again.backup")["sealing_key_ids"],
                                 a.query("restore", "--dry-run", f"{name}.backup")["sealing_key_ids"])
                self.assertIn(FINISHED, a.output(*ROTATE))
                self.assertEqual(read(a, "before"), "before")
                a.stop()

    def test_3_on_new_disks_a_backup_needs_the_key_that_it_names(self):
        a = self.machines["a"]
        for name, right, wrong in (("before", "old", "new"), ("after", "new", "old")):
            needed = keys.key_id(keys.sealing_key(a.home / right))
            self.assertEqual(a.query("restore", "--dry-run", f"{name}.backup")["sealing_key_ids"], [needed])
            wipe(a)
            security(a).mkdir()
            shutil.copy(a.home / wrong / "sealing.key", security(a))
            restore = ("ballast", "restore", "--force", f"{name}.backup", a.disks[0])
            self.assert_one_line(a.run(*restore), f"needs the sealing key {needed}")
            shutil.copy(a.home / right / "sealing.key", security(a) / f"sealing-{needed}.key")
            a.output(*restore)
            a.start("--degraded", env=ROOT)
            self.assertNotIn("root", a.output("ballast", "key", "list"))
            self.assertEqual(read(a, "before"), "before")
            self.assertIn(FINISHED, a.output(*ROTATE))
            a.stop()


@full_only
class PeersTest(RotationCase):

    def test_peers_restart_and_join_with_their_secret_afterwards(self):
        a, b, c, d = (self.machine(name) for name in "abcd")
        flags = ("--peers", ",".join(machine.address for machine in (a, b, c)))
        for machine in (a, b, c, d):
            machine.environment["BALLASTD_CLUSTER_SECRET"] = "the-secret-of-the-peers"
        for machine in (a, b, c):
            machine.launch(*flags, env=FOUNDER)
        for machine in (a, b, c):
            machine.wait_serving()
        self.wait_for_voters([a, b, c])
        self.load.add(a, b, c)
        a.output(*ROTATE, "--step")
        d.launch("--peers", f"{flags[1]},{d.address}")
        self.restart(self.machines[a.leader("controller")], *flags)
        self.assertIn(FINISHED, b.output(*ROTATE))
        d.wait_serving()
        self.assertEqual(keys.sealing_key(security(d)), keys.sealing_key(security(a)))
        self.load.verify(d)
        c.stop()
        c.start(*flags)
        self.wait_for_redundancy(c)


@full_only
class SeparateProgramsTest(RotationCase):

    def test_gateways_and_the_credentials_of_the_command_follow(self):
        a, b, c, edge, operator = (self.machine(name) for name in ("a", "b", "c", "edge", "operator"))
        start_separate_programs([a, b, c], left_open=True)
        for machine in (edge, operator):
            machine.environment["BALLAST_CLUSTER"] = a.environment["BALLAST_CLUSTER"]
        operator.output("ballast", "key", "create", "--id", ACCESS_KEY, "--secret", SECRET_KEY)
        self.assert_one_line(operator.run(*ROTATE), "not secured")
        start_s3gateway(b)  # gets credentials in memory
        operator.output("ballast", "secure", "--out", "administrator")
        operator.environment["BALLAST_CREDENTIALS"] = str(operator.home / "administrator")
        operator.output("ballast", "credentials", "--role", "node", "--out", edge.home / "gateway")
        start_s3gateway(edge, "--credentials", edge.home / "gateway")
        start_s3gateway(a)  # uses those of the local administrator
        s3_client(a).create_bucket(Bucket=BUCKET)
        self.load.add(a, b, edge)
        shutil.copytree(operator.home / "administrator", operator.home / "copy")

        state = json.loads(operator.output(*ROTATE, "--json"))
        self.assertEqual(state["sealing_key_id"], keys.key_id(keys.sealing_key(c.disks[0] / "shardctl/security")))
        self.load.advance()
        self.assertEqual((operator.home / "administrator/ca.pem").read_text().count("BEGIN"), 1)
        self.assertEqual(operator.run("ballast", "--credentials", "copy", "--timeout=5s", "ls").returncode, 1)
        self.kill(a, b, c, edge)
        for machine in (a, b, c):
            run_separate_programs(machine)
        start_s3gateway(edge, "--credentials", edge.home / "gateway")
        self.wait_for_redundancy(operator)
        self.load.verify(edge)
        self.check_that_a_backup_is_restored(operator, [a, b, c], edge)

    def check_that_a_backup_is_restored(self, operator, servers, edge):
        operator.output("ballast", "backup", "backup")
        self.kill(*servers, edge)
        restored = operator.home / "restored"
        restored.mkdir()
        operator.output("ballast", "restore", "--separate", "backup", restored)
        for program in ("shardctl", "master"):
            for machine in servers:
                (machine.disks[0] / program).rename(machine.disks[0] / f"old-{program}")
            disk = servers[0].disks[0]
            shutil.move(restored / program, disk / program)
            shutil.copytree(disk / f"old-{program}/security", disk / program / "security")
        for machine in servers:
            run_separate_programs(machine)  # only the first has metadata
        start_s3gateway(edge, "--credentials", edge.home / "gateway")
        self.wait_for_redundancy(operator)
        self.load.verify(edge)


if __name__ == "__main__":
    machines_case.main()
