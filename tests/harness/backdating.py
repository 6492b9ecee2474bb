# SPDX-License-Identifier: Apache-2.0
"""Makes a boto3 client send the modification time of its writes, as an import does."""

import contextlib


@contextlib.contextmanager
def backdated(client, unix_ms):
    def add_header(request, **_):
        request.headers["x-amz-ballast-modified-ms"] = str(unix_ms)

    client.meta.events.register("before-sign.s3", add_header)
    try:
        yield client
    finally:
        client.meta.events.unregister("before-sign.s3", add_header)
