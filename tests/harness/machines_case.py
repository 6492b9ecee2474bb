# SPDX-License-Identifier: Apache-2.0
"""What the tests on several machines share. A test file ends with `machines_case.main()`."""

import os
import shutil
import sys
import tempfile
import time
import unittest
from pathlib import Path

from cluster_case import BINARIES, LOG_LINES, scaled
from hosts import INSIDE, enter_namespaces
from machines import TIMEOUT_SECONDS, Machine, has_designed_voters
from s3_load import ACCESS_KEY, BUCKET, SECRET_KEY, Load

FOUNDER = {"BALLASTD_ACCESS_KEY": ACCESS_KEY, "BALLASTD_SECRET_KEY": SECRET_KEY, "BALLASTD_BUCKETS": BUCKET}
NOBODY = 65534
POLL_SECONDS_MIN, POLL_SECONDS_MAX = 0.3, 1  # each poll starts a program


def can_change_user():
    """False in a user namespace that maps only one user."""
    return os.geteuid() == 0 and int(Path("/proc/self/uid_map").read_text().split()[2]) > NOBODY


def main():
    MachinesCase.without_namespaces = enter_namespaces()
    unittest.main(verbosity=2, warnings="ignore")


def contents(directory):
    """Everything below a directory, to compare before and after."""
    return {path: path.is_file() and path.read_bytes() for path in Path(directory).rglob("*")}


def wipe(machine):
    for disk in machine.disks:
        for path in disk.iterdir():
            shutil.rmtree(path) if path.is_dir() else path.unlink()


class MachinesCase(unittest.TestCase):
    """The tests of a class share machines and an S3 load, and run in the order of their names. If STEPS is set, each
    builds on the previous one, and those after a failure are skipped."""

    STEPS = True
    TIMEOUT_SECONDS = 600
    SCRATCH = os.environ.get("BALLAST_SCRATCH")
    DISK_SIZE = scaled("256M", "4G")
    without_namespaces = "the file is not run as a program"

    @classmethod
    def setUpClass(cls):
        if not os.environ.get(INSIDE):
            raise unittest.SkipTest(f"no network namespaces: {cls.without_namespaces}")
        cls.scratch = Path(tempfile.mkdtemp(prefix="ballast-e2e-", dir=cls.SCRATCH))
        cls.machines = {}
        cls.load = Load()
        cls.failed = False
        cls.addClassCleanup(cls.clean_up)

    @classmethod
    def clean_up(cls):
        cls.load.abandon()
        for machine in cls.machines.values():
            machine.kill()
            wipe(machine)
        if cls.failed:
            print(f"the logs are kept in {cls.scratch}", file=sys.stderr)
        else:
            shutil.rmtree(cls.scratch)

    def setUp(self):
        if self.STEPS and self.failed:
            self.skipTest("an earlier step failed")

    def run(self, result=None):
        super().run(result)
        if problems := [text for test, text in result.failures + result.errors if test.id().startswith(self.id())]:
            type(self).failed = True
            print(*problems, file=sys.stderr)  # now, because the watchdog may end a later case
            for machine in self.machines.values():
                for name in machine.processes:
                    print(f"--- {name} on {machine}", *machine.log(name).splitlines()[-LOG_LINES:], sep="\n",
                          file=sys.stderr)
        return result

    @classmethod
    def machine(cls, name, **options):
        cls.machines[name] = Machine(name, cls.scratch, BINARIES, disk_size=cls.DISK_SIZE, **options)
        return cls.machines[name]

    def named(self, names):
        return [self.machines[name] for name in names]

    @classmethod
    def programs_for_all_users(cls):
        """The environment for another user, who may be unable to enter the build directory."""
        directory = Path("/run/programs")
        if not directory.exists():
            directory.mkdir()
            for program in ("ballast", "ballastd"):
                shutil.copyfile(BINARIES / program, directory / program)
                (directory / program).chmod(0o755)
            directory.chmod(0o755)
            if (BINARIES.parent / "lib").exists():
                shutil.copytree(BINARIES.parent / "lib", "/run/lib", dirs_exist_ok=True)
        return {"PATH": f"{directory}:/usr/bin:/usr/sbin", "HOME": "/nonexistent"}

    def found(self, name, *flags, **options):
        """A new store under load."""
        machine = self.machine(name, **options)
        machine.start(*flags, env=FOUNDER)
        self.load.add(machine)
        return machine

    def join(self, name, inviter, *flags, **options):
        """A new machine, which gets its share of the load as soon as it says that it serves."""
        machine = self.machine(name, **options)
        machine.start("--join", inviter.invite(), *flags)
        self.load.add(machine)
        return machine

    def serve(self, *machines):
        for machine in machines:
            machine.wait_serving()
        self.load.add(*machines)
        self.load.advance(3)

    def kill(self, *machines):
        self.load.release(*machines)
        for machine in machines:
            machine.kill()

    def wait_for(self, what, observe, accept=bool):
        """Polls until accept(observe()), and returns that observation. A failure of the load ends the wait."""
        begin = time.monotonic()
        while not accept(seen := observe()):
            self.load.check()
            waited = time.monotonic() - begin
            self.assertLess(waited, TIMEOUT_SECONDS, f"timeout waiting until {what}; last seen: {seen}")
            time.sleep(min(POLL_SECONDS_MIN + waited / 5, POLL_SECONDS_MAX))
        return seen

    def wait_for_voters(self, machines):
        """Until the cluster consists of these machines, with the voters that it should have."""
        names = {machine.name for machine in machines}
        return self.wait_for(f"{sorted(names)} have their voters", machines[0].nodes,
                             lambda nodes: set(nodes) == names and has_designed_voters(nodes))

    def wait_for_redundancy(self, machine):
        """Until nothing is degraded, and every chunk has the copies that it wants."""
        self.wait_for("nothing is degraded", lambda: machine.run("ballast", "status", "--check"),
                      lambda done: done.returncode == 0)

    def wait_for_clean_fsck(self, machine):
        """Killed machines leave unfinished writes, so the store needs a short `--draft-expiry`."""
        self.wait_for("fsck passes", lambda: machine.run("ballast", "fsck"), lambda done: done.returncode == 0)

    def assert_one_line(self, done, pattern, status=1):
        """A refusal: nothing on standard output, and one line on standard error."""
        self.assertEqual((done.returncode, done.stdout, len(done.stderr.splitlines())), (status, "", 1), done)
        self.assertRegex(done.stderr, pattern)

    def assert_refused(self, done):
        """The command reached a server and was turned away, as opposed to any other failure."""
        self.assertEqual((done.returncode, done.stdout), (1, ""), done)
        self.assertRegex(done.stderr, r"(?i)credentials|certificate|role|revoked|permission|only root")
