# SPDX-License-Identifier: Apache-2.0
"""The store of one round of claims.py: its machines and disks, and the ways in which a round can fail."""

import fcntl
import json
import os
import time
from pathlib import Path

from cluster_case import BINARIES
from loop_disk import LoopDisk
from machines import Machine, health
from machines_case import FOUNDER

# Machines, and the disks of each.
LAYOUTS = {"two-disks": (1, 2), "six-disks": (1, 6), "three-machines": (3, 1), "three-machines-two-disks": (3, 2)}
WAIT_SECONDS = 120

OK = "ok"
LOST = "LOST"                # something acknowledged is wrong, or unreadable even after a restart
UNAVAILABLE = "UNAVAILABLE"  # it was readable only after a restart
BROKEN = "BROKEN"            # ballastd crashed, refused to start, or did not recover from a passing fault
SLOW = "slow"                # a timeout that proves nothing
HARNESS = "HARNESS"          # an error of the test itself


class Failure(Exception):

    def __init__(self, verdict, text):
        super().__init__(text)
        self.verdict = verdict


def wait(done, seconds=WAIT_SECONDS, pause_seconds=0.05):
    """The first true result of done(), or its last one on a timeout."""
    begin = time.monotonic()
    while not (result := done()) and (waited := time.monotonic() - begin) < seconds:
        time.sleep(max(pause_seconds, waited / 40))
    return result


def exit_status(machine, name="ballastd"):
    return machine.processes[name].poll()


def describe_exit(machine):
    return f"ballastd on {machine} exited with {exit_status(machine)}: {''.join(machine.log().splitlines()[-1:])}"


class Store:
    """`machines` and `disks` are those that have not been destroyed. For one thread."""

    def __init__(self, layout, directory, journal, serve_command):
        machine_count, disk_count = LAYOUTS[layout]
        self.layout, self.joined = layout, machine_count > 1
        self._directory, self._journal = directory, journal
        self._serve_command = None if self.joined else serve_command
        self._all = [Machine(name, directory, BINARIES, 0, in_memory=False) for name in "abc"[:machine_count]]
        self.machines = list(self._all)
        self.disks = {}  # disk: its machine
        for machine in self.machines:
            machine.environment["XDG_STATE_HOME"] = str(machine.home / "state")
            for _ in range(disk_count):
                self.attach_disk(machine)

    def attach_disk(self, machine):
        """Mounts an empty disk, which the machine's next start names."""
        path = machine.add_disk("1G")
        disk = LoopDisk(path, Path("/run", f"{machine}-{path.name}.img"))
        self.disks[disk] = machine
        return disk

    def form(self):
        first, *others = self.machines
        self.launch(first, env=FOUNDER)
        self.wait_serving(first)
        for machine in others:
            self.launch(machine, "--join", first.invite())
        for machine in others:
            self.wait_serving(machine)

    def launch(self, machine, *flags, env=None):
        """Only the first start gets the root key, so that must survive too."""
        self._journal.write("start", machine, *flags[:1])
        if not self._serve_command:
            machine.launch("--verbose", *flags, env=env)
            return
        # The command may build, so it gets the caller's tools, and only one starts at a time.
        inherited = {name: value for name, value in os.environ.items()
                     if not name.startswith(("BALLASTD_", "MINIO_", "HOME", "XDG_", "STATE_DIRECTORY"))}
        with open(self._directory.parent / "serve.lock", "w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            machine.spawn("ballastd", *self._serve_command, *machine.disks, "--verbose", *flags,
                          env={**inherited, **(env or {})})
            wait(lambda: self.has_started(machine))

    @staticmethod
    def has_started(machine):
        """Whether it serves or has given up. While a peer is missing, it is ready long before it prints that."""
        return exit_status(machine) is not None or "ballast status" in machine.greeting() or health(machine) == 200

    def wait_serving(self, machine):
        if not wait(lambda: self.has_started(machine)):
            raise Failure(SLOW, f"{machine} does not serve {WAIT_SECONDS} s after its start")
        if exit_status(machine) is not None:
            raise Failure(BROKEN, describe_exit(machine))

    def exited(self):
        """The machines whose ballastd has exited with 1, as it does without metadata. Any other exit is a failure."""
        found = [machine for machine in self.machines if exit_status(machine) is not None]
        for machine in found:
            if exit_status(machine) != 1:
                raise Failure(BROKEN, describe_exit(machine))
        return found

    def serving(self):
        return [machine for machine in self.machines if self.has_started(machine) and exit_status(machine) is None]

    def revive(self):
        """Does the job of a service manager."""
        for machine in (exited := self.exited()):
            self._journal.write(describe_exit(machine))
            self.launch(machine)
        for machine in exited:
            self.wait_serving(machine)

    def status(self, machine):
        """The output of `ballast status --json`; empty if the command fails, as it does without a leader."""
        done = machine.run("ballast", "status", "--json", "--timeout", "10s")
        status = json.loads(done.stdout) if done.returncode == 0 else {}
        self._journal.write(f"status on {machine}:",
                            status["redundancy"]["summary"] if status else done.stderr.strip() or "no leader")
        return status

    def destroy(self, victims):
        """Destroys machines or disks. All fail before the first is cleared away, which leaves no time for repair."""
        for victim in victims:
            victim.cut_power() if victim in self.disks else victim.kill()
        self._journal.write("destroyed", *victims)
        for disk, machine in list(self.disks.items()):
            if disk in victims or machine in victims:
                disk.destroy()
                del self.disks[disk]
        self.machines = [machine for machine in self.machines if machine in self.disks.values()]

    def restart_survivors(self):
        """After kill -9 of everything. A machine that has lost a disk may fail to start."""
        self.exited()
        self.kill()
        for machine in self.machines:
            is_whole = list(self.disks.values()).count(machine) == len(machine.disks)
            self.launch(machine, *([] if is_whole else ["--degraded"]))
        wait(lambda: self.serving() or self.exited() == self.machines)

    def kill(self):
        for machine in self._all:
            machine.kill()
