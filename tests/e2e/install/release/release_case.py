# SPDX-License-Identifier: Apache-2.0
"""Runs the files of ./dev release: in a root of their own, or under qemu-user. See scripts/release_tests.sh."""

import os
import platform
import shlex
import shutil
import unittest

from cluster_case import TOP
from store_case import StoreCase

DIST = TOP / "build/dist"
DEPS = TOP / "build/deps"
NATIVE = platform.machine()
OTHER = "aarch64" if NATIVE == "x86_64" else "x86_64"
ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64"}
QEMU = shutil.which(f"qemu-{OTHER}-static", path=f"{DEPS}/qemu/usr/bin:{os.environ['PATH']}")
# A common server CPU. With SVE, which qemu's default has, qemu 7.2 reports false faults on 64 KiB pages.
QEMU_CPU = ["-cpu", "neoverse-n1"] if OTHER == "aarch64" else []
KEY, SECRET = "operator", "a-long-secret"

needs_root = unittest.skipUnless(os.geteuid() == 0, "needs root")

# The mounts exist only in the command's own namespace, and end with it.
ENTER = """
root=$1
shift
mkdir -p "$root/proc" "$root/dev"
mount -t proc proc "$root/proc"
for name in null urandom; do touch "$root/dev/$name"; mount --bind "/dev/$name" "$root/dev/$name"; done
exec "$@"
"""


def inside(root, *command, user=0, directory="/"):
    """The command line that runs a command in this root, with what the kernel provides."""
    return ["unshare", "--mount", "sh", "-ec", ENTER, "sh", root,
            "unshare", f"--root={root}", f"--wd={directory}", f"--setuid={user}", f"--setgid={user}", *command]


def _wrap(path, target, flags):
    path.unlink(missing_ok=True)
    path.write_text(f'#!/bin/sh\nexec {shlex.join([QEMU, *QEMU_CPU, *map(str, flags), str(target)])} "$@"\n')
    path.chmod(0o755)


class ReleaseCase(StoreCase):
    TIMEOUT_SECONDS = 1800

    def setUp(self):
        super().setUp()
        self.environment.update(PATH="/usr/bin:/usr/sbin", BALLASTD_ACCESS_KEY=KEY, BALLASTD_SECRET_KEY=SECRET)

    def unpack(self, processor, prefix):
        (tarball,) = DIST.glob(f"*-linux-{processor}.tar.gz")
        prefix.mkdir(parents=True)
        self.call("tar", "-xf", tarball, "-C", prefix, "--strip-components=1")
        return prefix

    def runnable(self, processor, *qemu_flags):
        """The bin directory of a tarball. For the other processor, scripts stand in for the kernel's binfmt_misc:
        they run the real launchers and the real loader under qemu."""
        prefix = self.unpack(processor, self.scratch / processor)
        if processor != NATIVE:
            launchers = (prefix / "bin").rename(prefix / "launchers")
            (prefix / "bin").mkdir()
            for link in list(prefix.glob("lib/ballast/loader/*")):
                _wrap(link, link.resolve(), qemu_flags if link.name == "ballastd" else [])
                _wrap(prefix / "bin" / link.name, launchers / link.name, [])
        return prefix / "bin"
