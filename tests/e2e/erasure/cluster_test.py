# SPDX-License-Identifier: Apache-2.0
"""Stripes in a cluster of the separate programs."""

import json
import os
import unittest

from chunk_replicas import CHUNK_FILES
from cluster_case import CALL_SECONDS, ClusterCase, full_only, poll_until
from erasure_case import MIB, REPLICAS, content, holders, layout_of
from python_case import PythonCase

os.environ.update(CHUNK_FILES)


class StripesCase(ClusterCase):
    SETTINGS = {"heartbeat-interval": "1s", "grace": "0s"}

    def query(self, *arguments):
        return json.loads(self.cluster.ballast(*arguments, "--json", timeout=CALL_SECONDS).stdout)

    def chunk(self, key):
        chunk, = self.query("explain", key)["chunks"]
        return chunk

    def servers_of(self, key, *indexes):
        names = {f"({self.cluster.address(name)})": name for name in self.cluster.names("chunkserver")}
        fragments = self.chunk(key)["fragments"]
        return [names[holder.split()[-1]] for index in indexes for holder in holders(fragments[index])]

    def wait_until(self, done, what):
        poll_until(done, 12, what)

    def await_clean_fsck(self):
        self.wait_until(lambda: self.cluster.ballast("fsck", "--deep", check=False).returncode == 0, "fsck passes")


class ExampleClientTest(StripesCase, PythonCase):
    SERVERS = 6

    def test_a_client_without_a_codec_reads_stripes_and_its_writes_are_converted(self):
        data = content(3 * MIB + 17)
        self.put("before", data)
        self.assertEqual(self.query("protection", "--wait")["rules"][0]["erasure"], "off")
        self.assertEqual(layout_of(self.chunk("before")), REPLICAS)
        self.query("protection", "--erasure", "auto", "--wait")
        self.put("after", data)
        self.python_put("python", data)
        self.wait_until(lambda: layout_of(self.chunk("python")) == "4+2", "the example's object is converted")
        keys = ("before", "after", "python")
        for key in keys:
            self.assertEqual(layout_of(self.chunk(key)), "4+2")
            self.assert_same(self.python_get(key), data, key)
        for name in self.servers_of("after", 0, 2):
            self.cluster.kill_process(name)
        self.assert_same(self.python_get("after"), data, "before the master has noticed")
        self.wait_until(lambda: self.cluster.alive_servers() == 4, "the master has noticed")
        for key in keys:
            self.assert_same(self.python_get(key), data, key)


class MigrationTest(StripesCase):
    SERVERS = 5
    SHARDS = 4

    def test_another_group_reads_converts_and_deletes_the_stripes_of_migrated_shards(self):
        self.query("protection", "--erasure", "auto")
        objects = {f"object{number}": content(MIB + number) for number in range(6)}
        for key, data in objects.items():
            self.put(key, data)
        before = {key: self.servers_of(key, *range(5)) for key in objects}
        self.cluster.ballast("group", "join", 2, *self.cluster.add_group(2), timeout=CALL_SECONDS)
        self.assertEqual(self.query("protection", "--wait")["layouts"]["3+2"]["chunks"], len(objects))
        self.cluster.ballast("group", "leave", 1, timeout=CALL_SECONDS)
        self.cluster.stop_process("master1")
        self.await_clean_fsck()
        self.assertEqual({key: self.servers_of(key, *range(5)) for key in objects}, before)
        stopped = before["object0"][:2]
        for name in stopped:
            self.cluster.kill_process(name)
        for key, data in objects.items():
            self.assert_same(self.get(key), data, key)
        for name in stopped:
            self.cluster.start_process(name)
        self.assertEqual(list(self.query("protection", "--erasure", "2+2", "--wait")["layouts"]), ["2+2"])
        for key, data in objects.items():
            self.assert_same(self.get(key), data, key)
        self.cluster.ballast("rm", *objects)
        self.wait_until(lambda: not any(self.cluster.folder.glob("chunkserver*/chunks/*/*")), "no fragment is left")


@full_only
class SilentServerTest(StripesCase):
    SERVERS = 6
    # A silent server gets 60 intervals, which is longer than wait_until() waits.
    SETTINGS = {"heartbeat-interval": "2500ms"}

    def test_a_silent_server_is_awaited_until_repair_all_or_until_no_fragment_is_spare(self):
        self.query("protection", "--erasure", "2+2")
        data = content(2 * MIB)
        self.put("key", data)
        self.cluster.kill_process(*self.servers_of("key", 0))
        self.wait_until(lambda: "a disk to return" in self.cluster.ballast("status", "-v").stdout, "repair is held")
        self.assertEqual(self.servers_of("key", 0), [])
        self.cluster.ballast("repair", "all")
        self.wait_until(lambda: self.servers_of("key", 0), "the fragment is rebuilt")
        killed = self.servers_of("key", 1, 2)
        for name in killed:
            self.cluster.kill_process(name)
        self.wait_until(lambda: set(self.servers_of("key", 1, 2)) - set(killed), "one of two fragments is rebuilt")
        self.assert_same(self.get("key"), data)


if __name__ == "__main__":
    unittest.main(verbosity=2)
