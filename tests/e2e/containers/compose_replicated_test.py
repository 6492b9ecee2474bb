# SPDX-License-Identifier: Apache-2.0
"""The profile `replicated` of docker-compose.yml without an engine: its servers are started by the image's
entry point, in the order and with the environment of the file. Only their names are replaced, by loopback
addresses. Run by Debian's Python, for its python3-yaml."""

import json
import os
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

import yaml

from cluster_case import BINARIES, TOP, full_only, poll_until

PORTS = {"shardctl": 7400, "master": 7500, "chunkserver": 7600}


class ReplicatedTest(unittest.TestCase):

    @classmethod
    def setUpClass(cls):
        services = yaml.safe_load((TOP / "docker-compose.yml").read_text())["services"]
        cls.services = {name: service for name, service in services.items()
                        if service.get("profiles") == ["replicated"]}
        net = f"127.{os.getpid() % 250 + 2}.{os.getpid() // 250 % 250}"
        cls.hosts = {name: f"{net}.{number}" for number, name in enumerate(cls.services, 1)}
        cls.scratch = Path(tempfile.mkdtemp(prefix="ballast-replicated-"))
        cls.addClassCleanup(shutil.rmtree, cls.scratch)
        cls.processes = {}
        cls.addClassCleanup(cls.end_all)
        (cls.scratch / "credentials").mkdir()
        cls.client = cls.environment("replicated")
        cls.start_with_dependencies("replicated")

    @classmethod
    def end_all(cls):
        for process in cls.processes.values():
            process.kill()
            process.wait()

    @classmethod
    def address(cls, name):
        return f"{cls.hosts[name]}:{PORTS[name.split('-')[0]]}"

    @classmethod
    def environment(cls, name):
        """As the file says, with addresses for names; a server listens on its own only."""
        values = {}
        for variable, value in cls.services[name]["environment"].items():
            if variable.endswith(("_LISTEN", "_METRICS_ADDRESS")):
                value = value.replace("0.0.0.0", cls.hosts[name])
            values[variable] = re.sub(r"[a-z]+-[a-z](?=:\d)", lambda m: cls.hosts[m[0]], value)
        return {"PATH": f"{BINARIES}:/usr/bin:/bin", "BALLAST_DATA": str(cls.scratch / name),
                "BALLAST_CREDENTIALS_VOLUME": str(cls.scratch / "credentials"),
                "XDG_CACHE_HOME": str(cls.scratch), **values}

    @classmethod
    def begin(cls, name):
        (cls.scratch / name).mkdir(exist_ok=True)
        with open(cls.scratch / f"{name}.log", "ab") as log:
            cls.processes[name] = subprocess.Popen(
                [TOP / "docker/entrypoint.sh", *cls.services[name]["command"]],
                env=cls.environment(name), stdout=log, stderr=log)

    @classmethod
    def healthy(cls, name):
        if cls.processes[name].poll() is not None:
            raise AssertionError(f"{name} has ended: {(cls.scratch / f'{name}.log').read_text()}")
        return subprocess.run([BINARIES / "ballast", "health", cls.address(name)], check=False,
                              capture_output=True).returncode == 0

    @classmethod
    def start_with_dependencies(cls, name):
        """As compose does: what is needed by others is healthy before these are started."""
        needed = [other for other in cls.services[name]["depends_on"] if other != "image"]
        for other in needed:
            if other not in cls.processes:
                cls.start_with_dependencies(other)
        for other in needed:
            poll_until(lambda other=other: cls.healthy(other), 30, f"{other} is not healthy")
        if name != "replicated":
            cls.begin(name)

    def lose_volume(self, name):
        self.processes[name].kill()
        self.processes[name].wait()
        shutil.rmtree(self.scratch / name)

    def ballast(self, *arguments, check=True, **options):
        return subprocess.run([TOP / "docker/entrypoint.sh", "ballast", *arguments], env=self.client,
                              check=check, capture_output=True, timeout=600, **options)

    def status(self):
        return json.loads(self.ballast("--json", "status", check=False).stdout)

    def setUp(self):
        poll_until(self.is_whole, 30, "not everything is as it should be")

    def is_whole(self):
        status = self.status()
        members = status["controllers"] + status["members"]
        return (len(members) == 6 and
                all("error" not in m and not m["catching_up"] and m["leader_address"]
                    for m in members) and
                [server["liveness"] for server in status["servers"]] == ["alive"] * 5)

    def test_an_object_survives_a_lost_volume_of_every_kind(self):
        data = os.urandom(1 << 20)
        self.ballast("put", "-", "kept", input=data)
        cluster = self.status()["cluster_id"]
        for name in ("shardctl-a", "shardctl-b", "master-a", "master-c"):
            with self.subTest(name):
                self.lose_volume(name)
                self.assertEqual(self.ballast("get", "kept", "-").stdout, data)
                self.begin(name)
                poll_until(self.is_whole, 30, f"{name} has not caught up")
                self.assertEqual(self.status()["cluster_id"], cluster)
                self.assertIn("entrypoint: formatted", (self.scratch / f"{name}.log").read_text())
        self.assertEqual(self.ballast("get", "kept", "-").stdout, data)

    @full_only
    def test_a_master_is_not_formatted_anew_while_nobody_else_leads(self):
        lost = ("master-a", "master-b")
        folders = {name: self.scratch / f"{name}.kept" for name in lost}
        for name in lost:
            self.processes[name].kill()
            self.processes[name].wait()
            (self.scratch / name).rename(folders[name])
        poll_until(lambda: self.ballast("status", check=False).returncode != 0, 30,
                   "master-c goes on leading")
        self.begin("master-a")
        self.assertEqual(self.processes["master-a"].wait(300), 1)
        self.assertIn("bring its volume back", (self.scratch / "master-a.log").read_text())
        self.assertEqual(list((self.scratch / "master-a").iterdir()), [], "nothing was formatted")
        (self.scratch / "master-a").rmdir()
        for name in lost:
            folders[name].rename(self.scratch / name)
            self.begin(name)


if __name__ == "__main__":
    unittest.main(verbosity=2)
