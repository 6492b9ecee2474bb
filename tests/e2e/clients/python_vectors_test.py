# SPDX-License-Identifier: Apache-2.0
"""The Python example computes what docs/reference/clients.md says, by its test vectors. Run by Debian's Python."""

import collections
import os
import sys
import tempfile
import unittest
from pathlib import Path

TOP = Path(__file__).resolve().parents[3]
sys.path.insert(0, str(TOP / "examples/python"))
sys.dont_write_bytecode = True


class PythonVectorsTest(unittest.TestCase):
    def test_the_vectors_hold(self):
        with tempfile.TemporaryDirectory() as stubs:
            os.environ.setdefault("BALLAST_PYTHON_STUBS", stubs)
            import xxhash
            from crc32c import crc32c
        counts = collections.Counter()
        lines = (TOP / "docs/reference/client_vectors.tsv").read_text(encoding="utf-8").splitlines()
        for line in lines:
            kind, *fields = line.split("\t")
            counts[kind] += 1
            if kind == "shard":
                digest = xxhash.xxh64_intdigest(fields[0].replace("\\n", "\n").encode(), seed=0)
                self.assertEqual([f"{digest:016x}", str(digest % int(fields[2]))], fields[1::2], line)
            elif kind == "crc32c":
                unit, _, times = fields[0].partition("*")
                self.assertEqual(f"{crc32c(bytes.fromhex(unit) * int(times or 1)):08x}", fields[1], line)
        for kind in ("shard", "crc32c"):
            self.assertGreater(counts[kind], 5)


if __name__ == "__main__":
    unittest.main()
