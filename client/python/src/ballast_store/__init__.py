# SPDX-License-Identifier: Apache-2.0
"""The client of the Ballast object store.

  from ballast_store import Client
  with Client("127.0.0.1:7400") as client:
      client.create_bucket("notes")
      client.put("notes/today", b"one")
      print(client.get("notes/today"), client.admin.get_status().redundancy.summary)
"""

from . import messages
from ._generated import VERSION
from .admin import Admin
from .client import Client
from .download import Download
from .errors import (AlreadyExists, BallastError, ChecksumMismatch, FailedPrecondition, GenerationMismatch,
                     InvalidArgument, NoSpace, NotFound, ObjectLocked, OutcomeUnknown, OutOfRange, PermissionDenied,
                     Unauthenticated, Unavailable)
from .objects import ObjectInfo, Prefix, PutResult
from .ring import HashRing, ring_points
from .router import PoolRouter

__version__ = VERSION
__all__ = [
    "Admin", "AlreadyExists", "BallastError", "ChecksumMismatch", "Client", "Download", "FailedPrecondition",
    "GenerationMismatch", "HashRing", "InvalidArgument", "NoSpace", "NotFound", "ObjectInfo", "ObjectLocked",
    "OutOfRange", "OutcomeUnknown", "PermissionDenied", "PoolRouter", "Prefix", "PutResult", "Unauthenticated",
    "Unavailable", "messages", "ring_points",
]
