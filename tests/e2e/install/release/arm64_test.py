# SPDX-License-Identifier: Apache-2.0
"""The arm64 tarball under qemu-user: which instructions it runs, and which page sizes it accepts."""

import re
import unittest
from pathlib import Path

from cluster_case import full_only
from release_case import KEY, OTHER, QEMU, SECRET, ReleaseCase

DISKS = ["disk1", "disk2", "disk3"]


@full_only
@unittest.skipUnless(OTHER == "aarch64", "needs an x86-64 machine, on which arm64 is emulated")
class Arm64Test(ReleaseCase):

    def round_trip(self, programs):
        self.start(programs / "ballastd", *DISKS, "--erasure=2+1")
        self.store_files(self.s3(KEY, SECRET))
        self.assertIn('"parity_fragments":1', self.call(programs / "ballast", "explain", "files/large", "--json"))

    def test_checksums_and_parity_use_vector_instructions(self):
        # The log has each instruction that is translated, which happens when it is first reached.
        self.round_trip(self.runnable("aarch64", "-d", "in_asm", "-D", self.scratch / "code"))
        maps = Path(f"/proc/{self.process.pid}/maps").read_text()
        begin, end = (int(address, 16) for address in re.search(r"^(\w+)-(\w+) .*/libisal", maps, re.M).groups())
        self.stop()
        with open(self.scratch / "code", encoding="utf-8") as log:
            lines = (line.split() for line in log if line.startswith("0x"))
            used = {words[2] for words in lines if begin <= int(words[0].rstrip(":"), 16) < end}
        self.assertIn("crc32cx", used, "CRC32C of blocks")
        self.assertIn("tbl", used, "multiplication in GF(256) with NEON")

    def start_with_pages(self, page_bytes):
        """The allocator checks the page size at the start. Serving is left out: with this option, qemu fails system
        calls on valid memory, even those of the dynamic loader."""
        if int(re.search(r"version (\d+)", self.call(QEMU, "--version")).group(1)) >= 9:
            self.skipTest("this qemu has no option for the page size")
        programs = self.runnable("aarch64", "-p", page_bytes)
        printed = self.call(programs / "ballastd", "--version", LD_SHOW_AUXV="1")
        self.assertRegex(printed, rf"AT_PAGESZ: +{page_bytes}")
        self.assertRegex(printed, r"(?m)^ballast \d")
        self.assertNotIn("<jemalloc>", printed)

    def test_starts_with_16_kib_pages(self):
        self.start_with_pages(16384)

    def test_starts_with_64_kib_pages(self):
        self.start_with_pages(65536)

    def test_the_allocator_and_all_files_are_built_for_64_kib_pages(self):
        """jemalloc accepts pages up to the size it was built for."""
        programs = self.runnable("aarch64")
        for name in ("ballastd", "master"):
            self.assertIn("Page size: 65536", self.call(programs / name, "--version", MALLOC_CONF="stats_print:true"))
        prefix = programs.parent
        files = [*prefix.glob("launchers/*"), *prefix.glob("lib/ballast/programs/*"), *prefix.glob("lib/ballast/*.so*")]
        alignments = re.findall(r"^ +LOAD .* (\w+)$", self.call("readelf", "--program-headers", "--wide", *files), re.M)
        self.assertGreater(len(alignments), len(files))
        self.assertEqual(set(alignments), {"0x10000"})


if __name__ == "__main__":
    unittest.main(verbosity=2)
