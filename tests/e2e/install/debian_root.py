# SPDX-License-Identifier: Apache-2.0
"""A minimal Debian 12 in a directory, made by debootstrap from this machine's package mirror. Needs root."""

import shutil
import subprocess
import tempfile
from pathlib import Path

from cluster_case import TOP

ARCHIVE = TOP / "build/deps/clean-root.tar"

# The mounts exist only in the command's own namespace, so removing the directory cannot reach through them.
ENTER = """
root=$1 cache=$2
shift 2
mount -t proc proc "$root/proc"
[ -z "$cache" ] || mount --bind "$cache" "$root/var/cache/ccache"
exec chroot "$root" env -i HOME=/root PATH=/usr/sbin:/usr/bin CCACHE_DIR=/var/cache/ccache \
  DEBIAN_FRONTEND=noninteractive "$@"
"""


def output(*command):
    done = subprocess.run(command, text=True, capture_output=True, stdin=subprocess.DEVNULL, check=False)
    if done.returncode != 0:
        raise AssertionError(f"{command}: exit {done.returncode}\n{done.stdout[-3000:]}{done.stderr[-3000:]}")
    return done.stdout


def mirrors():
    """The URI of each Debian 12 suite in this machine's apt sources."""
    lines = output("apt-get", "indextargets", "--format", "$(CODENAME) $(REPO_URI)", "Created-By: Packages",
                   "Origin: Debian", "Component: main").splitlines()
    return {suite: uri for suite, uri in map(str.split, lines)
            if suite in ("bookworm", "bookworm-updates", "bookworm-security")}


def make_archive():
    if "bookworm" not in mirrors():
        raise AssertionError("apt knows no mirror of Debian 12: run apt-get update")
    with tempfile.TemporaryDirectory(prefix="ballast-root-") as scratch:
        output("unshare", "--mount", "debootstrap", "--variant=minbase", "--include=ca-certificates", "bookworm",
               f"{scratch}/root", mirrors()["bookworm"])
        output("tar", "-cf", f"{ARCHIVE}.new", "--exclude=*.deb", "-C", f"{scratch}/root", ".")
    Path(f"{ARCHIVE}.new").rename(ARCHIVE)


class DebianRoot:
    """Shares the machine's network, and its compiler cache if `cache` names it."""

    def __init__(self, path, cache=""):
        self.path, self.cache = path, cache
        if not ARCHIVE.exists():
            make_archive()
        (path / "var/cache/ccache").mkdir(parents=True)
        output("tar", "--numeric-owner", "-xf", ARCHIVE, "-C", path)
        for name in ("etc/hosts", "etc/resolv.conf"):
            shutil.copy(f"/{name}", path / name)
        (path / "etc/apt/sources.list").write_text(
            "".join(f"deb {uri} {suite} main\n" for suite, uri in mirrors().items()))
        (path / "etc/apt/apt.conf.d/90host").write_text(
            output("apt-config", "dump", "Acquire::http", "Acquire::Check-Date", "Acquire::Check-Valid-Until"))
        (path / "etc/dpkg/dpkg.cfg.d/no-sync").write_text("force-unsafe-io\n")

    def command(self, script, **environment):
        """The command line that runs a shell script inside. Killing it kills everything that it started."""
        return ["unshare", "--mount", "--pid", "--kill-child", "sh", "-ec", ENTER, "sh", self.path, self.cache,
                *(f"{name}={value}" for name, value in environment.items()), "bash", "-ec", script]

    def run(self, script, **environment):
        return output(*self.command(script, **environment))
