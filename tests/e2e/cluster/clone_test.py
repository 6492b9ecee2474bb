# SPDX-License-Identifier: Apache-2.0
"""A clone of a machine never displaces the node that is running, and can join as a new one."""

import contextlib
import os
import signal
import sys

import machines_case
from cluster_case import full_only
from hosts import run
from machines import has_designed_voters, publish
from machines_case import MachinesCase, contents, wipe
from s3_load import BUCKET, s3_client

KEPT = "clone.before-join-1"
# Forwards a node's ports to the loopback interface of its machine, except for that machine's own connections.
TUNNEL = """
import contextlib, ctypes, os, select, socket, sys, threading

def forward(outer):
    with contextlib.suppress(OSError), outer, socket.create_connection(("127.0.0.1", outer.getsockname()[1])) as inner:
        while data := (source := select.select([inner, outer], [], [])[0][0]).recv(65536):
            (outer if source is inner else inner).sendall(data)

ports = [socket.create_server(("", port)) for port in range(7400, 7403)]
assert ctypes.CDLL(None).setns(os.open(sys.argv[1], os.O_RDONLY), 0) == 0
while True:
    connection, (host, _) = select.select(ports, [], [])[0][0].accept()
    connection.close() if host == sys.argv[2] else threading.Thread(target=forward, args=[connection]).start()
"""


@contextlib.contextmanager
def paused(machine):
    process = machine.processes["ballastd"]
    process.send_signal(signal.SIGSTOP)
    os.waitid(os.P_PID, process.pid, os.WSTOPPED)
    try:
        yield
    finally:
        process.send_signal(signal.SIGCONT)


def files(directory):
    """Without the chunk index, which every start discards in a copy of a running store."""
    return {(str(path.relative_to(directory)), hash(data)) for path, data in contents(directory).items()
            if path.name != "index"}


class CloneCase(MachinesCase):

    def clone(self, original, name, then=lambda: None):
        """A machine with the host name of the running `original`, and a snapshot of its disks. `then` runs before
        the original continues."""
        clone = self.machines.get(name) or self.machine(name, disk_count=len(original.disks))
        clone.kill()
        wipe(clone)
        clone.output("hostname", original.name)
        with paused(original):
            for source, target in zip(original.disks, clone.disks):
                run("cp", "-a", f"{source}/.", target)
            then()
        return clone

    def places(self):
        """The addresses of the nodes, by id, and of the chunk servers."""
        a = self.machines["a"]
        return {**{node["id"]: node["address"] for node in a.nodes().values()},
                **{server["server_id"]: server["address"] for server in a.query("disk", "list")}}

    def assert_yields(self, machine, *flags, to):
        machine.launch(*flags)
        process = machine.processes["ballastd"]
        self.wait_for("it exits or serves", lambda: process.poll() is not None or machine.greeting())
        self.assertEqual(process.poll(), 2, flags)
        self.assertRegex(machine.log().splitlines()[-1], f"running at {to}.*--join")

    def assert_joined(self, clone, before):
        """The cluster has what it had `before`, and a node and chunk servers on the clone."""
        added = 1 + len(clone.disks)
        after = self.wait_for("the clone is listed", self.places, lambda places: len(places) == len(before) + added)
        self.assertEqual({key: place for key, place in after.items() if not place.startswith(f"{clone.host}:")}, before)
        self.assertIn(str(clone.disks[0] / KEPT), clone.greeting())
        self.assertNotIn("ballast hold", clone.greeting())

    def wait_for_address(self, name, machine):
        self.wait_for(f"node {name} is on {machine}", self.machines["a"].nodes,
                      lambda nodes: nodes[name]["address"] == machine.address and nodes[name]["alive"])


class CloneTest(CloneCase):

    def test_1_a_clone_from_before_the_first_invitation_joins(self):
        a = self.found("a")
        self.load.advance(5)
        self.load.finish()
        b = self.clone(a, "b")
        token = a.invite()
        before = self.places()
        b.start("--join", token, "--node-name", "b")
        self.assert_joined(b, before)

    def test_2_a_clone_of_a_running_node_is_refused_and_changes_nothing(self):
        a, b = self.named("ab")
        c = self.machine("c", disk_count=2)
        type(self).spent = a.invite()
        c.start("--join", self.spent)
        self.wait_for_voters([a, b, c])
        d = self.clone(c, "d")
        before, copied = self.places(), [files(disk) for disk in d.disks]
        peers = f"{a.address},{b.address},{c.address}"
        for flags in (("--cluster-address", d.address), (), ("--cluster-address", c.address), ("--join", self.spent),
                      ("--join", self.spent, "--cluster-address", d.address), ("--peers", peers),
                      ("--peers", f"{peers},{d.address}"), ("--join", a.invite(), "--cluster-address", c.address)):
            self.assert_yields(d, *flags, to=c.address)
        self.assertEqual(self.places(), before)
        for disk, expected in zip(d.disks, copied):
            self.assertEqual(files(disk), expected)

    def test_3_a_clone_waits_while_its_original_is_off_and_then_yields(self):
        c, d = self.named("cd")
        c.stop()
        d.launch()
        self.wait_for("it waits", d.log, lambda log: "does not lead to this machine" in log)
        c.start()
        self.assertEqual(d.wait_exit(), 2)

    def test_4_with_a_new_token_it_joins_and_keeps_the_files(self):
        a, d = self.named("ad")
        before, copied, token = self.places(), [files(disk) for disk in d.disks], a.invite()
        d.launch("--join", token, env={"BALLAST_TEST_CRASH_AT": "set_aside"})
        self.assertEqual(d.wait_exit(), -signal.SIGKILL)
        pending = (d.disks[1] / KEPT).rename(d.disks[1] / "clone.pending")
        (pending / "security").rename(d.disks[1] / "security")
        self.assert_one_line(d.run("ballastd", *d.disks), "interrupted", status=2)
        d.start("--join", token)
        self.assert_joined(d, before)
        for disk, expected in zip(d.disks, copied):
            self.assertEqual(files(disk / KEPT), expected)
        self.assertEqual(len({node["zone"] for node in a.nodes().values()}), 4)
        self.load.verify(d)

    @full_only
    def test_5_a_clone_waits_for_a_paused_original(self):
        c = self.machines["c"]
        e = self.clone(c, "e")
        with paused(c):
            e.launch("--cluster-address", e.address)
            self.wait_for("it waits", e.log, lambda log: "may still be running" in log)
        self.assertEqual(e.wait_exit(), 2)

    @full_only
    def test_6_a_node_that_has_moved_keeps_its_place_until_it_is_stopped(self):
        c = self.machines["c"]
        e = self.clone(c, "e")
        c.set_link(up=False)
        e.start("--join", self.spent, "--cluster-address", e.address)
        self.wait_for_address("c", e)
        c.set_link(up=True)
        self.assertEqual(c.wait_exit(), 2)
        self.assert_yields(c, to=e.address)
        self.wait_for_redundancy(e)
        e.stop()
        c.start()
        self.wait_for_address("c", c)
        self.wait_for_redundancy(c)

    @full_only
    def test_7_a_clone_joins_while_its_original_is_off(self):
        a, c = self.named("ac")
        e, before = self.clone(c, "e"), self.places()
        c.stop()
        e.start("--join", a.invite(), "--cluster-address", e.address)
        c.start()
        self.assert_joined(e, before)
        self.load.verify(c)


@full_only
class UnusualCloneTest(CloneCase):

    def test_1_a_host_name_that_resolves_to_the_clone_itself_hides_nothing(self):
        a, b = self.found("a"), self.machine("b")
        self.load.finish()
        publish({"a": a.host, "b": b.host})
        b.start("--join", a.invite("--address", "a"), "--cluster-address", "b:7400")
        self.wait_for_voters([a, b])
        for original, other in ((a, b), (b, a)):  # the leader, and its learner
            clone = self.clone(original, "c")
            (clone.home / "hosts").write_text(f"127.0.0.1 localhost\n{clone.host} {original}\n{other.host} {other}\n")
            done = clone.run("unshare", "--mount", "sh", "-ec", 'mount --bind hosts /etc/hosts; exec ballastd "$0"',
                             *clone.disks)
            self.assertEqual(done.returncode, 2, done)
            self.assertIn(f"already running at {original}:7400", done.stderr)

    def test_2_a_clone_from_before_a_rotation_takes_no_chunk_server(self):
        a, b, c = self.named("abc")
        a.output("ballast", "secure", "--rotate")
        before = self.places()
        b.stop()
        c.start("--join", a.invite(), "--cluster-address", c.address)
        self.assert_joined(c, before)
        b.start()

    def test_3_a_clone_with_a_metadata_directory_joins(self):
        a, d = self.machines["a"], self.machine("d", disk_count=2)
        d.spawn("ballastd", "ballastd", "--metadata", d.disks[0], "--join", a.invite(), d.disks[1])
        d.wait_serving()
        e, before = self.clone(d, "e"), self.places()
        flags = ("--metadata", e.disks.pop(0), "--join", a.invite())
        e.start(*flags)
        e.stop()
        e.start(*flags)
        self.assert_joined(e, before)


@full_only
class ReturnTest(CloneCase):

    def test_1_an_original_does_not_replace_the_writes_of_its_clone(self):
        a = self.found("a")
        self.load.finish()
        b = self.machine("b")
        b.start("--join", a.invite())
        self.wait_for_voters([a, b])
        c = self.clone(a, "c", then=a.kill)
        c.start("--cluster-address", c.address)
        self.wait_for_redundancy(c)
        s3_client(c).put_object(Bucket=BUCKET, Key="new", Body=b"x")
        c.stop()
        a.launch()
        self.wait_for("it waits or serves", lambda: "lacks its writes" in a.log() or a.greeting())
        self.assertEqual(a.greeting(), "")
        c.start()
        self.assertEqual(a.wait_exit(), 2)
        self.assertEqual(s3_client(b).get_object(Bucket=BUCKET, Key="new")["Body"].read(), b"x")

    def test_2_a_node_behind_a_tunnel_starts_when_the_majority_needs_it(self):
        b, c = self.named("bc")
        d, router = self.machine("d"), self.machine("router")
        d.start("--join", c.invite())
        self.wait_for("there are three voters", c.nodes, lambda nodes: len(nodes) == 3 and has_designed_voters(nodes))
        self.kill(b, c, d)
        b.move_to("10.77.0.200")
        router.move_to(b.host)
        c.output("ip", "neigh", "flush", "all")
        router.spawn("tunnel", sys.executable, "-c", TUNNEL, f"/run/netns/{b.host}", "10.77.0.200")
        b.launch()
        c.start()
        self.assertEqual(s3_client(c).get_object(Bucket=BUCKET, Key="new")["Body"].read(), b"x")


@full_only
class OldCloneTest(CloneCase):

    def serve(self, *machines):
        for machine in machines:
            machine.wait_serving()

    def put(self, machine, key):
        s3_client(machine).put_object(Bucket=BUCKET, Key=key, Body=b"x")

    def assert_has(self, machine, key):
        self.assertEqual(s3_client(machine).get_object(Bucket=BUCKET, Key=key)["Body"].read(), b"x")

    def assert_abstains(self, machine):
        self.wait_for("it waits or serves", lambda: "raft.copy_waits" in machine.log() or machine.greeting())
        self.assertEqual(machine.greeting(), "")

    def test_1_an_old_clone_of_a_lone_voter_is_refused(self):
        a, b = self.found("a"), self.machine("b")
        self.load.finish()
        b.start("--join", a.invite())
        self.wait_for_voters([a, b])
        d = self.clone(a, "d")
        self.put(b, "first")
        self.wait_for_redundancy(a)
        a.stop()
        d.launch("--cluster-address", d.address)
        self.wait_for("it exits or serves", lambda: d.processes["ballastd"].poll() or d.greeting())
        log = d.log()
        d.kill()
        a.start()
        self.assertIn("is an old copy", log)

    def test_2_an_old_clone_and_a_lagging_voter_are_no_majority(self):
        a, b, c = *self.named("ab"), self.machine("c")
        c.start("--join", a.invite())
        self.wait_for_voters([a, b, c])
        d = self.clone(c, "d")
        b.stop()
        self.put(a, "second")
        self.kill(a, c)
        b.launch()
        d.launch("--cluster-address", d.address)
        self.assert_abstains(d)
        a.launch()
        self.serve(a, b, d)
        self.assert_has(d, "second")
        self.wait_for_address("c", d)
        self.wait_for_redundancy(d)

    def test_3_nor_is_an_original_that_returns_before_the_lagging_voter(self):
        a, b, c, d = self.named("abcd")
        b.stop()
        self.put(a, "third")
        self.kill(a, d)
        c.launch()
        self.wait_for("it waits", c.log, lambda log: "no majority" in log)
        b.launch()
        self.wait_for("it waits or serves", lambda: "lacks its writes" in c.log() or c.greeting())
        self.assertEqual(c.greeting(), "")
        a.launch()
        self.serve(a, b, c)
        self.assert_has(c, "third")
        self.wait_for_address("c", c)
        self.wait_for_redundancy(c)

    def test_4_all_nodes_move_to_other_machines(self):
        originals = self.named("abc")
        self.kill(*originals)
        copies = [self.machine(name) for name in "efg"]
        for original, copy in zip(originals, copies):
            copy.output("hostname", original.name)
            run("cp", "-a", f"{original.disks[0]}/.", copy.disks[0])
            copy.launch("--peers", ",".join(other.address for other in copies))
        self.serve(*copies)
        self.assert_has(copies[0], "third")
        self.wait_for_redundancy(copies[0])

    def test_5_the_operator_can_vouch_for_a_copy(self):
        e, g = self.named("eg")
        e.kill()
        d = self.clone(g, "d", then=g.kill)
        d.launch("--cluster-address", d.address)
        self.assert_abstains(d)
        d.kill()
        d.start("--cluster-address", d.address, "--degraded")
        self.assert_has(d, "third")


if __name__ == "__main__":
    machines_case.main()
