# SPDX-License-Identifier: Apache-2.0
"""Loses, damages and replaces each disk of ballastd in turn while S3 clients use it.

After every fault the store must report full redundancy again and return every acknowledged byte."""

import argparse
import collections
import itertools
import random
import shutil
import sys
import time
import unittest

from disk_case import KEY, SECRET, DiskCase, empty, flip_bit, metadata_files
from local_cluster import free_ports, poll_until
from s3_writer import Writer


class StoreChaos(DiskCase):

    def __init__(self, disk_count, seconds, seed, pause_seconds=Writer.PAUSE_SECONDS):
        super().__init__()
        self.disk_count, self.seconds, self.seed = disk_count, seconds, seed
        self.pause_seconds = pause_seconds
        self.TIMEOUT_SECONDS = seconds + 600
        self.rng = random.Random(seed)

    def let_clients_work(self):
        time.sleep(self.rng.uniform(0.2, 2))

    def vanish_and_return(self, disk):
        away = disk.rename(self.scratch / "away")
        self.await_failed(disk)
        self.verify()
        if self.rng.random() < 0.5:
            away.rename(disk)
        else:
            self.kill()
            away.rename(disk)
            self.run_on(*self.disks)

    def wipe_while_running(self, disk):
        shutil.rmtree(disk, ignore_errors=True)
        self.let_clients_work()
        self.crash_and_replace(disk)

    def crash_and_replace(self, disk):
        self.kill()
        empty(disk)
        self.run_on(*self.disks)
        self.verify()

    def flip_bits(self, disk):
        self.kill()
        chunks = sorted([*disk.glob("chunkserver/chunks/*/*"), *disk.glob("chunkserver/containers/*")])
        for path in metadata_files(disk) + self.rng.sample(chunks, min(len(chunks), 5)):
            flip_bit(path, self.rng.randrange(len(path.read_bytes().rstrip(b"\0")) or 1))
        self.run_on(*self.disks)
        # The next fault may take the other copy, so all damage must have been found.
        poll_until(self.reads_all_copies, 60, "a complete deep check")

    def reads_all_copies(self):
        output = self.ask("fsck", "--deep")
        return "copies read" in output and "unchecked" not in output

    def damage_identity(self, disk):
        self.kill()
        flip_bit(disk / "chunkserver" / self.rng.choice(("identity", "boot_epoch", "fences")), 9)
        self.run_on(*self.disks)
        self.await_failed(disk)
        self.let_clients_work()
        self.crash_and_replace(disk)

    def bring_back_old_image(self, disk):
        self.kill()
        self.call("cp", "-a", disk, "image")
        self.run_on(*self.disks)
        self.let_clients_work()
        self.settle()
        self.kill()
        shutil.rmtree(disk)
        (self.scratch / "image").rename(disk)
        self.run_on(*self.disks)

    def verify(self):
        self.assert_files(self.client)
        for writer in self.writers:
            self.assertTrue(writer.is_alive())
            writer.check_all()
            self.assertEqual(writer.violations, [])

    def settle(self):
        """Until all is redundant, including the writes that were in flight when it first was."""
        self.await_healthy()
        for writer in self.writers:
            with writer.lock:
                pass
        self.await_healthy()

    def runTest(self):
        self.environment["BALLASTD_LISTEN"] = f"127.0.0.1:{free_ports(1)[0]}"
        self.disks = self.create(self.paths(self.disk_count))
        # Large inline values make the log take snapshots.
        self.call("ballast", "settings", "--grace", "20s", "--inline-bytes", "64KiB")
        self.writers = [Writer(self.s3(KEY, SECRET), f"writer{number}", self.seed) for number in range(3)]
        for writer in self.writers:
            writer.PAUSE_SECONDS = self.pause_seconds
            writer.start()
            self.addCleanup(writer.stop.set)
        plan = list(itertools.product((self.vanish_and_return, self.wipe_while_running, self.crash_and_replace,
                                       self.flip_bits, self.damage_identity, self.bring_back_old_image), self.disks))
        self.rng.shuffle(plan)
        counts = collections.Counter()
        end = time.monotonic() + self.seconds
        for fault, disk in itertools.cycle(plan):
            self.let_clients_work()
            print(f"chaos: {fault.__name__} {disk.name} of {self.disk_count}", flush=True)
            try:
                fault(disk)
                self.settle()
                self.verify()
            except Exception as error:
                error.add_note(self.log.read_text(errors="replace")[-20_000:])
                raise
            counts["faults"] += 1
            if time.monotonic() > end:
                break
        for writer in self.writers:
            writer.stop.set()
            writer.join()
            counts += writer.counts
        self.assertGreater(counts["put"], 0)
        print(f"chaos: nothing lost on {self.disk_count} disks: {dict(counts)}", flush=True)


def main():
    parser = argparse.ArgumentParser(prog="./dev chaos ballastd", description=__doc__)
    parser.add_argument("minutes", type=float, nargs="?", default=5, help="for all stores together (default: 5)")
    parser.add_argument("--seed", type=int, default=random.SystemRandom().randrange(1_000_000))
    parser.add_argument("--disks", type=int, nargs="+", default=[2, 4], choices=range(2, 7),
                        help="one store for each number of disks (default: 2 4)")
    parser.add_argument("--pause", type=float, default=Writer.PAUSE_SECONDS,
                        help="seconds between the requests of a client (default: %(default)s)")
    options = parser.parse_args()
    print(f"chaos: ballastd, seed {options.seed}", flush=True)
    seconds = options.minutes * 60 / len(options.disks)
    suite = unittest.TestSuite(StoreChaos(count, seconds, options.seed, options.pause) for count in options.disks)
    return 0 if unittest.TextTestRunner().run(suite).wasSuccessful() else 1


if __name__ == "__main__":
    sys.exit(main())
