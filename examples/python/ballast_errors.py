# SPDX-License-Identifier: Apache-2.0
"""What a failed call says, and what to do about it (docs/reference/clients.md#errors)."""

import ballast_package  # noqa: F401
from ballast_store.errors import BallastError, checksum_mismatch, invalid_argument
from ballast_store.retry import Retry

__all__ = ["BallastError", "Retry", "checksum_mismatch", "invalid_argument"]
