#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""The gateway as a program: what tests/cases cannot say because it needs flags, pauses or a running
cluster, or because times and texts differ. BALLAST_BIN names the folder of the binaries."""

import json
import os
import re
import signal
import subprocess
import tempfile
import unittest
from pathlib import Path

from cluster_case import BINARIES, ClusterCase, poll_until
from local_cluster import free_ports

GATEWAY = BINARIES / "gateway"
# A chunk of this length is copied quickly on any machine.
SMALL = ("--chunk-bytes", "64KiB")


def environment():
    return {k: v for k, v in os.environ.items() if not k.startswith("BALLAST_")}


class Gateway:
    """One process and a conversation with it, in step."""

    def __init__(self, *flags, **variables):
        self.errors = tempfile.TemporaryFile()
        self.process = subprocess.Popen([GATEWAY, *flags], stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE, stderr=self.errors,
                                        env={**environment(), **variables})
        self.next_id = 0
        self.node = "n1"

    def send(self, kind, src="c1", **fields):
        self.next_id += 1
        body = {"type": kind, "msg_id": self.next_id, **fields}
        line = json.dumps({"src": src, "dest": self.node, "body": body}) + "\n"
        self.process.stdin.write(line.encode())
        self.process.stdin.flush()
        return self.next_id

    def receive(self):
        line = self.process.stdout.readline()
        return json.loads(line)["body"] if line else None

    def ask(self, kind, **fields):
        msg_id = self.send(kind, **fields)
        body = self.receive()
        assert body["in_reply_to"] == msg_id, body
        return body

    def heartbeat(self, server, *chunks, usage=50):
        return self.ask("heartbeat", server=server, chunks=chunks, disk_usage_pct=usage)

    def servers(self):
        return {row["server"]: row for row in self.ask("server_status")["servers"]}

    def said(self):
        self.errors.seek(0)
        return self.errors.read().decode(errors="replace").splitlines()

    def end(self):
        """Ends the input; what was still said on standard output, and the exit code."""
        self.process.stdin.close()
        rest = self.process.stdout.read()
        code = self.process.wait()
        self.process.stdout.close()
        return rest, code

    def kill(self):
        self.process.kill()
        self.process.wait()
        self.errors.close()
        for pipe in (self.process.stdin, self.process.stdout):
            try:
                pipe.close()
            except BrokenPipeError:
                pass


class GatewayCase(unittest.TestCase):

    def start(self, *flags, **variables):
        gateway = Gateway(*flags, **variables)
        self.addCleanup(gateway.kill)
        return gateway

    def assert_ends_well(self, gateway):
        self.assertEqual(gateway.end(), (b"", 0))

    def assert_error(self, body, code, pattern="."):
        self.assertEqual((body["type"], body["code"]), ("error", code), body)
        self.assertRegex(body["text"], pattern)


class EmbeddedTest(GatewayCase):

    def test_status_tells_servers_chunks_and_age(self):
        gateway = self.start()
        gateway.heartbeat("cs2", "a", "b", "a")
        gateway.heartbeat("cs1")
        status = gateway.ask("server_status")["servers"]
        self.assertEqual([row["server"] for row in status], ["cs1", "cs2"])
        self.assertEqual([row["chunks"] for row in status], [0, 2])
        for row in status:
            self.assertEqual(row["status"], "alive")
            self.assertIsInstance(row["last_heartbeat_ms_ago"], int)
            self.assertGreaterEqual(row["last_heartbeat_ms_ago"], 0)
        self.assert_ends_well(gateway)

    def test_three_missed_heartbeats_make_a_server_dead(self):
        gateway = self.start("--heartbeat-interval", "1s")
        gateway.heartbeat("cs1", "a", usage=90)
        gateway.heartbeat("cs2", "b", usage=10)
        self.assertEqual(gateway.servers()["cs1"]["status"], "alive")

        def cs1_is_dead():
            gateway.heartbeat("cs2", "b", usage=10)
            return gateway.servers()["cs1"]["status"] == "dead"

        poll_until(cs1_is_dead, 30, "cs1 dead")
        servers = gateway.servers()
        self.assertEqual(servers["cs1"]["chunks"], 0)
        self.assertGreaterEqual(servers["cs1"]["last_heartbeat_ms_ago"], 3000)
        self.assertEqual(servers["cs2"]["status"], "alive")
        # A dead server does not count.
        self.assertEqual(gateway.ask("rebalance_check")["average_utilization_pct"], 10)
        gateway.heartbeat("cs1", "a", usage=90)
        servers = gateway.servers()
        self.assertEqual((servers["cs1"]["status"], servers["cs1"]["chunks"]), ("alive", 1))
        self.assert_ends_well(gateway)

    def test_a_move_transfers_the_chunk(self):
        gateway = self.start(*SMALL)
        gateway.heartbeat("cs1", "a", "b", usage=90)
        gateway.heartbeat("cs2", usage=10)
        done = gateway.ask("rebalance_execute", moves=[{"chunk": "a", "from": "cs1", "to": "cs2"}])
        self.assertEqual((done["moved"], done["bytes_transferred"]), (1, 65536))
        self.assertNotIn("failed", done)

        def moved():
            gateway.heartbeat("cs1", "b", usage=80)
            gateway.heartbeat("cs2", usage=20)
            servers = gateway.servers()
            return (servers["cs1"]["chunks"], servers["cs2"]["chunks"]) == (1, 1)

        poll_until(moved, 30, "the chunk counted at its target")
        self.assert_ends_well(gateway)

    def test_moves_that_cannot_be_are_listed_and_the_others_made(self):
        gateway = self.start(*SMALL)
        gateway.heartbeat("cs1", "a", "b")
        gateway.heartbeat("cs2", "c")
        done = gateway.ask("rebalance_execute", moves=[
            {"chunk": "nowhere", "from": "cs1", "to": "cs2"},
            {"chunk": "a", "from": "cs1", "to": "cs2"},
            {"chunk": "c", "from": "cs1", "to": "cs2"},
        ])
        self.assertEqual((done["moved"], done["bytes_transferred"]), (1, 65536))
        self.assertEqual([f["chunk"] for f in done["failed"]], ["nowhere", "c"])
        self.assertTrue(all(f["reason"] for f in done["failed"]))
        self.assert_ends_well(gateway)

    def test_missing_keys_and_unmet_preconditions(self):
        gateway = self.start()
        self.assert_error(gateway.ask("read", key="k"), 20)
        self.assert_error(gateway.ask("cas", key="k", **{"from": 1, "to": 2}), 20)
        gateway.ask("write", key="k", value=1)
        self.assert_error(gateway.ask("cas", key="k", **{"from": 2, "to": 3}), 22)
        self.assertEqual(gateway.ask("read", key="k")["value"], 1)
        self.assert_error(gateway.ask("read", key=""), 12)
        self.assert_error(gateway.ask("write", key="k" * 2000, value=1), 12)
        self.assert_ends_well(gateway)

    def test_values_of_up_to_64_kib_come_back(self):
        gateway = self.start()
        value = [{"n": i, "t": "x" * 1000} for i in range(60)]
        self.assertEqual(gateway.ask("write", key="k", value=value)["type"], "write_ok")
        self.assert_error(gateway.ask("write", key="k", value="x" * 65535), 12)
        self.assertEqual(gateway.ask("read", key="k")["value"], value)
        self.assert_ends_well(gateway)

    def test_a_pool_routes_until_it_is_empty_again(self):
        gateway = self.start()
        self.assert_error(gateway.ask("get_server", key="k"), 11)
        self.assertEqual(gateway.ask("add_server", server="s1")["servers"], ["s1"])
        self.assertEqual(gateway.ask("get_server", key="k")["server"], "s1")
        self.assertEqual(gateway.ask("remove_server", server="s1")["servers"], [])
        self.assert_error(gateway.ask("remove_server", server="s1"), 20)
        self.assert_error(gateway.ask("get_server", key="k"), 11)
        self.assert_ends_well(gateway)

    def test_the_end_of_input_waits_for_everything(self):
        gateway = self.start()
        gateway.send("rebalance_execute", moves=[{"chunk": "a", "from": "s1", "to": "s2"}])
        gateway.send("write", key="k", value=1)
        rest, code = gateway.end()
        bodies = [json.loads(line)["body"] for line in rest.splitlines()]
        self.assertEqual([b["type"] for b in bodies], ["rebalance_execute_ok", "write_ok"])
        self.assertEqual(code, 0)


class GroupsTest(GatewayCase):
    """Gateways that move shards to each other; `ballast` shows what the shards hold."""
    KEY = "film"
    SHARD = 32915  # XXH64 of the key, modulo 65536

    def setUp(self):
        self.port = free_ports(1)[0]

    def node(self, name):
        gateway = self.start("--groups-port", str(self.port))
        gateway.node = name
        return gateway

    def ballast(self, *arguments, **options):
        return subprocess.run([BINARIES / "ballast", "--cluster", f"127.0.0.1:{self.port}",
                               *arguments], capture_output=True, env=environment(), **options)

    def put(self, value):
        self.assertEqual(self.ballast("put", "-", self.KEY, input=value).stderr, b"")

    def get(self):
        """Waits while the shard is on its way."""
        got = self.ballast("get", self.KEY, "-")
        self.assertEqual(got.stderr, b"")
        return got.stdout

    def own(self, gateway, version, *shards, kind="config_update"):
        reply = gateway.ask(kind, version=version, shards=shards)
        self.assertEqual(reply["type"], f"{kind}_ok", reply)
        self.assertTrue(reply.get("applied", True), reply)

    def test_a_shard_moves_with_what_it_holds_and_back(self):
        first, second = self.node("n1"), self.node("n2")
        self.own(first, 1, 0, self.SHARD, kind="set_config")
        self.own(second, 1, 1, kind="set_config")
        self.put(b"one")
        self.own(first, 2, 0)
        self.own(second, 2, 1, self.SHARD)
        self.assertEqual(self.get(), b"one")
        self.put(b"two")
        self.own(second, 3, 1)
        self.own(first, 3, 0, self.SHARD)
        self.assertEqual(self.get(), b"two")
        for gateway in (second, first):
            self.assert_ends_well(gateway)

    def test_a_node_may_hear_of_its_new_shard_before_the_other_one_loses_it(self):
        first, second = self.node("n1"), self.node("n2")
        self.own(first, 1, self.SHARD)
        self.put(b"one")
        self.own(second, 1, self.SHARD)
        self.own(first, 2)
        self.assertEqual(self.get(), b"one")

    def test_what_was_on_its_way_arrives_though_the_receiver_was_killed(self):
        first_of_all, sender, receiver = self.node("n0"), self.node("n1"), self.node("n2")
        self.own(first_of_all, 1)  # it numbers everybody's configurations
        self.own(sender, 1, self.SHARD)
        self.own(receiver, 1, 1)
        self.put(b"one")
        self.own(sender, 2)
        sender.process.send_signal(signal.SIGSTOP)
        self.own(receiver, 2, 1, self.SHARD)
        receiver.process.kill()
        receiver.process.wait()
        receiver = self.node("n2")
        self.own(receiver, 1, 1, self.SHARD)
        sender.process.send_signal(signal.SIGCONT)
        self.assertEqual(self.get(), b"one")


class ProcessTest(GatewayCase):

    def test_what_is_no_message_is_said_with_its_line(self):
        gateway = self.start()
        gateway.process.stdin.write(b"\ngarbage\n[1]\n")
        gateway.send("make_coffee")
        self.assert_error(gateway.receive(), 10)
        self.assert_ends_well(gateway)
        said = [line for line in gateway.said() if "gateway.bad_input" in line]
        self.assertEqual(len(said), 2, said)
        self.assertRegex(said[0], r"line=2 .*invalid JSON")
        self.assertRegex(said[1], r"line=3 .*must be an object")

    def test_a_stop_signal_ends_it_in_order(self):
        for number in (signal.SIGTERM, signal.SIGINT):
            gateway = self.start()
            gateway.ask("write", key="k", value=1)
            gateway.process.send_signal(number)
            self.assertEqual(gateway.process.wait(), 0)

    def test_nothing_is_left_behind(self):
        with tempfile.TemporaryDirectory() as folder:
            gateway = self.start("--folder", folder, *SMALL)
            gateway.heartbeat("cs1", "a")
            self.assert_ends_well(gateway)
            self.assertEqual(os.listdir(folder), [])
            gateway = self.start("--folder", folder)
            gateway.ask("write", key="k", value=1)
            gateway.process.send_signal(signal.SIGTERM)
            self.assertEqual(gateway.process.wait(), 0)
            self.assertEqual(os.listdir(folder), [])

    def test_closed_output_ends_it_with_one(self):
        gateway = self.start()
        gateway.process.stdout.close()
        gateway.send("make_coffee")
        self.assertEqual(gateway.process.wait(), 1)

    def test_no_input_at_all_is_fine(self):
        done = subprocess.run([GATEWAY], stdin=subprocess.DEVNULL, capture_output=True, check=False,
                              env=environment())
        self.assertEqual((done.returncode, done.stdout, done.stderr), (0, b"", b""))

    def test_a_cluster_that_cannot_start_ends_nothing(self):
        gateway = self.start("--folder", "/dev/null/nowhere")
        self.assert_error(gateway.ask("server_status"), 11)
        self.assertEqual(gateway.ask("init", node_id="n1", node_ids=["n1"])["type"], "init_ok")
        self.assert_ends_well(gateway)

    def test_misuse_is_one_line_and_exit_code_two(self):
        for flags in (["--frob"], ["--cluster", "nowhere"], ["--chunk-bytes", "0"],
                      ["--chunk-bytes", "65MiB"], ["--heartbeat-interval", "1us"], ["message"],
                      ["--cluster", "h:1", "--folder", "x"]):
            done = subprocess.run([GATEWAY, *flags], stdin=subprocess.DEVNULL, capture_output=True,
                                  text=True, check=False, env=environment())
            self.assertEqual(done.returncode, 2, flags)
            self.assertEqual(done.stdout, "")
            self.assertRegex(done.stderr, re.compile(r"\Agateway: [^\n]+\n\Z"))

    def test_help_and_version(self):
        for flag in ("--help", "--version"):
            done = subprocess.run([GATEWAY, flag], capture_output=True, check=True)
            self.assertNotEqual(done.stdout, b"")


class RemoteTest(ClusterCase, GatewayCase):
    SERVERS = 2

    def remote(self):
        return self.start("--cluster", self.cluster.shardctl)

    def test_values_are_objects_of_the_cluster(self):
        gateway = self.remote()
        gateway.ask("write", key="from/gateway", value={"a": 1})
        self.assertEqual(self.get("from/gateway"), b'{"a":1}')
        self.put("from/client", b"plain text")
        self.assertEqual(gateway.ask("read", key="from/client")["value"], "plain text")
        self.assert_ends_well(gateway)

    def test_configurations_are_not_for_messages(self):
        gateway = self.remote()
        self.assert_error(gateway.ask("set_config", version=1, shards=[0]), 10)
        self.assert_error(gateway.ask("config_update", version=1, shards=[0]), 10)
        self.assert_ends_well(gateway)

    def test_only_the_flag_names_the_cluster(self):
        gateway = self.start(BALLAST_CLUSTER=self.cluster.shardctl)
        self.assertEqual(gateway.ask("set_config", version=1, shards=[0])["type"], "set_config_ok")
        self.assert_ends_well(gateway)


class BesideAClusterTest(ClusterCase, GatewayCase):
    """Servers that only messages know change nothing for those that there are."""
    SERVERS = 4
    SETTINGS = {"heartbeat-interval": "1s", "default-replicas": "2"}
    SECONDS = 120  # for a busy machine

    def fsck(self):
        return self.cluster.ballast("fsck", check=False).returncode == 0

    def listed(self):
        return json.loads(self.cluster.ballast("disk", "list", "--json").stdout)

    def totals(self):
        """How many servers there are and their room; what is used changes by itself."""
        text = self.cluster.ballast("status", "-v").stdout
        return re.search(r"^servers +(.*); .* of (.*) used", text, re.M).groups()

    def test_a_real_loss_is_repaired_while_invented_servers_fall_silent(self):
        data = self.random_bytes(2 << 20, seed=1)
        for number in range(8):
            self.put(f"beside/{number}", data)
        poll_until(self.fsck, self.SECONDS, "reports of what was written")
        poll_until(lambda: self.totals()[0] == "4 alive", self.SECONDS, "all are alive")
        before = self.totals()
        gateway = self.start("--cluster", self.cluster.shardctl)
        for name in ("x1", "x2", "x3"):
            self.assertEqual(gateway.heartbeat(name, "a", usage=90)["status"], "alive")
        poll_until(lambda: self.totals() == before, self.SECONDS, "the totals are as before")
        gateway.process.kill()
        self.cluster.kill_process("chunkserver1")
        address = self.cluster.address("chunkserver1")
        poll_until(lambda: any(server["address"] == address and server["liveness"] == "dead"
                               for server in self.listed()), self.SECONDS, "the death")
        poll_until(self.fsck, self.SECONDS, "the repair")
        self.cluster.kill_process("chunkserver2")
        for number in range(8):
            self.assert_same(self.get(f"beside/{number}"), data)
        for name in ("chunkserver1", "chunkserver2"):
            self.cluster.start_process(name)

    def test_invented_servers_leave_with_their_gateway(self):
        gateway = self.start("--cluster", self.cluster.shardctl)
        gateway.heartbeat("y1")
        self.assert_ends_well(gateway)
        poll_until(lambda: all(server["name"] != "y1" or server["state"] == "removed"
                               for server in self.listed()), self.SECONDS, "the news")


class UnreachableTest(GatewayCase):

    def test_a_cluster_that_is_not_there_is_temporarily_unavailable(self):
        gateway = self.start("--cluster", "127.0.0.1:1")
        self.assertEqual(gateway.ask("init", node_id="n1", node_ids=["n1"])["type"], "init_ok")
        self.assert_error(gateway.ask("server_status"), 11)
        # Definite, also of what changes something: nothing was sent.
        self.assert_error(gateway.ask("write", key="k", value=1), 11)
        self.assert_error(gateway.heartbeat("cs1"), 11)
        self.assert_error(gateway.ask("add_server", server="cs1"), 11)
        self.assert_ends_well(gateway)


if __name__ == "__main__":
    unittest.main(verbosity=2)
