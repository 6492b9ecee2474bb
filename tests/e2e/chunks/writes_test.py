# SPDX-License-Identifier: Apache-2.0
"""Writes whose chunk servers die or stand still on the way, and a master that starts while its controller
is away. Run by Debian's Python, for the client in examples/python."""

import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from unittest import mock

from chunk_replicas import CHUNK_FILES
from cluster_case import CALL_SECONDS, TOP, ClusterCase, poll_until, scaled

sys.path.insert(0, str(TOP / "examples/python"))
STUBS = tempfile.mkdtemp(prefix="ballast-stubs-")
unittest.addModuleCleanup(shutil.rmtree, STUBS, ignore_errors=True)
os.environ["BALLAST_PYTHON_STUBS"] = STUBS

import ballast_chunks  # noqa: E402
from ballast_client import Client  # noqa: E402
from ballast_errors import BallastError  # noqa: E402
from ballast_stubs import errors_pb2, master_service_pb2  # noqa: E402

os.environ.update(CHUNK_FILES)

MIB = 1 << 20
STREAM_CHUNK = 16 * MIB  # of what is put from a pipe


class WritesTest(ClusterCase):

    def client(self):
        client = Client(self.cluster.shardctl, seconds=CALL_SECONDS)
        self.addCleanup(client.close)
        return client

    def holders(self):
        """Running chunk servers by the chunks that they have: {file name: {process name}}."""
        holders = {}
        for name in self.cluster.running():
            for path in (self.cluster.path(name) / "chunks").glob("*/*"):
                holders.setdefault(path.name, set()).add(name)
        return holders

    def test_what_a_slow_upload_has_written_is_kept_while_its_servers_die(self):
        data = self.random_bytes(STREAM_CHUNK + 5 * MIB, 1)
        before = set(self.holders())
        put = subprocess.Popen(
            [self.cluster.binaries / "ballast", "put", "-", "slow", "--replicas", "2"],
            env=self.cluster.environment(), stdin=subprocess.PIPE)
        self.addCleanup(put.kill)
        put.stdin.write(data[:-1])
        put.stdin.flush()

        def new():
            return {chunk: names for chunk, names in self.holders().items() if chunk not in before}

        # The client may not have had the answer for the chunk yet; then it writes another one elsewhere.
        first = {}  # the servers that each chunk was written to
        for _ in range(2):
            poll_until(lambda: any(len(names) == 2 for names in new().values()), 90, "two copies")
            chunk, names = next((c, n) for c, n in new().items() if len(n) == 2)
            victim = min(first.setdefault(chunk, names) & names)
            self.cluster.kill_process(victim)
        poll_until(lambda: any(len(names) == 2 for names in new().values()), 90, "two copies again")
        put.stdin.write(data[-1:])
        put.stdin.close()
        self.assertEqual(put.wait(CALL_SECONDS), 0)
        self.assert_same(self.get("slow"), data, "with the first servers gone")

    def test_a_master_that_starts_without_its_controller_serves(self):
        client = self.client()
        data = self.random_bytes(3 * MIB, 2)
        client.put("before", data)
        self.cluster.kill_process("shardctl")
        self.cluster.restart_process("master1", kill=True)
        target = self.scratch / "before"
        with open(target, "wb") as out:
            client.get("before", out)
        self.assert_same(target.read_bytes(), data, "a large object")
        client.put("after", data)
        client.delete("before")

    def test_a_server_that_stands_still_is_named_by_its_neighbour(self):
        client = self.client()
        metadata = client._metadata
        shard = metadata.shard_of_key("chain")
        data = memoryview(self.random_bytes(2 * MIB, 3))
        draft = metadata.mutate("BeginWrite", master_service_pb2.BeginWriteRequest(
            key="chain", chunk_count=2, chunk_bytes=len(data)), shard)
        chain = list(draft.chunks[0].servers)
        self.assertEqual(len(chain), 3)
        ballast_chunks.write_chunk(client._channels, draft.chunks[0].handle, chain, data)
        silent = chain[1]
        name = next(n for n in self.cluster.names("chunkserver")
                    if self.cluster.address(n) == silent.address)
        self.cluster.pause_process(name)
        # Who asks for longer than this would take the first server, which is well, for the silent one.
        with mock.patch.object(ballast_chunks, "WRITE_STALL_SECONDS", 15), \
                self.assertRaises(BallastError) as caught:
            ballast_chunks.write_chunk(client._channels, draft.chunks[1].handle, chain, data)
        self.assertEqual(caught.exception.reason, errors_pb2.REASON_CHAIN_FAILED, caught.exception)
        self.assertEqual(caught.exception.detail.server_id, silent.server_id)

        data = self.random_bytes(scaled(25, 200) * MIB, 4)
        self.put("elsewhere", data, "--chunk-size", scaled("8MiB", "64MiB"))
        self.assert_same(self.get("elsewhere"), data, "while a server stands still")


if __name__ == "__main__":
    unittest.main()
