# SPDX-License-Identifier: Apache-2.0
"""The Python package (client/python), installed outside the checkout from a wheel and from a git URL.

This file installs it and runs the clusters. The cases of python_package/ run in the installations' interpreters.
"""

import functools
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest
import zipfile
from pathlib import Path

import machines_case
from cluster_case import CALL_SECONDS, TOP, ClusterCase, full_only, scaled
from hosts import INSIDE
from local_cluster import free_ports
from machines import network
from package_buckets import encrypted_bucket
from package_case import PackageCase

PACKAGE = TOP / "client/python"
PIP = ("-m", "pip", "--isolated", "--disable-pip-version-check", "--no-cache-dir")
OFFLINE = ("--no-index", "--no-build-isolation")


@functools.cache
def scratch():
    directory = Path(tempfile.mkdtemp(prefix="ballast-e2e-", dir=os.environ.get("BALLAST_SCRATCH")))
    unittest.addModuleCleanup(shutil.rmtree, directory)
    shutil.copytree(Path(__file__).with_name("python_package"), directory / "cases")
    (directory / "bin").mkdir()
    (directory / "bin/git").symlink_to(shutil.which("git"))
    return directory


def run(*command, **environment):
    """With git as the only program on the path, so there is no protoc and no compiler."""
    done = subprocess.run(command, cwd=scratch() / "cases", text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          env={"PATH": str(scratch() / "bin"), "HOME": str(scratch()), "TMPDIR": str(scratch()),
                               **environment}, timeout=CALL_SECONDS)
    if done.returncode != 0:
        raise AssertionError(f"{' '.join(map(str, command))} exited with {done.returncode}:\n{done.stdout[-20000:]}")
    return done.stdout


@functools.cache
def repository():
    """The package's files as they are now, committed or not."""
    directory = scratch() / "repository"
    shutil.copytree(PACKAGE, directory / "client/python", symlinks=True)
    shutil.copy(TOP / "LICENSE", directory)
    for words in (["init"], ["add", "."], ["commit", "--message=test"]):
        run("git", "-C", directory, "-c", "user.name=test", "-c", "user.email=test@invalid", *words)
    return directory


@functools.cache
def wheel():
    run(sys.executable, *PIP, "wheel", *OFFLINE, "--no-deps", "-w", scratch(), repository() / "client/python")
    return next(scratch().glob("ballast_store-*-py3-none-any.whl"))


@functools.cache
def installed(origin):
    """The interpreter of a new virtual environment, whose dependencies are those of the tests."""
    run(sys.executable, "-m", "venv", "--system-site-packages", "--without-pip", scratch() / origin)
    python = scratch() / origin / "bin/python"
    run(python, *PIP, "install", *OFFLINE,
        wheel() if origin == "wheel" else f"git+{repository().as_uri()}#subdirectory=client/python")
    return python


def run_cases(origin, name, **environment):
    run(installed(origin), "-m", "unittest", name, **environment)


class InstallationTest(unittest.TestCase):

    def test_the_generated_files_are_current(self):
        subprocess.run([sys.executable, "-B", PACKAGE / "generate.py", "--check"], check=True)

    def test_the_wheel_has_one_package_with_its_types_and_license(self):
        with zipfile.ZipFile(wheel()) as archive:
            names = archive.namelist()
        self.assertEqual({name.split("/")[0] for name in names if ".dist-info/" not in name}, {"ballast_store"})
        self.assertLessEqual({"py.typed", "messages.pyi", "LICENSE"}, {Path(name).name for name in names})

    def test_the_package_is_imported_from_its_installation(self):
        for origin in ("wheel", "git"):
            path = run(installed(origin), "-c", "import ballast_store; print(ballast_store.__file__)")
            self.assertTrue(Path(path).is_relative_to(scratch() / origin), path)

    def test_lost_responses_and_damaged_data(self):
        if os.environ.get(INSIDE):
            network()  # brings the loopback interface up
        run_cases("wheel", "faults")


class SecuredClusterTest(PackageCase):
    STEPS = False
    DISK_SIZE = "2G"

    def setUp(self):
        for machine in self.machines.values():
            if machine.processes["ballastd"].poll() is not None:
                machine.start()
        self.wait_for_voters(self.named("abc"))

    def run_at(self, machine, origin, name, **environment):
        run_cases(origin, name, **self.environment(machine), **environment)

    def fail_during_transfers(self, machine, origin, number):
        try:
            self.run_at(machine, origin, "failover.MachineFailureTest", VICTIM=str(machine.processes["ballastd"].pid),
                        SIGNAL=str(int(number)))
        finally:
            machine.kill()

    def test_1_objects(self):
        self.run_at(self.machines["b"], "wheel", "objects")

    def test_2_administration_and_routing(self):
        self.run_at(self.machines["b"], "git", "administration")

    def test_2_buckets_and_access_keys(self):
        with encrypted_bucket(self, self.machines["b"]) as environment:
            self.run_at(self.machines["b"], "wheel", "buckets", **environment)

    @full_only
    def test_3_from_a_wheel_the_leader_is_killed(self):
        self.fail_during_transfers(self.machines[self.machines["a"].leader()], "wheel", signal.SIGKILL)

    @full_only
    def test_4_from_git_a_machine_is_killed(self):
        self.fail_during_transfers(self.machines["b"], "git", signal.SIGKILL)

    @full_only
    def test_5_a_machine_goes_silent(self):
        self.fail_during_transfers(self.machines["c"], "git", signal.SIGSTOP)


@full_only
class MigrationTest(ClusterCase):
    SERVERS = 3
    SHARDS = scaled(4, 16)

    @classmethod
    def setUpClass(cls):
        if os.environ.get(INSIDE):
            network()
        super().setUpClass()

    def test_shards_migrate_under_load(self):
        listen, address = (f"127.0.0.1:{free_ports(1)[0]}" for _ in range(2))
        with open(self.scratch / "s3gateway.log", "wb") as log:
            gateway = subprocess.Popen([self.cluster.binaries / "s3gateway", "--cluster", self.cluster.shardctl,
                                        "--listen", listen, "--grpc-address", address],
                                       env=self.cluster.environment(), stdout=log, stderr=log)
        self.addCleanup(gateway.wait)
        self.addCleanup(gateway.kill)
        run_cases("git", "failover.MigrationTest", BALLAST_CLUSTER=address,
                  MASTERS=json.dumps(self.cluster.add_group(2)))


if __name__ == "__main__":
    machines_case.main()
