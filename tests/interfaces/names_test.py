# SPDX-License-Identifier: Apache-2.0
"""The subcommands, flags, variables, RPCs, fields, metrics and package names of the last release still exist.

At a release, run `names_test.py --record` and empty REMOVED. `zcat` shows the recorded names.
"""

import ast
import gzip
import re
import subprocess
import sys
import unittest
from collections.abc import Iterable, Iterator
from pathlib import Path

from google.protobuf.descriptor_pb2 import DescriptorProto, EnumDescriptorProto, FileDescriptorSet

from cluster_case import BINARIES, TOP

RECORD = Path(__file__).with_name("released_names.txt.gz")

# Each has an upgrade step in the changelog.
REMOVED = re.compile(r"(command|flag|variable) ballast (servers|drain|undrain|node|invite)( |$)")

# Stored formats, and what only Ballast's own programs send to each other.
INTERNAL_PROTOS = re.compile(r"_log$|^chunkserver_(bulk|control|local)|^(drain|gateway|migration|minio|raft)_service")


def command_names() -> Iterator[str]:
    helps = subprocess.check_output([sys.executable, TOP / "scripts/configuration_docs.py", BINARIES], text=True)
    for section in re.split(r"(?m)^#+ ", helps)[1:]:
        command = section.splitlines()[0]
        yield f"command {command}"
        for flags in re.findall(r"(?m)^  (-[-\w,]+)", section):
            yield from (f"flag {command} {flag}" for flag in flags.split(","))
        yield from (f"variable {command} {name}" for name in re.findall(r"Env:(\w+)", section))


def type_names(scope: str, messages: Iterable[DescriptorProto], enums: Iterable[EnumDescriptorProto]) -> Iterator[str]:
    for enum in enums:
        yield from (f"enum {scope}.{enum.name}.{value.name} {value.number}" for value in enum.value)
    for message in messages:
        name = f"{scope}.{message.name}"
        yield from (f"field {name}.{field.name} {field.number}" for field in message.field)
        yield from type_names(name, message.nested_type, message.enum_type)


def proto_names() -> Iterator[str]:
    paths = [path.relative_to(TOP) for path in TOP.glob("protos/*.proto") if not INTERNAL_PROTOS.search(path.stem)]
    described = subprocess.check_output(["protoc", "-o/dev/stdout", *paths], cwd=TOP)
    for file in FileDescriptorSet.FromString(described).file:
        yield from type_names(file.package, file.message_type, file.enum_type)
        for service in file.service:
            yield from (f"rpc {file.package}.{service.name}.{method.name}" for method in service.method)


def python_names(scope: str, body: list[ast.stmt]) -> Iterator[str]:
    for node in body:
        if isinstance(node, ast.ClassDef) and not node.name.startswith("_"):
            yield f"python {node.name}"
            yield from python_names(f"{node.name}.", node.body)
        elif isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef)) and not re.match("_[^_]", node.name):
            yield from (f"python {scope}{node.name} {one.arg}" for one in node.args.args + node.args.kwonlyargs)


def package_names() -> Iterator[str]:
    package = TOP / "client/python/src/ballast_store"
    exported = (package / "__init__.py").read_text()
    for path in package.glob("*.py"):
        body = ast.parse(path.read_text()).body
        yield from python_names("", [node for node in body if f'"{getattr(node, "name", "?")}"' in exported])
    types = (TOP / "client/node/types/index.d.ts").read_text()
    for name, members in re.findall(r"(?ms)^export (?:declare )?(?:class|interface) (\w+)(.*?)^}", types):
        yield from (f"node {name}.{one}" for one in re.findall(r"(?m)^  (?:readonly |static )?(\w+)[?(:<]", members))


def current_names() -> set[str]:
    metrics = re.findall(r"`(ballast_\w*[a-z])[`{]", (TOP / "docs/reference/metrics.md").read_text())
    return {*command_names(), *proto_names(), *package_names(), *(f"metric {name}" for name in metrics)}


def record() -> None:
    text = "".join(f"{name}\n" for name in sorted(current_names()))
    RECORD.write_bytes(gzip.compress(text.encode(), mtime=0))


class ReleasedNamesTest(unittest.TestCase):
    maxDiff = None

    def test_exactly_the_removed_names_are_gone(self) -> None:
        released = set(gzip.decompress(RECORD.read_bytes()).decode().splitlines())
        self.assertEqual(sorted(released - current_names()), sorted(filter(REMOVED.match, released)))


if __name__ == "__main__":
    if sys.argv[1:] == ["--record"]:
        record()
    else:
        unittest.main()
