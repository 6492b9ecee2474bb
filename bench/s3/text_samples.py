# SPDX-License-Identifier: Apache-2.0
"""Generated access logs, JSON lines and CSV, always the same for a size."""

import json
import random
import time

KINDS = ("logs", "JSON", "CSV")
AGENTS = ("curl/7.88.1", "aws-cli/2.9.19 Python/3.11.2 Linux/6.1.0",
          "Mozilla/5.0 (X11; Linux x86_64; rv:128.0) Gecko/20100101 Firefox/128.0")
FORMATS = {"logs": '{client} - {user} [{time}] "GET {path} HTTP/1.1" {status} {bytes} "{agent}"',
           "CSV": "{time},{id},{user},{client},{status},{bytes}"}


def text_sample(kind: str, size: int) -> bytes:
    rng = random.Random(1)
    text = bytearray()
    while len(text) < size:
        user = int(rng.paretovariate(0.5)) % 5000
        row = {"time": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(1_700_000_000 + len(text) // 3000)),
               "id": f"{rng.getrandbits(48):012x}", "user": f"user{user}", "client": f"10.0.{user % 251}.{user % 241}",
               "path": f"/api/{rng.choice(('orders', 'items', 'images'))}/{rng.randrange(100_000)}",
               "status": 200 if rng.random() < 0.9 else 404, "bytes": rng.randrange(50_000),
               "agent": AGENTS[user % len(AGENTS)]}
        text += (json.dumps(row) if kind == "JSON" else FORMATS[kind].format_map(row)).encode() + b"\n"
    return bytes(text[:size])
