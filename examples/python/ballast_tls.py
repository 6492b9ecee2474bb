# SPDX-License-Identifier: Apache-2.0
"""Channels to a cluster, with the directory that `ballast credentials` writes (docs/operations/security.md)."""

import ballast_package  # noqa: F401
from ballast_store.tls import SERVER_NAME, channel_factory

__all__ = ["SERVER_NAME", "channel_factory"]
