# SPDX-License-Identifier: Apache-2.0
"""However a program is started, no socket of it serves a caller without credentials: neither another machine nor
another user. The sockets come from the kernel, and the methods from the proto files."""

import collections
import functools
import json
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import grpc
import yaml
from google.protobuf import descriptor_pb2

import machines_case
import port_probe
from cluster_case import TOP, full_only
from machines import leave_open, publish, start_s3gateway, start_separate_programs
from machines_case import FOUNDER, NOBODY, MachinesCase, can_change_user
from object_caller import ObjectCaller
from s3_load import ACCESS_KEY, BUCKET, SECRET_KEY

SECRET = "confidential"  # the name of an object, and its content
LISTENING_TCP, LISTENING_UNIX = "0A", "00010000"


@functools.cache
def all_methods():
    with tempfile.NamedTemporaryFile() as out:
        protos = [path.relative_to(TOP) for path in TOP.glob("protos/**/*.proto")]
        subprocess.run(["protoc", "-I.", f"-o{out.name}", *protos], cwd=TOP, check=True)
        files = descriptor_pb2.FileDescriptorSet.FromString(Path(out.name).read_bytes()).file
    return [f"/{file.package}.{service.name}/{method.name}" for file in files for service in file.service
            for method in service.method] + ["/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo"]


def listening_sockets(machine):
    """Its TCP ports, with whether each is only on loopback, and its Unix sockets."""
    tables = Path(f"/proc/{next(iter(machine.processes.values())).pid}/net")

    def rows(*names):
        return [line.split() for name in names if (tables / name).exists()
                for line in (tables / name).read_text().splitlines()[1:]]
    ports = {int(row[1].split(":")[1], 16): row[1].split(":")[0].endswith("7F")
             for row in rows("tcp", "tcp6") if row[3] == LISTENING_TCP}
    return ports, [row[7].removeprefix("@") for row in rows("unix") if row[3] == LISTENING_UNIX]


@unittest.skipUnless(can_change_user(), "needs root")
class ClosedTest(MachinesCase):
    STEPS = False

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.stranger = cls.machine("stranger")

    def tearDown(self):
        for machine in self.machines.values():
            machine.kill()

    def probe(self, machine, cluster_id, authority):
        """What the machine serves to the two callers, and the numbers of its sockets by kind."""
        ports, unix = listening_sockets(machine)
        job = {"methods": all_methods(), "cluster_id": cluster_id, "object": f"/{BUCKET}/{SECRET}", "secret": SECRET}
        neighbor = {**job, "user": NOBODY, "unix": unix, "authority": "",
                    "tcp": [("127.0.0.1" if loopback else machine.host, port) for port, loopback in ports.items()]}
        stranger = {**job, "user": 0, "unix": [], "authority": authority.read_text() if authority else "",
                    "tcp": [(machine.host, port) for port, loopback in ports.items() if not loopback]}
        near, far = (json.loads(caller.output(sys.executable, "-B", port_probe.__file__, stdin=json.dumps(own)))
                     for caller, own in ((machine, neighbor), (self.stranger, stranger)))
        return near["served"] + far["served"], collections.Counter(near["kinds"])

    def assert_closed(self, machines, operator, kinds, authority=None, prefix=()):
        """`operator` runs `ballast` after `prefix`. `kinds` shows that all sockets were found."""
        def ballast(*arguments, **options):
            return operator.output(*prefix, "ballast", *arguments, **options)

        def state():
            return [ballast("--json", *command)
                    for command in (["ls", "--long"], ["key", "list"], ["credentials", "list"])]
        ballast("put", "-", f"{BUCKET}/{SECRET}", stdin=SECRET)
        before = state()
        cluster_id = json.loads(ballast("--json", "status"))["cluster_id"]
        results = [self.probe(machine, cluster_id, authority) for machine in machines]
        self.assertEqual([line for served, _ in results for line in served][:10], [])
        self.assertEqual(sum((found for _, found in results), collections.Counter()), kinds)
        self.assertEqual(state(), before)

    def test_ballastd(self):
        a = self.machine("default")
        a.start(env=FOUNDER)
        self.assert_closed([a], a, {"rpc": 3, "http": 2, "unix": 1})

    def test_ballastd_with_a_cluster_address_serves_only_keys_and_certificates(self):
        a = self.machine("addressed")
        a.start("--cluster-address", a.address, env=FOUNDER)
        authority = a.disks[0] / "security/ca.pem"
        self.assert_closed([a], a, {"rpc": 3, "http": 2, "unix": 1}, authority if authority.exists() else None)
        tls = grpc.ssl_channel_credentials(authority.read_bytes())
        for channel in (grpc.insecure_channel(a.address, port_probe.OPTIONS),
                        grpc.secure_channel(a.address, tls, port_probe.OPTIONS)):
            with channel:
                ObjectCaller(channel, (ACCESS_KEY, SECRET_KEY)).ok("Stat", key=f"{BUCKET}/{SECRET}")

    @full_only
    def test_ballastd_with_peers(self):
        a = self.machine("peer")
        a.start("--peers", a.address, "--cluster-secret", "the secret of the peers", env=FOUNDER)
        self.wait_for("it is a node", a.nodes)
        self.assert_closed([a], a, {"rpc": 3, "http": 2, "unix": 1})

    @full_only
    def test_ballastd_with_the_command_line_of_minio(self):
        a = self.machine("minio")
        a.start("server", "--console-address", ":9001",
                env={"MINIO_ROOT_USER": ACCESS_KEY, "MINIO_ROOT_PASSWORD": SECRET_KEY, "BALLASTD_BUCKETS": BUCKET})
        self.assert_closed([a], a, {"rpc": 3, "http": 2, "unix": 1})

    def test_a_store_of_an_earlier_release_is_secured_when_it_leaves_loopback(self):
        a = self.machine("moved")
        a.start(env=FOUNDER)
        a.stop()
        leave_open(a)
        a.start("--cluster-address", a.address)
        self.assert_refused(self.stranger.run("ballast", "--cluster", a.address, "ls"))
        self.assertTrue((a.disks[0] / "security/cert.pem").exists())

    def test_the_separate_programs_on_their_default_addresses(self):
        a = self.machine("loopback")
        a.environment["BALLAST_CLUSTER"] = "127.0.0.1:7400"
        cluster_id = a.output("shardctl", "format", "--folder", "shardctl").strip()
        for program in ("master", "chunkserver"):
            a.output(program, "format", "--folder", program, "--cluster-id", cluster_id)
        for program in ("shardctl", "master", "chunkserver"):
            a.spawn(program, program, "run", "--folder", program)
        a.output("ballast", "group", "join", "1", "127.0.0.1:7500")
        start_s3gateway(a, "--grpc-address", f"{a.host}:7700")
        self.wait_for("the chunk server is registered", lambda: a.query("disk", "list"))
        self.assert_closed([a], a, {"rpc": 4, "http": 2, "unix": 1})
        a.output("ballast", "credentials", "--out", "app")
        self.assertEqual(a.output("ballast", "--credentials", "app", "get", f"{BUCKET}/{SECRET}", "-"), SECRET)

    @full_only
    def test_the_separate_programs_on_several_machines(self):
        a, b, c, d = (self.machine(name) for name in "abcd")
        start_separate_programs([a, b, c])
        self.assert_closed([b], c, {"rpc": 3, "unix": 1}, a.disks[0] / "shardctl/security/ca.pem")
        d.output("chunkserver", "format", "--folder", "chunks", "--cluster-id", a.status()["cluster_id"])
        refused = d.run("chunkserver", "run", "--folder", "chunks", "--shardctl", a.address,
                        "--listen", f"{d.host}:7600")
        self.assertEqual(refused.returncode, 2)
        self.assertIn("ballast credentials --role node", refused.stderr)
        a.output("ballast", "--cluster", a.address, "credentials", "--out", self.scratch / "of_client")
        for flags in ((), ("--credentials", self.scratch / "of_client")):
            refused = d.run("s3gateway", "--cluster", a.address, *flags)
            self.assertEqual((refused.returncode, "--role node" in refused.stderr), (2, True), refused.stderr)

    def test_the_embedded_cluster_of_the_json_gateway(self):
        a = self.machine("embedded")
        write = {"src": "c1", "dest": "n1", "body": {"type": "write", "msg_id": 1, "key": SECRET, "value": SECRET}}
        a.processes["gateway"] = gateway = self.enterContext(subprocess.Popen(
            ["nsenter", f"--net=/run/netns/{a.host}", "gateway"], env=a.environment, text=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        (a.home / "gateway.log").touch()
        print(json.dumps(write), file=gateway.stdin, flush=True)
        self.assertIn("write_ok", gateway.stdout.readline())
        served, kinds = self.probe(a, "", None)
        self.assertEqual(served[:10], [])
        self.assertGreaterEqual(kinds["rpc"], 2)
        gateway.communicate()

    @full_only
    def test_the_compose_file_needs_no_setup(self):
        services = yaml.safe_load((TOP / "docker-compose.yml").read_text())["services"]
        entry, shared = TOP / "docker/entrypoint.sh", self.scratch / "credentials"
        shared.mkdir()
        *servers, client = containers = [
            self.machine(name) for name in ("shardctl", "master1", "chunkserver1", "s3gateway", "client")]
        publish({machine.name: machine.host for machine in containers})
        for machine in containers:
            machine.environment.update(services[machine.name]["environment"], BALLAST_DATA=str(machine.disks[0]),
                                       BALLAST_CREDENTIALS_VOLUME=str(shared), MINIO_KMS_SECRET_KEY="")
        for machine in servers:
            machine.spawn(machine.name, entry, *services[machine.name]["command"])
            if check := services[machine.name].get("healthcheck"):
                self.wait_for(f"{machine} is healthy", lambda: machine.run(*check["test"][1:]).returncode == 0)
        self.wait_for("S3 is served", lambda: "s3gateway.serving" in servers[-1].log("s3gateway"))
        self.assert_closed(servers, client, {"rpc": 3, "http": 6, "unix": 1}, prefix=[entry])

        self.assertEqual(client.output(sys.executable, "-B", TOP / "examples/python/ballast.py", "get",
                                       f"{BUCKET}/{SECRET}", "-", env={"BALLAST_CREDENTIALS": str(shared / "client")}),
                         SECRET)
        bodies = [{"type": "heartbeat", "server": "cs1", "chunks": [], "disk_usage_pct": 10},
                  {"type": "write", "key": "kept", "value": 1}]
        messages = "".join(json.dumps({"src": "c1", "dest": "n1", "body": {**body, "msg_id": number}}) + "\n"
                           for number, body in enumerate(bodies, 1))
        replies = client.output(entry, "gateway", "--cluster", "shardctl:7400", stdin=messages).splitlines()
        self.assertEqual([json.loads(line)["body"]["type"] for line in replies], ["heartbeat_ok", "write_ok"], replies)


if __name__ == "__main__":
    machines_case.main()
