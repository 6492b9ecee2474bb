# SPDX-License-Identifier: Apache-2.0
"""A ballastd, and its services Admin and Objects by gRPC and HTTP, called from the protos alone."""

import functools
import json
import subprocess
import tempfile
from pathlib import Path
from typing import NamedTuple

import grpc
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory

from cluster_case import CALL_SECONDS, TOP
from polling import poll_until
from raw_client import RawClient
from store_case import BALLASTD, StoreCase

PREFIX = "/.ballast/admin/v1/"


@functools.cache
def pool():
    with tempfile.NamedTemporaryFile() as out:
        subprocess.run(
            [
                "protoc",
                f"-I{TOP}",
                "--include_imports",
                f"-o{out.name}",
                "protos/admin_service.proto",
                "protos/object_service.proto",
                "protos/chunkserver_data_service.proto",
                "protos/drain_service.proto",
            ],
            cwd=TOP,
            check=True,
        )
        files = descriptor_pb2.FileDescriptorSet.FromString(Path(out.name).read_bytes())
    result = descriptor_pool.DescriptorPool()
    for file in files.file:
        result.Add(file)
    return result


@functools.cache
def message_class(descriptor):
    if hasattr(message_factory, "GetMessageClass"):
        return message_factory.GetMessageClass(descriptor)
    return message_factory.MessageFactory(pool()).GetPrototype(descriptor)


def admin_methods():
    return pool().FindServiceByName("ballast.v1.admin.Admin").methods_by_name


def fill(message, fields):
    """As the HTTP API reads JSON: bytes are text."""
    for name, value in fields.items():
        field = message.DESCRIPTOR.fields_by_name[name]
        if field.type == field.TYPE_BYTES and isinstance(value, list):
            getattr(message, name).extend(one.encode() for one in value)
        elif field.type == field.TYPE_BYTES:
            setattr(message, name, value.encode() if isinstance(value, str) else value)
        elif isinstance(value, dict) and value and hasattr(getattr(message, name), "DESCRIPTOR"):  # not a map
            fill(getattr(message, name), value)
        else:
            json_format.ParseDict({name: value}, message)
    return message


class Outcome(NamedTuple):
    code: str  # "OK", "NOT_FOUND"
    text: str
    responses: list


class GrpcCaller:
    """In plain text, or with a credentials directory."""

    def __init__(self, address, credentials=None):
        options = [("grpc.enable_http_proxy", 0), ("grpc.use_local_subchannel_pool", 1)]
        if credentials is None:
            self.channel = grpc.insecure_channel(address, options)
        else:
            tls = grpc.ssl_channel_credentials(
                *(Path(credentials, name).read_bytes() for name in ("ca.pem", "key.pem", "cert.pem"))
            )
            self.channel = grpc.secure_channel(
                address, tls, [*options, ("grpc.ssl_target_name_override", "ballast-node")]
            )

    def open(self, method, requests):
        """Starts a call with serialized requests."""
        path = f"/{method.containing_service.full_name}/{method.name}"
        decode = message_class(method.output_type).FromString
        return self.channel.stream_stream(path, response_deserializer=decode)(iter(requests), timeout=CALL_SECONDS)

    def send(self, method, requests, limit=None):
        responses = []
        call = self.open(method, requests)
        try:
            for response in call:
                responses.append(response)
                if len(responses) == limit:
                    call.cancel()
                    break
        except grpc.RpcError:
            return Outcome(call.code().name, call.details(), responses)
        return Outcome("OK", "", responses)

    def admin(self, name, fields=None, limit=None):
        method = admin_methods()[name]
        return self.send(method, [fill(message_class(method.input_type)(), fields or {}).SerializeToString()], limit)

    def admin_with_unknown_field(self, name):
        return self.send(admin_methods()[name], [b"\xf8\x7f\x01"])


class HttpCaller:
    def __init__(self, url, key=None, secret=None, token=None):
        self.client = RawClient(url, key, secret)
        self.headers = {"x-amz-security-token": token} if token else {}

    def post(self, name, body):
        reply = self.client.send("POST", PREFIX + name, headers=self.headers, body=body)
        lines = [json.loads(line) for line in reply.body.splitlines()]
        streams = reply.headers["Content-Type"] == "application/x-ndjson"
        responses = [line["result"] for line in lines[:-1]] if streams else lines
        if reply.status == 200 and (not streams or lines[-1] == {"done": True}):
            return Outcome("OK", "", responses)
        return Outcome(lines[-1]["error"]["code"], lines[-1]["error"]["text"], responses)

    def admin(self, name, fields=None):
        return self.post(name, json.dumps(fields or {}))

    def admin_with_unknown_field(self, name):
        return self.admin(name, {"colour": "red"})


class AdminCase(StoreCase):
    def start_store(self, *flags, disks=1):
        self.audit_log = self.scratch / "audit.log"
        greeting = self.start(
            BALLASTD, *(f"disk{number}" for number in range(1, disks + 1)), "--audit-log", self.audit_log, *flags
        )
        self.root = self.http(self.exported["ACCESS_KEY_ID"], self.exported.get("SECRET_ACCESS_KEY", ""))
        return greeting

    def http(self, *key):
        return HttpCaller(self.url, *key)

    def grpc(self, credentials=None):
        caller = GrpcCaller(self.addresses["BALLAST_CLUSTER"], credentials and self.scratch / credentials)
        self.addCleanup(caller.channel.close)
        return caller

    def new_key(self, *flags):
        key = json.loads(self.call("ballast", "key", "create", "--json", *flags))
        return key["id"], key["secret"]

    def audited(self, marker):
        """The audit log, once it has every earlier call. `marker` is a new name."""
        self.root.admin("RemoveUser", {"name": marker})
        poll_until(lambda: marker in self.audit_log.read_text(), CALL_SECONDS, "the audit log has the marker")
        return [json.loads(line) for line in self.audit_log.read_text().splitlines()][:-1]
