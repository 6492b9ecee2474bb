# SPDX-License-Identifier: Apache-2.0
"""A caller of the service Objects that signs as docs/reference/clients.md says."""

import hashlib
import hmac
import time

import grpc

from admin_case import Outcome, fill, message_class, pool
from cluster_case import CALL_SECONDS

METHODS = pool().FindServiceByName("ballast.v1.objects.Objects").methods_by_name
MIB = 1 << 20


def signature(key, method, subject, age=0):
    now, digest = str(time.time_ns() // 10**9 - age), hashlib.sha256(subject.encode()).hexdigest()
    mac = hmac.new(key[1].encode(), f"BALLAST1\n{method}\n{now}\n{digest}".encode(), "sha256").hexdigest()
    return {"ballast-access-key": key[0], "ballast-time": now, "ballast-subject": digest, "ballast-signature": mac}


class ObjectCaller:
    """`key` is an id and its secret. The code of an outcome is followed by the S3 error code, if there is one."""

    def __init__(self, channel, key=None):
        self.channel, self.key = channel, key

    def send(self, name, *more, headers=None, **first):
        method = METHODS[name]
        subject = first.get("key") or first.get("prefix") or first.get("bucket", "")
        metadata = {**(signature(self.key, name, subject) if self.key else {}), **(headers or {})}
        requests = [fill(message_class(method.input_type)(), one).SerializeToString() for one in (first, *more)]
        start = self.channel.stream_stream(
            f"/ballast.v1.objects.Objects/{name}", response_deserializer=message_class(method.output_type).FromString
        )
        call = start(iter(requests), timeout=CALL_SECONDS, metadata=list(metadata.items()))
        try:
            return Outcome("OK", "", list(call))
        except grpc.RpcError:
            s3_code = dict(call.trailing_metadata() or ()).get("ballast-s3-error", "")
            return Outcome(f"{call.code().name} {s3_code}".strip(), call.details(), [])

    def ok(self, name, **fields):
        outcome = self.send(name, **fields)
        assert outcome.code == "OK", outcome
        return outcome.responses

    def put(self, key, data=b"x", metadata=None, **fields):
        entries = [{"name": name, "value": value} for name, value in (metadata or {}).items()]
        pieces = [{"data": data[at:at + MIB]} for at in range(0, len(data), MIB)]
        return self.send("Put", *pieces, {"last": True}, key=key, metadata=entries, **fields)

    def get(self, key, **fields):
        return b"".join(response.data for response in self.ok("Get", key=key, **fields))
