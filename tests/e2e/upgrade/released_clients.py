# SPDX-License-Identifier: Apache-2.0
"""The clients and examples of release 1.1 against today's servers.

Sources come from the git history, and programs from BALLAST_PREVIOUS_BIN. Part of ./dev test --full.
"""

import json
import re
import shutil
import subprocess
import sys
import unittest
from unittest import mock

from cluster_case import BINARIES, CALL_SECONDS, TOP, ClusterCase, poll_until
from coded_reads import BUCKET, CodedReads
from raw_client import RawClient
from releases import PREVIOUS, PREVIOUS_COMMIT

SIZES = (0, 100, 5000, 200_000, (17 << 20) + 5)  # inline, packed, and more than one chunk of some clients


class ReleasedCase(ClusterCase):
    SERVERS = 3
    TIMEOUT_SECONDS = 900

    def call(self, *command, data=b"", directory=None):
        """Must succeed; returns standard output."""
        environment = {**self.cluster.environment(), "BALLAST_PYTHON_STUBS": str(self.scratch / "stubs"),
                       "NODE_PATH": str(TOP / "node_modules")}
        done = subprocess.run(list(map(str, command)), input=data, cwd=directory or self.scratch, env=environment,
                              capture_output=True, timeout=CALL_SECONDS, check=False)
        self.assertEqual(done.returncode, 0, (done.args, done.stdout[-4000:], done.stderr[-4000:]))
        return done.stdout

    def sources(self):
        """The examples of the release, with the packages and protos that they load."""
        tree = self.scratch / "previous"
        if not tree.exists():
            archive = self.call("git", "archive", PREVIOUS_COMMIT, "client", "examples", "protos", directory=TOP)
            tree.mkdir()
            self.call("tar", "-x", data=archive, directory=tree)
        return tree

    def python(self, script):
        return sys.executable, "-B", self.sources() / "examples/python" / script


class ClientsTest(ReleasedCase):

    def check_exchange(self, prefix, command, to_standard_output=("-",)):
        """The client and today's `ballast` read what the other wrote."""
        for size in SIZES:
            data = self.random_bytes(size, size)
            self.call(*command, "put", "-", f"{prefix}/old/{size}", data=data)
            self.assert_same(self.get(f"{prefix}/old/{size}"), data, f"written by {prefix}")
            self.put(f"{prefix}/new/{size}", data)
            self.assert_same(self.call(*command, "get", f"{prefix}/new/{size}", *to_standard_output), data,
                             f"read by {prefix}")
        self.call(*command, "rm", f"{prefix}/new/0")
        kept = sorted(f"{prefix}/new/{size}" for size in SIZES[1:])
        self.assertEqual(self.call(*command, "ls", f"{prefix}/new/").decode().splitlines(), kept)
        self.assertEqual(self.cluster.ballast("ls", f"{prefix}/new/").stdout.splitlines(), kept)

    def test_the_python_example_exchanges_objects(self):
        self.check_exchange("python", self.python("ballast.py"))
        self.call(*self.python("ballast.py"), "stat", "python/new/5000")
        self.call(*self.python("ballast.py"), "status")

    def test_the_reflection_example_calls_a_server(self):
        reply = self.call(*self.python("reflect.py"), self.cluster.shardctl, "ballast.v1.ShardControl/GetCluster")
        self.assertEqual(json.loads(reply)["cluster_id"], self.cluster.state["cluster_id"])

    def test_the_node_example_exchanges_objects(self):
        script = self.sources() / "examples/node/ballast.js"
        self.check_exchange("node", ("node", script), to_standard_output=())

    def test_the_command_exchanges_objects_and_inspects_the_cluster(self):
        ballast = PREVIOUS / "ballast"
        self.check_exchange("command", (ballast,))
        self.assertEqual(json.loads(self.call(ballast, "--json", "status"))["cluster_id"],
                         self.cluster.state["cluster_id"])
        disks = json.loads(self.call(ballast, "--json", "disk", "list"))
        self.assertCountEqual([server["address"] for server in disks],
                              map(self.cluster.address, self.cluster.names("chunkserver")))
        self.call(ballast, "fsck")

    def test_the_json_gateway_exchanges_values(self):
        self.put("gateway/new", b"plain text")
        bodies = [{"type": "init", "node_id": "n1", "node_ids": ["n1"]},
                  {"type": "write", "key": "gateway/old", "value": {"a": 1}},
                  {"type": "read", "key": "gateway/new"}, {"type": "read", "key": "gateway/absent"}]
        lines = "".join(json.dumps({"src": "c1", "dest": "n1", "body": {**body, "msg_id": number}}) + "\n"
                        for number, body in enumerate(bodies, 1))
        output = self.call(PREVIOUS / "gateway", "--cluster", self.cluster.shardctl, data=lines.encode())
        replies = [json.loads(line)["body"] for line in output.splitlines()]
        self.assertEqual([reply["type"] for reply in replies], ["init_ok", "write_ok", "read_ok", "error"], replies)
        self.assertEqual((replies[2]["value"], replies[3]["code"]), ("plain text", 20))
        self.assertEqual(self.get("gateway/old"), b'{"a":1}')


class CodedDataTest(CodedReads, ReleasedCase):

    def python_get(self, key):
        return self.call(*self.python("ballast.py"), "get", key, "-")

    def command_get(self, key):
        return self.call(PREVIOUS / "ballast", "get", key, "-")

    def command_copy(self, key):
        self.call(PREVIOUS / "ballast", "cp", key, f"{BUCKET}/copy")
        return self.take_copy()

    def s3_ranges(self, key):
        return b"".join(self.s3.send("GET", f"/{key}", headers={"Range": f"bytes={part}"}).body
                        for part in ("0-70000", "70001-70001", "70002-"))

    def s3_copy(self, key):
        response = self.s3.send("PUT", f"/{BUCKET}/copy", headers={"x-amz-copy-source": key})
        self.assertEqual((response.status, response.code), (200, None), response.body)
        return self.take_copy()

    def take_copy(self):
        data = self.get(f"{BUCKET}/copy")
        self.cluster.ballast("rm", f"{BUCKET}/copy")
        return data

    def start_readers(self):
        with mock.patch.object(self.cluster, "binaries", PREVIOUS):
            self.s3 = RawClient(**self.cluster.start_s3())
        self.assertEqual(self.s3.send("PUT", f"/{BUCKET}").status, 200)
        return [self.command_get, self.s3_ranges, self.python_get, self.command_copy, self.s3_copy]

    def test_compressed_chunks_and_members_are_read_and_copied_while_servers_fail(self):
        readers = self.start_readers()
        self.store_coded_objects()
        self.check_reads(readers, "healthy")
        for reader in readers:
            self.forget_reports()
            self.check_damage(reader)
        self.forget_reports()
        self.check_freeze(readers)
        self.forget_reports()
        self.check_kills(readers)
        poll_until(lambda: [server["liveness"] for server in self.query("disk", "list")].count("dead") == 2, 10,
                   "the master has given up both servers")
        self.check_reads(readers, "lost")

    def forget_reports(self):
        """Otherwise the master would lead the next reader past the server that has failed before."""
        self.cluster.restart_process("master1")
        self.cluster.wait_ready()


class CppExamplesTest(ReleasedCase):
    """Compiled against an installation of today's headers and library."""

    def build(self, project):
        prefix = self.scratch / "installed"
        self.call("cmake", "--install", BINARIES.parent, "--component", "development", "--prefix", prefix)
        self.call("cmake", "-G", "Ninja", "-S", project, "-B", project / "build", f"-DCMAKE_PREFIX_PATH={prefix}")
        self.call("cmake", "--build", project / "build")
        return project / "build/round_trip"

    def test_the_project_stores_and_reads_a_file(self):
        program = self.build(self.sources() / "examples/cpp")
        data = self.random_bytes(SIZES[-1], 1)
        (self.scratch / "file").write_bytes(data)
        self.call(program, self.cluster.shardctl, "file", "project", "copy")
        self.assert_same((self.scratch / "copy").read_bytes(), data)
        self.assert_same(self.get("project"), data)

    def test_the_example_in_the_readme_stores_a_file(self):
        [example] = re.findall(r"```cpp\n(.*?)```", (self.sources() / "client/README.md").read_text(), re.S)
        # The only change: the default port may belong to another store.
        before, after = example.split('"127.0.0.1:7400"')
        project = self.scratch / "readme"
        project.mkdir()
        shutil.copy(self.sources() / "examples/cpp/CMakeLists.txt", project)
        (project / "main.cc").write_text(
            f'#include "client/client.h"\nint main(int, char** argv) {{\n{before}argv[1]{after}return !put.ok();\n}}\n')
        data = self.random_bytes(SIZES[-1], 2)
        (self.scratch / "film.mkv").write_bytes(data)
        self.call(self.build(project), self.cluster.shardctl)
        self.assert_same(self.get("films/film.mkv"), data)


if __name__ == "__main__":
    unittest.main()
