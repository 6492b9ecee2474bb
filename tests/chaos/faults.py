# SPDX-License-Identifier: Apache-2.0
"""The faults. Each is a generator: up to its first `yield` (which names what was hit) it breaks
something, after that it ends the fault; further yields ask to be called again a little later. What cannot be
done now raises Skip."""

import itertools
import random
import shutil
from dataclasses import dataclass

from local_cluster import ClusterError

MIB = 1 << 20


class Skip(Exception):
    """Why a fault is left out."""


def kill(chaos, rng):
    name = chaos.claim(rng)
    chaos.cluster.kill_process(name)
    yield name
    chaos.cluster.start_process(name)


def kill_everything(chaos, rng):
    """As when the power fails, but for what was not synced: that is for simulations. What another fault
    has stays as that made it."""
    names = chaos.claim_all()
    for name in names:
        chaos.cluster.kill_process(name)
    yield f"{len(names)} processes"
    for name in names:
        chaos.cluster.start_process(name)


def restart(chaos, rng):
    name = chaos.claim(rng)
    in_time = chaos.cluster.stop_process(name, timeout=30)
    yield name if in_time else f"{name}, which had to be killed"
    chaos.cluster.start_process(name)


def pause(chaos, rng):
    name = chaos.claim(rng)
    chaos.cluster.pause_process(name)
    yield name
    chaos.cluster.resume_process(name)


def isolate(chaos, rng):
    """Nobody hears it, it hears nobody."""
    name = chaos.claim(rng)
    host = chaos.host(name)
    pairs = [pair for other in chaos.cluster.network.hosts if other != host
             for pair in ((host, other), (other, host))]
    for pair in pairs:
        chaos.cluster.network.cut(*pair)
    yield name
    for pair in pairs:
        chaos.cluster.network.mend(*pair)


def cut_one_way(chaos, rng):
    """One of two no longer hears the other."""
    name = chaos.claim(rng)
    host = chaos.host(name)
    pair = [host, rng.choice([other for other in chaos.cluster.network.hosts if other != host])]
    rng.shuffle(pair)
    chaos.cluster.network.cut(*pair)
    yield f"{name}: from {pair[0]} to {pair[1]}"
    chaos.cluster.network.mend(*pair)


def full_disk(chaos, rng):
    """Somebody else fills a server's disk to the last byte."""
    name = chaos.claim(rng)
    chaos.host(name)
    filler = chaos.cluster.path(name) / "somebody-elses"
    try:
        with open(filler, "wb", buffering=0) as file:
            while file.write(b"\1" * MIB):
                pass
    except OSError:
        pass
    yield name
    filler.unlink()


def flip_bits(chaos, rng):
    name, files = chaos.claim_files(rng, 2, packed=True)
    yield f"{name}: {', '.join(chaos.disks.damage(replica, rng) for replica in files)}"


def lose_files(chaos, rng):
    name, files = chaos.claim_files(rng, 4)
    for replica in files:
        replica.path.unlink(missing_ok=True)
    yield f"{name}: {len(files)} chunk files"


def lose_folder(chaos, rng):
    """All chunk files at once, while the server runs; after a while somebody makes the folder anew."""
    name = chaos.claim_disk(rng)
    folder = chaos.cluster.path(name) / "chunks"
    shutil.rmtree(folder, ignore_errors=True)
    shutil.rmtree(folder.with_name("containers"), ignore_errors=True)
    yield name
    folder.mkdir(exist_ok=True)


def unmount_folder(chaos, rng):
    """The chunk files are away for a while, and an empty folder is there instead."""
    name = chaos.claim_disk(rng)
    chaos.host(name)
    folder = chaos.cluster.path(name) / "chunks"
    chaos.cluster.cover(folder)
    yield name
    # What was written into the empty folder goes now.
    while chaos.disks.last_copies(name):
        yield "its new chunks are nowhere else yet"
    chaos.disks.hurt(chaos.disks.files(name))
    chaos.cluster.uncover(folder)


def lose_server(chaos, rng):
    """Its disk is replaced by an empty one."""
    name = chaos.claim_disk(rng)
    chaos.cluster.kill_process(name)
    chaos.cluster.replace_disk(name)
    yield name
    chaos.cluster.start_process(name)


def lose_member(chaos, rng):
    """The disk of a master or shard controller is replaced; it enters its group as a new member."""
    name = chaos.claim_member(rng)
    chaos.cluster.kill_process(name)
    chaos.cluster.replace_folder(name)
    yield name
    chaos.cluster.start_process(name)


def drain(chaos, rng):
    """Emptied, and if the masters say that it can be taken away, sometimes taken away. Else back."""
    name = chaos.claim(rng, "chunkserver", away=False)
    server = chaos.cluster.server_id(name)
    chaos.order("disk", "drain", server)
    yield name
    if chaos.drained(server):
        last = chaos.disks.last_copies(name)
        if last:
            chaos.workload.violation(f"{name} is said to be drained and has the last copies of {last}")
        elif rng.random() < 0.5:
            chaos.journal.write("fault", f"{name} is drained and taken away")
            chaos.disks.hurt(chaos.disks.files(name))
            chaos.cluster.kill_process(name)
            chaos.cluster.replace_disk(name)
            chaos.cluster.start_process(name)
            return
    while True:
        try:
            chaos.order("disk", "undrain", server)
            return
        except Skip as why:
            yield str(why)


# Kind -> how often it comes, and how long it lasts in seconds.
KINDS = {
    kill: (4, 0.2, 12),
    kill_everything: (1, 0.2, 3),
    restart: (2, 0.2, 5),
    pause: (4, 0.5, 15),
    isolate: (3, 1, 15),
    cut_one_way: (3, 1, 15),
    full_disk: (2, 3, 15),
    flip_bits: (2, 0, 0),
    lose_files: (2, 0, 0),
    lose_folder: (1, 1, 20),
    unmount_folder: (1, 3, 20),
    lose_server: (1, 0.2, 10),
    lose_member: (2, 0.2, 10),
    drain: (2, 10, 40),
}


@dataclass
class Planned:
    at: float
    kind: object
    seconds: float
    seed: float


def plan(seed, seconds, gap, names=None):
    """The schedule: it follows from the arguments alone. Kinds come in shuffled rounds, so that a short
    run has many of them."""
    rng = random.Random(f"{seed} faults")
    kinds = {kind.__name__: kind for kind in KINDS}
    unknown = set(names or ()) - set(kinds)
    if unknown:
        raise ClusterError(f"no fault '{unknown.pop()}'; there are: {', '.join(kinds)}")
    bag = [kind for kind, (often, _, _) in KINDS.items() if not names or kind.__name__ in names
           for _ in range(often)]
    at = 1.0
    for number in itertools.count():
        if number % len(bag) == 0:
            rng.shuffle(bag)
        kind = bag[number % len(bag)]
        _, shortest, longest = KINDS[kind]
        # Mostly short ones, some that last.
        length = shortest + (longest - shortest) * rng.random() ** 2
        planned = Planned(at, kind, min(length, max(1.0, seconds / 2)), rng.random())
        at += rng.uniform(0.2, 1.8) * gap
        if planned.at >= seconds:
            return
        yield planned
