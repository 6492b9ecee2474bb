# SPDX-License-Identifier: Apache-2.0
"""librdkafka's mock cluster, which is not a real Kafka: neither Debian nor conda-forge has one."""

import base64
import ctypes
import hashlib
import hmac
import json
import socket
import struct
import unittest
from collections import namedtuple
from ctypes import c_char_p, c_int, c_int64, c_size_t, c_void_p

from cluster_case import CALL_SECONDS
from tcp_relay import TcpRelay, read_exactly

PRODUCE, LIST_OFFSETS, METADATA, SASL_HANDSHAKE, API_VERSIONS, SASL_AUTHENTICATE = 0, 2, 3, 17, 18, 36
UNKNOWN_TOPIC, TOO_LARGE, NOT_ENOUGH_REPLICAS, NOT_AUTHORIZED, WRONG_MECHANISM, LOGIN_FAILED = 3, 10, 19, 29, 33, 58
PARTITIONS = 5

Message = namedtuple("Message", "body key partition")


class _Handle(c_void_p):
    """Unlike its base, ctypes does not turn it into a number."""


class _Consumed(ctypes.Structure):
    _fields_ = [("error", c_int), ("topic", c_void_p), ("partition", c_int), ("body", c_void_p),
                ("body_size", c_size_t), ("key", c_void_p), ("key_size", c_size_t)]


def _string(data, length=">h"):
    return struct.pack(length, len(data)) + data


def _read_frame(connection):
    size = int.from_bytes(read_exactly(connection, 4), "big")
    if size > 1 << 24:
        raise ConnectionError("not a Kafka frame")
    return read_exactly(connection, size)


class MockKafka:
    """One broker, on threads of this process. It counts all messages, but keeps only 5 MB for each partition."""

    SUBSYSTEM = "notify_kafka"

    def __init__(self, _directory=None):
        try:
            self._library = ctypes.CDLL("librdkafka.so.1")
        except OSError:
            raise unittest.SkipTest("needs Debian's librdkafka1") from None
        self._owner = self._client({})
        self._cluster = self._call("mock_cluster_new", self._owner, 1, result=_Handle)
        self.port = int(self._call("mock_cluster_bootstraps", self._cluster, result=c_char_p).split(b":")[1])

    def _call(self, name, *arguments, result=c_int):
        function = getattr(self._library, f"rd_kafka_{name}")
        function.restype = result
        return function(*(one.encode() if isinstance(one, str) else one for one in arguments))

    def _client(self, properties):
        conf = self._call("conf_new", result=_Handle)
        for name, value in {"log_level": "0", **properties}.items():
            assert self._call("conf_set", conf, name, value, None, c_size_t(0)) == 0, name
        return self._call("new", 1, conf, None, c_size_t(0), result=_Handle)

    def start(self):
        self._call("mock_broker_set_up", self._cluster, 1)

    def stop(self):
        self._call("mock_broker_set_down", self._cluster, 1)

    def close(self):
        self._call("mock_cluster_destroy", self._cluster)
        self._call("destroy", self._owner)

    def create(self, topic):
        assert self._call("mock_topic_create", self._cluster, topic, PARTITIONS, 1) == 0, topic

    def settings(self, topic, address=None):
        return {"brokers": address or f"127.0.0.1:{self.port}", "topic": topic}

    def relay(self, tls=None):
        return KafkaRelay(self.port, tls)

    def fail_topic(self, topic, error):
        """In its metadata; 0 ends that."""
        self._call("mock_topic_set_error", self._cluster, topic, error)

    def fail_writes(self, *errors):
        """The responses to the next requests; 0 lets one pass."""
        self._call("mock_clear_request_errors", self._cluster, PRODUCE)
        self._call("mock_push_request_errors_array", self._cluster, PRODUCE, c_size_t(len(errors)),
                   (c_int * len(errors))(*errors))

    def _ends(self, topic):
        request = (struct.pack(">hhihii", LIST_OFFSETS, 1, 0, 0, -1, 1) + _string(topic.encode())
                   + struct.pack(">i", PARTITIONS) + b"".join(struct.pack(">iq", i, -1) for i in range(PARTITIONS)))
        with socket.create_connection(("127.0.0.1", self.port), CALL_SECONDS) as connection:
            connection.sendall(_string(request, ">i"))
            response = _read_frame(connection)
        return {partition: end for partition, _, _, end in struct.iter_unpack(">ihqq", response[-22 * PARTITIONS:])}

    def count(self, topic):
        return sum(self._ends(topic).values())

    def messages(self, topic):
        """All so far, by partition and offset."""
        ends = {partition: end for partition, end in self._ends(topic).items() if end}
        consumer = self._client({"bootstrap.servers": f"127.0.0.1:{self.port}", "fetch.wait.max.ms": "10"})
        handle = self._call("topic_new", consumer, topic, None, result=_Handle)
        for partition in ends:
            self._call("consume_start", handle, partition, c_int64(0))
        found = []
        for partition, end in ends.items():
            found += [self._consume(handle, partition) for _ in range(end)]
            self._call("consume_stop", handle, partition)
        self._call("topic_destroy", handle)
        self._call("destroy", consumer)
        return found

    def _consume(self, handle, partition):
        pointer = self._call("consume", handle, partition, int(CALL_SECONDS * 1000), result=ctypes.POINTER(_Consumed))
        got = pointer.contents
        assert got.error == 0, got.error
        message = Message(json.loads(ctypes.string_at(got.body, got.body_size)),
                          ctypes.string_at(got.key, got.key_size).decode(), partition)
        self._call("message_destroy", pointer)
        return message


class KafkaRelay(TcpRelay):
    """Adds what the mock lacks: SASL, a limit on batches, and the versions of Metadata that MinIO uses."""

    login = None  # (mechanism, user, password)
    advertised_port = None  # by default its own
    batch_bytes_max = 1 << 20

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.writes = set()  # (acks, number of the codec)

    def relay(self, client, server):
        steps, admitted = self._log_in(), not self.login
        next(steps)
        while not self.discard(client, request := _read_frame(client)):
            api, version, _, name_size = struct.unpack_from(">hhih", request)
            body, response = request[10 + name_size:], None
            if api == API_VERSIONS:
                response = self._versions(version)
            elif api == SASL_HANDSHAKE:
                mechanism = _string(self.login[0].encode())
                response = struct.pack(">hi", 0 if body == mechanism else WRONG_MECHANISM, 1) + mechanism
            elif api == SASL_AUTHENTICATE:
                token, admitted = steps.send(body[4:].decode())
                response = (struct.pack(">h", LOGIN_FAILED if token is None else 0) + _string(b"invalid login")
                            + _string((token or "").encode(), ">i"))
            elif not admitted:
                return
            elif api == METADATA:
                response = self._metadata(version, body)
            elif api == PRODUCE:
                response = self._inspect(body)
            if response is None:
                server.sendall(_string(request, ">i"))
                response = _read_frame(server)[4:]
            client.sendall(_string(request[4:8] + response, ">i"))

    @staticmethod
    def _versions(version):
        # Clients infer the codecs and the record format from Fetch (1) and FindCoordinator (10).
        highest = {PRODUCE: 7, 1: 11, LIST_OFFSETS: 2, METADATA: 7, 10: 2, SASL_HANDSHAKE: 1, API_VERSIONS: 3,
                   SASL_AUTHENTICATE: 0}
        rows = [struct.pack(">hhh", api, 0, top) for api, top in highest.items()]
        if version < 3:
            return struct.pack(">hi", 0, len(rows)) + b"".join(rows) + bytes(4 * (version > 0))
        return struct.pack(">hb", 0, len(rows) + 1) + b"\0".join(rows) + bytes(6)

    def _metadata(self, version, body):
        """Versions 2 to 7, for the first topic of the request."""
        response = (bytes(4 * (version >= 3)) + struct.pack(">ii", 1, 1) + _string(b"127.0.0.1")
                    + struct.pack(">ihhi", self.advertised_port or self.port, -1, -1, 1))
        if struct.unpack_from(">i", body)[0] <= 0:
            return response + bytes(4)
        topic = body[4:6 + struct.unpack_from(">h", body, 4)[0]]
        return response + struct.pack(">ih", 1, 0) + topic + struct.pack(">bi", 0, PARTITIONS) + b"".join(
            struct.pack(">hii", 0, partition, 1) + bytes(4 * (version >= 7)) + struct.pack(">4i", 1, 1, 1, 1)
            + bytes(4 * (version >= 5)) for partition in range(PARTITIONS))

    def _inspect(self, body):
        """The refusal of a Produce request, if any."""
        _, acks, _, _, topic_size = struct.unpack_from(">hhiih", body)
        partition, batch = body[8:22 + topic_size], body[26 + topic_size:]
        self.writes.add((acks, batch[22] & 7))
        return partition + struct.pack(">h3qi", TOO_LARGE, -1, -1, -1, 0) if len(batch) > self.batch_bytes_max else None

    def _log_in(self):
        """Takes the client's tokens, and yields (response or None, whether it is admitted). RFC 4616 and 5802."""
        token = yield
        mechanism, user, password = self.login
        if mechanism == "PLAIN":
            yield ("", True) if token == f"\0{user}\0{password}" else (None, False)
            return
        digest, first = "sha" + mechanism[-3:], token.removeprefix("n,,")
        challenge = f"r={first.partition(',r=')[2]}server,s={base64.b64encode(b'salt').decode()},i=4096"
        final, _, proof = (yield challenge, False).rpartition(",p=")
        signed = f"{first},{challenge},{final}".encode()
        salted = hashlib.pbkdf2_hmac(digest, password.encode(), b"salt", 4096)
        key = hmac.digest(salted, b"Client Key", digest)
        expected = bytes(a ^ b for a, b in zip(key, hmac.digest(hashlib.new(digest, key).digest(), signed, digest)))
        signature = hmac.digest(hmac.digest(salted, b"Server Key", digest), signed, digest)
        # Kafka 4 refuses a nonce that is repeated.
        valid = first.startswith(f"n={user},") and final.endswith("," + challenge.partition(",")[0])
        valid = valid and base64.b64decode(proof) == expected
        yield ("v=" + base64.b64encode(signature).decode() if valid else None), valid
