# SPDX-License-Identifier: Apache-2.0
"""What a key service, a directory and brokers cost: ./dev bench integrations [PART]... [--quick]

A store with default settings runs on this machine's disk, in a network namespace that it shares with the service.
wrk is outside. The sides take turns; cells have the median and the range, and ratios are taken within each round.

  kms     PUT and GET with SSE-KMS under a key of Vault, against SSE-S3 in a store without Vault.
  ldap    GETs of 1 KiB by 32 users of slapd, with sessions and with access keys, against 32 local users.
  events  PUTs of 1 KiB to new keys, and the events that reach a webhook, librdkafka's mock cluster (not a real Kafka)
          and RabbitMQ meanwhile. MinIO has queue_dir, and like Ballast sends persistent messages with confirms.
  outage  Memory during a million PUTs while the mock cluster is down, against a store without events; then the time
          until all have arrived. It runs only if it is named.
  start   Starts of a store without integrations, against the programs in each directory of --against."""

import argparse
import contextlib
import ctypes
import json
import os
import shutil
import subprocess
import sys
import time
from pathlib import Path
from typing import Any, Callable, Iterator, TypeVar

import features
from kafka_server import MockKafka
from ldap_server import LdapServer, assume_role
from local_cluster import poll_until
from machines import Machine
from namespaces import FOUNDER, new_machines
from options import names_of
from parts import run_parts
from paths import BINARIES, TOP
from rabbitmq_server import RabbitMq
from report import MIB, Report
from s3_requests import presigned
from stores import BUCKET, STORES, Ballast, Store, running
from vault_server import VaultServer
from webhook_receiver import WebhookReceiver
from wrk_load import CONNECTIONS, STALL_SECONDS, Objects

TARGETS = {"webhook": WebhookReceiver, "kafka": MockKafka, "rabbitmq": RabbitMq}
MINIO_AMQP = {"delivery_mode": "2", "publishing_confirms": "on"}
RULE = ("<NotificationConfiguration><QueueConfiguration><Queue>arn:minio:sqs::BENCH:{}</Queue>"
        "<Event>s3:ObjectCreated:*</Event></QueueConfiguration></NotificationConfiguration>")
USERS, OUTAGE_STEPS, KEYS_MAX = 32, 5, 10 ** 9
T = TypeVar("T")


@contextlib.contextmanager
def inside(machine: Machine) -> Iterator[None]:
    """Moves this thread to the machine's network, because the services listen on loopback."""
    def enter(namespace: int) -> None:
        if ctypes.CDLL(None, use_errno=True).setns(namespace, 0) != 0:
            raise OSError(ctypes.get_errno(), "setns")

    with open("/proc/thread-self/ns/net") as own, open(f"/run/netns/{machine.host}") as other:
        enter(other.fileno())
        try:
            yield
        finally:
            enter(own.fileno())


@contextlib.contextmanager
def with_service(kind: Any, arguments: argparse.Namespace) -> Iterator[tuple[Machine, Any]]:
    with new_machines(arguments, "a") as (machine,):
        with inside(machine):
            service = kind(machine.home / "service")
        try:
            yield machine, service
        finally:
            getattr(service, "close", service.stop)()


def turns(sides: list[T], rounds: int) -> Iterator[T]:
    for number in range(rounds):
        yield from reversed(sides) if number % 2 else sides


def compare(report: Report, row: str, sides: dict[str, tuple[features.Store, list[str]]], size: int,
            connections: int) -> None:
    """The row begins with the method. Each side is a store and its paths; the first is the reference."""
    reference, *others = sides
    arguments = sides[reference][0].arguments
    for name in turns(list(sides), arguments.rounds):
        store, paths = sides[name]
        report.add(name, row, store.rate(row.split()[0], paths, size, connections, arguments.seconds))
    rates = report.rows[row]
    for name in others:
        report.add(f"{name} / {reference}", row, *(a / b for a, b in zip(rates[name], rates[reference])))


def kms(arguments: argparse.Namespace, report: Report) -> None:
    with with_service(VaultServer, arguments) as (machine, vault), new_machines(arguments, "b") as (plain,):
        with inside(machine):
            variables = vault.variables()
        machine.start(env=FOUNDER | variables)
        plain.start(env=FOUNDER)
        stores = {"SSE-S3": features.Store(plain, arguments), "SSE-KMS": features.Store(machine, arguments)}
        for store, algorithm in zip(stores.values(), (b"AES256", b"aws:kms")):
            store.create("encrypted", "encryption", features.ENCRYPTION.replace(b"AES256", algorithm))
        for label, size, connections, count in (("1 KiB", 1024, CONNECTIONS, arguments.keys),
                                                ("4 MiB", 4 * MIB, 8, max(8, arguments.keys // 200))):
            gets, puts = ({name: (store, [store.sign(method, f"/encrypted/{size}-{key}") for key in range(count)])
                           for name, store in stores.items()} for method in ("GET", "PUT"))
            for store, paths in puts.values():
                store.put(paths, os.urandom(size))
            compare(report, f"GET of {label}, per s", gets, size, connections)
            compare(report, f"PUT of {label}, per s", puts, size, connections)


def ldap(arguments: argparse.Namespace, report: Report) -> None:
    names = [f"user{number}" for number in range(USERS)]
    with with_service(LdapServer, arguments) as (machine, directory):
        with inside(machine):
            directory.start()
            group = directory.add_group("readers", [directory.add_user(name) for name in names])
        machine.start(env=FOUNDER | directory.variables("plain"))
        machine.output("ballast", "ldap", "attach", "--group", group, "readonly")
        machine.output("ballast", "apply", "-", stdin=json.dumps({
            "groups": [{"name": "readers", "policies": ["readonly"]}],
            "users": [{"name": name, "secret": f"secret-{name}", "groups": ["readers"]} for name in names]}))
        store = features.Store(machine, arguments)
        paths = [f"/bench/{key}" for key in range(arguments.keys)]
        store.put([store.sign("PUT", path) for path in paths], os.urandom(1024))
        sessions = [assume_role(machine.url, name, source="")[1] for name in names]
        keys = [machine.query("ldap", "create-key", "--user", name) for name in names]

        def sign(path: str, key: str, secret: str, token: str) -> str:
            query = {"X-Amz-Security-Token": token} if token else {}
            return presigned(f"{machine.host}:9000", "GET", path, (key, secret), **query).removeprefix(machine.url)

        credentials = {
            "local": [(name, f"secret-{name}", "") for name in names],
            "LDAP session": [(one["AccessKeyId"], one["SecretAccessKey"], one["SessionToken"]) for one in sessions],
            "LDAP key": [(key["id"], key["secret"], "") for key in keys]}
        sides = {side: (store, [sign(path, *users[number % USERS]) for number, path in enumerate(paths)])
                 for side, users in credentials.items()}
        compare(report, "GET of 1 KiB, per s", sides, 0, CONNECTIONS)


@contextlib.contextmanager
def store_with_target(name: str, machine: Machine, broker: Any, topic: str,
                      arguments: argparse.Namespace) -> Iterator[Store]:
    """A new store. BUCKET sends events to a new topic, and the bucket "ready" sends none."""
    with contextlib.ExitStack() as stack:
        with inside(machine):
            broker.create(topic)
            settings = broker.settings(topic)
            if name == "minio" and isinstance(broker, MockKafka):
                # Only for metadata, whose version the mock lacks. Events go directly.
                relay = stack.enter_context(broker.relay())
                relay.advertised_port = broker.port
                settings = broker.settings(topic, f"127.0.0.1:{relay.port}")
        if name == "minio":
            settings |= {"queue_dir": str(machine.home / topic), **(MINIO_AMQP if isinstance(broker, RabbitMq) else {})}
        stack.callback(setattr, machine, "environment", machine.environment)
        machine.environment = machine.environment | {
            f"MINIO_{broker.SUBSYSTEM}_{key}_BENCH".upper(): value
            for key, value in {"enable": "on", **settings}.items()}
        stack.callback(erase, machine)
        store = stack.enter_context(running(STORES[name]([machine], arguments)))
        rule = RULE.format(broker.SUBSYSTEM.removeprefix("notify_"))
        store.request("PUT", f"/{BUCKET}", rule.encode(), notification="")
        yield store


def erase(machine: Machine) -> None:
    """Ends its store, so that a backlog does not burden the next turn."""
    machine.kill()
    machine.processes.clear()
    for directory in machine.disks[0], *machine.home.glob(".[a-z]*"):
        shutil.rmtree(directory)
    machine.disks[0].mkdir()


def delivered(machine: Machine, broker: Any, topic: str) -> int:
    with inside(machine):
        return int(broker.count(topic))


def wait_delivered(machine: Machine, broker: Any, topic: str, expected: int) -> None:
    most, progressed = 0, time.monotonic()
    while (count := delivered(machine, broker, topic)) < expected:
        if count > most:
            most, progressed = count, time.monotonic()
        if time.monotonic() - progressed > STALL_SECONDS:
            raise RuntimeError(f"only {count:,} of {expected:,} events have arrived")
        time.sleep(0.05)


def events(arguments: argparse.Namespace, report: Report) -> None:
    for label in arguments.targets:
        with with_service(TARGETS[label], arguments) as (machine, broker):
            for number, name in enumerate(turns(arguments.stores, arguments.event_rounds)):
                topic = f"turn{number}"
                # Each side has a new store and the same time, because a store that has filled is slower.
                with store_with_target(name, machine, broker, f"plain{number}", arguments) as store:
                    plain = Objects(store, "ready", 1024).put(range(KEYS_MAX), CONNECTIONS, arguments.event_seconds)
                with store_with_target(name, machine, broker, topic, arguments) as store:
                    store.request("PUT", f"/{BUCKET}/connect")
                    wait_delivered(machine, broker, topic, 1)
                    puts = Objects(store, BUCKET, 1024).put(range(KEYS_MAX), CONNECTIONS, arguments.event_seconds)
                    count = delivered(machine, broker, topic) - 1
                for row, value in {"PUTs per s without a rule": plain.rate, "PUTs per s": puts.rate,
                                   "with / without a rule": puts.rate / plain.rate,
                                   "events per s": count / puts.seconds, "events / PUTs": count / puts.requests,
                                   "backlog at the end": puts.requests - count}.items():
                    report.add(name, f"{label}: {row}", value)


def fill(store: Store, side: str, report: Report) -> None:
    total = store.arguments.events
    report.add(side, "anonymous resident MiB at first", store.memory_bytes() / MIB)
    for step in range(OUTAGE_STEPS):
        numbers = range(total * step // OUTAGE_STEPS, total * (step + 1) // OUTAGE_STEPS)
        report.add(side, "PUTs per s", Objects(store, BUCKET, 1024).put(numbers).rate)
        report.add(side, f"MiB after {numbers.stop:,} PUTs", store.memory_bytes() / MIB)


def outage(arguments: argparse.Namespace, report: Report) -> None:
    with with_service(MockKafka, arguments) as (machine, broker):
        with store_with_target("ballast", machine, broker, "outage", arguments) as store:
            with inside(machine):
                broker.stop()
            fill(store, "ballast", report)
            queued = machine.query("webhook", "list")["webhooks"][0]["backlog_events"]
            report.add("ballast", "events queued", queued)
            with inside(machine):
                broker.start()
            begin = time.monotonic()
            for row, count in ("s until the first event", 1), ("s until the last event", arguments.events):
                wait_delivered(machine, broker, "outage", count)
                report.add("ballast", row, time.monotonic() - begin)
            poll_until(lambda: machine.query("webhook", "list")["webhooks"][0]["backlog_events"] == 0, STALL_SECONDS,
                       "the queue is empty")
            report.add("ballast", "events at the broker", delivered(machine, broker, "outage"))
            report.add("ballast", "MiB after the delivery", store.memory_bytes() / MIB)
            if queued != arguments.events:
                raise RuntimeError(f"{queued:,} events were queued for {arguments.events:,} PUTs")
        if not arguments.no_reference:
            with running(Ballast([machine], arguments)) as store:
                fill(store, "no events", report)


def start(arguments: argparse.Namespace, report: Report) -> None:
    programs = {"ballast": BINARIES, **{str(directory): directory for directory in arguments.against}}
    with new_machines(arguments, "a") as (machine,):
        store = Ballast([machine], arguments)
        for name in turns(list(programs), 2 * arguments.rounds):
            machine.environment["PATH"] = f"{programs[name].resolve()}:/usr/bin:/usr/sbin"
            for program in "ballast", "ballastd":
                for _ in range(2):  # the first run reads the program from the disk
                    begin = time.monotonic()
                    subprocess.run([programs[name] / program, "--version"], check=True, stdout=subprocess.DEVNULL)
                report.add(name, f"{program} --version, ms", 1000 * (time.monotonic() - begin))
            os.sync()
            begin = time.monotonic()
            store.launch(machine)
            store.retry("PUT", f"/{BUCKET}")
            store.retry("PUT", f"/{BUCKET}/object", bytes(1024))
            report.add(name, "first start until a PUT, ms", 1000 * (time.monotonic() - begin))
            report.add(name, "kill -9 until a GET, ms", 1000 * store.restart_seconds(f"/{BUCKET}/object"))
            report.add(name, "anonymous resident MiB", store.memory_bytes() / MIB)
            erase(machine)


PARTS: dict[str, Callable[[argparse.Namespace, Report], None]] = {
    "kms": kms, "ldap": ldap, "events": events, "outage": outage, "start": start}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parts", nargs="*", type=names_of(PARTS), metavar="PART")
    parser.add_argument("--rounds", type=int, default=5, help="of kms and ldap; start makes twice as many")
    parser.add_argument("--seconds", type=int, default=2, help="of each turn of kms and ldap")
    parser.add_argument("--keys", type=int, default=10_000, help="of 1 KiB, in kms and ldap")
    parser.add_argument("--event-rounds", type=int, default=3)
    parser.add_argument("--event-seconds", type=int, default=9, help="MinIO reads its queue only every few seconds")
    parser.add_argument("--stores", type=names_of(["ballast", "minio"]), default="ballast,minio", help="of events")
    parser.add_argument("--targets", type=names_of(TARGETS), default=list(TARGETS), help="of events")
    parser.add_argument("--events", type=int, default=1_000_000, help="of outage")
    parser.add_argument("--no-reference", action="store_true", help="outage omits the store without events")
    parser.add_argument("--against", type=Path, action="append", default=[], metavar="DIRECTORY")
    parser.add_argument("--directory", type=Path, default=TOP / "build", help="on the disk to use")
    parser.add_argument("--quick", action="store_true", help="one short round, to check that it runs")
    parser.set_defaults(ballastd_flags="", start_seconds=STALL_SECONDS)
    arguments = parser.parse_args()
    arguments.only = sum(arguments.parts, []) or [part for part in PARTS if part != "outage"]
    arguments.directory = arguments.directory.resolve()
    if arguments.quick:
        vars(arguments).update(rounds=1, seconds=1, keys=200, event_rounds=1, event_seconds=1, events=2000)
    return run_parts(PARTS, arguments)


if __name__ == "__main__":
    sys.exit(main())
