# SPDX-License-Identifier: Apache-2.0
"""The presets and the set-up of ./dev, on a project without sources."""

import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

from local_cluster import TOP

PROJECT = """cmake_minimum_required(VERSION 4.4)
project(ballast LANGUAGES CXX)
set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)
include(cmake/standard_library.cmake)
"""


class ToolchainTest(unittest.TestCase):

    def setUp(self):
        self.top = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="ballast-toolchain-")))
        (self.top / "CMakeLists.txt").write_text(PROJECT)
        (self.top / "build").mkdir()
        (self.top / "build/deps").symlink_to(TOP / "build/deps")
        shutil.copy(TOP / "CMakePresets.json", self.top)
        for name in ("cmake", "scripts"):
            shutil.copytree(TOP / name, self.top / name)

    def shell(self, script):
        done = subprocess.run(["bash", "-ec", f". scripts/lib.sh; {script}"], cwd=self.top, text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.assertEqual(done.returncode, 0, done.stdout)
        return done.stdout

    def test_a_preset_finds_the_library_without_dev(self):
        self.shell("cmake --preset release -B scratch")

    def test_the_copy_of_the_library_is_renewed_although_it_is_newer(self):
        self.shell("configure release")
        copy = self.top / "build/release/lib/ballast/libstdc++.so.6"
        if not copy.exists():
            self.skipTest("the library is the distribution's")
        copy.write_text("of another compiler")
        self.shell("cmake build/release")
        self.assertEqual(copy.read_bytes()[:4], b"\x7fELF")

    def test_conda_installs_the_required_versions(self):
        installed = self.shell("""TOOLCHAIN=conda CONDA_ROOT=conda; mkdir -p conda/conda-meta
            conda_program() { :; }; conda_install() { echo "$@"; }
            install_current_tools; install_current_tools""")
        self.assertRegex(installed, r"\nconda sysroot\S+ cmake>=[\d.]+ gxx=\d+ nodejs=\d+\n$")
        self.assertEqual(installed.count("installing"), 1)

    def test_an_old_node_is_replaced_before_npm_runs(self):
        (self.top / "console").mkdir()
        (self.top / "console/package-lock.json").touch()
        calls = self.shell("""TOOLCHAIN=debian; node() { echo v18.0.0; }; npm() { echo npm; mkdir node_modules; }
            install_current() { echo "install $1"; }; install_node_modules""")
        self.assertRegex(calls, r"(?s)install Node\n.*\nnpm\n")


if __name__ == "__main__":
    unittest.main(verbosity=2)
