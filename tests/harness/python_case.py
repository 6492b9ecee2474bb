# SPDX-License-Identifier: Apache-2.0
"""A cluster with the example client in Python."""

import contextlib
import importlib
import json
import multiprocessing
import os
import runpy
import signal
import subprocess
import sys
import tempfile

from cluster_case import CALL_SECONDS, FULL, TOP, ClusterCase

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


def _run_script(arguments, environment, streams):
    signal.alarm(CALL_SECONDS)
    for number, stream in enumerate(streams):
        os.dup2(stream.fileno(), number)
    sys.stdin = open(0)
    os.environ.clear()
    os.environ.update(environment)
    sys.argv = arguments
    runpy.run_path(arguments[0], run_name="__main__")


class ForkingPythonCase(PythonCase):
    """Unless FULL is set, python() forks this process, because imports take most of the time of a new interpreter.
    The test itself must not use threads or gRPC."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        os.environ["BALLAST_PYTHON_STUBS"] = str(cls.scratch / "stubs")
        sys.path.append(str(EXAMPLE))
        importlib.import_module("ballast_client")

    def python(self, *arguments, script="ballast.py", input=b""):
        if FULL:
            return super().python(*arguments, script=script, input=input)
        command = list(map(str, (EXAMPLE / script, *arguments)))
        with contextlib.ExitStack() as files:
            streams = [files.enter_context(tempfile.TemporaryFile(dir=self.scratch)) for _ in range(3)]
            streams[0].write(input)
            streams[0].seek(0)
            child = multiprocessing.get_context("fork").Process(target=_run_script,
                                                                args=(command, self.environment(), streams))
            child.start()
            child.join()
            for stream in streams:
                stream.seek(0)
            return subprocess.CompletedProcess(command, child.exitcode, streams[1].read(), streams[2].read())
