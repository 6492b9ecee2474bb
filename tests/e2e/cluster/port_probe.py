# SPDX-License-Identifier: Apache-2.0
"""A caller without credentials. Reads a JSON job from standard input, tries every method at every socket of it, and
prints what was not refused, and how many sockets of each kind it found.

The job has `user`, `tcp` (host and port), `unix` (abstract names), `methods` (gRPC paths), `authority` (PEM, or empty),
`cluster_id`, and the `object` (a path) and `secret` that no response may contain."""

import collections
import contextlib
import http.client
import json
import os
import socket
import ssl
import sys

import grpc

SECONDS = 60
ATTEMPTS = 20
OPTIONS = [("grpc.enable_http_proxy", 0), ("grpc.ssl_target_name_override", "ballast-node"),
           ("grpc.initial_reconnect_backoff_ms", 100)]
HEALTH = "/grpc.health.v1.Health/Check"
# A machine that joins has no certificate yet. It learns the public one of the authority, and needs a token for more.
FOR_NEWCOMERS = {"/ballast.v1.Cluster/GetAuthority": {"OK", "UNIMPLEMENTED", "UNAVAILABLE"},
                 "/ballast.v1.Cluster/Enroll": {"INVALID_ARGUMENT", "UNIMPLEMENTED", "UNAVAILABLE",
                                                "FAILED_PRECONDITION"}}
UNKNOWN_KEY = [("ballast-access-key", "unknown")]


def call(channel, path, metadata=(), attempts=1):
    """The name of the status code. It asks again if the server closes an anonymous connection that has sent much."""
    for _ in range(attempts):
        try:
            list(channel.unary_stream(path)(b"", metadata=metadata, timeout=SECONDS, wait_for_ready=attempts > 1))
            return "OK"
        except grpc.RpcError as error:
            code = error.code().name
        if code != "UNAVAILABLE":
            break
    return code


def probe_methods(job, channel, tls):
    metadata = [("ballast-cluster-id", job["cluster_id"])]
    for path in job["methods"]:
        expected = FOR_NEWCOMERS.get(path) if tls else None
        code = call(channel, path, metadata, 1 if expected else ATTEMPTS)
        if code not in (expected or {"UNAUTHENTICATED"}):
            yield f"{path}: {code}"
        if ".Objects/" in path and call(channel, path, metadata + UNKNOWN_KEY, ATTEMPTS) == "OK":
            yield f"{path} with an unknown key"


def probe_bulk(address, greeting):
    """An admitted caller gets a frame after the greeting and the handshake."""
    with contextlib.suppress(OSError), socket.create_connection(address, SECONDS) as connection:
        connection.sendall(greeting)
        if connection.recv(len(greeting), socket.MSG_WAITALL) != greeting:
            return
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        if (context.wrap_socket(connection) if greeting.isupper() else connection).recv(1):
            yield f"the bulk transport ({greeting.decode()})"


def probe_http(job, address):
    bucket = job["object"].rsplit("/", 1)[0]
    for method, path in (("GET", "/"), ("GET", bucket), ("GET", job["object"]), ("PUT", job["object"]),
                         ("DELETE", job["object"]), ("GET", "/metrics"), ("POST", "/.ballast/admin/v1/CreateKey")):
        with contextlib.closing(http.client.HTTPConnection(*address, timeout=SECONDS)) as connection:
            connection.request(method, path, b"{}" if method.startswith("P") else None)
            response = connection.getresponse()
            if job["secret"].encode() in response.read().replace(path.encode(), b"") and response.status < 300:
                yield f"{method} {path} returns data"
            if method != "GET" and response.status < 300:
                yield f"{method} {path}: {response.status}"


def probe_tcp(job, address, kinds):
    target = f"{address[0]}:{address[1]}"
    with grpc.insecure_channel(target, OPTIONS) as channel:
        if call(channel, HEALTH) != "OK":
            kinds["http"] += 1
            yield from probe_http(job, address)
            return
        kinds["rpc"] += 1
        yield from probe_methods(job, channel, tls=False)
    for greeting in (b"bALLAST1", b"BALLAST1"):
        yield from probe_bulk(address, greeting)
    if job["authority"]:
        with grpc.secure_channel(target, grpc.ssl_channel_credentials(job["authority"].encode()), OPTIONS) as channel:
            yield from probe_methods(job, channel, tls=True)


def probe_unix(name):
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as connection:
        connection.settimeout(SECONDS)
        connection.connect("\0" + name)
        with contextlib.suppress(ConnectionError):
            connection.send(b"\x78\x00")  # a valid message, to which an admitted caller gets a response
            if connection.recv(1):
                yield "it responds"


def main():
    job = json.load(sys.stdin)
    "".encode("idna")  # the other user may be unable to read the modules
    if job["user"]:
        os.setgid(job["user"])
        os.setuid(job["user"])
    kinds = collections.Counter(unix=len(job["unix"]))
    served = [f"port {port}: {what}" for host, port in job["tcp"] for what in probe_tcp(job, (host, port), kinds)]
    served += [f"{name}: {what}" for name in job["unix"] for what in probe_unix(name)]
    print(json.dumps({"served": served, "kinds": kinds}))


if __name__ == "__main__":
    main()
