# SPDX-License-Identifier: Apache-2.0
"""Real clients with their defaults print the same, and exit with the same status, on MinIO and on Ballast."""

import os
import random
import re
import subprocess
import sys
import unittest
from pathlib import Path

from cluster_case import CALL_SECONDS, TOP
from conda_tools import find, needs
from store_case import BALLASTD
from stores import ROOT, Server

CONDA = TOP / "build/deps/aws_clients/bin"
NODE_CLIENTS = TOP / "build/deps/s3_clients/node_modules"
OWN_TEXTS = r"\d{4}-\d\d-\d\d[ T][\d:.]+|127.0.0.1:\d+"

AWS = """
{aws} s3 mb s3://$B
{aws} s3 mb s3://$B
{aws} s3 cp --only-show-errors small s3://$B//dir/small
{aws} s3 cp --only-show-errors large s3://$B/dir/large
{aws} s3 cp --only-show-errors s3://$B/dir/large s3://$B/copy
{aws} s3 sync --only-show-errors s3://$B/dir back.d && cmp large back.d/large && cmp small back.d/small
{aws} s3 cp --only-show-errors s3://$B/missing back
{aws} s3 ls --recursive s3://$B
{aws} s3 rb s3://$B
{aws} s3 rb --force s3://$B | sort
"""
CURL = """
{curl} -X PUT $URL/$B
{curl} -X PUT $URL/$B
{curl} -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' -T small $URL/$B/small
{curl} -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' -T large $URL/$B/large
{curl} $URL/$B/small
{curl} -r 2-4 $URL/$B//small
{curl} $URL/$B/missing
{curl} -X DELETE $URL/$B/small
curl -s -o /dev/null -w '%{{http_code}}' $URL/$B/large
curl -f $URL/minio/health/live && wget -q --spider $URL/minio/health/ready && wget -q -O - $URL/minio/health/cluster
"""
MC = """
{mc} mb store/$B
{mc} mb store/$B
{mc} mb --ignore-existing store/$B
{mc} cp small large store/$B/dir/ >/dev/null
{mc} pipe store/$B/piped <small >/dev/null
{mc} cat store/$B/dir/large | cmp large -
{mc} stat --json store/$B/dir/large
{mc} cat store/$B/missing
{mc} anonymous set download store/$B && wget -q -O - $URL/$B/piped
curl -s -o /dev/null -w '%{{http_code}}' $URL/$B/missing
{mc} version enable store/$B && {mc} rm store/$B/piped >/dev/null && {mc} ls --versions store/$B/piped | wc -l
{mc} find store/$B
{mc} rb --force store/$B
"""
RCLONE = """
{rclone} mkdir store:$B && {rclone} mkdir store:$B
{rclone} copy . store:$B/dir --include small --include large
{rclone} check . store:$B/dir --include small --include large
{rclone} moveto store:$B/dir/small store:$B/moved && {rclone} cat store:$B/moved
{rclone} md5sum store:$B | sort
{rclone} lsf store:$B-missing
{rclone} purge store:$B
"""
S3CMD = """
{s3cmd} mb s3://$B
{s3cmd} mb s3://$B
{s3cmd} -q put small large s3://$B/dir/
{s3cmd} -q get --force s3://$B/dir/large back && cmp large back
{s3cmd} get --force s3://$B/missing back
{s3cmd} ls -r s3://$B
{s3cmd} rb --recursive --force s3://$B
"""


@needs("minio")
class ClientsTest(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.servers = [Server(program) for program in (find("minio"), BALLASTD)]
        for server in cls.servers:
            cls.addClassCleanup(server.doCleanups)
            (server.scratch / "small").write_text("a few bytes\n")
            (server.scratch / "large").write_bytes(random.Random(1).randbytes(20 << 20))
            (server.scratch / "crt").write_text("[default]\ns3 =\n  preferred_transfer_client = crt\n")
            server.environment.update(
                URL=server.url, AWS_ENDPOINT_URL=server.url, AWS_ACCESS_KEY_ID=ROOT[0], AWS_SECRET_ACCESS_KEY=ROOT[1],
                AWS_DEFAULT_REGION="us-east-1", MC_HOST_store=server.url.replace("//", "//{}:{}@".format(*ROOT)),
                RCLONE_CONFIG_STORE_TYPE="s3", RCLONE_CONFIG_STORE_PROVIDER="Minio", NODE_PATH=str(NODE_CLIENTS),
                RCLONE_CONFIG_STORE_ENV_AUTH="true", RCLONE_CONFIG_STORE_ENDPOINT=server.url, LANG="C.UTF-8",
                PATH=os.environ["PATH"])

    def transcript(self, server, bucket, script):
        """Messages are prose, so only the codes in them count."""
        lines = []
        for line in script.strip().splitlines():
            done = subprocess.run(["bash", "-o", "pipefail", "-c", line], cwd=server.scratch, capture_output=True,
                                  text=True, env={**server.environment, "B": bucket}, timeout=CALL_SECONDS, check=False)
            codes = re.findall(r"<Code>(\w+)|\((\w+)\)", done.stderr + done.stdout)
            output = "" if "<Error>" in done.stdout else re.sub(OWN_TEXTS, "", done.stdout)
            lines += [f"{line}: {done.returncode} {codes[:1]}", *output.splitlines()]
        return lines

    def assert_same(self, script, program, failures):
        """Exactly that many of the lines fail."""
        if not os.path.exists(program):
            self.skipTest(f"{program} is not installed")
        bucket = f"clients-{random.getrandbits(32)}"
        minio, ballast = (self.transcript(server, bucket, script) for server in self.servers)
        self.assertEqual(minio, ballast)
        self.assertEqual(len([line for line in ballast if re.search(r": [1-9]\d* \[", line)]), failures, ballast)

    def test_aws(self):
        """The native library of Debian's release ignores the endpoint's port."""
        for program, variables in (("/usr/bin/aws", ""), (CONDA / "aws", ""), (CONDA / "aws", "AWS_CONFIG_FILE=crt")):
            with self.subTest(program=program, variables=variables):
                self.assert_same(AWS.format(aws=f"{variables} {program} --endpoint-url $URL"), program, 3)

    def test_curl_and_wget(self):
        signed = "curl -s -w %{http_code} --aws-sigv4 aws:amz:us-east-1:s3 -u $AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY"
        self.assert_same(CURL.format(curl=signed), "/usr/bin/wget", 0)

    def test_mc(self):
        self.assert_same(MC.format(mc=find("mc")), find("mc"), 2)

    def test_rclone(self):
        for program in ("/usr/bin/rclone", CONDA / "rclone"):
            with self.subTest(program=program):
                self.assert_same(RCLONE.format(rclone=program), program, 1)

    def test_s3cmd(self):
        s3cmd = "/usr/bin/s3cmd --no-ssl --no-progress --host ${URL#*//} --host-bucket ${URL#*//}"
        self.assert_same(S3CMD.format(s3cmd=s3cmd), "/usr/bin/s3cmd", 2)

    def test_sdks_for_python(self):
        script = Path(__file__).parent / "python_clients.py"
        newest = [(CONDA / "python", sdk) for sdk in ("classic", "crt", "minio")]
        for python, sdk in ((sys.executable, "classic"), *newest):
            with self.subTest(python=python, sdk=sdk):
                self.assert_same(f"{python} {script} {sdk} $B", python, 0)

    def test_sdks_for_node(self):
        script = TOP / "tests/e2e/tools/s3_clients.js"
        self.assert_same("mkdir -p files && cp small large files\n" + "\n".join(
            f"node {script} {sdk} $URL files" for sdk in ("aws-sdk", "minio")), NODE_CLIENTS, 0)


if __name__ == "__main__":
    unittest.main()
