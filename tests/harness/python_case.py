# SPDX-License-Identifier: Apache-2.0
"""A cluster with the example client in Python."""

import json
import subprocess
import sys

from cluster_case import TOP, ClusterCase

EXAMPLE = TOP / "examples/python"
PYTHON = sys.executable


class PythonCase(ClusterCase):

    def environment(self):
        return {**self.cluster.environment(), "BALLAST_PYTHON_STUBS": str(self.scratch / "stubs")}

    def command(self, script, *arguments):
        return [PYTHON, "-B", EXAMPLE / script, *map(str, arguments)]

    def python(self, *arguments, script="ballast.py", **options):
        """Any outcome is fine; bytes in, bytes out."""
        return subprocess.run(self.command(script, *arguments), env=self.environment(),
                              capture_output=True, timeout=900, check=False, **options)

    def done(self, *arguments, **options):
        """Must succeed; returns standard output."""
        run = self.python(*arguments, **options)
        self.assertEqual(run.returncode, 0, run.stderr.decode())
        return run.stdout

    def refused(self, code, *arguments, **options):
        """Must fail with one line; returns it."""
        run = self.python(*arguments, **options)
        self.assertEqual(run.returncode, code, run.stderr.decode())
        lines = run.stderr.decode().splitlines()
        self.assertEqual(len(lines), 1, run.stderr.decode())
        return lines[0]

    def python_put(self, key, data, *flags):
        self.done(*flags, "put", "-", key, input=data)

    def python_get(self, key):
        return self.done("get", key, "-")

    def begin_put(self, key, *flags):
        return subprocess.Popen(self.command("ballast.py", *flags, "put", "-", key),
                                env=self.environment(), stdin=subprocess.PIPE,
                                stderr=subprocess.PIPE)

    def leader(self):
        members = json.loads(self.cluster.ballast("status", "--json").stdout)["members"]
        return next(member for member in members if member.get("is_leader"))
