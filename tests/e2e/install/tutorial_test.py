# SPDX-License-Identifier: Apache-2.0
"""Runs the commands that the tutorial, the README and the pages on backups and the separate programs print.

The tests start the servers themselves, on free ports, where the pages use ./dev.
"""

import os
import re
import shlex
import shutil
import subprocess
import sys
import unittest

from cluster_case import BINARIES, CALL_SECONDS, TOP, ClusterCase, full_only, poll_until
from manual_blocks import marked
from store_case import BALLASTD, StoreCase


def run_script(script, environment):
    """Returns the standard output of a script whose every command must succeed."""
    run = subprocess.run(["bash", "-euxo", "pipefail", "-c", script], cwd=TOP, env=environment, text=True,
                         stdin=subprocess.DEVNULL, capture_output=True, timeout=CALL_SECONDS, check=False)
    assert run.returncode == 0, run.stdout[-2000:] + run.stderr[-4000:]
    return run.stdout


class BallastdPagesTest(StoreCase):

    def test_every_command_of_the_tutorial_works(self):
        page = "docs/start/tutorial.md"
        self.start("bash", "-c", marked(page, "serve").replace("./dev serve", "exec ballastd"))
        environment = {**self.environment, **{f"AWS_{name}": value for name, value in self.exported.items()}}
        environment["PATH"] = f"{BINARIES}:{os.environ['PATH']}"
        *script, return_disk = marked(page, "tutorial").splitlines()

        output = run_script("\n".join(script), environment)
        self.assertIn("any 2 directories", output.splitlines()[0])
        self.assertIn("\nfirst draft\n", output)
        self.assertIn("erasure-coded as 2+2", output)
        poll_until(lambda: re.match(r"(?s)DEGRADED.*disk2", self.call("ballast", "status")), 10, "the disk's loss")

        run_script(f"cd ~/ballast-tutorial; {return_disk}", environment)
        poll_until(lambda: "4 alive" in self.call("ballast", "status", "-v"), 10, "the return of the disk")

    def test_the_first_commands_of_the_backup_page_restore_a_store_without_metadata_and_keys(self):
        def run(script):
            script = script.replace("EXPORTED_FILE", "usb/*").replace("FILE", "ballast.backup")
            self.call("bash", "-euxc", re.sub("/srv/|/mnt/|/var/backups/", "", script))

        running, stopped, restarted = re.split(r"(?m)^systemctl .*", marked("docs/recover/backup.md", "backup"))
        self.start(BALLASTD, "disk1", "disk2", "--buckets", "photos", "--backup-interval", "1s", "--backup-keep", "999")
        key, content = (self.exported["ACCESS_KEY_ID"], self.exported["SECRET_ACCESS_KEY"]), os.urandom(100_000)
        self.s3().put_object(Bucket="photos", Key="a", Body=content)
        poll_until(lambda: any(self.scratch.glob("disk*/metadata-backups/*.backup")), CALL_SECONDS, "a backup")
        run("mkdir usb\n" + running)
        self.stop()

        run("rm -r disk?/{master,shardctl,mirror,security}")
        run(marked("docs/operations/security.md", "restore") + stopped)
        self.start(BALLASTD, "disk1", "disk2")
        run("until ballast status --check; do :; done" + restarted)  # the disks may not have reported yet
        self.assertEqual(self.s3(*key).get_object(Bucket="photos", Key="a")["Body"].read(), content)

    @full_only
    @unittest.skipUnless(shutil.which("aws"), "awscli is not installed")
    def test_the_readmes_first_commands_store_an_object(self):
        self.start(BALLASTD, "disk")
        environment = {**self.environment, **{f"AWS_{name}": value for name, value in self.exported.items()},
                       "PATH": os.environ["PATH"], "AWS_EC2_METADATA_DISABLED": "true"}
        run_script(marked("README.md", "s3").replace("build/release/bin", shlex.quote(str(BINARIES))), environment)
        stored = self.s3().get_object(Bucket="photos", Key="README.md")["Body"].read()
        self.assertEqual(stored, (TOP / "README.md").read_bytes())

    def test_the_gateway_prints_what_the_readme_shows(self):
        environment = {**self.environment, "TMPDIR": str(self.scratch)}
        self.assertEqual(run_script(marked("README.md", "gateway"), environment),
                         marked("README.md", "gateway-output"))

    def test_the_example_grpc_client_reads_an_s3_object(self):
        self.start(BALLASTD, "disk", "--buckets", "photos")
        self.s3().put_object(Bucket="photos", Key="README.md", Body=b"stored through S3")
        script = marked("examples/README.md", "python").replace("./dev python", f"{shlex.quote(sys.executable)} -B")
        script = script.replace("127.0.0.1:7400", self.addresses["BALLAST_CLUSTER"])
        environment = {**self.environment, "BALLAST_PYTHON_STUBS": str(self.scratch / "stubs"),
                       "PATH": os.environ["PATH"]}
        self.assertEqual(run_script(script, environment), "stored through S3")


class SeparateProgramsPageTest(ClusterCase):

    def test_every_command_for_the_local_cluster_works(self):
        script = marked("docs/operations/separate_programs.md", "cluster")
        script = script.replace("python3 tests/harness/local_cluster.py", shlex.join(
            [sys.executable, "-B", "tests/harness/local_cluster.py", "--folder", str(self.cluster.folder)]))
        output = run_script(script, {**self.cluster.environment(), "PATH": f"{BINARIES}:{os.environ['PATH']}"})
        self.assertIn("refused\n", output)


if __name__ == "__main__":
    unittest.main()
