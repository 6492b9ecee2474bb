# SPDX-License-Identifier: Apache-2.0
"""S3 beside radosgw, and for GET beside nginx that serves the same bytes: ./dev bench s3
[--pairs N] [--seconds S] [--only PART] [--objects N] [--quick] [--json]

Everything is on tmpfs and loopback, with one copy of each object; every side is started anew for each
turn and is alone meanwhile. Parts:
  load   GET and PUT of 1 KiB to 64 MiB by presigned URLs, 32 connections, 4 of 64 MiB. GETs (wrk) are of one
         object. PUTs (ab) overwrite one object a connection, for --seconds and at most 512 MiB
         for each of these; of 64 MiB always so many, since none might be complete by then.
  list   ours alone: pages of 1,000 keys at random places among --objects in 10,000 folders, one after
         another, and the same with a delimiter: pages of 1,000 folders.
  memory ours alone: the most that an s3gateway holds with 1 to 64 PUTs of 64 MiB at once, and then as many GETs.

A ratio is the median of the ratios of pairs."""

import argparse
import concurrent.futures
import http.client
import json
import os
import random
import re
import signal
import statistics
import subprocess
import sys
import tempfile
import time
import urllib.error
import urllib.request
from pathlib import Path

from copy_watch import HeldMemory
from local_cluster import free_ports, poll_until
from paths import BINARIES
from radosgw import RadosGateway, environment
from s3_requests import ACCESS_KEY, SECRET_KEY, WRK_SCRIPT, presigned

MIB = 1 << 20
PUT_BYTES_A_SECOND = 512 * MIB  # at most: what is overwritten is not removed at once
FOLDERS = 10_000
ROWS = {  # bytes: (name, connections, {operation and peer: goal of the ratio})
    1 << 10: ("1 KiB", 32, {("GET", "radosgw"): 8, ("PUT", "radosgw"): 10}),
    1 << 16: ("64 KiB", 32, {("GET", "radosgw"): 6, ("PUT", "radosgw"): 5}),
    MIB: ("1 MiB", 32, {("GET", "radosgw"): 3, ("GET", "nginx"): 0.5, ("PUT", "radosgw"): 3}),
    64 * MIB: ("64 MiB", 4, {("GET", "radosgw"): 3, ("GET", "nginx"): 0.5, ("PUT", "radosgw"): 2.5}),
}
NGINX = """daemon off;
{user}
pid {folder}/pid;
worker_processes auto;
events {{ worker_connections 768; }}
http {{
  sendfile on;
  tcp_nopush on;
  access_log off;
  client_body_temp_path {folder}/body;
  proxy_temp_path {folder}/proxy;
  fastcgi_temp_path {folder}/fastcgi;
  uwsgi_temp_path {folder}/uwsgi;
  scgi_temp_path {folder}/scgi;
  server {{ listen {address}; root {bodies}; }}
}}
"""


class S3Side:
    """With `address`."""

    def url(self, method, path, **query):
        return presigned(self.address, method, path, **query)

    def put(self, path, body=b""):
        request = urllib.request.Request(self.url("PUT", path), method="PUT", data=body)
        try:
            urllib.request.urlopen(request, timeout=60).close()
        except urllib.error.HTTPError as error:
            sys.exit(f"PUT {path} to {self.name}: {error}: {error.read()}")


class Ballast(S3Side):
    name = "ballast"

    def __init__(self, folder, _):
        first = free_ports(4)[0]
        self.cluster, self.address = f"127.0.0.1:{first}", f"127.0.0.1:{first + 3}"
        with open(folder / "log", "wb") as log:
            self.process = subprocess.Popen(
                [BINARIES / "ballastd", folder / "disk", "--listen", self.address,
                 "--cluster-address", self.cluster, "--replicas", "1",
                 "--access-key", ACCESS_KEY, "--secret-key", SECRET_KEY], stdout=log, stderr=log)

        def ready():
            if self.process.poll() is not None:
                sys.exit(f"ballastd has ended:\n{(folder / 'log').read_text()}")
            return "S3 endpoint" in (folder / "log").read_text()
        poll_until(ready, 60, "ballastd does not serve")

    def stop(self):
        self.process.kill()
        self.process.wait()


class Ceph(RadosGateway, S3Side):
    name = "radosgw"

    def __init__(self, folder, arguments):
        super().__init__(folder, arguments.peers, free_ports(2), ACCESS_KEY, SECRET_KEY)


class Nginx:
    name = "nginx"

    def __init__(self, folder, arguments):
        self.address = f"127.0.0.1:{free_ports(1)[0]}"
        (folder / "conf").write_text(NGINX.format(
            folder=folder, address=self.address, bodies=arguments.bodies,
            user="user root;" if os.geteuid() == 0 else ""))
        self.process = subprocess.Popen([arguments.peers / "usr/sbin/nginx", "-e", "stderr", "-c",
                                         folder / "conf"], env=environment(arguments.peers))
        poll_until(self._answers, 60, "nginx does not serve")

    def _answers(self):
        if self.process.poll() is not None:
            sys.exit("nginx has ended")
        try:
            urllib.request.urlopen(self.url("GET", "/bench/1024"), timeout=10).close()
            return True
        except urllib.error.URLError:
            return False

    def url(self, _, path):
        return f"http://{self.address}{path}"

    def stop(self):
        self.process.terminate()  # it ends its workers
        self.process.wait()


# --- load ----------------------------------------------------------------------------------------

def get_rate(side, size, arguments):
    """GETs a second."""
    done = subprocess.run(
        [arguments.peers / "usr/bin/wrk", "--threads", "1", "--connections", str(ROWS[size][1]), "--timeout", "60s",
         "--duration", f"{arguments.seconds}s", "--script", arguments.bodies / "done.lua",
         side.url("GET", f"/bench/{size}")],
        env=environment(arguments.peers), stdout=subprocess.PIPE, text=True, check=True)
    said = json.loads(done.stdout.splitlines()[-1])
    if said["errors"] or not said["bytes"]:
        sys.exit(f"GET of {size} bytes from {side.name}: {said}")
    # Of large ones, those under way at the end count for what came of them.
    count = said["bytes"] / size if size >= MIB else said["requests"]
    return count / said["us"] * 1e6


def put_rate(side, size, arguments):
    """PUTs a second: an ab for each connection, since it knows one URL only."""
    connections = ROWS[size][1]
    each = arguments.seconds * PUT_BYTES_A_SECOND // size // connections
    until = ["-t", str(arguments.seconds)] if size <= MIB else []
    HeldMemory(BINARIES, each * size * connections).release()
    clients = [subprocess.Popen(
        [arguments.peers / "usr/bin/ab", "-q", "-k", "-c", "1", *until, "-n", str(each), "-T", "",  # -t sets -n, too
         "-u", arguments.bodies / "bench" / str(size), side.url("PUT", f"/bench/{size}-{number}")],
        env=environment(arguments.peers), stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
        for number in range(connections)]
    rate = 0
    for client in clients:
        text = client.communicate()[0]
        said = dict(line.split(":", 1) for line in text.splitlines() if ":" in line)
        if client.returncode != 0 or "Non-2xx responses" in said or int(said["Failed requests"]):
            sys.exit(f"PUT of {size} bytes to {side.name}:\n{text}")
        rate += float(said.get("Requests per second", "0").split()[0])  # not said if none was complete
    if rate == 0:
        sys.exit(f"PUT of {size} bytes to {side.name}: none in {arguments.seconds} s")
    return rate


def load(arguments):
    rates = {}  # [size, operation][side]: of each pair
    for _ in range(arguments.pairs):
        for kind in (Ballast, Ceph, Nginx):
            with tempfile.TemporaryDirectory(prefix="ballast-bench-", dir="/dev/shm") as folder:
                side = kind(Path(folder), arguments)
                try:
                    measure(side, rates, arguments)
                finally:
                    side.stop()
    result = []
    for (size, operation), sides in rates.items():
        name, _, goals = ROWS[size]
        ratios = {peer: statistics.median(ours / theirs for ours, theirs in zip(sides["ballast"], values))
                  for peer, values in sides.items() if peer != "ballast"}
        result.append({"operation": operation, "size": name, "per_second": sides, "ratios": ratios,
                       "goals": {peer: goals.get((operation, peer)) for peer in ratios}})
    return result


def measure(side, rates, arguments):
    operations = {"GET": get_rate}
    if isinstance(side, S3Side):
        operations["PUT"] = put_rate
        side.put("/bench")
    for size in ROWS:
        if isinstance(side, S3Side):
            side.put(f"/bench/{size}", (arguments.bodies / "bench" / str(size)).read_bytes())
        for operation, rate in operations.items():
            value = rate(side, size, arguments)
            rates.setdefault((size, operation), {}).setdefault(side.name, []).append(value)
            print(f"{operation} of {ROWS[size][0]}: {side.name} {value:.4g}/s", file=sys.stderr)


def print_load(result):
    print("| what | Ballast, a second | radosgw | nginx | x radosgw | goal | x nginx | goal |\n" + "|---" * 8 + "|")
    for row in sorted(result, key=lambda row: row["operation"]):
        rates = [f"{statistics.median(row['per_second'][side]):.4g}" if side in row["per_second"] else ""
                 for side in ("ballast", "radosgw", "nginx")]
        ratios = [f"{row[what][peer]:.3g}" if row[what].get(peer) else ""
                  for peer in ("radosgw", "nginx") for what in ("ratios", "goals")]
        print(f"| {' | '.join([row['operation'] + ' ' + row['size'], *rates, *ratios])} |")


# --- list ----------------------------------------------------------------------------------------

def list_(arguments):
    """Milliseconds of a page, from the request to its last byte."""
    with tempfile.TemporaryDirectory(prefix="ballast-bench-", dir="/dev/shm") as folder:
        side = Ballast(Path(folder), arguments)
        try:
            side.put("/list")
            subprocess.run([BINARIES / "objects_bench", "--cluster", side.cluster, "--operations", "put",
                            "--name", "list/", "--folders", str(FOLDERS), "--bytes", "1", "--clients", "64",
                            "--objects", str(arguments.objects)], check=True, stdout=subprocess.DEVNULL)
            return {what: pages(side, arguments, **query) for what, query in
                    (("keys", {}), ("folders", {"delimiter": "/"}))}
        finally:
            side.stop()


def pages(side, arguments, **query):
    chance = random.Random(1)
    connection = http.client.HTTPConnection(side.address, timeout=60)
    took = []
    for _ in range(arguments.pages):
        # Far enough from the end for a whole page.
        after = f"{chance.randrange(FOLDERS * 8 // 10):05}/"
        url = side.url("GET", "/list", **{"list-type": "2", "max-keys": "1000", "start-after": after}, **query)
        begin = time.monotonic()
        connection.request("GET", url.removeprefix(f"http://{side.address}"))
        answer = connection.getresponse()
        text = answer.read()
        took.append(1e3 * (time.monotonic() - begin))
        count = text.count(b"<CommonPrefixes>" if query else b"<Contents>")
        if answer.status != 200 or count != 1000:
            sys.exit(f"list: {answer.status}, {count} entries: {text[:500]}")
    connection.close()
    took.sort()
    return {"p50_ms": statistics.median(took), "p99_ms": took[len(took) * 99 // 100]}


def print_list(result):
    for what, row in result.items():
        print(f"page of 1,000 {what}: p50 {row['p50_ms']:.2f} ms, p99 {row['p99_ms']:.2f} ms")


# --- memory --------------------------------------------------------------------------------------

def memory(arguments):
    """Peak resident MiB, by the requests in flight."""
    body = (arguments.bodies / "bench" / str(64 * MIB)).read_bytes()
    peaks = {}
    with tempfile.TemporaryDirectory(prefix="ballast-bench-", dir="/dev/shm") as folder:
        side = Ballast(Path(folder), arguments)
        side.address = f"127.0.0.1:{free_ports(1)[0]}"
        log = Path(folder) / "gateway.log"
        with open(log, "wb") as output:
            gateway = subprocess.Popen([BINARIES / "s3gateway", "--cluster", side.cluster, "--listen", side.address],
                                       stderr=output)

        def put_and_get(number):
            side.put(f"/memory/{number}", body)
            with urllib.request.urlopen(side.url("GET", f"/memory/{number}"), timeout=60) as answer:
                if answer.read() != body:
                    sys.exit("memory: other bytes came back")
        try:
            poll_until(lambda: "s3gateway.serving" in log.read_text(), 60, "s3gateway does not serve")
            side.put("/memory")
            for count in (1, 4) if arguments.quick else (1, 4, 16, 64):
                with concurrent.futures.ThreadPoolExecutor(count) as threads:
                    list(threads.map(put_and_get, range(count)))
                status = Path(f"/proc/{gateway.pid}/status").read_text()
                peaks[count] = int(re.search(r"VmHWM:\s*(\d+)", status).group(1)) / 1024
        finally:
            gateway.kill()
            gateway.wait()
            side.stop()
    return peaks


def print_memory(result):
    for count, peak in result.items():
        print(f"{count} in flight: {peak:.0f} MiB (goal {64 + 2 * count})")


PARTS = {"load": (load, print_load), "list": (list_, print_list), "memory": (memory, print_memory)}


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", choices=PARTS)
    parser.add_argument("--pairs", type=int, default=5)
    parser.add_argument("--seconds", type=int, default=3, help="of a row")
    parser.add_argument("--objects", type=int, default=1_000_000, help="to list from")
    parser.add_argument("--pages", type=int, default=1000, help="listed of each kind")
    parser.add_argument("--quick", action="store_true", help="small and once: does it work at all?")
    parser.add_argument("--peers", type=Path, required=True,
                        help="where packages of theirs and the load generators were unpacked")
    parser.add_argument("--json", action="store_true")
    arguments = parser.parse_args()
    if arguments.quick:
        arguments.pairs, arguments.seconds, arguments.objects, arguments.pages = 1, 1, 2 * FOLDERS, 20
    arguments.peers = arguments.peers.resolve()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that what was started is ended
    result = {}
    with tempfile.TemporaryDirectory(prefix="ballast-bench-", dir="/dev/shm") as folder:
        arguments.bodies = Path(folder)
        (arguments.bodies / "done.lua").write_text(WRK_SCRIPT)
        (arguments.bodies / "bench").mkdir()
        for size in ROWS:
            (arguments.bodies / "bench" / str(size)).write_bytes(os.urandom(size))
        for name, (part, show) in PARTS.items():
            if arguments.only in (None, name):
                result[name] = part(arguments)
                if not arguments.json:
                    show(result[name])
    if arguments.json:
        print(json.dumps(result, indent=1))


if __name__ == "__main__":
    main()
