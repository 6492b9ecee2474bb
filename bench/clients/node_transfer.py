# SPDX-License-Identifier: Apache-2.0
"""Transfers with the Node package and with the AWS SDK for JavaScript, against one ballastd on loopback."""

import argparse
import json
import os
import subprocess
import tempfile
from pathlib import Path

from local_cluster import free_ports
from paths import BINARIES, TOP
from report import Report

INSTALL = ("for file in lib test_tools node_package; do . scripts/$file.sh; done; "
           "install_node_clients; install_node_package_modules")
ACCESS_KEY, SECRET_KEY = "bench", "bench-secret"


def measure(directory: str, mib: int, rounds: int, only: str) -> None:
    cluster, s3 = f"127.0.0.1:{free_ports(16)[0]}", f"127.0.0.1:{free_ports(1)[0]}"
    environment = {
        "PATH": f"{BINARIES.resolve()}:{os.environ['PATH']}", "HOME": directory,
        "NODE_PATH": str(TOP / "build/deps/s3_clients/node_modules"), "NODE_NO_WARNINGS": "1",
        "BALLASTD_LISTEN": s3, "BALLASTD_CLUSTER_ADDRESS": cluster, "BALLASTD_BUCKETS": "bench",
        "BALLASTD_CONSOLE_ADDRESS": "off",
        "BALLASTD_ACCESS_KEY": ACCESS_KEY, "BALLASTD_SECRET_KEY": SECRET_KEY, "BALLAST_CLUSTER": cluster,
        "AWS_ENDPOINT_URL": f"http://{s3}", "AWS_ACCESS_KEY_ID": ACCESS_KEY, "AWS_SECRET_ACCESS_KEY": SECRET_KEY,
        "AWS_REGION": "us-east-1", "AWS_EC2_METADATA_DISABLED": "true"}
    log = Path(directory, "log")
    with open(log, "w") as errors, subprocess.Popen(["ballastd", f"{directory}/disk"], env=environment,
                                                    stdout=subprocess.PIPE, stderr=errors, text=True) as server:
        try:
            if not any("ballast status" in line for line in server.stdout or []):
                raise RuntimeError(f"ballastd did not start: {log.read_text()[-2000:]}")
            lines = subprocess.check_output(["node", Path(__file__).with_suffix(".js"), directory, str(mib),
                                             str(rounds), only], env=environment, text=True).splitlines()
        finally:
            server.kill()
    small, large = Report("node"), Report("node")
    for result in map(json.loads, lines):
        report, amount = (small, result["calls"]) if "calls" in result else (large, mib)
        report.add(result["client"], result["row"], amount / result["seconds"])
    small.print_table("Node, one call at a time, per second")
    large.print_table(f"Node, {mib} MiB, in MiB/s")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--mib", type=int, default=512, help="the size of the object")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--rows", default="", help="a regular expression for the rows to measure")
    parser.add_argument("--directory", type=Path, default=TOP / "build", help="for the store and the files")
    arguments = parser.parse_args()
    subprocess.run(["bash", "-ec", INSTALL], cwd=TOP, check=True)
    with tempfile.TemporaryDirectory(prefix="ballast-bench-", dir=arguments.directory.resolve()) as directory:
        measure(directory, arguments.mib, arguments.rounds, arguments.rows)


if __name__ == "__main__":
    main()
