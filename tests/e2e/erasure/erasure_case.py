# SPDX-License-Identifier: Apache-2.0
"""A ballastd with erasure-coded objects, and the places of their fragments."""

import contextlib
import os
import random
from pathlib import Path
from typing import NamedTuple

from chunk_replicas import BLOCK_BYTES, replicas
from cluster_case import poll_until
from disk_case import KEY, SECRET, DiskCase, flip_bit

MIB = 1 << 20
BUCKET = "files"
REPLICAS = "replicas"


class Fragment(NamedTuple):
    handle: str
    disks: list  # that hold an intact copy


def content(size, seed=0):
    return random.Random(f"{size} {seed}").randbytes(size)


def layout_of(chunk):
    """Of a chunk in the output of `ballast explain --json`, named as by `ballast protection`."""
    return f"{chunk['data_fragments']}+{chunk['parity_fragments']}" if chunk["fragments"] else REPLICAS


def holders(chunk):
    return [replica["name"] for replica in chunk["replicas"] if replica["standing"].startswith("counts")]


def large_chunks(directory):
    """Reads again if the server has moved or deleted one meanwhile, as compaction does after a repair."""
    while True:
        with contextlib.suppress(FileNotFoundError):
            places, found = replicas(directory), {}
            for handle, replica in places.items():
                if replica.length > BLOCK_BYTES:
                    with open(replica.path, "rb") as file:
                        found[handle] = os.pread(file.fileno(), replica.length, replica.offset)
            if replicas(directory) == places:
                return found


class ErasureCase(DiskCase):
    POLL_SECONDS = None  # as poll_until() chooses

    def create_store(self, disk_count, *flags):
        """A running store with an empty bucket."""
        self.disks = self.paths(disk_count)
        self.objects = {}
        greeting = self.run_on(*self.disks, *flags, "--access-key", KEY, "--secret-key", SECRET, "--buckets", BUCKET)
        self.ballast("settings", "--heartbeat-interval", "1s", "--grace", "0s")
        return greeting

    def wait_until(self, done, what):
        try:
            poll_until(done, 12, what, self.POLL_SECONDS)
        except Exception as error:
            error.add_note("".join(map(self.ask, ("status", "protection", "fsck"))) + self.log.read_text()[-4000:])
            raise

    def write(self, key, size, **arguments):
        """Stores an object that assert_objects() will read."""
        self.objects[key] = content(size, key)
        return self.client.put_object(Bucket=BUCKET, Key=key, Body=self.objects[key], **arguments)

    def assert_read(self, key, data, **arguments):
        read = self.client.get_object(**{"Bucket": BUCKET, "Key": key, **arguments})["Body"].read()
        self.assertTrue(read == data, f"{key} {arguments}: the {len(read)} bytes differ from the {len(data)} written")

    def assert_objects(self):
        for key, data in self.objects.items():
            self.assert_read(key, data)

    def assert_ranges(self, key):
        """Reads around the ends of all data fragments, and from the first fragment into the last."""
        data = self.objects[key]
        ends = [0]
        for chunk in self.chunks(key):
            for piece in chunk["fragments"][:chunk["data_fragments"]] or [chunk]:
                ends.append(ends[-1] + piece["length_bytes"])
        for first, end in [(5, len(data) - 5), *((end - 3, end + 3) for end in ends[1:-1]),
                           *((end, end + 1) for end in ends[:-1]), (len(data) - 1, len(data))]:
            self.assert_read(key, data[first:end], Range=f"bytes={first}-{end - 1}")

    def chunks(self, key, bucket=BUCKET):
        return self.query("explain", f"{bucket}/{key}")["chunks"]

    def layouts(self, key, bucket=BUCKET):
        return set(map(layout_of, self.chunks(key, bucket)))

    def stored_layouts(self):
        """Of all chunks that are large enough to be coded."""
        return set(self.query("protection")["layouts"])

    def await_layout(self, layout):
        """Until all large chunks are stored in this way."""
        def converted():
            state = self.query("protection")
            return set(state["layouts"]) == {layout} and not state["converting"]
        self.wait_until(converted, f"everything is stored as {layout}")

    def await_clean_fsck(self):
        self.wait_until(lambda: "nothing wrong" in self.ask("fsck", "--deep"), "fsck finds nothing")

    def fragments(self, key):
        """Of the first chunk; data fragments come first."""
        return [Fragment(one["handle"], list(map(Path, holders(one)))) for one in self.chunks(key)[0]["fragments"]]

    def disks_of(self, key, *indexes):
        fragments = self.fragments(key)
        return [fragments[index].disks[0] for index in indexes]

    def files(self, *disks):
        """The content of the chunks of more than one block on these disks, by handle."""
        return {handle: data for disk in disks for handle, data in large_chunks(disk / "chunkserver").items()}

    def disk_bytes(self):
        """The size of all chunks of more than one block, with the headers of chunk files."""
        return sum((0 if replica.packed else replica.offset) + replica.length for disk in self.disks
                   for replica in replicas(disk / "chunkserver").values() if replica.length > BLOCK_BYTES)

    def damage(self, fragment):
        while True:
            replica = replicas(fragment.disks[0] / "chunkserver")[fragment.handle]
            with contextlib.suppress(FileNotFoundError):  # compaction has moved it
                return flip_bit(replica.path, replica.offset + replica.length // 2)

    def take_away(self, *disks):
        """While the store runs. Returns when it has noticed."""
        for disk in disks:
            disk.rename(disk.with_suffix(".away"))
        self.wait_until(lambda: set(map(str, disks)) <= self.failed_disks(), "the disks have failed")

    def bring_back(self, *disks):
        for disk in disks:
            disk.with_suffix(".away").rename(disk)

    def failed_disks(self):
        return {server["name"] for server in self.query("disk", "list")
                if server["liveness"] != "alive" or server["health"] == "failed"}
