# SPDX-License-Identifier: Apache-2.0
"""Both clients on a real cluster: one argument is one object, one line of ls is one object, and bytes go
whole to whatever they are pointed at."""

import contextlib
import fcntl
import os
import pty
import shutil
import stat
import subprocess
import sys
import unittest

from cluster_case import TOP, ClusterCase

MIB = 1 << 20
PYTHON = [sys.executable, "-B", str(TOP / "examples/python/ballast.py")]


class ClientOutputTest(ClusterCase):
    SERVERS = 1
    SETTINGS = {"heartbeat-interval": "1s", "min-replicas": "1"}

    def setUp(self):
        super().setUp()
        if keys := self.keys():
            self.cluster.ballast("rm", "--", *keys)

    def clients(self):
        yield [str(self.cluster.binaries / "ballast")]
        if shutil.which("grpc_python_plugin"):
            yield PYTHON
        else:
            with self.subTest(client="Python"):
                self.skipTest("grpc_python_plugin is not installed")

    def environment(self):
        return {**self.cluster.environment(), "BALLAST_PYTHON_STUBS": str(self.scratch / "stubs")}

    def shell(self, script, client=None, code=0):
        """Runs a bash script in which `ballast` is the client, in a folder of its own."""
        folder = self.scratch / "folder"
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir()
        command = " ".join(client or [str(self.cluster.binaries / "ballast")])
        done = subprocess.run(
            ["bash", "-c", f"set -o pipefail\nballast() {{ {command} \"$@\"; }}\n{script}"],
            cwd=folder, env=self.environment(), capture_output=True, timeout=120, check=False)
        self.assertEqual(done.returncode, code, f"{script}\n{done.stderr.decode()}")
        return done.stdout

    def keys(self, prefix=""):
        return [key.decode() for key in
                self.shell(f"ballast ls -0 -- '{prefix}'").split(b"\0")[:-1]]

    # --- names ---------------------------------------------------------------------------------

    def test_one_argument_is_one_object(self):
        for key in ("draft", "[draft]", "a", "b", "[a,b]", "++", "{}", "-x"):
            self.shell(f"echo x | ballast put -- - '{key}'")
        self.shell("ballast rm -- '[draft]' '[a,b]' ++ '{}' -x")
        self.assertEqual(self.keys(), ["a", "b", "draft"])
        self.shell("echo x | ballast put - m --meta 'list=[a,b]' --meta 'x=a,b'; ballast rm a b draft")
        self.assertIn(b'"metadata":{"list":"[a,b]","x":"a,b"}', self.shell("ballast stat m --json"))
        self.shell("ballast rm m")

    def test_a_line_of_ls_is_one_object(self):
        keys = sorted(["n/a\nb", "n/a\\nb", "$'n/a\\nb'", "n/a b", "n/it's", "n/\u009b2J", "n/\x1b[2J",
                       "n/\\x1b[2J", "n/gr\u00fcn", "n/*"], key=str.encode)
        for key in keys:
            subprocess.run([self.cluster.binaries / "ballast", "put", os.devnull, key], check=True,
                           env=self.environment())
        self.assertEqual(self.keys(), keys)
        for client in self.clients():
            lines = self.shell("ballast ls", client).decode().splitlines()
            self.assertEqual(len(lines), len(keys), client)
            self.assertEqual(len(set(lines)), len(keys), client)
            for line, key in zip(lines, keys):
                if line.startswith("$'"):  # what a shell reads as the key
                    self.assertEqual(self.shell(f"printf -- %s {line}").decode(), key)
                else:
                    self.assertEqual(line, key)
        for client in self.clients():
            self.assertNotRegex(self.shell("ballast stat 'n/\u009b2J' || true", client).decode(),
                                "[\x00-\x09\x0b-\x1f\x7f-\x9f]")
            self.shell("ballast rm $'\\x1b[2J' 2>err; grep -q '[[:cntrl:]]' err && exit 5; exit 0",
                       client)
        self.shell("ballast ls -0 | xargs -0 bash -c 'ballast() { "
                   f"{self.cluster.binaries}/ballast \"$@\"; }}; ballast rm -- \"$@\"' x")
        self.assertEqual(self.keys(), [])

    def test_names_on_a_terminal_can_be_pasted_back(self):
        for key in ("t/a b", "t/it's", "t/a\nb", "t/plain"):
            subprocess.run([self.cluster.binaries / "ballast", "put", os.devnull, key], check=True,
                           env=self.environment())
        ours, theirs = pty.openpty()
        with subprocess.Popen([self.cluster.binaries / "ballast", "ls", "t/"], stdout=theirs,
                              env=self.environment()) as ls:
            os.close(theirs)
            shown = b""
            with contextlib.suppress(OSError):  # how a terminal without programs ends
                while block := os.read(ours, 4096):
                    shown += block
        os.close(ours)
        words = shown.decode().replace("\r\n", " ")
        self.assertEqual(words, "$'t/a\\nb' 't/a b' 't/it'\\''s' t/plain ")
        self.shell(f"ballast rm {words}")
        self.assertEqual(self.keys("t/"), [])

    # --- bytes ---------------------------------------------------------------------------------

    def test_bytes_go_where_the_name_leads(self):
        data = self.random_bytes(3 * MIB + 17, 1)
        self.put("out/k", data)
        cases = {
            "link to a descriptor": "ln -s /proc/self/fd/1 out; ballast get out/k out >f; test -L out",
            "/dev/stdout": "ballast get out/k /dev/stdout >f",
            "appended": "(printf head; ballast get out/k /dev/stdout) >f",
            "link": "mkdir d; echo old >d/f; ln -s d/f l; ballast get out/k l; test -L l; mv d/f f",
            "dangling link": "ln -s f l; ballast get out/k l; test -L l",
            "fifo": "mkfifo p; cat p >f & ballast get out/k p; wait; test -p p",
            "substitution": "ballast get out/k >(cat >g; mv g f); while ! test -e f; do :; done",
            "mode": "echo old >f; chmod 640 f; ballast get out/k f; test $(stat -c %a f) = 640",
        }
        for client in self.clients():
            for name, script in cases.items():
                with self.subTest(name, client=client):
                    got = self.shell(f"set -e; {script}; cat f", client)
                    self.assert_same(got, (b"head" if name == "appended" else b"") + data, name)
            with self.subTest("device", client=client):
                self.shell("ballast get out/k /dev/null; test -c /dev/null", client)
        self.assertTrue(stat.S_ISCHR(os.stat("/dev/null").st_mode))

    def test_a_pipe_that_takes_less_than_it_is_offered_gets_everything(self):
        data = self.random_bytes(3 * MIB + 17, 2)
        self.put("slow/k", data)
        for client in self.clients():
            for flags in ({}, {"PYTHONUNBUFFERED": "1"}):
                ours, theirs = os.pipe()
                fcntl.fcntl(theirs, fcntl.F_SETFL, os.O_NONBLOCK)
                with subprocess.Popen([*client, "get", "slow/k", "-"], stdout=theirs,
                                      stderr=subprocess.PIPE,
                                      env={**self.environment(), **flags}) as get:
                    os.close(theirs)
                    got = bytearray()
                    while block := os.read(ours, 50_000):
                        got += block
                    os.close(ours)
                    self.assertEqual(get.wait(), 0, get.stderr.read())
                self.assert_same(bytes(got), data, client)

    def test_a_reader_that_goes_away_is_no_error(self):
        self.put("away/k", self.random_bytes(8 * MIB, 3))
        self.put("away/l", b"x")
        for client in self.clients():
            self.assertEqual(self.shell("ballast ls away/ 2>err | head -1; "
                                        "test $? = 0 -a ! -s err", client), b"away/k\n")
            self.assertEqual(len(self.shell("ballast get away/k - 2>err | head -c 10; "
                                            "test $? = 0 -a ! -s err", client)), 10)
        self.shell("ballast --help | true; ballast nonsense 2>&1 | true; exit 0")

    def test_output_that_cannot_be_written_is_an_error(self):
        self.put("full/k", self.random_bytes(MIB, 4))
        for client in self.clients():
            self.shell("ballast get full/k - >/dev/full 2>err; test $? = 1 -a -s err", client)
            self.shell("ballast ls >/dev/full 2>err; test $? = 1 -a -s err", client)
        self.shell("ballast ls >&- 2>err; test $? = 1 -a -s err")
        self.shell("ballast get full/k - >&- 2>err; test $? = 1 -a -s err")


if __name__ == "__main__":
    unittest.main(verbosity=2)
