# SPDX-License-Identifier: Apache-2.0
"""Makes images from finished programs and loads them into the node, which has no registry."""

import contextlib
import hashlib
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from cluster_case import TOP
from single_node import SANDBOX_IMAGE

sys.path.append(str(TOP / "packaging"))
import oci_archive  # noqa: E402

BASE = TOP / "build/deps/kubernetes_image"  # the packages of the released image


def _copy(source, target):
    target.parent.mkdir(parents=True, exist_ok=True)
    shutil.copy(source, target)


def _add_program(root, program):
    _copy(program, root / "usr/local/bin" / program.name)
    for library in re.findall(r"\s/(\S+) \(0x", subprocess.check_output(["ldd", program], text=True)):
        if "/lib/ballast/" in library:
            _copy(f"/{library}", root / "usr/local/lib/ballast" / Path(library).name)
        elif not (root / library).exists():
            _copy(f"/{library}", root / library)


def _is_loaded(cluster, name):
    return name in cluster.run("ctr", "-n", "k8s.io", "images", "list", "--quiet").split()


@contextlib.contextmanager
def _new_image(cluster, name, settings):
    """Yields the path for a root directory, and then loads that."""
    repository, tag = name.split(":")
    with tempfile.TemporaryDirectory(dir=cluster.directory) as scratch:
        root = Path(scratch, cluster.run("dpkg", "--print-architecture").strip())
        yield root
        (root / "etc").mkdir(exist_ok=True)
        (root / "etc/passwd").write_text("root:*:0:0::/:/bin/sh\nballast:*:10001:10001::/data:/usr/sbin/nologin\n")
        (root / "etc/group").write_text("root:*:0:\nballast:*:10001:\n")
        layout, archive = oci_archive.Layout(Path(scratch, "layout")), Path(scratch, "image.tar")
        layout.write_archive([layout.add_image(root, settings, gzip_level=0)], tag, archive)
        cluster.run("ctr", "-n", "k8s.io", "images", "import", "--base-name", repository, archive)


def load_sandbox(cluster):
    """Its files are in /usr, so a container that mounts the machine's /usr can run the machine's programs."""
    if _is_loaded(cluster, SANDBOX_IMAGE):
        return
    settings = {"User": "root", "Volumes": {}, "Env": [oci_archive.PATH], "Entrypoint": ["sleep", "infinity"]}
    with _new_image(cluster, SANDBOX_IMAGE, settings) as root:
        for name in ("bin", "lib", "lib64"):
            (root / "usr" / name).mkdir(parents=True)
            (root / name).symlink_to(f"usr/{name}")
        _add_program(root, Path("/bin/sleep"))


def load_ballast(cluster, binaries, tree=TOP):
    """Returns the name of an image with these programs, and the Dockerfile's settings and entry point of `tree`."""
    programs, entrypoint = [binaries / "ballastd", binaries / "ballast"], tree / "docker/entrypoint.sh"
    versions = [(path.stat().st_size, path.stat().st_mtime_ns) for path in (*programs, entrypoint)]
    name = f"localhost/ballast:{hashlib.sha256(repr(versions).encode()).hexdigest()[:12]}"
    if _is_loaded(cluster, name):
        return name
    with _new_image(cluster, name, oci_archive.settings_of(tree / "Dockerfile")) as root:
        shutil.copytree(BASE, root, symlinks=True, ignore=shutil.ignore_patterns("doc", "locale", "man", "zoneinfo"))
        for program in programs:
            _add_program(root, program)
        _copy(entrypoint, root / "usr/local/bin/ballast-entrypoint")
        _copy(root / "usr/share/libc-bin/nsswitch.conf", root / "etc/nsswitch.conf")
        for directory, mode in {"data": 0o700, "var/lib/ballast-host": 0o1777, "var/tmp": 0o1777}.items():
            (root / directory).mkdir(exist_ok=True)
            (root / directory).chmod(mode)
    return name
