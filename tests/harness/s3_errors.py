# SPDX-License-Identifier: Apache-2.0
"""How a call of boto3 has ended."""

from collections.abc import Callable

from botocore.exceptions import ClientError


def error_code(call: Callable[..., object], **arguments: object) -> str:
    """The S3 error code of a call, or "ok"."""
    try:
        call(**arguments)
    except ClientError as error:
        return str(error.response["Error"]["Code"])
    return "ok"
