# SPDX-License-Identifier: Apache-2.0
"""Lists the names of a source tree that programs use, other than those of C++ headers."""

import ast
import re
import subprocess

from google.protobuf.descriptor_pb2 import FileDescriptorSet


def page(tree, name):
    """Older releases spell the names of pages in capitals, and keep them in other directories."""
    return "".join(path.read_text() for path in tree.glob("docs/**/*.md")
                   if path.name.lower() == name and path.parent.name != "protocols")


def command_names(tree):
    for section in re.split(r"(?m)^#+ ", page(tree, "configuration.md"))[2:]:
        command = section.splitlines()[0]
        yield f"command {command}"
        for flags in re.findall(r"(?m)^  (-[-\w,]+)", section):
            yield from (f"flag {command} {flag}" for flag in flags.split(","))
        yield from (f"variable {command} {name}" for name in re.findall(r"Env:(\w+)", section))


def message_names(scope, messages, enums):
    for enum in enums:
        yield from (f"enum {scope}.{enum.name}.{value.name} {value.number}" for value in enum.value)
    for message in messages:
        name = f"{scope}.{message.name}"
        yield from (f"field {name}.{field.name} {field.number}" for field in message.field)
        yield from message_names(name, message.nested_type, message.enum_type)


def proto_names(tree):
    paths = [path.relative_to(tree) for path in tree.glob("protos/*.proto")]
    described = subprocess.check_output(["protoc", "-o/dev/stdout", *paths], cwd=tree)
    for file in FileDescriptorSet.FromString(described).file:
        yield from message_names(file.package, file.message_type, file.enum_type)
        for service in file.service:
            yield from (f"rpc {file.package}.{service.name}.{method.name}" for method in service.method)


def python_names(scope, body):
    for node in body:
        if isinstance(node, ast.ClassDef) and not node.name.startswith("_"):
            yield f"python {node.name}"
            yield from python_names(f"{node.name}.", node.body)
        elif isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef)) and not re.match("_[^_]", node.name):
            yield from (f"python {scope}{node.name} {one.arg}" for one in node.args.args + node.args.kwonlyargs)


def package_names(tree):
    exported = "".join(path.read_text() for path in tree.glob("client/python/src/*/__init__.py"))
    for path in tree.glob("client/python/src/*/*.py"):
        body = ast.parse(path.read_text()).body
        yield from python_names("", [node for node in body if f'"{getattr(node, "name", "?")}"' in exported])
    for path in tree.glob("client/node/types/index.d.ts"):
        for name, body in re.findall(r"(?ms)^export (?:declare )?(?:class|interface) (\w+)(.*?)^}", path.read_text()):
            yield from (f"node {name}.{one}" for one in re.findall(r"(?m)^  (?:readonly |static )?(\w+)[?(:<]", body))


def interface_names(tree):
    metrics = re.findall(r"`(ballast_\w*[a-z])[`{]", page(tree, "monitoring.md") + page(tree, "metrics.md"))
    return {*command_names(tree), *proto_names(tree), *package_names(tree), *(f"metric {name}" for name in metrics)}
