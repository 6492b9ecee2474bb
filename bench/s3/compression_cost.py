# SPDX-License-Identifier: Apache-2.0
"""What compression saves and costs: ./dev bench compression [--only PART] [--file FILE]... [--quick] [--json]

One ballastd with six directories runs in a network namespace.

  ratio  The stored size, before redundancy, of generated logs, JSON and CSV and of each FILE, against `zstd -1`.
  rates  PUT, GET and ranges of 4 KiB, of random bytes and of logs, in a bucket with compression and in one without.
         A ratio is the median of the ratios of alternating pairs."""

import argparse
import contextlib
import os
import subprocess
from pathlib import Path
from typing import Iterator

from features import Store
from namespaces import FOUNDER, Rows, new_machines, new_parser, run_parts
from s3_requests import WRK_SCRIPT
from text_samples import KINDS, text_sample

BUCKETS = {"plain": "off", "compressed": "on"}
SIZES = {"16 KiB": (16 << 10, 32), "256 KiB": (256 << 10, 32), "16 MiB": (16 << 20, 4)}  # bytes, connections
WRK_LOAD = """
local paths, sent, operation, size, body = {}, 0
function init(arguments)
  operation, size = arguments[1], tonumber(arguments[2])
  body = operation == "PUT" and io.open(arguments[3] .. ".body", "rb"):read("*a") or nil
  for line in io.lines(arguments[3]) do paths[#paths + 1] = line end
end
function request()
  sent = sent + 1
  local first = math.random(0, size - 4096)
  local headers = operation == "range" and {Range = "bytes=" .. first .. "-" .. first + 4095} or nil
  return wrk.format(body and "PUT" or "GET", paths[sent % #paths + 1], headers, body)
end
"""


@contextlib.contextmanager
def new_store(arguments: argparse.Namespace) -> Iterator[Store]:
    with new_machines(arguments, "a", disks=6) as (machine,):
        machine.start(env=FOUNDER)
        store = Store(machine, arguments)
        (machine.home / "load.lua").write_text(WRK_SCRIPT + WRK_LOAD)
        for bucket, setting in BUCKETS.items():
            store.create(bucket)
            machine.output("ballast", "bucket", "compression", bucket, setting)
        yield store


def ratio(arguments: argparse.Namespace) -> Rows:
    samples = {f"{kind}, {name}": text_sample(kind, size) for kind in KINDS for name, (size, _) in SIZES.items()}
    samples |= {file.name: file.read_bytes() for file in arguments.file}
    rows = []
    with new_store(arguments) as store:
        for case, content in samples.items():
            store.put([store.sign("PUT", "/compressed/sample")], content)
            if store.get(store.sign("GET", "/compressed/sample")) != content:
                raise RuntimeError(f"{case}: other bytes were read")
            stored = int(store.machine.query("stat", "compressed/sample").get("compressed_bytes", len(content)))
            zstd = len(subprocess.check_output(["zstd", "-1", f"--stream-size={len(content)}"], input=content))
            rows.append({"case": case, "stored_pct": 100 * stored / len(content), "zstd_pct": 100 * zstd / len(content),
                         "ratio": stored / zstd})
    return rows


def rates(arguments: argparse.Namespace) -> Rows:
    rows = []
    for name, (size, connections) in SIZES.items():
        for kind, content in ("random", os.urandom(size)), ("logs", text_sample("logs", size)):
            with new_store(arguments) as store:
                (store.machine.home / "paths.body").write_bytes(content)
                gets, puts = ([[store.sign(method, f"/{bucket}/{key}") for key in range(2 * connections)]
                               for bucket in BUCKETS] for method in ("GET", "PUT"))
                store.put(puts[0] + puts[1], content)
                for operation, paths in ("GET", gets), ("range", gets), ("PUT", puts):
                    rows += store.compare(f"{operation}, {kind}, {name}", operation, paths, size, connections)
    return rows


PARTS = {"ratio": ratio, "rates": rates}


def main() -> None:
    parser = new_parser(__doc__, PARTS)
    parser.add_argument("--file", type=Path, action="append", default=[], help="a further sample, not empty")
    parser.add_argument("--rounds", type=int, default=3, help="pairs of measurements")
    parser.add_argument("--seconds", type=int, default=2, help="of each measurement")
    arguments = parser.parse_args()
    if arguments.quick:
        arguments.rounds, arguments.seconds = 1, 1
    run_parts(PARTS, arguments)


if __name__ == "__main__":
    main()
