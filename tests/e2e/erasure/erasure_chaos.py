# SPDX-License-Identifier: Apache-2.0
"""Loses and damages up to two disks of ballastd at once, while S3 clients use large and small objects and the
protection changes so often that conversions and bundling keep running.

Every acknowledged byte must be readable during and after each fault, and full redundancy must return."""

import argparse
import collections
import itertools
import random
import shutil
import subprocess
import sys
import threading
import time
import unittest

from content_samples import bundle_samples, is_compressed_member, key_in_shard
from chunk_replicas import replicas
from cluster_case import CALL_SECONDS
from disk_case import KEY, SECRET, empty, flip_bit
from s3_writer import Writer
from erasure_case import BUCKET, MIB, ErasureCase
from local_cluster import free_ports

LOSSES_MAX = 2
# Each survives at least LOSSES_MAX. Those of the bucket take precedence until it inherits again.
PROTECTIONS = (*(("--erasure", erasure, "--survive", "2") for erasure in ("auto", "off", "2+2", "3+2", "4+2")),
               ("--erasure", "3+3"), (BUCKET, "--erasure", "2+2"), (BUCKET, "--erasure", "off", "--survive", "2"),
               *[(BUCKET, "--inherit")] * 3)


class LargeWriter(Writer):
    KEYS = 16
    SIZES = (70_000, MIB - 1, MIB, MIB + 1, 2 * MIB + 4097, 3 * MIB, 4 * MIB + 1, 9 * MIB + 77)
    WEIGHTS = (50, 40, 6, 4)
    COPY_WEIGHT = 30
    PAUSE_SECONDS = 0.5


class SmallWriter(Writer):
    KEYS = 60
    SIZES = (20_000, 20_000, 70_000)
    WEIGHTS = (40, 55, 5, 0)
    PAUSE_SECONDS = 0.2

    def key_for(self, name):
        return key_in_shard(BUCKET, name, shard=1)


class ErasureChaos(ErasureCase):
    POLL_SECONDS = 0.5

    def __init__(self, disk_count, seconds, seed):
        super().__init__()
        self.disk_count, self.seconds, self.seed = disk_count, seconds, seed
        self.TIMEOUT_SECONDS = seconds + 600
        self.rng = random.Random(seed)
        self.counts = collections.Counter()
        self.finished = threading.Event()

    def change_protection(self):
        rng = random.Random(f"{self.seed} protection")
        while not self.finished.wait(rng.uniform(2, 8)):
            done = subprocess.run(["ballast", "protection", *rng.choice(PROTECTIONS)], env=self.environment,
                                  capture_output=True, timeout=CALL_SECONDS, check=False)
            self.counts["protection changes"] += done.returncode == 0

    def let_clients_work(self):
        time.sleep(self.rng.uniform(0.5, 4))

    def kill(self):
        self.counts["chunks converted"] += self.query("protection")["chunks_converted"]  # a restart resets it
        super().kill()

    def vanish_and_return(self, disks):
        self.take_away(*disks)
        self.verify()
        self.let_clients_work()
        self.bring_back(*disks)

    def wipe_while_running(self, disks):
        for disk in disks:
            shutil.rmtree(disk, ignore_errors=True)
        self.verify()
        self.let_clients_work()
        self.crash_and_replace(disks)

    def crash_and_replace(self, disks):
        self.kill()
        for disk in disks:
            empty(disk)
        self.run_on(*self.disks)
        self.verify()

    def replace_during_rebuild(self, disks):
        for disk in disks:
            self.kill()
            empty(disk)
            self.run_on(*self.disks)
            time.sleep(self.rng.uniform(0, 2))

    def flip_bits(self, disks):
        self.kill()
        for disk in disks:
            for replica in replicas(disk / "chunkserver").values():
                if self.rng.random() < 0.5:
                    flip_bit(replica.path, replica.offset + self.rng.randrange(replica.length))
        self.run_on(*self.disks)
        self.verify()
        self.await_clean_fsck()  # damage that stays unnoticed would add to the next fault

    def lose_during_drain(self, disks):
        drained = self.rng.choice(self.disks)
        self.ballast("disk", "drain", drained)
        self.let_clients_work()
        self.ballast("disk", "undrain", drained)
        self.vanish_and_return(disks)

    def verify(self):
        self.assert_objects()
        for writer in self.writers:
            writer.check_all()
            self.assertEqual(writer.violations, [])

    def settle(self):
        """Until LOSSES_MAX are survived, also by the writes that were in flight when they first were."""
        def redundant():
            status = self.redundancy()
            if " unhealthy" in status["summary"]:  # a disk's write errors are remembered for half an hour
                self.counts["restarts for an unhealthy disk"] += 1
                self.kill()
                self.run_on(*self.disks)
            return status["known"] and not status["degraded"] and status["directory_losses"] >= LOSSES_MAX
        self.wait_until(redundant, "full redundancy")
        for writer in self.writers:
            with writer.lock:
                pass
        self.wait_until(redundant, "full redundancy")

    def has_bundles(self):
        return any(is_compressed_member(self.query("stat", f"{BUCKET}/{key}")) for key in bundle_samples(BUCKET))

    def forget_replaced_disks(self):
        servers = self.query("disk", "list")
        newest = {server["name"]: server for server in sorted(servers, key=lambda server: server["server_index"])}
        for server in servers:
            if server is not newest[server["name"]]:
                self.ballast("disk", "remove", server["server_id"])

    def runTest(self):
        self.environment["BALLASTD_LISTEN"] = f"127.0.0.1:{free_ports(1)[0]}"
        self.create_store(self.disk_count)
        # At this rate a conversion is rarely complete before the next change.
        self.ballast("settings", "--grace", "20s", "--rebalance-mbps-total", "20")
        for number in range(8):
            self.write(f"constant/{number}", (number + 1) * MIB + number)
        for key, data in bundle_samples(BUCKET).items():
            self.objects[key] = data
            self.client.put_object(Bucket=BUCKET, Key=key, Body=data)
        self.wait_until(self.has_bundles, "small objects are compressed and bundled")
        self.writers = [LargeWriter(self.s3(KEY, SECRET), f"writer{number}", self.seed) for number in range(2)]
        self.writers.append(SmallWriter(self.s3(KEY, SECRET), "small", self.seed))
        changer = threading.Thread(target=self.change_protection, daemon=True)
        self.addCleanup(self.finished.set)
        for writer in self.writers:
            writer.start()
            self.addCleanup(writer.stop.set)
        faults = [self.vanish_and_return, self.wipe_while_running, self.crash_and_replace, self.replace_during_rebuild,
                  self.flip_bits, self.lose_during_drain]
        self.rng.shuffle(faults)
        end = time.monotonic() + self.seconds
        for fault in itertools.cycle(faults):
            self.let_clients_work()
            disks = self.rng.sample(self.disks, self.rng.choice((1, LOSSES_MAX, LOSSES_MAX, LOSSES_MAX)))
            state = self.query("protection")
            print(f"chaos: {fault.__name__} {' '.join(disk.name for disk in disks)}; stored as "
                  f"{', '.join(state['layouts'])}{'; converting' if state['converting'] else ''}", flush=True)
            self.counts.update({"faults": 1, "faults during a conversion": state["converting"],
                                "faults with bundles": self.has_bundles()})
            if self.counts["faults"] == 1:
                changer.start()
            fault(disks)
            self.settle()
            self.forget_replaced_disks()
            self.verify()
            if time.monotonic() > end:
                break
        self.finished.set()
        changer.join()
        for writer in self.writers:
            self.assertTrue(writer.is_alive())
            writer.stop.set()
            writer.join()
            self.counts += writer.counts
        self.finish()

    def finish(self):
        """Without faults, a last conversion completes and leaves nothing behind."""
        self.ballast("settings", "--rebalance-mbps-total", "0")
        self.ballast("protection", BUCKET, "--inherit")
        self.ballast("protection", "--erasure", "4+2")
        self.await_layout("4+2")
        self.wait_until(self.has_bundles, "small objects are bundled again")
        self.await_clean_fsck()
        self.verify()
        self.kill()
        self.assertGreater(self.counts["put"], 0)
        self.assertGreater(self.counts["faults with bundles"], 0)
        self.assertGreater(self.counts["chunks converted"], 0)
        print(f"chaos: nothing lost on {self.disk_count} disks: {dict(self.counts)}", flush=True)


def main():
    parser = argparse.ArgumentParser(prog="./dev chaos erasure", description=__doc__)
    parser.add_argument("minutes", type=float, nargs="?", default=5, help="(default: 5)")
    parser.add_argument("--seed", type=int, default=random.SystemRandom().randrange(1_000_000))
    parser.add_argument("--disks", type=int, default=6, choices=(6, 7, 8), help="(default: 6)")
    options = parser.parse_args()
    print(f"chaos: erasure, seed {options.seed}", flush=True)
    chaos = ErasureChaos(options.disks, options.minutes * 60, options.seed)
    return 0 if unittest.TextTestRunner().run(chaos).wasSuccessful() else 1


if __name__ == "__main__":
    sys.exit(main())
