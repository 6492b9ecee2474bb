# SPDX-License-Identifier: Apache-2.0
"""Both compose files in a real engine. Not in ctest: ./dev test --full runs it; says so and skips where
no engine can be had."""

import json
import os
import secrets
import signal
import subprocess
import time
import unittest
from types import SimpleNamespace

from cluster_case import BINARIES, TOP, ClusterError, poll_until
from container_engine import Engine, NoEngine
from machines import has_designed_voters
from s3_load import BUCKET, s3_client

MIB = 1 << 20
IMAGE = f"ballast-test:{os.getpid()}"
FREE_PORT = "127.0.0.1:"
HEALTHY_SECONDS = 120  # for a busy machine; the measured time is printed


def setUpModule():
    """One engine and one image for all classes."""
    if subprocess.run(["bash", "-euc", '. scripts/lib.sh; . scripts/image.sh; runs_in_image "$1"', "bash",
                       BINARIES], cwd=TOP, check=False).returncode != 0:
        raise unittest.SkipTest("the programs were not built with the libraries of Debian 12")
    try:
        engine = ComposeCase.engine = unittest.enterModuleContext(Engine())
    except NoEngine as reason:
        raise unittest.SkipTest(f"no container engine: {reason}")
    engine.environment["BALLAST_IMAGE"] = IMAGE
    build = subprocess.run(
        ["bash", "-euc", '. scripts/lib.sh; . scripts/image.sh; prebuilt_image "$@"', "bash",
         BINARIES, "--network", "host", "--build-arg", f"BASE={engine.base}"],
        cwd=TOP, env=engine.environment, capture_output=True, text=True, check=False)
    if build.returncode != 0:
        raise AssertionError(build.stdout[-3000:] + build.stderr[-3000:])
    unittest.addModuleCleanup(engine.docker, "rmi", "--force", IMAGE, check=False)


class ComposeCase(unittest.TestCase):
    """A project of FILE, with the variables of ENVIRONMENT. SERVICES are those that have a health check."""

    @classmethod
    def setUpClass(cls):
        cls.project = f"ballast{cls.__name__.lower()}{os.getpid()}"
        cls.addClassCleanup(cls.compose, "down", "--volumes", "--remove-orphans", check=False)
        begin = time.monotonic()
        cls.compose("up", "--detach", "--no-build")
        cls.wait_healthy()
        print(f"{len(cls.SERVICES)} containers healthy after {time.monotonic() - begin:.1f} s", flush=True)

    @classmethod
    def compose(cls, *arguments, check=True, **options):
        done = subprocess.run([*cls.engine.compose, "--file", cls.FILE, "--project-name", cls.project,
                               *map(str, arguments)], cwd=TOP, env={**cls.engine.environment, **cls.ENVIRONMENT},
                              capture_output=True, check=False, timeout=300, **options)
        if check and done.returncode != 0:
            raise AssertionError(f"compose {arguments}: {done.stderr.decode()[-3000:]}")
        return done

    @classmethod
    def containers(cls, *filters):
        """Ids of the project's containers, stopped ones included."""
        arguments = [f"--filter={f}" for f in (f"label=com.docker.compose.project={cls.project}",
                                               *filters)]
        return cls.engine.docker("ps", "--all", "--quiet", *arguments).stdout.split()

    @classmethod
    def container(cls, service):
        return cls.containers(f"label=com.docker.compose.service={service}")[0]

    @classmethod
    def inspect(cls, service, template):
        return cls.engine.docker("inspect", "--format", template,
                                 cls.container(service)).stdout.strip()

    @classmethod
    def wait_healthy(cls):
        cls.wait_for(lambda: len(cls.containers("health=healthy")) == len(cls.SERVICES), "containers are not healthy")

    @classmethod
    def wait_for(cls, condition, what):
        try:
            poll_until(condition, HEALTHY_SECONDS, what)
        except ClusterError:
            print(cls.compose("logs", "--no-color", "--tail", 40, check=False).stdout.decode(errors="replace"))
            raise


class SeparateProgramsTest(ComposeCase):
    FILE = "docker-compose.yml"
    SERVICES = ["chunkserver1", "chunkserver2", "chunkserver3", "chunkserver4", "master1", "shardctl"]
    ENVIRONMENT = {"BALLAST_S3_PORT": FREE_PORT}

    def client(self, *arguments, **options):
        return self.compose("run", "--rm", "-T", "client", *arguments, **options)

    def setUp(self):
        self.compose("up", "--detach", "--no-build")
        self.wait_healthy()
        poll_until(lambda: self.alive() == 4, HEALTHY_SECONDS, "chunk servers are not alive")

    def alive(self):
        done = self.engine.docker("exec", self.container("shardctl"), "ballast", "--cluster",
                                  "127.0.0.1:7400", "--json", "disk", "list", check=False)
        servers = json.loads(done.stdout) if done.returncode == 0 else []
        return sum(server["liveness"] == "alive" for server in servers)

    def put(self, key, data):
        self.client("ballast", "put", "-", key, input=data)

    def assert_stored(self, key, data):
        got = self.client("ballast", "get", key, "-").stdout
        self.assertEqual(len(got), len(data), key)
        self.assertTrue(got == data, f"{key}: the bytes differ")

    # --- what a cluster does -------------------------------------------------------------------

    def test_the_servers_lie_in_three_zones_under_their_names(self):
        servers = json.loads(self.client("ballast", "--json", "disk", "list").stdout)
        self.assertEqual(sorted(server["address"] for server in servers),
                         [f"chunkserver{n}:7600" for n in range(1, 5)])
        self.assertEqual(len({server["zone"] for server in servers}), 3)

    def test_files_of_this_folder_can_be_put(self):
        self.client("ballast", "put", "README.md", "readme")
        self.assert_stored("readme", (TOP / "README.md").read_bytes())

    def test_a_killed_chunk_server_costs_nothing(self):
        data = os.urandom(MIB) * 20
        self.put("large", data)
        self.put("small", b"small")
        self.engine.docker("kill", self.container("chunkserver2"))
        self.assert_stored("large", data)
        self.assert_stored("small", b"small")
        self.put("meanwhile", data)
        self.assert_stored("meanwhile", data)

    def test_a_container_outside_joins_the_network(self):
        self.put("shared", b"with others")
        run = ("run", "--rm", "--network", f"{self.project}_default")
        get = (IMAGE, "ballast", "--cluster", "shardctl:7400", "get", "shared", "-")
        volume = f"--volume={self.project}_client-credentials:/credentials/client:ro"
        self.assertEqual(self.engine.docker(*run, volume, *get).stdout, "with others")
        self.assertIn("certificate", self.engine.docker(*run, *get, check=False).stderr)

    def test_crashed_servers_are_started_again_by_the_engine(self):
        self.put("before", b"the crash")
        for service in ("master1", "chunkserver1", "shardctl"):
            before = self.inspect(service, "{{.State.StartedAt}}")
            os.kill(int(self.inspect(service, "{{.State.Pid}}")), signal.SIGKILL)
            poll_until(lambda: self.inspect(service, "{{.State.StartedAt}}") != before,
                       HEALTHY_SECONDS, f"{service} is not started again")
        self.wait_healthy()
        self.assert_stored("before", b"the crash")

    def test_the_data_survive_the_containers(self):
        data = os.urandom(MIB)
        self.put("kept", data)
        self.compose("down")
        self.compose("up", "--detach", "--no-build")
        self.wait_healthy()
        self.assert_stored("kept", data)

    def test_servers_stop_in_order_when_asked(self):
        self.compose("stop")
        for service in self.SERVICES:
            self.assertEqual(self.inspect(service, "{{.State.ExitCode}}"), "0",
                             f"{service} had to be killed")

    def test_a_master_whose_volume_is_gone_is_not_replaced_by_an_empty_one(self):
        script = ("folder=$(mktemp -d); BALLAST_DATA=$folder timeout 60 ballast-entrypoint master; "
                  "code=$?; ls \"$folder\"; exit $code")
        done = self.compose(
            "run", "--rm", "-T", "--no-deps", "-e", "BALLAST_MASTER_SHARDCTL=shardctl:7400", "-e",
            "BALLAST_MASTER_VOTERS=1=master1:7500", "client", "sh", "-c", script, check=False)
        self.assertEqual(done.returncode, 1, done.stderr.decode())
        self.assertIn(b"bring its volume back", done.stderr)
        self.assertEqual(done.stdout, b"", "nothing was formatted")

    @staticmethod
    def programs():
        return subprocess.run(["bash", "-euc", ". scripts/lib.sh; programs"], cwd=TOP, text=True,
                              capture_output=True, check=True).stdout.split()

    def test_the_gateway_speaks_through_the_client_service(self):
        bodies = [{"type": "init", "node_id": "n1", "node_ids": ["n1"]},
                  {"type": "write", "key": "kept", "value": [1, "two"]},
                  {"type": "read", "key": "kept"}, {"type": "read", "key": "never"}]
        lines = "".join(json.dumps({"src": "c1", "dest": "n1", "body": {**body, "msg_id": number}}) +
                        "\n" for number, body in enumerate(bodies, 1))
        done = self.client("gateway", "--cluster", "shardctl:7400", input=lines.encode())
        replies = [json.loads(line) for line in done.stdout.splitlines()]
        self.assertEqual([reply["body"]["type"] for reply in replies],
                         ["init_ok", "write_ok", "read_ok", "error"], done.stderr.decode())
        self.assertEqual([reply["body"]["in_reply_to"] for reply in replies], [1, 2, 3, 4])
        self.assertEqual({(reply["src"], reply["dest"]) for reply in replies}, {("n1", "c1")})
        self.assertEqual(replies[2]["body"]["value"], [1, "two"])
        self.assertEqual(replies[3]["body"]["code"], 20)
        # It is the cluster's, not the gateway's own: another gateway knows it.
        again = self.client("gateway", "--cluster", "shardctl:7400", input="".join(
            line for line in lines.splitlines(keepends=True) if "write" not in line).encode())
        self.assertEqual(json.loads(again.stdout.splitlines()[1])["body"]["value"], [1, "two"])

    # --- the image -----------------------------------------------------------------------------

    def test_nothing_runs_as_root(self):
        for service in self.SERVICES:
            process = self.engine.docker("top", self.container(service), "-o", "uid,pid")
            uids = {line.split()[0] for line in process.stdout.splitlines()[1:]}
            self.assertEqual(uids, {"10001"}, service)

    def test_the_image_is_only_what_runs(self):
        done = self.client("sh", "-c", "command -v gcc clang git python3 || echo none")
        self.assertEqual(done.stdout.strip(), b"none")

    def test_programs_can_be_asked_for_their_flags(self):
        for program in self.programs():
            done = self.client(program, "--help")
            self.assertIn(f"Usage: {program}".encode(), done.stdout)


class IdenticalNodesTest(ComposeCase):
    """As in docs/operations/cluster.md, but the secrets are in the environment instead of .env."""

    FILE = "docker-compose.cluster.yml"
    SERVICES = ["node1", "node2", "node3"]
    ENVIRONMENT = {"BALLAST_CLUSTER_SECRET": secrets.token_hex(20), "BALLAST_S3_SECRET": secrets.token_hex(20),
                   "BALLAST_S3_KEY": "",  # the default, whatever .env says
                   "BALLAST_S3_PORT": FREE_PORT, "BALLAST_S3_PORT_2": FREE_PORT, "BALLAST_S3_PORT_3": FREE_PORT}
    stored = {}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.wait_whole()
        cls.s3("node1").create_bucket(Bucket=BUCKET)

    @classmethod
    def ballast(cls, node, *arguments):
        return cls.compose("exec", "-T", node, "ballast", *arguments, check=False, stdin=subprocess.DEVNULL)

    @classmethod
    def s3(cls, node):
        """A client without retries. The published port changes with each start."""
        address = cls.engine.docker("port", cls.container(node), "9000/tcp").stdout.split()[0]
        return s3_client(SimpleNamespace(url=f"http://{address}"), "admin", cls.ENVIRONMENT["BALLAST_S3_SECRET"])

    @classmethod
    def wait_whole(cls):
        def all_vote():
            done = cls.ballast("node1", "--json", "machine", "list")
            nodes = {node["name"]: node for node in json.loads(done.stdout)["nodes"]} if done.returncode == 0 else {}
            return sorted(nodes) == cls.SERVICES and has_designed_voters(nodes)
        cls.wait_for(all_vote, "not all nodes are voters")
        cls.wait_for(lambda: cls.ballast("node1", "status", "--check").returncode == 0, "status --check fails")

    def setUp(self):
        self.bring_up()

    def bring_up(self):
        self.compose("up", "--detach", "--no-build")
        self.wait_healthy()
        self.wait_whole()

    def write(self, node, prefix):
        """An inline object, a replicated one and an erasure-coded one."""
        s3 = self.s3(node)
        for size in (100, 200_000, 3 * MIB):
            key, data = f"{prefix}/{node}/{size}", os.urandom(size)
            s3.put_object(Bucket=BUCKET, Key=key, Body=data)
            self.stored[key] = data

    def assert_all_stored(self, node):
        s3 = self.s3(node)
        for key, data in self.stored.items():
            self.assertTrue(s3.get_object(Bucket=BUCKET, Key=key)["Body"].read() == data, f"{key} differs at {node}")

    def test_every_node_serves_what_any_node_stored(self):
        for node in self.SERVICES:
            self.write(node, "shared")
        for node in self.SERVICES:
            self.assert_all_stored(node)
            done = self.ballast(node, "status")
            self.assertEqual(done.returncode, 0, done)

    def test_any_node_may_be_killed_and_returns(self):
        for victim in self.SERVICES:
            writer, reader = (node for node in self.SERVICES if node != victim)
            self.write(victim, "before")
            self.compose("kill", victim)
            self.write(writer, f"without-{victim}")
            self.assert_all_stored(reader)
            self.wait_for(lambda: self.ballast(reader, "status", "--check").returncode == 1,
                          f"status --check does not miss {victim}")
            self.bring_up()
            self.assert_all_stored(victim)

    def test_the_data_survive_the_containers(self):
        self.write("node2", "kept")
        self.compose("down")
        self.bring_up()
        self.assert_all_stored("node3")


if __name__ == "__main__":
    unittest.main(verbosity=2)
