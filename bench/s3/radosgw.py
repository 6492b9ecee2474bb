# SPDX-License-Identifier: Apache-2.0
"""Ceph's S3 endpoint on this machine: a monitor, one OSD (BlueStore on a file) and a radosgw below one
folder, with the settings that they come with, but for addresses, folders and that there is one copy."""

import json
import os
import subprocess
import sys
import urllib.error
import urllib.request
import uuid
from pathlib import Path

from local_cluster import poll_until

SETTINGS = """[global]
fsid = {fsid}
mon host = [v2:127.0.0.1:{port}]
public addr = 127.0.0.1
cluster addr = 127.0.0.1
osd pool default size = 1
osd pool default min size = 1
osd crush chooseleaf type = 0
mon allow pool size one = true
keyring = {folder}/keyring
mon data = {folder}/mon
osd data = {folder}/osd
run dir = {folder}
crash dir = {folder}
admin socket =
log file = {folder}/$name.log
plugin dir = {libraries}/ceph
erasure code dir = {libraries}/ceph/erasure-code
osd class dir = {libraries}/rados-classes
"""
KEYS = """[mon.]
key = {key}
caps mon = "allow *"
[client.admin]
key = {key}
caps mon = "allow *"
caps osd = "allow *"
"""


def environment(root):
    """For programs that were unpacked below `root`."""
    libraries = next(Path(root).glob("usr/lib/*/rados-classes")).parent
    return {**os.environ, "PYTHONPATH": f"{root}/usr/lib/python3/dist-packages",
            "LD_LIBRARY_PATH": f"{libraries}:{libraries}/ceph:{root}/lib/{libraries.name}"}


class RadosGateway:
    """`root` is where its packages were unpacked, `ports` two free ones. Serves S3 at `address`."""

    def __init__(self, folder, root, ports, access_key, secret_key):
        self.folder = Path(folder)
        self.root = Path(root)
        self.address = f"127.0.0.1:{ports[1]}"
        self.processes = []
        libraries = next(self.root.glob("usr/lib/*/rados-classes")).parent
        self.environment = {**environment(root), "CEPH_CONF": str(self.folder / "ceph.conf")}
        fsid = str(uuid.uuid4())
        (self.folder / "ceph.conf").write_text(SETTINGS.format(
            fsid=fsid, port=ports[0], folder=self.folder, libraries=libraries))
        for name in ("mon", "osd"):
            (self.folder / name).mkdir()
        key = self._run("ceph-authtool", "--gen-print-key").strip()
        keyring = self.folder / "keyring"
        keyring.write_text(KEYS.format(key=key))
        try:
            self._run("monmaptool", "--create", "--fsid", fsid, "--addv", "a",
                      f"[v2:127.0.0.1:{ports[0]}]", self.folder / "monmap")
            self._run("ceph-mon", "-i", "a", "--mkfs", "--monmap", self.folder / "monmap",
                      "--keyring", keyring)
            self._start("ceph-mon", "-i", "a")
            secret = self.folder / "secret"
            secret.write_text(json.dumps({"cephx_secret": key}))
            self._run("ceph", "osd", "new", fsid, "-i", secret)
            with open(keyring, "a", encoding="ascii") as file:
                file.write(f"[osd.0]\nkey = {key}\n")
            self._run("ceph-osd", "-i", "0", "--mkfs", "--osd-uuid", fsid)
            self._start("ceph-osd", "-i", "0")
            self._run("radosgw-admin", "user", "create", "--uid", "bench", "--display-name", "bench",
                      "--access-key", access_key, "--secret-key", secret_key)
            self._start("radosgw", "--rgw-frontends", f"beast endpoint={self.address}")
            poll_until(self._answers, 120, "radosgw does not answer")
        except BaseException:
            self.stop()
            raise

    def stop(self):
        for process in reversed(self.processes):
            process.kill()
            process.wait()

    def _run(self, program, *arguments):
        done = subprocess.run([self.root / "usr/bin" / program, *map(str, arguments)], text=True,
                              env=self.environment, capture_output=True, timeout=120, check=False)
        if done.returncode != 0:
            sys.exit(f"{program} ended with {done.returncode}:\n{done.stderr}")
        return done.stdout

    def _start(self, program, *arguments):
        with open(self.folder / f"{program}.out", "wb") as log:
            self.processes.append(subprocess.Popen(
                [self.root / "usr/bin" / program, "-f", *arguments], env=self.environment,
                stdout=log, stderr=log))

    def _answers(self):
        for process in self.processes:
            if process.poll() is not None:
                sys.exit(f"{process.args[0]} has ended; it said:\n" +
                         (self.folder / f"{process.args[0].name}.out").read_text())
        try:
            with urllib.request.urlopen(f"http://{self.address}/", timeout=10):
                return True
        except urllib.error.URLError:
            return False
