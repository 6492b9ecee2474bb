# SPDX-License-Identifier: Apache-2.0
"""What really lies on the chunk servers' disks, so that nobody destroys a last copy, and so that "all is
well" can be checked without believing those who say it."""

import collections
import json

from chunk_replicas import replicas
from local_cluster import ClusterError

WANTED = 3
ASK_MAX = 20        # chunks of which masters are asked at once, so that faults go on meanwhile


class Disks:
    """Destructions come one at a time: the next one may begin when every chunk that the last one
    touched has its copies again. `masters_answer` tells whether it makes sense to ask them. For one
    thread."""

    def __init__(self, cluster, masters_answer):
        self.cluster = cluster
        self._masters_answer = masters_answer
        self._damaged = set()  # replicas; a replaced one has another inode or offset
        self._hurt = set()

    def files(self, name):
        """Handle -> replica, of those that were not damaged."""
        return {handle: replica for handle, replica in replicas(self.cluster.path(name)).items()
                if replica not in self._damaged}

    def copies(self, without=""):
        """Handle -> how many disks have it."""
        return collections.Counter(handle for name in self.cluster.names("chunkserver")
                                   if name != without for handle in self.files(name))

    def needed(self, handles):
        """Those that are not garbage by the masters' word; all of them if no master answers."""
        found = []
        for number, handle in enumerate(handles):
            if not self._masters_answer():
                return found + handles[number:]
            done = self.cluster.ballast("explain", handle, "--timeout", "2s", check=False, timeout=30)
            if done.returncode != 0:
                return found + handles[number:]
            if "garbage" not in done.stdout:
                found.append(handle)
        return found

    def last_copies(self, name):
        """Which chunks would be lost with this server's disk."""
        others = self.copies(without=name)
        return self.needed([handle for handle in self.files(name) if not others[handle]])

    def hurt(self, handles):
        self._hurt |= set(handles)

    def damage(self, replica, rng):
        """Flips a bit somewhere in its file, or in its data if it is packed."""
        path = replica.path
        offset = rng.randrange(replica.offset if replica.packed else 0, replica.offset + replica.length)
        with open(path, "r+b") as file:
            file.seek(offset)
            byte = file.read(1)[0]
            file.seek(offset)
            file.write(bytes([byte ^ 1 << rng.randrange(8)]))
        self._damaged.add(replica)
        if not replica.packed:  # its other names are damaged too
            names = {handle: name for handle, name in replicas(path.parents[2]).items() if name.inode == replica.inode}
            self._damaged.update(names.values())
            self.hurt(names)
        return f"{path.name} at byte {offset}"

    def healed(self):
        """Whether all that was destroyed is there again, on disks."""
        if self._hurt:
            copies = self.copies()
            self._hurt = {handle for handle in self._hurt if 0 < copies[handle] < WANTED}
            if len(self._hurt) <= ASK_MAX:
                self._hurt = set(self.needed(sorted(self._hurt)))
        return not self._hurt

    def short(self, keys):
        """Chunks of these objects that have fewer copies on disks than wanted, as text."""
        copies, found = self.copies(), []
        for key in keys:
            done = self.cluster.ballast("explain", key, "--json", "--timeout", "10s", check=False,
                                        timeout=60)
            if done.returncode != 0:
                raise ClusterError(f"explain {key}: {done.stdout.strip()}")
            for chunk in json.loads(done.stdout)["chunks"]:
                handle = chunk["handle"]
                if copies[handle] < WANTED:
                    found.append(f"{handle} of {key}: {copies[handle]} good copies on disks")
        return found
