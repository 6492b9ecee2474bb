# SPDX-License-Identifier: Apache-2.0
"""Channels to a cluster, with the directory that `ballast credentials` writes (docs/operations/security.md)."""

from pathlib import Path
from typing import Any, Callable, Sequence

import grpc

SERVER_NAME = "ballast-node"  # in every server's certificate, whatever its address


def channel_factory(credentials: str | Path | None, options: Sequence[tuple[str, Any]],
                    ca_file: str | Path | None = None) -> Callable[[str], Any]:
    """A function from HOST:PORT to a channel: mutual TLS with a directory, TLS with only `ca_file`, else plain text.

    Raises OSError if a file cannot be read.
    """
    if credentials:
        files = [Path(credentials, name) for name in ("ca.pem", "key.pem", "cert.pem")]
    elif ca_file:
        files = [Path(ca_file)]
    else:
        return lambda address: grpc.insecure_channel(address, options=options)
    tls = grpc.ssl_channel_credentials(*(file.read_bytes() for file in files))
    return lambda address: grpc.secure_channel(
        address, tls, options=[*options, ("grpc.ssl_target_name_override", SERVER_NAME)])
