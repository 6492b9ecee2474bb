# SPDX-License-Identifier: Apache-2.0
"""A cluster in network namespaces, on this machine's disk: ./dev bench cluster [--only PART] [--quick] [--json]

  join      seconds from starting `ballastd --join` to the first S3 PUT that the new machine acknowledges.
  failover  the slowest request to the two survivors of three machines, after the masters' leader or a follower is
            killed or unplugged. Each survivor has two clients without retries, which PUT and GET 1 KiB and 64 KiB.
  tls       S3 requests per second through an s3gateway on a fourth machine, in two clusters of the separate programs
            with three copies. One is open and the other secured. They take turns, and a ratio is the median of the
            ratios of pairs. S3 itself is plain HTTP in both."""

import argparse
import contextlib
import http.client
import json
import os
import statistics
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Callable

from local_cluster import poll_until
from machines import TIMEOUT_SECONDS, Machine, start_s3gateway, start_separate_programs
from namespaces import FOUNDER, Rows, new_machines, new_parser, run_parts, wait_settled
from paths import WRK
from s3_requests import ACCESS_KEY, SECRET_KEY, WRK_SCRIPT, presigned

JOIN_GOAL_SECONDS, FAILOVER_GOAL_SECONDS, TLS_GOAL = 5, 2, 0.75
SIZES = {"1 KiB": (1 << 10, 32), "4 MiB": (4 << 20, 4)}  # bytes, connections
KEYS = 32
WRK_REQUESTS = """
local requests, sent = {}, 0
function init(arguments)
  local body = arguments[1] == "PUT" and io.open("/dev/urandom", "rb"):read(tonumber(arguments[2])) or nil
  for i = 3, #arguments do requests[i - 2] = wrk.format(arguments[1], arguments[i], nil, body) end
end
function request()
  sent = sent + 1
  return requests[sent % #requests + 1]
end
"""


def signed_path(machine: Machine, method: str, path: str) -> str:
    return str(presigned(f"{machine.host}:9000", method, path)).removeprefix(machine.url)


def request(machine: Machine, method: str, path: str, body: bytes | None = None) -> bytes:
    with contextlib.closing(http.client.HTTPConnection(machine.host, 9000, timeout=TIMEOUT_SECONDS)) as connection:
        connection.request(method, signed_path(machine, method, path), body)
        response = connection.getresponse()
        content = response.read()
    if response.status != 200:
        raise RuntimeError(f"{method} {path} on {machine}: {response.status} {content!r}")
    return content


def seconds_to_join(machine: Machine, inviter: Machine) -> float:
    def serves() -> bool:
        with contextlib.suppress(ConnectionRefusedError):
            request(machine, "PUT", f"/bench/{machine}", bytes(64 << 10))
            return True
        return False

    token = inviter.invite()
    begin = time.monotonic()
    machine.launch("--join", token)
    poll_until(serves, TIMEOUT_SECONDS, f"{machine} serves")
    return time.monotonic() - begin


def join(arguments: argparse.Namespace) -> Rows:
    rounds = []
    for _ in range(arguments.rounds):
        with new_machines(arguments, "abc") as (first, *others):
            first.start(env=FOUNDER)
            rounds.append([seconds_to_join(machine, first) for machine in others])
    return [{"case": case, "median_s": statistics.median(values), "worst_s": max(values), "goal_s": JOIN_GOAL_SECONDS}
            for case, values in zip(("second machine", "third machine"), zip(*rounds))]


def slowest_request(machine: Machine, size: int, end: float) -> float:
    slowest = 0.0
    while time.monotonic() < end:
        data, path = os.urandom(size), f"/bench/{machine}-{size}"
        begin = time.monotonic()
        request(machine, "PUT", path, data)
        written = time.monotonic()
        if request(machine, "GET", path) != data:
            raise RuntimeError(f"{path} differs from what was written")
        slowest = max(slowest, written - begin, time.monotonic() - written)
        time.sleep(0.02)
    return slowest


def slowest_after_fault(machines: list[Machine], role: str, fault: str, seconds: float) -> float:
    leader = machines[0].leader()
    victim = next(machine for machine in machines if (machine.name == leader) == (role == "leader"))
    with ThreadPoolExecutor(4) as threads:
        end = time.monotonic() + 1 + seconds
        clients = [threads.submit(slowest_request, machine, size, end)
                   for machine in machines if machine is not victim for size in (1 << 10, 64 << 10)]
        time.sleep(1)
        if fault == "kill -9":
            victim.kill()
        else:
            victim.set_link(up=False)
        slowest = max(client.result() for client in clients)
    if fault == "kill -9":
        victim.start()
    else:
        victim.set_link(up=True)
    wait_settled(machines)
    return slowest


def failover(arguments: argparse.Namespace) -> Rows:
    rows = []
    with new_machines(arguments, "abc") as machines:
        machines[0].start(env=FOUNDER)
        for machine in machines[1:]:
            machine.start("--join", machines[0].invite())
        wait_settled(machines)
        for fault in ("kill -9", "link down"):
            for role in ("leader", "follower"):
                values = [slowest_after_fault(machines, role, fault, arguments.fault_seconds)
                          for _ in range(arguments.fault_rounds)]
                rows.append({"case": f"{role}, {fault}", "median_s": statistics.median(values),
                             "worst_s": max(values), "goal_s": FAILOVER_GOAL_SECONDS})
    return rows


def start_cluster(machines: list[Machine], secured: bool) -> Machine:
    """Returns the last machine, which runs only the gateway."""
    *servers, gateway = machines
    start_separate_programs(servers, left_open=True)
    gateway.environment["BALLAST_CLUSTER"] = servers[0].environment["BALLAST_CLUSTER"]
    flags: list[str | Path] = []
    if secured:
        gateway.output("ballast", "secure", "--out", "administrator")
        gateway.environment["BALLAST_CREDENTIALS"] = str(gateway.home / "administrator")
        gateway.output("ballast", "credentials", "--role", "node", "--out", "gateway")
        flags = ["--credentials", gateway.home / "gateway"]
    gateway.output("ballast", "key", "create", "--id", ACCESS_KEY, "--secret", SECRET_KEY)
    start_s3gateway(gateway, *flags)
    (gateway.home / "load.lua").write_text(WRK_SCRIPT + WRK_REQUESTS)
    request(gateway, "PUT", "/bench")
    for size, _ in SIZES.values():
        for key in range(KEYS):
            request(gateway, "PUT", f"/bench/{size}-{key}", os.urandom(size))
    return gateway


def requests_per_second(gateway: Machine, method: str, size: int, connections: int, seconds: int) -> float:
    os.sync()
    paths = [signed_path(gateway, method, f"/bench/{size}-{key}") for key in range(KEYS)]
    output = subprocess.run(
        [WRK / "bin/wrk", "--threads=1", f"--connections={connections}", f"--duration={seconds}s", "--timeout=60s",
         f"--script={gateway.home}/load.lua", gateway.url, "--", method, str(size), *paths],
        env={"LD_LIBRARY_PATH": ":".join(map(str, WRK.glob("lib/*-linux-*")))}, stdout=subprocess.PIPE, text=True,
        check=True).stdout
    result = json.loads(output.splitlines()[-1])
    if result["errors"] or not result["requests"]:
        raise RuntimeError(f"{method} of {size} bytes: {output}")
    return float(result["requests"] / result["us"] * 1e6)


def tls(arguments: argparse.Namespace) -> Rows:
    rows = []
    with new_machines(arguments, "abcg") as first, new_machines(arguments, "abcg") as second:
        gateways = [start_cluster(first, secured=False), start_cluster(second, secured=True)]
        for method in ("GET", "PUT"):
            for name, (size, connections) in SIZES.items():
                pairs = [[requests_per_second(gateway, method, size, connections, arguments.seconds)
                          for gateway in gateways] for _ in range(arguments.rounds)]
                rows.append({"case": f"{method} {name}",
                             "plain_per_s": statistics.median(plain for plain, _ in pairs),
                             "tls_per_s": statistics.median(secured for _, secured in pairs),
                             "ratio": statistics.median(secured / plain for plain, secured in pairs), "goal": TLS_GOAL})
    return rows


PARTS: dict[str, Callable[[argparse.Namespace], Rows]] = {"join": join, "failover": failover, "tls": tls}


def main() -> None:
    parser = new_parser(__doc__, PARTS)
    parser.add_argument("--rounds", type=int, default=3, help="measurements of each join and throughput")
    parser.add_argument("--fault-rounds", type=int, default=2, help="repetitions of each fault")
    parser.add_argument("--seconds", type=int, default=2, help="of each throughput measurement")
    parser.add_argument("--fault-seconds", type=float, default=5, help="for which requests start after a fault")
    arguments = parser.parse_args()
    if arguments.quick:
        arguments.rounds, arguments.fault_rounds, arguments.seconds, arguments.fault_seconds = 1, 1, 1, 2
    run_parts(PARTS, arguments)


if __name__ == "__main__":
    main()
