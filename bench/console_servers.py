# SPDX-License-Identifier: Apache-2.0
"""Simulated chunk servers for ./dev bench console. They register and send heartbeats, and store nothing."""

import itertools
import json
import sys
import threading
import time
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "examples/python"))

from reflect import CLUSTER_ID_METADATA, Reflection  # noqa: E402

DISKS_PER_MACHINE, ZONES = 10, 10
HEARTBEAT_SECONDS, CALL_SECONDS = 5, 60
CAPACITY_BYTES = 16 << 40
CONTROLLER, MASTER = "ballast.v1.ShardControl", "ballast.v1.ChunkServerControl"


def identity(number: int) -> dict[str, Any]:
    machine, disk = divmod(number, DISKS_PER_MACHINE)
    return {"server_id": f"{number:08x}-0000-4000-8000-000000000001", "boot_epoch": 1, "zone": f"rack{machine % ZONES}",
            "address": f"127.1.{machine // 250}.{machine % 250 + 1}:{7600 + disk}"}


def start_servers(status: dict[str, Any], count: int) -> None:
    """Adds them to the open cluster with this `ballast status`. They live until the program ends."""
    metadata = [(CLUSTER_ID_METADATA, status["cluster_id"])]
    controller = Reflection(status["controllers"][0]["address"], CALL_SECONDS)
    master = Reflection(status["members"][0]["address"], CALL_SECONDS)
    controller.learn(CONTROLLER)
    master.learn(MASTER)
    for number in range(count):
        request = {**identity(number), "name": f"/srv/disk{number % DISKS_PER_MACHINE + 1}"}
        list(controller.call(CONTROLLER, "RegisterChunkServer", [json.dumps(request)], metadata))

    def beat(number: int, sequence: int) -> None:
        used_pct = 50 + number * 7 % 15
        request = {**identity(number), "cluster_id": status["cluster_id"], "incarnation": number + 1,
                   "sequence": sequence, "config_version": status["config_version"], "device_id": number + 1,
                   "capacity_bytes": CAPACITY_BYTES, "used_bytes": CAPACITY_BYTES * used_pct // 100,
                   "disk_utilization_pct": used_pct, "health": "SERVER_HEALTH_OK", "no_lists": sequence > 1}
        list(master.call(MASTER, "SendHeartbeat", [json.dumps(request)], metadata))

    def keep_beating() -> None:
        start = time.monotonic()
        for tick in itertools.count():
            time.sleep(max(0.0, start + tick * HEARTBEAT_SECONDS / count - time.monotonic()))
            beat(tick % count, tick // count + 1)

    threading.Thread(target=keep_beating, daemon=True).start()
