# SPDX-License-Identifier: Apache-2.0
"""Objects that are written part by part, while masters die and the shard moves to another group. Run by
Debian's Python, for the client in examples/python."""

import json
import os
import shutil
import sys
import tempfile
import unittest

from cluster_case import CALL_SECONDS, TOP, ClusterCase, poll_until

sys.path.insert(0, str(TOP / "examples/python"))
STUBS = tempfile.mkdtemp(prefix="ballast-stubs-")
unittest.addModuleCleanup(shutil.rmtree, STUBS, ignore_errors=True)
os.environ["BALLAST_PYTHON_STUBS"] = STUBS

from ballast_client import Client  # noqa: E402
from ballast_errors import BallastError  # noqa: E402
from ballast_stubs import common_pb2, errors_pb2, master_service_pb2, uploads_pb2  # noqa: E402
from crc32c import crc32c  # noqa: E402

KEY = "bucket/film"
CHUNK = 1 << 20


class UploadsTest(ClusterCase):
    SERVERS = 3
    MASTERS = 3
    CONTROLLERS = 1

    def setUp(self):
        super().setUp()
        self.client = Client(self.cluster.shardctl, seconds=CALL_SECONDS)
        self.addCleanup(self.client.close)
        self.metadata = self.client._metadata
        self.shard = self.metadata.shard_of_key(KEY)

    def begin(self):
        return self.metadata.mutate("BeginUpload", uploads_pb2.BeginUploadRequest(
            key=KEY, metadata=[common_pb2.UserMetadata(name="type", value="film")]),
            self.shard).upload_id

    def put_part(self, upload, number, data):
        part = self.metadata.mutate("BeginWrite", master_service_pb2.BeginWriteRequest(
            key=KEY, upload_id=upload, part_number=number), self.shard)
        chunks = [data[at:at + CHUNK] for at in range(0, len(data), CHUNK)]
        for position, chunk in enumerate(chunks):
            self.client._store_chunk(self.shard, part, position, chunk)
        self.metadata.mutate("FinishPart", uploads_pb2.FinishPartRequest(
            draft_id=part.draft_id, size_bytes=len(data), crc32c=crc32c(data),
            chunk_count=len(chunks)), self.shard)

    def parts(self, upload):
        return self.metadata.read("ListParts", uploads_pb2.ListPartsRequest(
            key=KEY, upload_id=upload), self.shard).parts

    def fail_over(self):
        """The leading master dies; the next one is there and the dead one comes back."""
        leader = []
        poll_until(lambda: leader.append(self.cluster.leading_master()) or leader[-1], 10, "no leader")
        self.cluster.kill_process(leader[-1])
        poll_until(lambda: self.cluster.leading_master() not in (None, leader[-1]), 10, "no new leader")
        self.cluster.start_process(leader[-1])

    def test_a_running_write_gets_the_replicas_that_are_set_meanwhile(self):
        def begin():
            return self.metadata.mutate("BeginWrite", master_service_pb2.BeginWriteRequest(key=KEY), self.shard)

        def set_replicas(count):
            self.cluster.ballast("settings", "--default-replicas", count)
            poll_until(lambda: begin().wanted_replicas == count, 10, "the master has the old setting")

        def servers():
            return len(self.metadata.mutate("AllocateChunks", master_service_pb2.AllocateChunksRequest(
                draft_id=draft.draft_id, chunk_count=1, chunk_bytes=CHUNK), self.shard).chunks[0].servers)
        set_replicas(2)
        draft = begin()
        poll_until(lambda: servers() == 2, 2, "a chunk does not get two replicas")
        set_replicas(3)
        poll_until(lambda: servers() == 3, 2, "a chunk does not get three replicas")

    def test_parts_outlive_masters_and_moves_and_become_an_object(self):
        data = self.random_bytes(7 * CHUNK + 12345, 1)
        cuts = [0, 3 * CHUNK + 1, 3 * CHUNK + 100, 5 * CHUNK + 77, len(data)]
        pieces = [data[a:b] for a, b in zip(cuts, cuts[1:])]
        upload = self.begin()
        self.put_part(upload, 4, pieces[3])
        self.put_part(upload, 2, b"an earlier try")
        self.fail_over()
        self.put_part(upload, 2, pieces[1])
        self.put_part(upload, 9, b"never asked for")
        # All masters at once: what is left is what is on their disks.
        for name in self.cluster.names("master"):
            self.cluster.kill_process(name)
        self.cluster.start_all()
        self.put_part(upload, 1, pieces[0])
        # Every shard goes to other masters.
        self.cluster.ballast("group", "join", 2, *self.cluster.add_group(2), timeout=CALL_SECONDS)
        self.cluster.ballast("group", "leave", 1, timeout=CALL_SECONDS)
        self.put_part(upload, 3, pieces[2])

        parts = self.parts(upload)
        self.assertEqual([(part.part_number, part.size_bytes) for part in parts],
                         [(n, len(piece)) for n, piece in enumerate([*pieces], 1)] + [(9, 15)])
        self.metadata.mutate("CommitObject", master_service_pb2.CommitObjectRequest(
            key=KEY, draft_id=upload, part_ids=[part.part_id for part in parts[:4]]), self.shard)
        self.assert_same(self.get(KEY), data)
        for first, last in ((0, 0), (cuts[1] - 1, cuts[2]), (CHUNK - 5, len(data) - 1)):
            self.assert_same(self.get(KEY, "--range", f"{first}-{last}"), data[first:last + 1])
        facts = json.loads(self.cluster.ballast("stat", KEY, "--json").stdout)
        self.assertEqual(facts["metadata"], {"type": "film"})
        with self.assertRaises(BallastError) as ended:
            self.parts(upload)
        self.assertEqual(ended.exception.reason, errors_pb2.REASON_DRAFT_ENDED)
        # It can say nothing before the servers have reported to the new owners.
        poll_until(lambda: self.cluster.ballast("fsck", check=False,
                                                timeout=CALL_SECONDS).returncode == 0,
                   60, "fsck finds something")


if __name__ == "__main__":
    unittest.main()
