# SPDX-License-Identifier: Apache-2.0
"""Times PUTs of 16 MiB to a ballastd on six loop devices, before and after each disk in turn is frozen. Needs root."""

import argparse
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import boto3
from botocore.config import Config

from cluster_case import BINARIES
from hosts import enter_namespaces, run

DISKS = 6
KEY, SECRET, BUCKET = "bench", "secret-of-the-bench", "files"
DATA = os.urandom(16 << 20)


def time_puts(prefix: str, count: int) -> list[float]:
    s3 = boto3.client("s3", endpoint_url="http://127.0.0.1:9000", region_name="us-east-1", aws_access_key_id=KEY,
                      aws_secret_access_key=SECRET, config=Config(proxies={}, retries={"total_max_attempts": 1}))
    seconds = []
    for number in range(count):
        begin = time.monotonic()
        s3.put_object(Bucket=BUCKET, Key=f"{prefix}{number}", Body=DATA)
        seconds.append(round(time.monotonic() - begin, 2))
    return seconds


def measure(scratch: Path, frozen: int) -> None:
    disks = [scratch / f"disk{number}" for number in range(DISKS)]
    for disk in disks:
        disk.mkdir()
        run("truncate", "-s", "1G", f"{disk}.img")
        run("mkfs.ext4", "-q", f"{disk}.img")
        run("mount", "-o", "loop,noinit_itable", f"{disk}.img", disk)
    command = [str(BINARIES / "ballastd"), "--access-key", KEY, "--secret-key", SECRET, "--buckets", BUCKET]
    server = subprocess.Popen([*command, *map(str, disks)], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
                              text=True, env={"HOME": str(scratch)})
    try:
        if not any("ballast status" in line for line in server.stdout or []):
            sys.exit("ballastd did not start")
        before = time_puts("before", 4)
        holds = "metadata" if (disks[frozen] / "master").exists() else "only chunks"
        run("fsfreeze", "--freeze", disks[frozen])
        try:
            print(f"{holds}: before {before}, after {time_puts('after', 6)}", flush=True)
        finally:
            run("fsfreeze", "--unfreeze", disks[frozen])
    finally:
        server.terminate()
        server.wait()
        for disk in disks:
            run("umount", disk)


def main() -> None:
    argparse.ArgumentParser(description=__doc__).parse_args()
    if reason := enter_namespaces():
        sys.exit(f"needs namespaces: {reason}")
    run("ip", "link", "set", "lo", "up")
    for frozen in range(DISKS):
        with tempfile.TemporaryDirectory() as scratch:
            measure(Path(scratch), frozen)


if __name__ == "__main__":
    main()
