# SPDX-License-Identifier: Apache-2.0
"""botocore's S3 model, and a client that sends any of its operations without validation, additions or retries."""

import datetime
import functools
import json
import re
import subprocess
from typing import NamedTuple
from urllib.parse import unquote

import botocore
from botocore.loaders import Loader
from botocore.model import ServiceModel
from botocore.parsers import RestXMLParser
from botocore.serialize import RestXMLSerializer

from cluster_case import CALL_SECONDS

FUTURE = datetime.datetime(2100, 1, 1, tzinfo=datetime.timezone.utc)
_SAMPLES = {"integer": 1, "long": 1, "boolean": True, "timestamp": FUTURE, "blob": b"sample", "map": {}}
_PRINT_MODEL = """import botocore.loaders, json
print(json.dumps([botocore.__version__, botocore.loaders.Loader().load_service_model("s3", "service-2")]))"""


@functools.cache
def installed_model():
    return ServiceModel(Loader().load_service_model("s3", "service-2"))


@functools.cache
def newer_model():
    """The model of the python3 on PATH, or None unless its botocore is newer than this interpreter's."""
    def numbers(version):
        return [int(number) for number in re.findall(r"\d+", version)]

    try:
        printed = subprocess.run(["python3", "-c", _PRINT_MODEL], capture_output=True, check=True, timeout=CALL_SECONDS)
    except (FileNotFoundError, subprocess.CalledProcessError):
        return None
    version, data = json.loads(printed.stdout)
    return ServiceModel(data) if numbers(version) > numbers(botocore.__version__) else None


def members(shape, path=()):
    """Yields the dotted path and the shape of each scalar, map, and list of scalars within `shape`."""
    inner = shape.member if shape.type_name == "list" else shape
    if inner.type_name != "structure" or not inner.members:
        yield ".".join(path), shape
        return
    for name, member in inner.members.items():
        yield from members(member, (*path, name))


def sample(shape):
    """A value of the shape's type. A structure has its required members and its payload."""
    if shape.type_name == "structure":
        return {name: sample(member) for name, member in shape.members.items()
                if name in shape.required_members or name == shape.serialization.get("payload")}
    if shape.type_name == "list":
        return [sample(shape.member)]
    if shape.type_name == "string":
        return shape.enum[0] if shape.enum else "sample"
    return _SAMPLES[shape.type_name]


class Result(NamedTuple):
    status: int
    code: str  # The error code, that of the first key which DeleteObjects did not delete, or None.
    headers: dict
    body: bytes
    output: dict  # As boto3 would return it; empty after an error.


class ModelClient:

    def __init__(self, raw_client, model=None):
        self.raw = raw_client
        self.model = model or installed_model()

    def serialize(self, operation, parameters):
        """The arguments of RawClient.send. A parameter of None is omitted."""
        request = RestXMLSerializer().serialize_to_request(parameters, self.model.operation_model(operation))
        path, _, fixed = request["url_path"].partition("?")
        query = {name: value or None for name, _, value in (pair.partition("=") for pair in fixed.split("&")) if name}
        return {"method": request["method"], "path": unquote(path), "headers": dict(request["headers"]),
                "query": {**query, **(request["query_string"] or {})}, "body": request["body"]}

    def send(self, operation, request):
        response = self.raw.send(**request)
        output = {}
        if response.status < 300 and not response.code:
            output = RestXMLParser().parse(
                {"status_code": response.status, "headers": response.headers, "body": response.body},
                self.model.operation_model(operation).output_shape)
        code = output["Errors"][0]["Code"] if output.get("Errors") else response.code
        return Result(response.status, code, response.headers, response.body, output)

    def call(self, operation, **parameters):
        """The Result of a call that must succeed."""
        result = self.send(operation, self.serialize(operation, parameters))
        if result.status >= 300 or result.code:
            raise AssertionError(f"{operation} {parameters}: {result.status} {result.body}")
        return result
