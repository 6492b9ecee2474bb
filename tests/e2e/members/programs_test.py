# SPDX-License-Identifier: Apache-2.0
"""The separate programs change their members while they serve, and recover from one survivor."""

import json
import subprocess
import threading
import unittest

from cluster_case import ClusterCase, poll_until, scaled

GROUPS = {"shardctl": 0, "master": 1}


class MembersTest(ClusterCase):
    SERVERS = 3

    def add_spare(self, kind, node, shards=ClusterCase.SHARDS):
        cluster, name = self.cluster, f"{kind}{node}"
        address = cluster._next_address(kind)
        made = [kind, "--folder", str(cluster.path(name)), "--join", "--cluster-id", cluster.state["cluster_id"],
                "--shards", str(shards), "--node-id", str(node), "--voters", f"{node}={address}"]
        cluster._run_format(*made)
        known = ["--shardctl", cluster.shardctl] if kind == "master" else []
        cluster._add_process(name, address, [kind, "run", "--folder", str(cluster.path(name)), *known], made)
        cluster.start_process(name)
        return f"{node}={address}"

    def member(self, kind, *arguments, check=True):
        return self.cluster.ballast("member", *arguments, "--group", GROUPS[kind], "--json", check=check, timeout=300)

    def voters(self, kind):
        members = json.loads(self.member(kind, "list").stdout)["members"]
        return [member["node_id"] for member in members if member.get("voter")]

    def recover(self, name, *flags):
        return subprocess.run([self.cluster.binaries / name.rstrip("0123456789"), "recover", "--folder",
                               self.cluster.path(name), *flags], text=True, capture_output=True, timeout=300)

    def write_until(self, stop, written, errors):
        source = self.scratch / "load"
        while not stop.is_set():
            key, data = f"load/{len(written)}", self.random_bytes(200_000, len(written))
            source.write_bytes(data)
            done = self.cluster.ballast("put", source, key, check=False, timeout=600)
            if done.returncode != 0:
                errors.append(done.stderr)
                return
            written[key] = data
            stop.wait(scaled(0.2, 0))

    def replace_the_first_members(self):
        cluster = self.cluster
        wrong = self.member("shardctl", "add", self.add_spare("shardctl", 9, shards=3), check=False)
        self.assertIn("--shards 16", wrong.stdout + wrong.stderr)
        cluster.stop_process("shardctl9")
        for kind in GROUPS:
            for node in (2, 3):
                self.member(kind, "add", self.add_spare(kind, node))
            self.member(kind, "add", self.add_spare(kind, 4), "--learner")
            self.assertEqual(self.voters(kind), [1, 2, 3])
            self.member(kind, "promote", 4)
            self.member(kind, "remove", 1)
            self.assertEqual(self.voters(kind), [2, 3, 4])
        masters = [cluster.address(f"master{node}") for node in (2, 3, 4)]
        poll_until(lambda: all(address in cluster.ballast("group", "list").stdout for address in masters), 5,
                   "the masters are not published")

    def move(self, kind, node):
        cluster, name = self.cluster, f"{kind}{node}"
        address = cluster._next_address(kind)
        self.member(kind, "move", f"{node}={address}")
        cluster.stop_process(name)
        cluster.processes[name]["address"] = address
        cluster.processes[name]["arguments"] += ["--advertise", address]
        cluster._save()
        cluster.start_process(name)

        def has_arrived():
            members = json.loads(self.member(kind, "list").stdout)["members"]
            return (node, address) in [(one["node_id"], one["address"]) for one in members if one.get("caught_up")]

        poll_until(has_arrived, 10, f"{name} is not a member at its new address")

    def test_members_are_replaced_under_load_and_a_survivor_recovers(self):
        cluster = self.cluster
        stop, written, errors = threading.Event(), {}, []
        writer = threading.Thread(target=self.write_until, args=(stop, written, errors))
        writer.start()
        try:
            self.replace_the_first_members()
        finally:
            stop.set()
            writer.join()
        self.assertEqual(errors, [])
        for kind in GROUPS:
            self.move(kind, 4)  # while master3 is wiped below, the majority needs master4
        cluster.state["shardctl"] = ",".join(cluster.address(f"shardctl{node}") for node in (2, 3, 4))
        cluster._save()
        cluster.stop_process("master1")

        cluster.kill_process("master3")
        cluster.replace_folder("master3")
        cluster.start_process("master3")
        poll_until(lambda: cluster.log("master3").count("raft.caught_up") == 2 and self.voters("master") == [2, 3, 4],
                   10, "the wiped voter does not return")

        logins = [".ballast/access_keys/openid-login.a", ".ballast/access_keys/ldap-sessions.a"]
        for key in logins:
            self.put(key, b"{}")
        confirmed = ["--cluster-id", cluster.state["cluster_id"]]
        cluster.stop_process("master2")
        self.assertIn(cluster.state["cluster_id"], self.recover("master2").stderr)
        self.assertIn("needs no recovery", self.recover("master2", *confirmed).stderr)
        self.put("lost", self.random_bytes(200_000, 1000))  # master2 misses it, and its chunk's handle
        for name in ("master3", "master4", "shardctl2", "shardctl3", "shardctl4"):
            cluster.kill_process(name)
        for name in ("shardctl2", "master2"):
            recovered = self.recover(name, *confirmed)
            self.assertEqual(recovered.stderr, "")
            cluster.start_process(name)
        self.assertIn(b"session_epoch", self.get(".ballast/start/restore"))
        for key in logins:
            self.assertNotEqual(cluster.ballast("stat", key, check=False).returncode, 0)
        self.assertIn("ballast key end-sessions", recovered.stdout)
        self.assertEqual((self.voters("shardctl"), self.voters("master")), ([2], [2]))
        self.assertNotEqual(cluster.ballast("stat", "lost", check=False).returncode, 0)
        written["lost"] = self.random_bytes(200_000, 1001)
        self.put("lost", written["lost"])

        cluster.start_process("master3")
        self.member("master", "add", f"3={cluster.address('master3')}")
        self.member("master", "demote", 2)
        for key in list(written)[-10:]:
            self.assert_same(self.get(key), written[key], key)


if __name__ == "__main__":
    unittest.main()
