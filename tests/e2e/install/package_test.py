# SPDX-License-Identifier: Apache-2.0
"""cmake --install, the .deb and the tarball, without changing this machine. See also clean_root_test.py."""

import re
import unittest

from cluster_case import BINARIES, TOP
from store_case import FILES, StoreCase


class PackageTest(StoreCase):
    TIMEOUT_SECONDS = 900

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
        self.assertIn("libgrpc++", self.call("dpkg-deb", "--field", deb, "Depends"))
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

        self.call("tar", "-xf", tarball, "--one-top-level=any place", "--strip-components=1")
        libraries = re.findall(r"(\S+) => (.*)", self.call("ldd", "any place/bin/ballastd"))
        self.assertEqual({name for name, path in libraries if "any place" not in path},
                         {"libc.so.6", "libm.so.6", "libpthread.so.0", "libresolv.so.2"})  # all parts of glibc
        (self.scratch / "link").symlink_to("any place/bin/ballastd")
        self.start("./link", "disk")
        self.assert_files(self.s3(secret=secret))

    def test_man_pages_render_and_name_every_flag(self):
        for command in (["ballastd"], ["ballast", "key", "create"], ["master", "run"]):
            page = BINARIES.parent / f"packaging/{command[0]}.1"
            self.assertEqual(self.call("groff", "-man", "-Tascii", "-ww", "-z", page), "")
            text = self.call("groff", "-man", "-Tascii", "-P-cbou", page)
            for wanted in [" ".join(command), *re.findall(r"--[a-z-]+", self.call(*command, "--help"))]:
                self.assertIn(wanted, text)

    def test_completion_offers_subcommands_and_flags(self):
        script = '. "$0"; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _ballast "$1"; echo "${COMPREPLY[*]}"'
        for line, wanted in {"ballast ke": "key", "ballast --json key cr": "create",
                             "ballast key create --read": "--read-only", "ballast ls --js": "--json",
                             "ballast --config ke": "", "ballastd disk --sec": "--secret-key"}.items():
            self.assertEqual(self.call("bash", "-c", script, TOP / "packaging/completion.sh", *line.split()),
                             wanted + "\n", line)


if __name__ == "__main__":
    unittest.main(verbosity=2)
