# SPDX-License-Identifier: Apache-2.0
"""The stores of ./dev bench sweep, and the fixtures that its rows name as $NAME."""

import contextlib
import functools
import io
import itertools
import json
import os
import re
import string
import subprocess
import time
import zipfile
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Callable, Iterable

from paths import helper_program
from report import MIB
from stores import BUCKET, KEYS, Store
from sweep_client import MINIO_API, PAYLOAD, UNSIGNED, Connection, Headers, Request, encode, plain, signed

S3_PORT, CONSOLE_PORT = 9000, 9001
FILL_CONNECTIONS = 8
SMALL, PART = 1 << 10, 5 * MIB
SECRET = "secret-of-a-user"
VERSIONING = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"


@functools.cache
def content(size: int) -> bytes:
    return os.urandom(size)


def policy(bucket: str, **more: str) -> dict[str, Any]:
    return {"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Action": ["s3:GetObject"], "Resource": [f"arn:aws:s3:::{bucket}/*"], **more}]}


def element(name: str, document: bytes) -> str:
    return str(re.findall(f"<{name}>(.*?)</{name}>", document.decode())[0])


class Site(contextlib.ExitStack):
    """A running store with its clients. `ballast` is the site of Ballast in the same run."""

    def __init__(self, store: Store, ballast: "Site | None") -> None:
        super().__init__()
        self.store, self.machine, self.ballast = store, store.machines[0], ballast or self
        self.kept: dict[tuple[str, int], str] = {}
        self._connections: dict[int, Connection] = {}

    def connection(self, port: int = S3_PORT) -> Connection:
        if port not in self._connections or not self._connections[port].is_open():
            self._connections[port] = self.enter_context(contextlib.closing(Connection(self.machine.host, port)))
        return self._connections[port]

    def sign(self, line: str, body: bytes = b"", headers: Headers | None = None) -> Request:
        return signed(line, {"host": self.store.address, **(headers or {})}, body)

    def send(self, line: str, body: bytes = b"", headers: Headers | None = None) -> bytes:
        return self.connection().send(self.sign(line, body, headers))

    def send_all(self, lines: Iterable[str], body: bytes = b"") -> list[Headers]:
        """Sends them in parallel, and returns the headers of the responses in order."""
        def send_some(requests: list[Request]) -> list[Headers]:
            responses = []
            with contextlib.closing(Connection(self.machine.host, S3_PORT)) as connection:
                for request in requests:
                    connection.send(request)
                    responses.append(connection.headers)
            return responses

        requests = [self.sign(line, body, {PAYLOAD: UNSIGNED}) for line in lines]
        step = len(requests) // FILL_CONNECTIONS + 1
        with ThreadPoolExecutor(FILL_CONNECTIONS) as pool:
            return sum(pool.map(send_some, (requests[at:at + step] for at in range(0, len(requests), step))), [])

    def cpu_seconds(self) -> float:
        """Of the server. The clock's number is that of clock_getcpuclockid(3)."""
        return sum(time.clock_gettime(~process.pid << 3 | 2) for process in self.machine.processes.values())

    @functools.cached_property
    def console_session(self) -> Headers:
        connection, host = self.connection(CONSOLE_PORT), {"host": f"{self.machine.host}:{CONSOLE_PORT}"}
        login = json.dumps({"access_key": KEYS[0], "secret_key": KEYS[1]}).encode()
        csrf = json.loads(connection.send(plain("POST /api/login", {**host, "x-ballast-csrf": "login"}, login)))["csrf"]
        return {**host, "cookie": connection.headers["set-cookie"].split(";")[0], "x-ballast-csrf": csrf}

    @functools.cached_property
    def _gateway(self) -> subprocess.Popen[bytes]:
        return self.enter_context(subprocess.Popen(
            [helper_program("gateway")], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
            env={"TMPDIR": str(self.machine.home)}))

    def ask_gateway(self, body: str) -> bytes:
        """The response of a JSON gateway with an embedded cluster. `body` has the members of the message's body."""
        assert self._gateway.stdin and self._gateway.stdout
        self._gateway.stdin.write(f'{{"src":"c1","dest":"n1","body":{{"msg_id":1,{body}}}}}\n'.encode())
        self._gateway.stdin.flush()
        if b'_ok"' not in (response := self._gateway.stdout.readline()):
            raise RuntimeError(f"{body[:200]}: {response!r}")
        return response


class Case(dict[str, str]):
    """One round of a row on one store, at the size `n`. It creates each fixture at its first use."""

    _numbers = itertools.count(1)

    def __init__(self, site: Site, n: int) -> None:
        number = next(self._numbers)
        super().__init__(n=str(n), number=str(number), new=f"new{number}", b=BUCKET)
        self.site, self.n = site, n

    def __missing__(self, name: str) -> str:
        self[name] = FIXTURES[name](self)
        return self[name]

    def expand(self, text: str) -> str:
        return string.Template(text).substitute(self)

    def send(self, line: str, body: bytes = b"", headers: Headers | None = None) -> bytes:
        return self.site.send(self.expand(line), body, headers)

    def object_keys(self) -> list[str]:
        return [f"d{number // 10:04}/{number % 10}" for number in range(self.n)]


Fixture = Callable[[Case], str]
FIXTURES: dict[str, Fixture] = {}


def fresh(create: Fixture) -> Fixture:
    """Declares a fixture that each round creates again."""
    FIXTURES[create.__name__] = create
    return create


def kept(create: Fixture) -> Fixture:
    """Declares a fixture that a store has once for each size."""
    def find(case: Case) -> str:
        key = (create.__name__, case.n)
        if key not in case.site.kept:
            case.site.kept[key] = create(Case(case.site, case.n))
        return case.site.kept[key]

    FIXTURES[create.__name__] = find
    return create


def new_bucket(case: Case, versioned: bool = False, headers: Headers | None = None) -> str:
    case.send("PUT /$new", headers=headers)
    if versioned:
        case.send("PUT /$new?versioning", VERSIONING.encode())
    return case["new"]


def fill(case: Case, prefix: str) -> str:
    """Writes n small objects, ten in each directory."""
    case.site.send_all((f"PUT /{prefix}/{key}" for key in case.object_keys()), content(SMALL))
    return prefix


def new_object(case: Case, size: int, bucket: str = BUCKET) -> str:
    case.send(f"PUT /{bucket}/$new", content(size), {PAYLOAD: UNSIGNED})
    return f"{bucket}/{case['new']}"


def add_parts(case: Case, size: int) -> str:
    target = case["upload"]
    responses = case.site.send_all((f"PUT /{target}&partNumber={n + 1}" for n in range(case.n)), content(size))
    case["part_list"] = "".join(f"<Part><PartNumber>{number}</PartNumber><ETag>{headers['etag']}</ETag></Part>"
                                for number, headers in enumerate(responses, 1))
    return target


def identity_archive(prefix: str, count: int) -> bytes:
    """As `mc admin cluster iam export` writes it. Each user has an access key, and ten share a group and a policy."""
    names = [f"{prefix}{number}" for number in range(count)]
    teams = {f"{prefix}-team{first // 10}": names[first:first + 10] for first in range(0, count, 10)}
    files = {"policies": {team: policy(BUCKET) for team in teams},
             "users": {name: {"secretKey": SECRET, "status": "enabled"} for name in names},
             "groups": {team: {"version": 1, "status": "enabled", "members": own} for team, own in teams.items()},
             "user_mappings": {name: {"version": 1, "policy": team} for team, own in teams.items() for name in own},
             "svcaccts": {f"{name}-key": {"parent": name, "accessKey": f"{name}-key", "secretKey": SECRET,
                                          "claims": {}, "status": "on"} for name in names}}
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w") as archive:
        for name, value in files.items():
            archive.writestr(f"iam-assets/{name}.json", json.dumps(value))
    return buffer.getvalue()


@kept
def small(case: Case) -> str:
    return new_object(case, SMALL)


@kept
def large(case: Case) -> str:
    """An object of n MiB."""
    return new_object(case, case.n * MIB)


@kept
def versioned(case: Case) -> str:
    return new_bucket(case, versioned=True)


@kept
def lock_bucket(case: Case) -> str:
    return new_bucket(case, headers={"x-amz-bucket-object-lock-enabled": "true"})


@kept
def lockable(case: Case) -> str:
    return new_object(case, SMALL, case["lock_bucket"])


@kept
def public(case: Case) -> str:
    case.send(f"PUT /{new_bucket(case)}?policy", json.dumps(policy(case["new"], Principal="*")).encode())
    return new_object(case, SMALL, case["new"])


@kept
def filled(case: Case) -> str:
    return fill(case, new_bucket(case, versioned=True))


@kept
def marked(case: Case) -> str:
    """A versioned bucket whose n keys have delete markers, and the object `last`."""
    bucket = filled(case)
    case.site.send_all(f"DELETE /{bucket}/{key}" for key in case.object_keys())
    case.send(f"PUT /{bucket}/last")
    return bucket


@kept
def history(case: Case) -> str:
    """A bucket whose object `key` has n versions."""
    case.site.send_all([f"PUT /{new_bucket(case, versioned=True)}/key"] * case.n, content(SMALL))
    return case["new"]


@fresh
def version(case: Case) -> str:
    """The id of one more version in `history`."""
    case.send("PUT /$history/key", content(SMALL))
    return case.site.connection().headers["x-amz-version-id"]


@fresh
def doomed(case: Case) -> str:
    """A bucket with n objects, for a row that removes them."""
    return fill(case, new_bucket(case))


@fresh
def doomed_keys(case: Case) -> str:
    return " ".join(f"{case['doomed']}/{key}" for key in case.object_keys())


@fresh
def deletion(case: Case) -> str:
    return "".join(["<Delete>", *(f"<Object><Key>{key}</Key></Object>" for key in case.object_keys()), "</Delete>"])


@fresh
def now(_: Case) -> str:
    time.sleep(0.002)  # so that the time is between two changes
    milliseconds = time.time_ns() // 1_000_000
    time.sleep(0.002)
    return str(milliseconds)


@fresh
def emptied(case: Case) -> str:
    """A bucket that had n objects at $now."""
    bucket = case.expand("$doomed $now").split()[0]
    case.site.send_all(f"DELETE /{bucket}/{key}" for key in case.object_keys())
    return bucket


@fresh
def upload(case: Case) -> str:
    return case.expand("$b/$new?uploadId=") + element("UploadId", case.send("POST /$b/$new?uploads"))


@fresh
def small_parts(case: Case) -> str:
    return add_parts(case, SMALL)


@kept
def listed_parts(case: Case) -> str:
    return small_parts(case)


@fresh
def large_parts(case: Case) -> str:
    """An upload with n parts, which $part_list names."""
    return add_parts(case, PART)


@kept
def open_uploads(case: Case) -> str:
    bucket = new_bucket(case)
    case.site.send_all([f"POST /{bucket}/key?uploads"] * case.n)
    return bucket


@kept
def tree(case: Case) -> str:
    """A directory with n small files."""
    for key in case.object_keys():
        path = case.site.machine.home / case["new"] / key
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content(SMALL))
    os.sync()
    return case["new"]


@kept
def file(case: Case) -> str:
    """A file of n MiB, or a small one."""
    (case.site.machine.home / case["new"]).write_bytes(content(case.n * MIB or SMALL))
    os.sync()
    return case["new"]


@kept
def policy_file(case: Case) -> str:
    (case.site.machine.home / case["new"]).write_text(json.dumps(policy(BUCKET)))
    return case["new"]


@kept
def buckets(case: Case) -> str:
    """Brings the store to n buckets with one object each."""
    case.site.send_all(f"PUT /tenant{number}" for number in range(case.n)
                       if ("buckets", case.n // 10) not in case.site.kept or number >= case.n // 10)
    case.site.send_all((f"PUT /tenant{number}/key" for number in range(case.n)), content(SMALL))
    return "tenant0"


@kept
def users(case: Case) -> str:
    """Brings the store to n users: user0 and so on."""
    case.send(f"PUT {MINIO_API}/import-iam", identity_archive("user", case.n))
    return "user0"


@fresh
def user(case: Case) -> str:
    """One more user, with the access key $user-key, and the group and policy $new-team0."""
    case.send(f"PUT {MINIO_API}/import-iam", identity_archive(case["new"], 1))
    return case["new"] + "0"


@kept
def session(case: Case) -> str:
    """The access key, secret and token of an STS session."""
    response = case.send("POST /", b"Action=AssumeRole&Version=2011-06-15",
                         {"content-type": "application/x-www-form-urlencoded"})
    return " ".join(element(name, response) for name in ("AccessKeyId", "SecretAccessKey", "SessionToken"))


@kept
def servers(case: Case) -> str:
    """Brings the JSON gateway to n chunk servers, and its pool to as many."""
    for number in range(case.n):
        case.site.ask_gateway(f'"type":"add_server","server":"s{number}"')
        case.site.ask_gateway(f'"type":"heartbeat","server":"s{number}","chunks":[],"disk_usage_pct":{number % 90}')
    return "s0"


@fresh
def value(case: Case) -> str:
    """A text of n KiB."""
    return encode(content(case.n * 768))


def checksum(algorithm: str, case: Case) -> str:
    """Of the content of $large. Python lacks some algorithms, so Ballast computes it. MinIO verifies it."""
    own = Case(case.site.ballast, case.n)
    return element(f"Checksum{algorithm}", own.send(
        "PUT /$b/$new", headers={"x-amz-copy-source": own["large"], "x-amz-checksum-algorithm": algorithm}))


@kept
def crc32(case: Case) -> str:
    return checksum("CRC32", case)


@kept
def crc32c(case: Case) -> str:
    return checksum("CRC32C", case)


@kept
def crc64nvme(case: Case) -> str:
    return checksum("CRC64NVME", case)


@kept
def sha256(case: Case) -> str:
    return checksum("SHA256", case)
