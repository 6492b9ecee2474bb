# SPDX-License-Identifier: Apache-2.0
"""Usage: screenshots.py DIRECTORY, normally through ./dev screenshots.

Starts three machines with four small disks each, in network namespaces and in memory. One disk
fails and another is drained, and Chromium takes the pictures of the console that the README shows."""

import json
import os
import random
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

import boto3
from botocore.config import Config

from hosts import enter_namespaces, run
from local_cluster import poll_until
from machines import TIMEOUT_SECONDS, Machine, has_designed_voters

TOP = Path(__file__).resolve().parents[1]
BINARIES = Path(os.environ.get("BALLAST_BIN", TOP / "build/release/bin"))
KEYS = {"AWS_ACCESS_KEY_ID": "admin", "AWS_SECRET_ACCESS_KEY": "screenshots-only"}
DISK_MIB = (384, 384, 512, 448)
PHOTOS = [f"2026/lisbon/IMG_{4100 + 3 * number}.jpg" for number in range(110)]
REPORT_SECONDS = 12  # until the disks have reported their use
PROGRESS_SECONDS = 20  # of repair and draining before their picture


def start_cluster(machines: list[Machine]) -> None:
    run("mount", "-t", "tmpfs", "none", "/mnt")
    for index, machine in enumerate(machines):
        machine.disks = [Path(f"/mnt/disk{index * len(DISK_MIB) + number + 1}") for number in range(len(DISK_MIB))]
        for disk, size in zip(machine.disks, DISK_MIB):
            disk.mkdir()
            run("mount", "-t", "tmpfs", "-o", f"size={size}M,mode=755", "none", disk)
    first, *others = machines
    first.start("--access-key", KEYS["AWS_ACCESS_KEY_ID"], "--secret-key", KEYS["AWS_SECRET_ACCESS_KEY"])
    for machine in others:
        machine.start("--join", first.invite())
    poll_until(lambda: has_designed_voters(first.nodes()), TIMEOUT_SECONDS, "all machines vote", 1)


def store_objects(s3: Any, rng: random.Random) -> None:
    for bucket in ("backups", "documents", "photos", "videos"):
        s3.create_bucket(Bucket=bucket)
    s3.put_bucket_versioning(Bucket="photos", VersioningConfiguration={"Status": "Enabled"})
    for key in PHOTOS + [f"2026/lisbon/{directory}/index.txt" for directory in ("edited", "raw")]:
        s3.put_object(Bucket="photos", Key=key, Body=rng.randbytes(rng.randrange(2 << 20, 7 << 20)))
    for key in PHOTOS[-20:]:
        s3.put_object(Bucket="photos", Key=key, Body=rng.randbytes(4 << 20))
    for number in range(40):
        s3.put_object(Bucket="documents", Key=f"report-{number}.csv", Body=rng.randbytes(700_000).hex())
    for number in range(14):
        s3.put_object(Bucket="backups", Key=f"day-{number % 10}.tar.zst", Body=rng.randbytes(8 << 20))
    for number in range(6):
        s3.put_object(Bucket="videos", Key=f"clip-{number}.mp4", Body=rng.randbytes(30 << 20))
    s3.delete_object(Bucket="videos", Key="clip-0.mp4")
    upload = s3.create_multipart_upload(Bucket="videos", Key="film.mp4")["UploadId"]
    s3.upload_part(Bucket="videos", Key="film.mp4", UploadId=upload, PartNumber=1, Body=rng.randbytes(24 << 20))


def take_pictures(machine: Machine, directory: Path, shots: dict[str, tuple[str, str, str, int]]) -> None:
    """Each shot is a route, a selector to wait for, a color scheme and a height."""
    described = [{"path": str(directory / f"console-{name}.png"), "route": route, "selector": selector,
                  "scheme": scheme, "height": height} for name, (route, selector, scheme, height) in shots.items()]
    subprocess.run(["node", str(TOP / "console/tools/screenshot.mjs"), f"http://{machine.host}:9001",
                    json.dumps(described)], env={**os.environ, **KEYS}, check=True)


def show_cluster(machines: list[Machine], directory: Path) -> None:
    first = machines[0]
    s3 = boto3.client("s3", endpoint_url=first.url, region_name="us-east-1", config=Config(proxies={}),
                      **{name.lower(): value for name, value in KEYS.items()})
    store_objects(s3, random.Random(1))
    time.sleep(REPORT_SECONDS)
    take_pictures(first, directory, {
        "overview": ("/overview", "body:has([data-tone=good]) li .space-bar", "light", 885),
        "bucket": ("/buckets/photos?prefix=2026/lisbon/", "text=IMG_4112", "light", 650)})
    # Slow enough for the work to last until the picture is taken.
    first.output("ballast", "settings", "--repair-mbps-total", "1", "--rebalance-mbps-total", "1")
    run("umount", "--lazy", machines[1].disks[2])
    first.output("ballast", "disk", "drain", machines[2].disks[0])
    time.sleep(PROGRESS_SECONDS)
    repairing = "main:has-text('Repairing'):has(.tank[data-flow=in]):not(:has-text('unknown'))"
    take_pictures(first, directory, {"disks": ("/disks", repairing, "dark", 710)})


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    if reason := enter_namespaces():
        sys.exit(f"screenshots need network namespaces: {reason}")
    os.environ["AWS_EC2_METADATA_DISABLED"] = "true"
    with tempfile.TemporaryDirectory(prefix="ballast-screenshots-") as scratch:
        machines = [Machine(f"storage{number}", Path(scratch), BINARIES, disk_count=0) for number in (1, 2, 3)]
        try:
            start_cluster(machines)
            show_cluster(machines, Path(sys.argv[1]))
        finally:
            for machine in machines:
                machine.kill()


if __name__ == "__main__":
    main()
