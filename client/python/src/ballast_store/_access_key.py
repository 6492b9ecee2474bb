# SPDX-License-Identifier: Apache-2.0
"""Signatures of calls of the Objects service (docs/reference/clients.md)."""

import hashlib
import hmac
import re

from .errors import invalid_argument

Headers = tuple[tuple[str, str], ...]


class AccessKey:

    def __init__(self, key_id: str | None, secret: str | None, session_token: str | None) -> None:
        if not key_id or not secret:
            raise invalid_argument("an access key needs both access_key and secret_key")
        if not re.fullmatch("[ -~]+", key_id + (session_token or "")):
            raise invalid_argument("access_key and session_token must be printable ASCII")
        self._secret = secret.encode()
        self._identity: Headers = (("ballast-access-key", key_id),)
        if session_token:
            self._identity += (("ballast-session-token", session_token),)

    def sign(self, method: str, subject: str, unix_seconds: int) -> Headers:
        """`subject` is the request's key, prefix or bucket."""
        digest = hashlib.sha256(subject.encode()).hexdigest()
        signature = hmac.digest(self._secret, f"BALLAST1\n{method}\n{unix_seconds}\n{digest}".encode(), "sha256")
        return (*self._identity, ("ballast-time", str(unix_seconds)), ("ballast-subject", digest),
                ("ballast-signature", signature.hex()))
