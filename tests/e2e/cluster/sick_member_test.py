# SPDX-License-Identifier: Apache-2.0
"""Three machines, of which one is firewalled, damaged, full, rolled back or emptied; then all of them move."""

import os
import shutil
import signal
import sys

import firewall
import machines_case
from cluster_case import full_only
from hosts import run
from machine_faults import damage_files, fill, unfill
from machines_case import FOUNDER, MachinesCase, wipe
from s3_load import BUCKET, s3_client
from store_case import http_status

# Ends when another node calls for the missing one.
AWAIT_CALL = """
import socket
with socket.create_server(("", 7400)) as server:
    while not server.accept()[0].recv(100).startswith(b"ballast: this address is a node of a cluster"):
        pass
"""


class SickMemberTest(MachinesCase):

    def test_1_a_join_names_the_ports_that_the_cluster_cannot_reach(self):
        a = self.found("a")
        self.join("b", a)
        c, token = self.machine("c"), a.invite()
        if firewall.NFT:
            with firewall.rejecting(c, "tcp dport 7402"):
                self.assert_one_line(c.run("ballastd", "--join", token, *c.disks), f"cannot connect to {c.host}:7402;")
                self.assertEqual(set(a.nodes()), {"a", "b"})
        else:
            print("[  OMITTED ] a firewalled join: nft is not installed")
        c.launch("--join", token)
        self.serve(c)
        self.wait_for_voters(self.named("abc"))

    def test_2_a_damaged_log_is_discarded_only_when_the_others_have_a_majority(self):
        a, b, c = self.named("abc")
        self.kill(a, b, c)
        self.assertGreater(damage_files(a, "master/log/wal/*", 20), 0)
        (a.disks[0] / "damaged-metadata/shardctl").mkdir(parents=True)  # of an earlier attempt
        controller = os.open(a.disks[0] / "shardctl", os.O_RDONLY)
        self.addCleanup(os.close, controller)
        a.launch()
        b.launch()
        self.wait_for("a waits", a.log, lambda log: "once the other voters have a majority" in log)
        self.assertFalse((a.disks[0] / "damaged-metadata/master").exists())
        self.wait_for("b waits", b.log, lambda log: "no majority of the voters responds" in log)
        self.assertEqual([http_status(f"http://{b.host}:9000", f"/minio/health/{check}")
                          for check in ("live", "ready")], [200, 503])
        c.launch()
        self.serve(a, b, c)
        self.wait_for("the old files are gone", lambda: not (a.disks[0] / "damaged-metadata").exists())
        self.wait_for_voters([a, b, c])
        self.assertIn("damaged-metadata/shardctl.2", os.readlink(f"/proc/self/fd/{controller}"))
        self.assertIn("ballastd.metadata_reset", a.log())
        self.assertNotIn("restore", a.log())

    def test_3_a_leader_with_full_disks_hands_over(self):
        full = self.machines[self.machines["a"].leader()]
        s3 = s3_client(full)

        def leader_after_writes():
            """A log notices a full disk when its reserve has to grow."""
            for number in range(100):
                fill(full)  # compaction and deletes keep freeing space
                s3.put_object(Bucket=BUCKET, Key=f"inline/{number}", Body=bytes(4000))
            return full.leader()
        self.wait_for("another machine leads", leader_after_writes, lambda leader: leader not in (None, full.name))
        self.assertIn("raft.disk_full", full.log())
        self.load.advance(5)
        unfill(full)

    def test_4_an_emptied_machine_starts_no_second_store(self):
        a, b, c = self.named("abc")
        self.kill(c)
        wipe(c)
        self.assert_one_line(c.run("ballastd", *c.disks, env=FOUNDER), "was a member of a cluster.*--join")
        c.output(sys.executable, "-c", AWAIT_CALL)
        shutil.rmtree(c.home / ".local")
        self.assert_one_line(c.run("ballastd", *c.disks, env=FOUNDER), "is a member of the cluster of 10.77.0.*--join")
        self.assertEqual(list(c.disks[0].iterdir()), [])
        c.launch("--join", a.invite())
        self.serve(c)
        self.wait_for_voters([a, b, c])

    def test_4b_a_disk_that_is_added_belongs_to_its_machine(self):
        a, b, _ = self.named("abc")
        self.assert_one_line(a.run("ballast", "disk", "add", b.disks[0]), "another store or machine")
        self.assertIn("added", a.output("ballast", "disk", "add", "--force", a.home / "added"))
        self.wait_for("a has two disks", b.nodes, lambda nodes: nodes["a"]["disks"] == 2)
        self.wait_for_redundancy(b)

    @full_only
    def test_5_all_addresses_change_while_the_cluster_is_off(self):
        machines = self.named("abc")
        self.load.finish()
        self.kill(*machines)
        for number, machine in enumerate(machines):
            machine.move_to(f"10.77.0.{101 + number}")
        for machine in machines:
            machine.launch("--peers", ",".join(other.address for other in machines))
        self.serve(*machines)
        nodes = self.wait_for_voters(machines)
        self.assertEqual([nodes[name]["address"] for name in "abc"], [machine.address for machine in machines])
        self.wait_for_redundancy(machines[0])
        self.load.finish()
        self.kill(*machines)
        for machine in machines[1:]:
            machine.launch()
        self.serve(*machines[1:])
        self.load.verify(machines[1])


@full_only
class IncompleteSuccessorTest(MachinesCase):

    def test_the_only_node_with_the_sealing_key_stays_until_another_has_it(self):
        a, b = self.found("a"), self.machine("b", disk_count=2)
        self.load.finish()
        b.start("--join", a.invite())
        self.wait_for_voters([a, b])
        keys = [disk / "security/sealing.key" for disk in b.disks]
        b.processes["ballastd"].send_signal(signal.SIGSTOP)
        for key in keys:
            key.unlink()
            key.mkdir()  # so that it cannot be rewritten
        b.processes["ballastd"].send_signal(signal.SIGCONT)
        self.wait_for("both disks lack it", lambda: a.run("ballast", "status", "-v").stdout,
                      lambda text: all(f"{disk} lacks the sealing keys" in text for disk in b.disks))
        a.output("ballast", "machine", "remove", "--no-wait", "a")
        # The supervisor changes the members before it drains.
        self.wait_for("a is draining", lambda: b.output("ballast", "disk", "list"), lambda text: "drain" in text)
        self.assertEqual(b.nodes()["b"]["controller"], "learner")
        for key in keys:
            key.rmdir()
        self.assertEqual(a.wait_exit(), 2)
        self.load.verify(b)


@full_only
class FailedDiskTest(MachinesCase):

    def test_a_removal_names_the_disk_that_it_waits_for(self):
        a, b = self.found("a"), self.machine("b", disk_count=2)
        self.load.finish()
        b.start("--join", a.invite())
        self.wait_for_voters([a, b])
        a.output("ballast", "settings", "--default-replicas", "1", "--min-replicas", "1")
        for number in range(50):
            a.output("ballast", "put", "--replicas", "1", "-", f"single{number}", stdin=os.urandom(20_000).hex())
        failed = b.disks[1]
        b.stop()
        run("mount", "-t", "tmpfs", "-o", "ro", "none", failed)
        b.start("--degraded")
        a.spawn("remove", "ballast", "machine", "remove", "b", "--timeout", "10m")
        self.wait_for("it says why", lambda: a.log("remove"), lambda log: f"waiting for its disk {failed}," in log)
        run("umount", failed)
        self.assertEqual(a.wait_exit("remove"), 0)
        for number in range(50):
            self.assertEqual(len(a.output("ballast", "get", f"single{number}", "-")), 40_000)


if __name__ == "__main__":
    machines_case.main()
