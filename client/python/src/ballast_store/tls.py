# SPDX-License-Identifier: Apache-2.0
"""Channels to a cluster, with the directory that `ballast credentials` writes (docs/operations/security.md)."""

from pathlib import Path
from typing import Any, Callable, Sequence

import grpc

SERVER_NAME = "ballast-node"  # in every server's certificate, whatever its address


def channel_factory(credentials: str | Path | None, options: Sequence[tuple[str, Any]]) -> Callable[[str], Any]:
    """A function from HOST:PORT to a channel: mutual TLS with a directory, else plain text.

    Raises OSError if a file of the directory cannot be read.
    """
    if not credentials:
        return lambda address: grpc.insecure_channel(address, options=options)
    authority, key, certificate = (Path(credentials, name).read_bytes() for name in ("ca.pem", "key.pem", "cert.pem"))
    tls = grpc.ssl_channel_credentials(authority, key, certificate)
    return lambda address: grpc.secure_channel(
        address, tls, options=[*options, ("grpc.ssl_target_name_override", SERVER_NAME)])
