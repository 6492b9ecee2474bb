# SPDX-License-Identifier: Apache-2.0
"""Injects faults into three joined ballastd under S3 load. Each disk is an ext4 image on a loop device, so a power cut
loses what was not synced. Fails if an acknowledged write is lost, a request to a healthy machine fails, the cluster
does not heal by itself, or memory, threads or descriptors grow. Needs root."""

import argparse
import contextlib
import os
import random
import re
import shutil
import signal
import sys
import tempfile
import threading
import time
from pathlib import Path

from content_samples import bundle_samples, is_compressed_member
from cluster_case import BINARIES
from hosts import enter_namespaces, run
from local_cluster import poll_until
from loop_disk import LoopDisk, without_loop_devices
from machine_faults import damage_files, fill, unfill
from machines import Machine, has_designed_voters
from machines_case import FOUNDER
from s3_load import BUCKET, PAUSE_SECONDS, SIZES_WITH_STRIPES, Load, s3_client

HEAL_SECONDS = 180
# What a process may use, as factor and addend of the most that any used before the first fault. Each disk keeps up to
# 256 chunk files open, and each of a node's three pools up to 128 connections, which its peers accept.
LEVEL = {"memory_kib": (2, 256 << 10), "threads": (1.5, 20), "files": (2, 2 * 256), "sockets": (1, 2 * 3 * 128)}
# The faults that end no process, and those that end all.
WITHOUT_RESTART = {"unplug", "hanging_disk", "full_disks", "disk_replaced_while_running"}
EVERYWHERE = {"power_cut_everywhere", "new_addresses"}


def usage(machine):
    process = Path("/proc", str(machine.processes["ballastd"].pid))
    fields = dict(re.findall(r"(\w+):\s+(\d+)", (process / "status").read_text()))
    descriptors = list((process / "fd").iterdir())
    sockets = sum("socket:" in os.path.realpath(descriptor) for descriptor in descriptors)
    return {"memory_kib": int(fields["RssAnon"]), "threads": int(fields["Threads"]),
            "files": len(descriptors) - sockets, "sockets": sockets}


class JoinedChaos:
    """Each method `fault_NAME` injects a fault into a machine, and ends it."""

    def __init__(self, scratch, seed):
        self.rng = random.Random(seed)
        self.load = Load(SIZES_WITH_STRIPES, PAUSE_SECONDS)
        self.machines = [Machine(name, scratch, BINARIES, disk_count=2, in_memory=False) for name in "abc"]
        self.disks = {machine: [LoopDisk(path, Path("/run", f"{machine}-{path.name}.img")) for path in machine.disks]
                      for machine in self.machines}

    def form(self):
        self.machines[0].start(env=FOUNDER)
        for machine in self.machines[1:]:
            machine.start("--join", self.machines[0].invite())
        self.load.add(*self.machines)
        self.heal()
        with contextlib.closing(s3_client(self.machines[0])) as s3:
            for key, data in bundle_samples(BUCKET).items():
                s3.put_object(Bucket=BUCKET, Key=key, Body=data)
        self.check_bundles()

    def check_bundles(self):
        first, samples = self.machines[0], bundle_samples(BUCKET)
        poll_until(lambda: any(is_compressed_member(first.query("stat", f"{BUCKET}/{key}")) for key in samples),
                   HEAL_SECONDS, "small objects are compressed and bundled")
        with contextlib.closing(s3_client(first)) as s3:
            for key, data in samples.items():
                assert s3.get_object(Bucket=BUCKET, Key=key)["Body"].read() == data, f"{key} has the wrong content"

    def heal(self):
        def is_whole():
            self.load.check()
            for machine in self.machines:
                assert machine.processes["ballastd"].poll() is None, f"{machine} exited: {machine.log()[-1000:]}"
            first = self.machines[0]
            return first.run("ballast", "status", "--check").returncode == 0 and has_designed_voters(first.nodes())
        while_healing = time.monotonic()
        while not is_whole():
            assert time.monotonic() - while_healing < HEAL_SECONDS, self.machines[0].run("ballast", "status").stdout
            self.hold(1)
        self.load.advance()

    def hold(self, seconds=None):
        threading.Event().wait(seconds or self.rng.uniform(2, 12))
        self.load.check()

    def stop(self, *machines):
        self.load.release(*machines)
        for machine in machines:
            machine.kill()

    def restart(self, *machines, flags=()):
        for machine in machines:
            machine.launch(*flags)
        for machine in machines:
            machine.wait_serving()
        self.load.add(*machines)

    def cut_power(self, *machines):
        self.load.release(*machines)
        disks = [disk for machine in machines for disk in self.disks[machine]]
        for machine in machines:
            machine.processes["ballastd"].send_signal(signal.SIGSTOP)
        for disk in disks:
            disk.cut_power()
        self.stop(*machines)
        for disk in disks:
            disk.unmount()
            disk.mount()

    def fault_kill(self, machine):
        self.stop(machine)
        self.hold()
        self.restart(machine)

    def fault_power_cut(self, machine):
        self.cut_power(machine)
        self.hold()
        self.restart(machine)

    def fault_power_cut_everywhere(self, _):
        self.cut_power(*self.machines)
        self.restart(*self.machines)

    def fault_unplug(self, machine):
        self.load.release(machine)
        machine.set_link(False)
        self.hold()
        machine.set_link(True)
        poll_until(lambda: machine.run("ballast", "status", "--check").returncode == 0, HEAL_SECONDS, "it is back")
        self.load.add(machine)

    def fault_hanging_disk(self, machine):
        with self.rng.choice(self.disks[machine]).stalled():
            self.hold()

    def fault_full_disks(self, machine):
        for _ in range(10):
            fill(machine)
            self.hold(1)
        unfill(machine)

    def fault_damaged_snapshot(self, machine):
        self.stop(machine)
        damage_files(machine, f"{self.rng.choice(['master', 'shardctl'])}/log/snapshot/image-*", 5)
        self.restart(machine)

    def fault_damaged_log(self, machine):
        self.stop(machine)
        damage_files(machine, f"{self.rng.choice(['master', 'shardctl'])}/log/wal/*", 20)
        self.restart(machine)

    def fault_replaced_disk(self, machine):
        self.stop(machine)
        disk = self.rng.choice(self.disks[machine])
        disk.unmount()
        disk.format()
        self.restart(machine)

    def fault_disk_replaced_while_running(self, machine):
        disk = self.rng.choice(self.disks[machine])
        disk.destroy()
        self.hold()
        disk.format()
        machine.output("ballast", "disk", "add", disk.path)

    def fault_new_addresses(self, _):
        self.stop(*self.machines)
        # Some take the address that another had.
        for machine, number in zip(self.machines, self.rng.sample(range(101, 106), len(self.machines))):
            machine.move_to(f"10.77.0.{number}")
        self.restart(*self.machines, flags=["--peers", ",".join(machine.address for machine in self.machines)])

    def run(self, faults, minutes):
        self.form()
        before = [usage(machine) for machine in self.machines]
        limits = {name: factor * max(used[name] for used in before) + addend
                  for name, (factor, addend) in LEVEL.items()}
        end, schedule = time.monotonic() + 60 * minutes, []
        while time.monotonic() < end:
            schedule = schedule or self.rng.sample(faults, len(faults))
            fault, machine = schedule.pop(), self.rng.choice(self.machines)
            if self.rng.random() < 0.5:
                leader = machine.leader()
                machine = next((other for other in self.machines if other.name == leader), machine)
            # A restart hides a leak, so in the second half the first machine keeps running.
            if end - time.monotonic() < 30 * minutes and fault not in WITHOUT_RESTART:
                if fault in EVERYWHERE and not EVERYWHERE.issuperset(faults):
                    continue
                machine = self.machines[1] if machine is self.machines[0] else machine
            print(time.strftime("%T"), fault, machine, flush=True)
            getattr(self, f"fault_{fault}")(machine)
            self.heal()
            self.check_bundles()
            for machine in self.machines:
                used = usage(machine)
                print(f"  {machine}:", *(f"{name} {value}" for name, value in used.items()), flush=True)
                assert all(used[name] <= limits[name] for name in used), f"{machine} uses {used}; limits: {limits}"
        self.load.verify(self.machines[0])

    def close(self):
        self.stop(*self.machines)
        for disks in self.disks.values():
            for disk in disks:
                run("umount", "--lazy", disk.path)


def main():
    faults = [name.removeprefix("fault_") for name in vars(JoinedChaos) if name.startswith("fault_")]
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("minutes", type=float, nargs="?", default=5)
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 32))
    parser.add_argument("--faults", nargs="+", choices=faults, default=faults)
    arguments = parser.parse_args()
    if reason := without_loop_devices() or enter_namespaces():
        print(f"[  OMITTED ] chaos of joined machines: {reason}")
        return 0
    scratch = Path(tempfile.mkdtemp(prefix="ballast-chaos-"))
    print(f"seed {arguments.seed}; after a failure the logs stay in {scratch}", flush=True)
    chaos = JoinedChaos(scratch, arguments.seed)
    try:
        chaos.run(arguments.faults, arguments.minutes)
    finally:
        chaos.close()
    shutil.rmtree(scratch)
    print("nothing was lost, and no request to a healthy machine failed")
    return 0


if __name__ == "__main__":
    sys.exit(main())
