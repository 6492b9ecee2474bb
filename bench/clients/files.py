# SPDX-License-Identifier: Apache-2.0
"""The commands for files, compared with mc: ./dev bench files [--only PART] [--scale FACTOR] [--quick] [--json]

Each store has default settings and one disk. `ballast` runs on its machine, and with --endpoint. mc runs against
MinIO, and against Ballast. Each of the four has a new store. A ratio is mc's time over that of `ballast --endpoint`.

  small  100,000 files of 1 to 8 KiB, 200 in each directory.
  large  One file of 2 GiB."""

import argparse
import os
import random
import shutil
import subprocess
import tempfile
import time
from pathlib import Path

from machines import TIMEOUT_SECONDS
from namespaces import Rows, new_parser, run_parts
from stores import BUCKET, KEYS, Minio, new_store

SMALL_FILES, FILES_PER_DIRECTORY, LARGE_MIB = 100_000, 200, 2048
# Each with the arguments of `ballast` and of mc. @ is the bucket.
SMALL_STEPS = (("upload", "cp -r in/ @/a/", "cp -r in/ @/a/"),
               ("sync, unchanged", "sync in @/a", "mirror in @/a"),
               ("du", "du @/a", "du @/a"),
               ("find", "find @/a --name *77", "find @/a --name *77"),
               ("download", "cp -r @/a/ out/", "cp -r @/a/ out/"),
               ("mv", "mv -r @/a/ @/b/", "mv -r @/a/ @/b/"),
               ("rm", "rm -r @/b", "rm -r --force @/b/"))
LARGE_STEPS = (("upload", "cp in/large @/a", "cp in/large @/a"),
               ("download", "cp @/a out/large", "cp @/a out/large"),
               ("cat", "cat @/a", "cat @/a"),
               ("mv", "mv @/a @/b", "mv @/a @/b"))
CLIENTS = (("machine", "ballast"), ("endpoint", "ballast"), ("mc", "ballast"), ("mc", "minio"))


def count_bytes(directory: Path) -> int:
    return sum(path.stat().st_size for path in directory.rglob("*") if path.is_file())


def time_steps(client: str, server: str, steps: tuple[tuple[str, str, str], ...], directory: Path,
               arguments: argparse.Namespace) -> list[float]:
    (directory / "out").mkdir()
    with new_store(server, arguments) as store:
        machine = store.machines[0]
        environment = {**machine.environment, "MC_HOST_store": f"http://{':'.join(KEYS)}@{store.address}",
                       "MC_UPDATE": "off", "AWS_ACCESS_KEY_ID": KEYS[0], "AWS_SECRET_ACCESS_KEY": KEYS[1]}
        program = {"machine": ["ballast"], "endpoint": ["ballast", "--endpoint", machine.url],
                   "mc": [str(Minio.binaries / "mc"), "--quiet"]}[client]
        seconds = []
        for _, own, of_mc in steps:
            words = of_mc.replace("@", f"store/{BUCKET}") if client == "mc" else own.replace("@", f"s3://{BUCKET}")
            os.sync()
            begin = time.monotonic()
            subprocess.run(["nsenter", f"--net=/run/netns/{machine.host}", *program, *words.split()], check=True,
                           cwd=directory, env=environment, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL)
            seconds.append(time.monotonic() - begin)
    if count_bytes(directory / "out") != count_bytes(directory / "in"):
        raise RuntimeError(f"{client} has not downloaded every byte from {server}")
    shutil.rmtree(directory / "out")
    return seconds


def compare(files: dict[str, int], steps: tuple[tuple[str, str, str], ...], arguments: argparse.Namespace) -> Rows:
    with tempfile.TemporaryDirectory(prefix="ballast-bench-", dir=arguments.directory) as name:
        for path, size in files.items():
            (Path(name, "in") / path).parent.mkdir(parents=True, exist_ok=True)
            with open(Path(name, "in") / path, "wb") as file:
                file.writelines(os.urandom(min(size - done, 1 << 24)) for done in range(0, size, 1 << 24))
        times = [time_steps(client, server, steps, Path(name), arguments) for client, server in CLIENTS]
    return [{"case": step[0], "machine_s": machine, "endpoint_s": endpoint, "mc_s": mc, "mc_minio_s": minio,
             "ratio_same_store": mc / endpoint, "ratio_minio": minio / endpoint}
            for step, machine, endpoint, mc, minio in zip(steps, *times)]


def small(arguments: argparse.Namespace) -> Rows:
    sizes = random.Random(1)
    return compare({f"{number // FILES_PER_DIRECTORY}/{number}": sizes.randrange(1 << 10, 8 << 10)
                    for number in range(int(SMALL_FILES * arguments.scale))}, SMALL_STEPS, arguments)


def large(arguments: argparse.Namespace) -> Rows:
    return compare({"large": int(LARGE_MIB * arguments.scale) << 20}, LARGE_STEPS, arguments)


def main() -> None:
    parts = {"small": small, "large": large}
    parser = new_parser(__doc__, parts)
    parser.add_argument("--scale", type=float, help="of the files' number or size (default: 1; 0.01 with --quick)")
    parser.set_defaults(start_seconds=TIMEOUT_SECONDS, ballastd_flags="")
    arguments = parser.parse_args()
    if arguments.scale is None:
        arguments.scale = 0.01 if arguments.quick else 1
    run_parts(parts, arguments)


if __name__ == "__main__":
    main()
