# SPDX-License-Identifier: Apache-2.0
"""The Node package, installed outside the checkout from a tarball and from a git URL. The programs that use it are
in client/node/test."""

import atexit
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import machines_case
from cluster_case import CALL_SECONDS, TOP, ClusterCase, full_only, scaled
from local_cluster import free_ports
from machines import network
from package_buckets import encrypted_bucket
from package_case import PackageCase

INSTALLED = "BALLAST_NODE_CONSUMERS"  # passes the directory into the namespaces, which cannot reach a registry
ORIGINS = ("tarball", "git")
MANIFEST = json.loads((TOP / "package.json").read_text())


def output(*command, cwd, env=None):
    done = subprocess.run(command, cwd=cwd, env=env, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          stdin=subprocess.DEVNULL, timeout=CALL_SECONDS, check=False)
    if done.returncode != 0:
        raise AssertionError(f"{' '.join(map(str, command))} exited with {done.returncode}:\n{done.stdout[-20000:]}")
    return done.stdout


def install(scratch):
    output("bash", "-ec", ". scripts/lib.sh; . scripts/node_package.sh; install_node_package_modules", cwd=TOP)
    # A repository of the work tree's top files and a few directories, so that uncommitted changes are tested too.
    git = ["git", f"--git-dir={scratch}/ballast.git", f"--work-tree={TOP}", "-c", "user.name=test", "-c",
           "user.email=test@example.com", "-c", "commit.gpgsign=false"]
    output("git", "init", "--bare", "ballast.git", cwd=scratch)
    # npm 9 also packs the README of each directory that it passes.
    output(*git, "add", ":(glob)*", "client/README.md", "client/node", "examples/node", "protos", cwd=TOP)
    output(*git, "commit", "--no-verify", "-m", "snapshot", cwd=TOP)
    output("npm", "pack", "--pack-destination", scratch, cwd=TOP)
    for origin, package in zip(ORIGINS, (next(scratch.glob("*.tgz")), f"git+file://{scratch}/ballast.git")):
        shutil.copytree(TOP / "client/node/test", scratch / origin)
        (scratch / origin / "package.json").write_text("{}")
        output("npm", "install", "--prefer-offline", "--no-audit", "--no-fund", package, cwd=scratch / origin)


def consumer(origin):
    return Path(os.environ[INSTALLED], origin)


def node(origin, program, **environment):
    output(shutil.which("node"), program, cwd=consumer(origin), env=environment)


def load_during(origin, fault, **environment):
    """Calls `fault` in the middle of load.mjs, and returns its report."""
    with subprocess.Popen([shutil.which("node"), "load.mjs"], cwd=consumer(origin), env=environment, text=True,
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        try:
            if process.stdout.readline() == "ready\n":
                fault()
            report = process.communicate(timeout=CALL_SECONDS)[0]
        finally:
            process.kill()
    if process.returncode != 0:
        raise AssertionError(f"load.mjs exited with {process.returncode}")
    return json.loads(report)


class InstalledTest(unittest.TestCase):

    def test_both_origins_install_the_same_files_and_nothing_else_of_the_tree(self):
        packages = [consumer(origin) / "node_modules/ballast-store" for origin in ORIGINS]
        packed, cloned = ({str(path.relative_to(top)) for path in top.rglob("*") if path.is_file()} for top in packages)
        self.assertEqual(packed, cloned)
        expected = r"client/node/(src|types)/.*|protos/\w+\.proto|(.*/)?README\.md|LICENSE|package\.json"
        self.assertEqual([name for name in packed if not re.fullmatch(expected, name)], [])

    def test_it_has_the_version_of_the_programs(self):
        self.assertIn(f"project(ballast VERSION {MANIFEST['version']} ", (TOP / "CMakeLists.txt").read_text())

    @full_only
    def test_a_typescript_program_compiles(self):
        output(TOP / "node_modules/.bin/tsc", "--strict", "--noEmit", "--module", "node16", "--target", "es2022",
               "consumer.mts", cwd=consumer("tarball"))

    def test_the_ring_passes_the_vectors(self):
        node("git", "ring.mjs", VECTORS=str(TOP / "docs/reference/hash_ring_vectors.tsv"))

    def test_behind_a_proxy(self):
        node("tarball", "proxies.mjs")

    @full_only
    def test_calls_are_repeated_only_where_that_is_safe(self):
        node("tarball", "faults.mjs")


class SecuredClusterTest(PackageCase):
    DISK_SIZE = "1G"

    def setUp(self):
        super().setUp()
        self.wait_for_voters(self.named("abc"))

    def survive(self, origin, machine, fault):
        report = load_during(origin, fault, **self.environment(machine))
        self.assertEqual(len(report["endpoints"]), 3)
        self.assertGreater(report["attempts"], 1)

    def test_1_objects(self):
        node("tarball", "objects.mjs", **self.environment(self.machines["b"]))

    def test_2_administration(self):
        node("git", "admin.mjs", **self.environment(self.machines["b"]))

    def test_2_buckets_and_access_keys(self):
        with encrypted_bucket(self, self.machines["b"]) as environment:
            node("tarball", "buckets.mjs", **self.environment(self.machines["b"]), **environment)

    @full_only
    def test_3_transfers_survive_the_kill_of_their_machine(self):
        for origin in scaled(("git",), ORIGINS):  # the next case uses the tarball
            self.wait_for_voters(self.named("abc"))
            leader = self.machines[self.machines["a"].leader()]
            self.survive(origin, leader, leader.kill)
            leader.start()

    @full_only
    def test_4_transfers_survive_a_machine_that_falls_silent(self):
        silent = self.machines["c"]
        self.survive("tarball", silent, lambda: silent.set_link(False))


@full_only
class MigrationTest(ClusterCase):
    SERVERS = 3

    def test_transfers_and_listings_survive_shard_migration(self):
        address = f"127.0.0.1:{free_ports(1)[0]}"
        self.cluster.start_s3()
        self.cluster.add_arguments("s3gateway", "--grpc-address", address)
        self.cluster.stop_process("s3gateway")
        s3 = self.cluster.start_s3()
        masters = self.cluster.add_group(2)

        def migrate():
            """Half of the shards, and then the others."""
            self.cluster.ballast("group", "join", "2", *masters, timeout=CALL_SECONDS)
            self.cluster.ballast("group", "leave", "1", timeout=CALL_SECONDS)

        load_during("git", migrate, BALLAST_CLUSTER=address, AWS_ENDPOINT_URL=s3["endpoint_url"],
                    AWS_ACCESS_KEY_ID=s3["access_key"], AWS_SECRET_ACCESS_KEY=s3["secret_key"])


if __name__ == "__main__":
    if not shutil.which("npm"):
        sys.exit("npm is not installed")
    installs = INSTALLED not in os.environ
    if installs:
        os.environ[INSTALLED] = tempfile.mkdtemp(prefix="ballast-node-", dir=os.environ.get("BALLAST_SCRATCH"))
    atexit.register(shutil.rmtree, os.environ[INSTALLED])
    if installs:
        install(Path(os.environ[INSTALLED]))
    if os.environ.get(machines_case.INSIDE):
        network()  # brings loopback up
    machines_case.main()
