# SPDX-License-Identifier: Apache-2.0
"""ballastd packs small objects, converts older ones, frees their space and repairs them."""

import random
import unittest
from concurrent.futures import ThreadPoolExecutor

from chunk_replicas import replicas
from cluster_case import poll_until
from store_case import BALLASTD, StoreCase

SIZE = 16 << 10
SECONDS = 30
# On a slow disk, zeros for 32 records are written ahead in the active container.
ZEROS_AHEAD_MAX = 33 * SIZE


def content(number):
    return random.Random(number).randbytes(SIZE)


class PackingTest(StoreCase):

    def serve(self, *arguments):
        self.start(BALLASTD, "--access-key", "tester", "--secret-key", "secret-of-tester", *arguments)
        self.call("ballast", "settings", "--heartbeat-interval", "1s", "--grace", "0s")
        self.client = self.s3("tester", "secret-of-tester")

    def kill(self):
        self.process.kill()
        self.process.wait()

    def fill(self, count):
        self.client.create_bucket(Bucket="files")
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(lambda n: self.client.put_object(Bucket="files", Key=str(n), Body=content(n)), range(count)))

    def assert_objects(self, numbers):
        for number in numbers:
            self.assertTrue(self.client.get_object(Bucket="files", Key=str(number))["Body"].read() == content(number))

    def stored(self, disk="d1"):
        return replicas(self.scratch / disk / "chunkserver")

    def container_bytes(self):
        try:
            return sum(path.stat().st_size for path in self.scratch.glob("d1/chunkserver/containers/*"))
        except FileNotFoundError:
            return self.container_bytes()

    def zeros_ahead(self):
        files = [path.read_bytes() for path in self.scratch.glob("d1/chunkserver/containers/*")]
        return min(sum(len(file) - len(file.rstrip(b"\0")) for file in files), ZEROS_AHEAD_MAX)

    def test_objects_survive_a_kill_and_deleted_ones_free_their_space(self):
        self.serve("d1")
        self.fill(600)  # more than one container
        self.assertLess(self.container_bytes() - self.zeros_ahead(), 1.02 * 600 * SIZE)
        self.assertEqual(list(self.scratch.glob("d1/chunkserver/chunks/*")), [])
        self.kill()
        self.serve("d1")
        self.assert_objects(range(0, 600, 7))
        self.client.delete_objects(Bucket="files", Delete={"Objects": [{"Key": str(n)} for n in range(600) if n % 10]})
        poll_until(lambda: self.container_bytes() < 1.3 * 60 * SIZE, SECONDS, "the space is free")
        self.kill()
        self.serve("d1")
        self.assert_objects(range(0, 600, 10))
        self.assertEqual(len(self.stored()), 60)

    def test_chunk_files_are_converted_after_a_start(self):
        identity = self.scratch / "d1/chunkserver/identity"
        self.serve("--pack-bytes", "0", "d1")
        self.fill(50)
        self.assertEqual({replica.packed for replica in self.stored().values()}, {False})
        self.assertIn("format 1", identity.read_text())
        self.stop()
        self.serve("d1")
        poll_until(lambda: "compaction.converted" in self.log.read_text(), SECONDS, "the conversion")
        self.assertEqual(list(self.scratch.glob("d1/chunkserver/chunks/*/*")), [])
        self.assertIn("format 2", identity.read_text())
        self.stop()
        self.serve("--pack-bytes", "0", "d1")
        self.assert_objects(range(50))

    def test_a_damaged_record_is_found_and_repaired(self):
        self.serve("d1", "d2")
        self.fill(20)
        handle, damaged = sorted(self.stored().items())[10]
        with open(damaged.path, "r+b") as file:
            file.seek(damaged.offset + 100)
            file.write(b"damage")
        self.assert_objects(range(20))
        self.call("sh", "-c", "ballast fsck --deep || true")
        poll_until(lambda: self.stored().get(handle, damaged) != damaged, SECONDS, "the repair")
        self.stop()
        self.serve("--degraded", "d1")
        self.assert_objects(range(20))

    def test_a_limit_above_the_largest_record_is_refused(self):
        self.assertIn("at most 4 MiB", self.call(BALLASTD, "--pack-bytes", "5MiB", "d1", status=2))


if __name__ == "__main__":
    unittest.main()
