# SPDX-License-Identifier: Apache-2.0
"""examples/node on a real cluster, and by the test vectors of docs/reference/clients.md. Skipped where Node or the
packages of its package.json are missing (`npm install` in examples/node, or NODE_PATH)."""

import json
import os
import shutil
import subprocess
import unittest

from cluster_case import TOP, ClusterCase, full_only, scaled

EXAMPLE = TOP / "examples/node"
MIB = 1 << 20


def missing():
    if not shutil.which("node"):
        return "Node is not installed"
    found = subprocess.run(["node", "-e", "require('@grpc/grpc-js'); require('@grpc/proto-loader')"],
                           cwd=EXAMPLE, capture_output=True, check=False)
    return "" if found.returncode == 0 else "no npm packages: run npm install in examples/node"


@unittest.skipIf(missing(), missing())
class NodeExampleTest(ClusterCase):
    SERVERS = 3

    def node(self, *arguments, code=0, **options):
        done = subprocess.run([EXAMPLE / "ballast.js", *map(str, arguments)], capture_output=True,
                              env=self.cluster.environment(), timeout=120, check=False, **options)
        self.assertEqual(done.returncode, code, done.stderr.decode())
        return done.stderr.decode() if code else done.stdout

    def test_it_reads_what_the_other_client_wrote_and_the_other_way_round(self):
        for size in scaled((0, 4097, 16 * MIB + 5), (0, 1, 4096, 4097, 65537, 33 * MIB + 5)):
            data = self.random_bytes(size, size)
            self.node("put", "-", f"node/{size}", input=data)
            self.assert_same(self.get(f"node/{size}"), data, f"C++ of Node, {size}")
            self.put(f"cpp/{size}", data)
            self.assert_same(self.node("get", f"cpp/{size}"), data, f"Node of C++, {size}")
        for first, last in ((16 * MIB - 1, 16 * MIB), (size - 5, 99 * MIB), *scaled((), ((0, 0), (65535, 65536)))):
            self.assert_same(self.node("get", f"node/{size}", f"{first}-{last}"), data[first:last + 1])
        self.assertEqual(self.node("ls", "cpp/").decode(), self.cluster.ballast("ls", "cpp/").stdout)
        self.node("rm", "node/0")
        self.assertIn("OBJECT_NOT_FOUND", self.node("get", "node/0", code=1))

    @full_only
    def test_it_goes_on_without_a_chunk_server_and_over_a_restart(self):
        data = self.random_bytes(20 * MIB, 7)
        self.put("faults/k", data)
        self.cluster.kill_process("chunkserver1")
        self.assert_same(self.node("get", "faults/k"), data)
        self.node("put", "-", "faults/new", input=data)
        self.cluster.restart_process("master1", kill=True)
        self.assert_same(self.node("get", "faults/new"), data)

    def test_the_vectors_hold(self):
        script = """
          const fs = require('fs');
          const {crc32c, xxh64} = require('./checksums');
          const counts = {};
          for (const line of fs.readFileSync(process.argv[1], 'utf8').split('\\n')) {
            const [kind, ...f] = line.split('\\t');
            if (!line || kind.startsWith('#')) continue;
            let got, wanted;
            if (kind === 'shard') {
              const hash = xxh64(Buffer.from(f[0].replace('\\\\n', '\\n')));
              got = [hash.toString(16).padStart(16, '0'), hash % BigInt(f[2])].join();
              wanted = [f[1], f[3]].join();
            } else {
              const [hex, times = 1] = f[0].split('*');
              const unit = Buffer.from(hex, 'hex');
              got = crc32c(Buffer.concat(Array(Number(times)).fill(unit))).toString(16).padStart(8, '0');
              wanted = f[1];
            }
            if (got !== wanted) throw new Error(`${line}: ${got}`);
            counts[kind] = (counts[kind] ?? 0) + 1;
          }
          console.log(JSON.stringify(counts));
        """
        done = subprocess.run(["node", "-e", script, TOP / "docs/reference/client_vectors.tsv"],
                              cwd=EXAMPLE, env=dict(os.environ), capture_output=True, text=True,
                              check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertGreater(min(json.loads(done.stdout).values()), 5)


if __name__ == "__main__":
    unittest.main(verbosity=2)
