# SPDX-License-Identifier: Apache-2.0
"""Transfers with the Python package and with boto3, against one ballastd on loopback, without TLS.

boto3 has its default settings. Each row compares the package with the call that a user of boto3 would make for it.
"""

import argparse
import contextlib
import filecmp
import os
import re
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any, Callable, Iterator

import boto3
from botocore.config import Config
from local_cluster import free_ports
from paths import BINARIES, TOP
from report import MIB, Report

sys.path.insert(0, str(TOP / "client/python/src"))
from ballast_store import Client  # noqa: E402

ACCESS_KEY, SECRET_KEY, BUCKET = "bench", "bench-secret", "bench"
SMALL_CALLS = 200
Rows = dict[str, tuple[Callable[[], object], Callable[[], object]]]


@contextlib.contextmanager
def running_store(directory: Path) -> Iterator[tuple[Client, Any]]:
    cluster, s3 = f"127.0.0.1:{free_ports(16)[0]}", f"127.0.0.1:{free_ports(1)[0]}"
    environment = {"HOME": str(directory), "BALLASTD_ACCESS_KEY": ACCESS_KEY, "BALLASTD_SECRET_KEY": SECRET_KEY,
                   "BALLASTD_BUCKETS": BUCKET, "BALLASTD_CONSOLE_ADDRESS": "off"}
    with open(directory / "log", "w") as log, subprocess.Popen(
            [BINARIES / "ballastd", "--listen", s3, "--cluster-address", cluster, directory / "disk"], env=environment,
            stdout=subprocess.PIPE, stderr=log, text=True) as server:
        try:
            if not any("ballast status" in line for line in server.stdout or []):
                raise RuntimeError(f"ballastd did not start: {(directory / 'log').read_text()[-2000:]}")
            with Client(cluster, credentials="") as client:
                yield client, boto3.client("s3", endpoint_url=f"http://{s3}", region_name="us-east-1",
                                           aws_access_key_id=ACCESS_KEY, aws_secret_access_key=SECRET_KEY,
                                           config=Config(proxies={}))
        finally:
            server.kill()


def turns(rows: Rows, round_number: int, only: str) -> Iterator[tuple[str, str, Callable[[], object]]]:
    """The row, the client and its call. The clients take turns at going first."""
    for row, calls in rows.items():
        if re.search(only, row):
            for name, call in list(zip(("ballast", "boto3"), calls))[::-1 if round_number % 2 else 1]:
                yield row, name, call


def measure_small(client: Client, s3: Any, rounds: int, only: str) -> None:
    data = os.urandom(1024)
    ours, theirs = f"{BUCKET}/small-ballast", {"Bucket": BUCKET, "Key": "small-boto3"}
    rows: Rows = {
        "put 1 KiB": (lambda: client.put(ours, data), lambda: s3.put_object(Body=data, **theirs)),
        "get 1 KiB": (lambda: client.get(ours), lambda: s3.get_object(**theirs)["Body"].read()),
    }
    for put in rows["put 1 KiB"]:
        put()
    rates = Report("python")
    for number in range(rounds):
        for row, name, call in turns(rows, number, only):
            begin = time.monotonic()
            results = [call() for _ in range(SMALL_CALLS)]
            rates.add(name, row, SMALL_CALLS / (time.monotonic() - begin))
            if any(isinstance(result, bytes) and result != data for result in results):
                raise RuntimeError(f"{name}: {row}: the content differs")
    rates.print_table("Python, one call at a time, per second")


def measure(directory: Path, client: Client, s3: Any, mib: int, rounds: int, only: str) -> None:
    source, target = directory / "source", directory / "target"
    data = os.urandom(mib * MIB)
    source.write_bytes(data)
    ours, theirs = f"{BUCKET}/ballast", {"Bucket": BUCKET, "Key": "boto3"}
    rows: Rows = {
        "put from a file (upload_file)": (lambda: client.put(ours, source),
                                          lambda: s3.upload_file(str(source), **theirs)),
        "put from memory (put_object)": (lambda: client.put(ours, data), lambda: s3.put_object(Body=data, **theirs)),
        "get to a file (download_file)": (lambda: client.get_file(ours, target),
                                          lambda: s3.download_file(Filename=str(target), **theirs)),
        "get to memory (get_object)": (lambda: client.get(ours), lambda: s3.get_object(**theirs)["Body"].read()),
        "get in pieces (iter_chunks)": (lambda: sum(map(len, client.stream(ours))),
                                        lambda: sum(map(len, s3.get_object(**theirs)["Body"].iter_chunks(MIB)))),
    }
    rates, costs = Report("python"), Report("python, CPU")
    for put in rows["put from memory (put_object)"]:
        put()
    for number in range(rounds):
        for row, name, call in turns(rows, number, only):
            os.sync()
            # In a virtual machine, memory that has not been used recently is several times slower to fill, and
            # whichever client runs first would pay for it.
            target.write_bytes(data)
            target.unlink()
            begin, cpu = time.monotonic(), time.process_time()
            result = call()
            seconds, cpu = time.monotonic() - begin, time.process_time() - cpu
            if (isinstance(result, bytes) and result != data or isinstance(result, int) and result != len(data) or
                    target.exists() and not filecmp.cmp(source, target, shallow=False)):
                raise RuntimeError(f"{name}: {row}: the content differs")
            del result
            target.unlink(missing_ok=True)
            rates.add(name, row, mib / seconds)
            costs.add(name, row, cpu * 1024 / mib)
        client.admin.reclaim_space()
    rates.print_table(f"Python, {mib} MiB, in MiB/s")
    costs.print_table("the client's CPU seconds per GiB")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--mib", type=int, default=512, help="the size of the object")
    parser.add_argument("--rounds", type=int, default=6)
    parser.add_argument("--rows", default="", help="a regular expression for the rows to measure")
    parser.add_argument("--directory", type=Path, default=TOP / "build", help="for the store and the files")
    arguments = parser.parse_args()
    os.environ["AWS_EC2_METADATA_DISABLED"] = "true"
    with (tempfile.TemporaryDirectory(prefix="ballast-bench-", dir=arguments.directory.resolve()) as directory,
          running_store(Path(directory)) as (client, s3)):
        measure_small(client, s3, arguments.rounds, arguments.rows)
        measure(Path(directory), client, s3, arguments.mib, arguments.rounds, arguments.rows)


if __name__ == "__main__":
    main()
