# SPDX-License-Identifier: Apache-2.0
"""The interfaces of ./dev bench sweep. Each function here returns the steps that do one thing through an interface."""

import dataclasses
import hashlib
import json
from functools import partial
from typing import Callable
from urllib.parse import quote

from report import MIB
from s3_requests import ALGORITHM, Signer, presigned
from stores import BUCKET, KEYS
from sweep_cases import CONSOLE_PORT, S3_PORT, SMALL, Case, content
from sweep_client import MINIO_API, Headers, Request, encode, plain, signed

Action = Callable[[], bytes | str]
Body = str | Callable[[Case], bytes]
LOOPBACK = f"127.0.0.1:{S3_PORT}"
MC = {"MC_HOST_s": f"http://{KEYS[0]}:{KEYS[1]}@{LOOPBACK}", "MC_UPDATE": "off"}
REMOTE = {"BALLAST_ENDPOINT": f"http://{LOOPBACK}", "AWS_ACCESS_KEY_ID": KEYS[0], "AWS_SECRET_ACCESS_KEY": KEYS[1]}


@dataclasses.dataclass(frozen=True)
class Step:
    """`prepare` creates the fixtures and signs. Only the action that it returns is timed."""

    interface: str
    prepare: Callable[[Case], Action]
    on_minio: bool = False
    is_command: bool = False


Steps = list[Step]


def kibibyte(_: Case) -> bytes:
    return content(SMALL)


def mebibytes(case: Case) -> bytes:
    return content(case.n * MIB)


def _bytes(body: Body, case: Case) -> bytes:
    return case.expand(body).encode() if isinstance(body, str) else body(case)


def _http(interface: str, build: Callable[[Case], Request], on_minio: bool, port: int = S3_PORT) -> Steps:
    def prepare(case: Case) -> Action:
        request = build(case)
        return partial(case.site.connection(port).send, request)

    return [Step(interface, prepare, on_minio)]


def s3(line: str, body: Body = "", headers: Headers | None = None, keys: str = " ".join(KEYS), interface: str = "S3",
       on_minio: bool = True) -> Steps:
    """`keys` has an access key, its secret, and a session's token. A document gets a Content-MD5."""
    def build(case: Case) -> Request:
        target, data = case.expand(line), _bytes(body, case)
        own = {name: case.expand(text) for name, text in (headers or {}).items()}
        key, secret, *token = case.expand(keys).split()
        own |= {"x-amz-security-token": token[0]} if token else {}
        own |= {"content-md5": encode(hashlib.md5(data).digest())} if body and isinstance(body, str) else {}
        return signed(target, {"host": case.site.store.address, **own}, data, (key, secret))

    return _http(interface, build, on_minio)


def unsigned(line: str, body: Body = "", presign: bool = False, on_minio: bool = True) -> Steps:
    """An anonymous request, or one to a presigned URL."""
    def build(case: Case) -> Request:
        (method, target), address = case.expand(line).split(), case.site.store.address
        if presign:
            target = presigned(address, method, target, KEYS).removeprefix(f"http://{address}")
        return plain(f"{method} {target}", {"host": address}, _bytes(body, case))

    return _http("S3", build, on_minio)


def form(body: Body) -> Steps:
    def build(case: Case) -> Request:
        signer, boundary = Signer(KEYS), "sweep-boundary-0123456789"
        fields = {"key": case["new"], "bucket": BUCKET, "x-amz-algorithm": ALGORITHM, "x-amz-date": signer.now,
                  "x-amz-credential": signer.credential}
        conditions = [{name: text} for name, text in fields.items()]
        policy = encode(json.dumps({"expiration": "2100-01-01T00:00:00Z", "conditions": conditions}).encode())
        fields |= {"policy": policy, "x-amz-signature": signer.sign(policy)}
        start = f"--{boundary}\r\nContent-Disposition: form-data; name="
        head = "".join(f'{start}"{name}"\r\n\r\n{text}\r\n' for name, text in fields.items())
        head += f'{start}"file"; filename="file"\r\n\r\n'
        headers = {"host": case.site.store.address, "content-type": f"multipart/form-data; boundary={boundary}"}
        end = f"\r\n--{boundary}--\r\n"
        return plain(f"POST /{BUCKET}", headers, head.encode() + _bytes(body, case) + end.encode())

    return _http("S3", build, True)


def minio_api(line: str, body: Body = "") -> Steps:
    return s3(line.replace(" ", f" {MINIO_API}/"), body, interface="MinIO's admin API")


def api(method: str, request: str = "{}") -> Steps:
    return s3(f"POST /.ballast/admin/v1/{method}", request, {"content-type": "application/json"},
              interface="admin API", on_minio=False)


def console(line: str, body: Body = "") -> Steps:
    """`line` is an admin method, a request below /api/ or for a file, or an S3 request with a $."""
    def build(case: Case) -> Request:
        method, target = case.expand(line).split() if " " in line else ("POST", f"/api/admin/{line}")
        target = f"/api/s3?target={quote(target, safe='')}" if "$" in line else target
        return plain(f"{method} {target}", case.site.console_session, _bytes(body, case))

    return _http("console", build, False, CONSOLE_PORT)


def _command(interface: str, environment: dict[str, str], words: str) -> Steps:
    program = interface.split()[0]
    return [Step(f"`{interface}`", lambda case: partial(case.site.machine.output, program, *case.expand(words).split(),
                                                        env=environment), program == "mc", True)]


def mc(words: str) -> Steps:
    """The store's alias is `s`."""
    return _command("mc", MC, words)


def local(words: str) -> Steps:
    return _command("ballast", {}, words)


def ballast(words: str) -> Steps:
    """Both as the machine's user and with an access key."""
    return local(words) + _command("ballast --endpoint", REMOTE, words)


def gateway(**body: str) -> Steps:
    return [Step("JSON gateway", lambda case: partial(case.site.ask_gateway, case.expand(json.dumps(body)[1:-1])))]
