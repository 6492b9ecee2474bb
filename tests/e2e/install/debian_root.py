# SPDX-License-Identifier: Apache-2.0
"""A minimal Debian 12 or 13 in a directory, made by debootstrap from this machine's package mirror. Needs root."""

import shutil
import subprocess
import tempfile
from pathlib import Path

from cluster_case import TOP

CODENAMES = {12: "bookworm", 13: "trixie"}
LOCAL_AUTHORITIES = "usr/local/share/ca-certificates"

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


def mirrors(codename):
    """The URI of each suite of a release: where this machine gets that suite of its own release."""
    lines = output("apt-get", "indextargets", "--format", "$(CODENAME) $(REPO_URI)", "Created-By: Packages",
                   "Origin: Debian", "Component: main").splitlines()
    found = {codename + suffix: uri for suite, uri in map(str.split, lines) for suffix in ("", "-updates", "-security")
             if suite.removesuffix(suffix) in CODENAMES.values()}
    if codename not in found:
        raise AssertionError("apt knows no mirror of Debian: run apt-get update")
    return found


def make_archive(codename, archive):
    archive.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(prefix="ballast-root-") as scratch:
        output("unshare", "--mount", "debootstrap", "--variant=minbase", "--include=ca-certificates", codename,
               f"{scratch}/root", mirrors(codename)[codename])
        output("tar", "-cf", f"{archive}.new", "--exclude=*.deb", "-C", f"{scratch}/root", ".")
    Path(f"{archive}.new").rename(archive)


class DebianRoot:
    """Shares the machine's network, and its compiler cache if `cache` names it."""

    def __init__(self, path, version, cache=""):
        self.path, self.cache = path, cache
        codename = CODENAMES[version]
        archive = TOP / f"build/deps/clean-root-{codename}.tar"
        if not archive.exists():
            make_archive(codename, archive)
        (path / "var/cache/ccache").mkdir(parents=True)
        output("tar", "--numeric-owner", "-xf", archive, "-C", path)
        for name in ("etc/hosts", "etc/resolv.conf"):
            shutil.copy(f"/{name}", path / name)
        (path / "etc/apt/sources.list").write_text(
            "".join(f"deb {uri} {suite} main\n" for suite, uri in mirrors(codename).items()))
        (path / "etc/apt/apt.conf.d/90host").write_text(
            output("apt-config", "dump", "Acquire::http", "Acquire::Check-Date", "Acquire::Check-Valid-Until"))
        (path / "etc/dpkg/dpkg.cfg.d/no-sync").write_text("force-unsafe-io\n")
        if any(Path("/", LOCAL_AUTHORITIES).glob("*")):  # a proxy may need them
            shutil.copytree(Path("/", LOCAL_AUTHORITIES), path / LOCAL_AUTHORITIES, dirs_exist_ok=True)
            self.run("update-ca-certificates")

    def command(self, script, **environment):
        """The command line that runs a shell script inside. Killing it kills everything that it started."""
        return ["unshare", "--mount", "--pid", "--kill-child", "sh", "-ec", ENTER, "sh", self.path, self.cache,
                *(f"{name}={value}" for name, value in environment.items()), "bash", "-ec", script]

    def run(self, script, **environment):
        return output(*self.command(script, **environment))
