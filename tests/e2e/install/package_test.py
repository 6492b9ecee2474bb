# SPDX-License-Identifier: Apache-2.0
"""cmake --install, the .deb and the tarball, without changing this machine. See also clean_root_test.py."""

import os
import re
import shutil
import unittest
from pathlib import Path

from cluster_case import BINARIES, TOP, full_only, without_sanitizers
from console_case import Page, console_url
from store_case import BALLASTD, FILES, StoreCase

CONDA_VARIABLES = ("CMAKE_PREFIX_PATH", "PKG_CONFIG_LIBDIR", "CXXFLAGS", "LDFLAGS")


@without_sanitizers
class PackageTest(StoreCase):
    TIMEOUT_SECONDS = 900

    def setUp(self):
        super().setUp()
        if "CMAKE_PREFIX_PATH" in os.environ:  # conda-forge's toolchain, which a consumer must use too
            self.environment.update({name: os.environ[name] for name in CONDA_VARIABLES if name in os.environ},
                                    CXX="g++")
        self.environment["PATH"] = f"{BINARIES}:{os.environ['PATH']}"  # with the current CMake and GCC

    def test_the_cmake_package_finds_what_it_links(self):
        self.call("cmake", "--install", BINARIES.parent, "--component", "development", "--prefix", "library")
        self.call("cmake", "-G", "Ninja", "-S", TOP / "examples/cpp", "-B", "configured",
                  f"-DCMAKE_PREFIX_PATH={self.scratch / 'library'}")

    @full_only
    def test_a_consumer_builds_against_a_moved_installation(self):
        self.call("cmake", "--install", BINARIES.parent, "--prefix", "first")
        prefix = (self.scratch / "first").rename(self.scratch / "moved here")
        for file in prefix.rglob("*.cmake"):
            self.assertNotIn(f"{TOP}/", file.read_text(), file)
        headers = prefix / "include/ballast"
        for header in headers.rglob("*.h"):
            for name in re.findall(r'#include "((?:client|common|protos)/.*)"', header.read_text()):
                self.assertTrue((headers / name).exists(), f"{header} includes {name}")
        self.call("cmake", "-G", "Ninja", "-S", TOP / "examples/cpp", "-B", "app", f"-DCMAKE_PREFIX_PATH={prefix}")
        self.call("cmake", "--build", "app")
        self.start(prefix / "bin/ballastd", "disk")
        (self.scratch / "file").write_bytes(FILES["large"])
        self.call("app/round_trip", self.addresses["BALLAST_CLUSTER"], "file", "key", "copy")
        self.call("cmp", "file", "copy")
        self.assertEqual(self.call(prefix / "bin/ballast", "ls"), "key\n")

    def test_the_deb_stores_files_and_the_tarball_reads_them(self):
        deb, tarball = self.make_packages()
        self.assertEqual(self.call("dpkg-deb", "--field", deb, "Depends"), "adduser\n")
        self.call("dpkg-deb", "--raw-extract", deb, "root")
        root = self.scratch / "root"
        self.assertFalse((root / "var").exists(), "dpkg must not own the data")
        programs = self.call("bash", "-c", 'cd "$0"; . scripts/lib.sh; programs', TOP).split()
        self.assertCountEqual([path.name for path in root.glob("usr/bin/*")], programs)
        for program in programs:
            self.assertTrue((root / f"usr/share/man/man1/{program}.1.gz").exists())
            self.assertTrue((root / f"usr/share/bash-completion/completions/{program}").exists())
        self.assertCountEqual([path.name for path in root.glob("usr/share/ballast/monitoring/*")],
                              ["alerts.yml", "dashboard.json"])
        command = re.search(r"^ExecStart=(.*)", (root / "lib/systemd/system/ballast.service").read_text(), re.M)
        self.start(*(re.sub("^/", "root/", word) for word in command.group(1).split()), "disk")
        secret = self.exported["SECRET_ACCESS_KEY"]
        self.store_files(self.s3())
        self.stop()

        prefix = self.scratch / "any place: $LIB"
        prefix.mkdir()
        self.call("tar", "-xf", tarball, "-C", prefix, "--strip-components=1")
        (self.scratch / "link").symlink_to(prefix / "bin/ballastd")
        greeting = self.start("link", "disk", "--console-address=127.0.0.1:0", PATH=str(self.scratch))
        self.assert_files(self.s3(secret=secret))
        process = Path(f"/proc/{self.process.pid}")
        self.assertEqual((process / "comm").read_text(), "ballastd\n")
        libraries = re.findall(r"/.*\.so\b.*", (process / "maps").read_text())
        self.assertEqual({Path(library).parent for library in libraries}, {prefix / "lib/ballast"})
        page = Page(console_url(greeting))
        page.log_in(self.exported["ACCESS_KEY_ID"], secret)
        self.assertEqual(page.admin("StopRebalance").status, 200)
        for program in programs:
            self.assertIn(f"\nUsage: {program} ", self.call(prefix / "bin" / program, "--help"))
        shutil.copy(prefix / "bin/ballast", self.scratch / "alone")
        self.assertRegex(self.call("./alone", status=127), "^alone: cannot run .*/lib/ballast/")

        documents = prefix / "share/doc/ballast"
        sources = dict(re.findall(r"^([^#\s]+) (\S+=\S+)$", (documents / "SOURCES.txt").read_text(), re.M))
        self.assertEqual(sources["libc6"], "glibc=" + self.call("dpkg-query", "-Wf", "${source:Version}", "libc-bin"))
        for package in ("libgnutls30", "librocksdb", "libboost"):
            self.assertTrue(any(name.startswith(package) for name in sources), package)
        for name in (*sources, "common-licenses/LGPL-2.1"):
            self.assertTrue((documents / "licenses" / name).stat().st_size, name)

    def test_man_pages_render_and_name_every_flag(self):
        for command in (["ballastd"], ["ballast", "key", "create"], ["master", "run"]):
            page = BINARIES.parent / f"packaging/{command[0]}.1"
            self.assertEqual(self.call("groff", "-man", "-Tascii", "-ww", "-z", page), "")
            text = self.call("groff", "-man", "-Tascii", "-P-cbou", page)
            for wanted in [" ".join(command), *re.findall(r"--[a-z-]+", self.call(*command, "--help"))]:
                self.assertIn(wanted, text)

    def test_completion_offers_subcommands_and_flags(self):
        bash = '. "$0"; COMP_LINE=$1; COMP_POINT=${#1}; _ballast "${1%% *}"; printf "%s\\n" "${COMPREPLY[@]}"'
        # Outside its line editor, zsh has no compadd.
        zsh = ('compadd() { print -l -- ${@[$@[(i)--]+1,-1]} }; _files() {}; words=(${(z)1}); CURRENT=$#words; '
               'PREFIX=$words[-1]; f() { source $ZSH_ARGZERO }; f')
        self.start(BALLASTD, "disk")
        self.ballast("bucket", "create", "files")
        self.ballast("put", TOP / "LICENSE", "files/dir/key")
        for line, wanted in {"ballast ke": "key", "ballast --json key cr": "create", "ballast help sy": "sync",
                             "ballast key create --read": "--read-only", "ballast ls --js": "--json",
                             "ballast --config ke": "", "ballastd disk --sec": "--secret-key",
                             "ballast cp s3://files/d": "s3://files/dir/", "ballast rm fi": "files/"}.items():
            self.assertEqual(self.call("bash", "-c", bash, TOP / "packaging/completion.sh", line).strip(),
                             wanted.removeprefix("s3:"), line)
            self.assertEqual(self.call("zsh", "-fc", zsh, TOP / "packaging/completion.zsh", line).strip(), wanted, line)
            self.assertEqual(self.call("fish", "--no-config", "-c", "source $argv[1]; complete -C $argv[2]",
                                       TOP / "packaging/completion.fish", line).strip(), wanted, line)

    def test_help_and_version_are_subcommands(self):
        self.assertEqual(self.call("ballast", "help", "bucket", "create"),
                         self.call("ballast", "bucket", "create", "-h"))
        self.assertEqual(self.call("ballast", "version"), self.call("ballast", "--version"))
        self.assertNotIn("\nSubcommands:", self.call("ballast", "help"), "each has a task's heading")


if __name__ == "__main__":
    unittest.main(verbosity=2)
