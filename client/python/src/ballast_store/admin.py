# SPDX-License-Identifier: Apache-2.0
"""Administration of a cluster."""

import os
from pathlib import Path
from typing import Sequence

from ._admin_methods import AdminMethods
from ._http_admin import HttpTransport
from .errors import invalid_argument
from .router import PoolRouter


class Admin(AdminMethods):
    """Every method of the Admin service. Get one from `Client.admin` or `Admin.with_access_key`. Thread-safe.

    The arguments are the fields of the request. Enums may be given by name, messages as dicts, and bytes as str.
    The results are the protobuf messages of `ballast_store.messages`. A method that streams returns a generator, and
    runs only while that is iterated; closing it cancels the call.

    A call whose response is lost is repeated at another machine if that is safe, and else raises OutcomeUnknown.
    """

    @classmethod
    def with_access_key(cls, endpoint: str | Sequence[str] | None = None, access_key: str | None = None,
                        secret_key: str | None = None, *, ca_file: str | Path | None = None,
                        timeout: float = 30) -> "Admin":
        """Uses the S3 port, at one URL or several. `ca_file` replaces the system's authorities for HTTPS.

        The defaults are $AWS_ENDPOINT_URL, $AWS_ACCESS_KEY_ID, $AWS_SECRET_ACCESS_KEY and $AWS_CA_BUNDLE.
        """
        return cls(HttpTransport(endpoint or _variable("AWS_ENDPOINT_URL"),
                                 access_key or _variable("AWS_ACCESS_KEY_ID"),
                                 secret_key or _variable("AWS_SECRET_ACCESS_KEY"),
                                 ca_file or os.environ.get("AWS_CA_BUNDLE") or None, timeout))

    def router(self, pool: str, *, max_age: float = 5) -> PoolRouter:
        """Fetches a routing pool, to route keys locally."""
        return PoolRouter(self, pool, max_age)


def _variable(name: str) -> str:
    if not (value := os.environ.get(name)):
        raise invalid_argument(f"{name} is not set, and no argument replaces it")
    return value
