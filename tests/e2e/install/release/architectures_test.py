# SPDX-License-Identifier: Apache-2.0
"""A store that the tarball of one architecture has written opens with that of the other."""

import json
import random
import unittest

from chunk_replicas import replicas
from cluster_case import full_only, poll_until
from release_case import KEY, NATIVE, OTHER, SECRET, ReleaseCase

DISKS = ["disk1", "disk2", "disk3", "disk4"]
SIZES = {"inline": 100, "packed": 20_000, "replicated": 300_000, "coded": 3_000_001, "é": 1, "z": 1, "日本": 1}
# More than the log holds before a checkpoint.
VALUES, VALUE_BYTES = 600, 60_000


def content(key, size):
    return random.Random(key).randbytes(size)


@full_only
class ArchitecturesTest(ReleaseCase):

    def serve(self, processor):
        self.start(self.programs[processor] / "ballastd", *DISKS, "--erasure=2+2", "--buckets=files")
        self.client = self.s3(KEY, SECRET)

    def kill(self):
        """Leaves log entries after the checkpoint, for the next start to replay."""
        self.process.kill()
        self.process.wait()

    def ballast(self, *arguments):
        return self.call(self.programs[NATIVE] / "ballast", "--quiet", *arguments)

    def put(self, key, size, **options):
        self.sizes[key] = size
        self.client.put_object(Bucket="files", Key=key, Body=content(key, size), **options)

    def chunks(self, key):
        return json.loads(self.ballast("explain", f"files/{key}", "--json"))["chunks"]

    def stored(self, handle):
        found = (replicas(self.scratch / disk / "chunkserver").get(handle) for disk in DISKS)
        return [replica for replica in found if replica]

    def set_inline_bytes(self, processor, size):
        """Restarts the store, because its endpoint caches the settings."""
        self.ballast("settings", "--inline-bytes", size)
        self.stop()
        self.serve(processor)

    def write_checkpoint(self, processor):
        self.set_inline_bytes(processor, "64KiB")
        for number in range(VALUES):
            self.put(f"many/{number}", VALUE_BYTES)
        poll_until(lambda: any(b"table-" in manifest.read_bytes()
                               for manifest in self.scratch.glob("disk*/master/log/snapshot/manifest-*[0-9a-f]")),
                   30, "no checkpoint")
        self.set_inline_bytes(processor, "4KiB")

    def write_each_kind(self, prefix):
        """Returns the files of the coded object's data fragments."""
        for name, size in SIZES.items():
            self.put(prefix + name, size)
        self.put(prefix + "encrypted", 200_000, ServerSideEncryption="AES256")
        self.assertEqual(self.chunks(prefix + "inline"), [])
        for name, packed in (("packed", True), ("replicated", True)):
            copies = self.stored(self.chunks(prefix + name)[0]["handle"])
            self.assertGreater(len(copies), 1)
            self.assertEqual({copy.packed for copy in copies}, {packed})
        (stripe,) = self.chunks(prefix + "coded")
        self.assertEqual((stripe["data_fragments"], stripe["parity_fragments"]), (2, 2))
        return [copy.path for fragment in stripe["fragments"][:2] for copy in self.stored(fragment["handle"])]

    def assert_objects(self):
        for key, size in self.sizes.items():
            self.assertTrue(self.client.get_object(Bucket="files", Key=key)["Body"].read() == content(key, size), key)
        listed = [entry["Key"] for entry in self.client.list_objects_v2(Bucket="files")["Contents"]]
        self.assertEqual(listed, sorted(self.sizes, key=str.encode))

    def lose(self, fragments):
        """The object can then be read only by decoding the parity that the other architecture computed."""
        self.assertEqual(len(fragments), 2)
        for path in fragments:
            path.unlink()

    def move_store(self, first, second):
        self.programs = {processor: self.runnable(processor) for processor in (first, second)}
        self.sizes = {}
        self.serve(first)
        self.write_checkpoint(first)
        fragments = self.write_each_kind("first/")
        self.kill()
        self.lose(fragments)

        self.serve(second)
        self.assert_objects()
        self.write_each_kind("second/")
        self.stop()

        self.serve(first)
        self.assert_objects()
        self.stop()

    def test_a_store_of_this_architecture_opens_on_the_other(self):
        self.move_store(NATIVE, OTHER)

    def test_a_store_of_the_other_architecture_opens_on_this(self):
        self.move_store(OTHER, NATIVE)


if __name__ == "__main__":
    unittest.main(verbosity=2)
