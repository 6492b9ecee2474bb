#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Generates the OpenAPI document, the TypeScript types and the table of methods of the admin service.

The schemas describe the JSON that admin/message_json.cc reads and writes, which is not the standard JSON
mapping of proto3.
"""

import argparse
import json
import re
import runpy
import subprocess
import sys
import tempfile
import textwrap
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from google.protobuf import descriptor_pb2

TOP = Path(__file__).resolve().parent.parent
# Committed, because npm installs the Node package from git without a build. The console uses it too.
TYPESCRIPT_PATH = "client/node/types/admin_types.d.ts"

COMMAND = "./dev python scripts/admin_schema.py"
NOTICE = f"Generated from the protos by `{COMMAND}`. Do not edit: a test checks that it is current."
HTTP_PREFIX = "/.ballast/admin/v1/"
ERROR_MESSAGE = ".ballast.v1.admin.Error"
RENAMED = {ERROR_MESSAGE: "AdminError"}  # `Error` is built into most languages

OPENAPI_SOURCE = """\
#include "absl/strings/string_view.h"
namespace ballast::admin {
absl::string_view OpenApiDocument() { return R"json(%s)json"; }
}
"""

HTTP_ERRORS = {
    "400": ("InvalidArgument", "The body is not JSON, or has an unknown field or a bad value. Nothing was changed."),
    "403": ("AccessDenied", "The signature is wrong, the key lacks the right, or the admin API is off."),
    "404": ("NotFound", "Something that the request names does not exist."),
    "409": ("Conflict", "It exists already, or the state of the store does not allow the change."),
    "413": ("EntityTooLarge", "The request is larger than 1 MiB."),
    "429": ("SlowDown", "Too many calls are running. Retry later."),
    "501": ("NotImplemented", "This server does not have the method."),
    "503": ("ServiceUnavailable", "The cluster did not respond in time. A change may have been made."),
    "507": ("StorageFull", "The store has no space for the change, or a limit has been reached."),
    "default": ("InternalError", "Any other failure."),
}

JSON_FORM = """\
Field names are in snake_case, 64-bit integers are numbers, and enums are names. A response always has the fields that \
its schema requires, and the others only if they are set. Every field of a request is optional, and an unknown field \
is refused. A stream is a line of JSON for each result, and ends with a line that has `done` or `error`."""

Json = dict[str, Any]
Descriptor = descriptor_pb2.FieldDescriptorProto

INT32: Json = {"type": "integer", "format": "int32"}
INT64: Json = {"type": "integer", "format": "int64"}
SCALARS: dict[int, Json] = {
    Descriptor.TYPE_BOOL: {"type": "boolean"},
    Descriptor.TYPE_STRING: {"type": "string"},
    Descriptor.TYPE_BYTES: {"type": "string"},
    Descriptor.TYPE_DOUBLE: {"type": "number", "format": "double"},
    Descriptor.TYPE_FLOAT: {"type": "number", "format": "float"},
    Descriptor.TYPE_INT32: INT32,
    Descriptor.TYPE_SINT32: INT32,
    Descriptor.TYPE_SFIXED32: INT32,
    Descriptor.TYPE_INT64: INT64,
    Descriptor.TYPE_SINT64: INT64,
    Descriptor.TYPE_SFIXED64: INT64,
    # Code generators know no unsigned formats. Only fixed64 fields, which are ids and hashes, use all 64 bits.
    Descriptor.TYPE_UINT32: {**INT64, "minimum": 0, "maximum": 2**32 - 1},
    Descriptor.TYPE_FIXED32: {**INT64, "minimum": 0, "maximum": 2**32 - 1},
    Descriptor.TYPE_UINT64: {**INT64, "minimum": 0},
    Descriptor.TYPE_FIXED64: {"type": "integer", "format": "uint64", "minimum": 0},
}
HEXADECIMAL_DIGITS = {
    ("handle", Descriptor.TYPE_UINT64): 16,
    ("handle", Descriptor.TYPE_FIXED64): 16,
    ("crc32c", Descriptor.TYPE_UINT32): 8,
    ("crc32c", Descriptor.TYPE_FIXED32): 8,
}


@dataclass
class Field:
    name: str
    comment: str
    scalar: Json | None
    type_name: str  # the full name of its message or enum, unless it is a scalar
    repeated: bool
    always_written: bool


@dataclass
class Type:
    """A message, or an enum if it has values."""
    name: str
    comment: str
    fields: list[Field] = field(default_factory=list)
    values: dict[str, str] = field(default_factory=dict)  # name: comment


@dataclass
class Method:
    name: str
    comment: str
    section: str
    request: str
    response: str
    streams: bool
    role: str
    key: str
    effect: str
    command: str
    action: str
    own_keys: bool


class Source:
    """The comments of one file, by the path of a declaration in its descriptor."""

    def __init__(self, file: Any) -> None:
        self.path = TOP / str(file.name)
        self.locations = {tuple(location.path): location for location in file.source_code_info.location}

    def comment(self, path: tuple[int, ...]) -> str:
        location = self.locations.get(path)
        if location is None:
            return ""
        return join_sentences(location.leading_comments, location.trailing_comments)

    def heading(self, path: tuple[int, ...]) -> str:
        """The text of the last line `// --- text ---` before the declaration."""
        before = self.path.read_text(encoding="utf-8").splitlines()[:self.locations[path].span[0]]
        return str(re.findall(r"// --- (.*?) ---", "\n".join(before))[-1])


def join_sentences(*texts: str) -> str:
    parts = [" ".join(text.split()) for text in texts if text.strip()]
    return " ".join([part if part.endswith((".", ":")) else part + "." for part in parts[:-1]] + parts[-1:])


def capitalized(text: str) -> str:
    return text[:1].upper() + text[1:]


class Service:
    """The methods of ballast.v1.admin.Admin, and the types that they use."""

    def __init__(self) -> None:
        with tempfile.TemporaryDirectory() as directory:
            subprocess.run(["protoc", "-I.", f"--python_out={directory}", "--include_imports", "--include_source_info",
                            f"--descriptor_set_out={directory}/set", "protos/admin_options.proto",
                            "protos/admin_service.proto"], cwd=TOP, check=True)
            # The options must be registered before the descriptors that use them are parsed.
            self.options = runpy.run_path(f"{directory}/protos/admin_options_pb2.py")
            files = descriptor_pb2.FileDescriptorSet.FromString(Path(directory, "set").read_bytes()).file
        self.types: dict[str, Type] = {}
        self.methods: list[Method] = []
        self.sections: dict[str, str] = {}  # title: note
        for file in files:
            source = Source(file)
            self.add_types(source, "." + file.package, "", (4,), file.message_type, (5,), file.enum_type)
            if file.name == "protos/admin_service.proto":
                self.add_methods(source, file.service[0])
        self.in_requests = self.reachable([method.request for method in self.methods])
        self.in_responses = self.reachable([ERROR_MESSAGE] + [method.response for method in self.methods])

    def add_types(self, source: Source, scope: str, prefix: str, messages_path: tuple[int, ...], messages: Any,
                  enums_path: tuple[int, ...], enums: Any) -> None:
        for index, enum in enumerate(enums):
            path = (*enums_path, index)
            values = {value.name: source.comment((*path, 2, n)) for n, value in enumerate(enum.value)}
            self.types[f"{scope}.{enum.name}"] = Type(prefix + enum.name, source.comment(path), values=values)
        for index, message in enumerate(messages):
            path = (*messages_path, index)
            full_name = f"{scope}.{message.name}"
            name = RENAMED.get(full_name, prefix + message.name)
            fields = [self.read_field(source, path, message, n) for n in range(len(message.field))]
            self.types[full_name] = Type(name, source.comment(path), fields)
            self.add_types(source, full_name, name, (*path, 3), message.nested_type, (*path, 4), message.enum_type)

    def read_field(self, source: Source, path: tuple[int, ...], message: Any, index: int) -> Field:
        proto = message.field[index]
        comments = [source.comment((*path, 2, index))]
        scalar = SCALARS.get(proto.type)
        if digits := HEXADECIMAL_DIGITS.get((proto.name, proto.type)):
            scalar = {"type": "string", "pattern": f"^[0-9a-f]{{{digits}}}$"}
            comments.append(f"{digits} hexadecimal digits.")
        if proto.options.Extensions[self.options["base64"]]:
            scalar = {"type": "string", "format": "byte"}
            comments.append("In base64.")
        if proto.options.Extensions[self.options["secret"]]:
            comments.append("Never logged.")
        in_oneof = proto.HasField("oneof_index")  # also true of `optional` fields
        if in_oneof and not proto.proto3_optional:
            others = [f"`{other.name}`" for other in message.field
                      if other.HasField("oneof_index") and other.oneof_index == proto.oneof_index and other != proto]
            comments.append(source.comment((*path, 8, proto.oneof_index)))
            comments.append(f"Excludes {', '.join(others)}." if others else "")
        repeated = proto.label == Descriptor.LABEL_REPEATED
        has_presence = in_oneof or proto.type == Descriptor.TYPE_MESSAGE
        return Field(proto.name, join_sentences(*comments), scalar, proto.type_name, repeated,
                     always_written=repeated or not has_presence)

    def add_methods(self, source: Source, service: Any) -> None:
        def word(enum: str, number: int) -> str:
            name: str = getattr(self.options["Access"], enum).Name(number)
            return name.split("_", 1)[1].lower().replace("unspecified", "none")

        for index, method in enumerate(service.method):
            path = (6, 0, 2, index)
            section, _, note = capitalized(source.heading(path)).partition("; ")
            self.sections[section] = capitalized(note) + "." if note else ""
            access = method.options.Extensions[self.options["access"]]
            self.methods.append(Method(
                method.name, source.comment(path), section, method.input_type, method.output_type,
                method.server_streaming, word("Role", access.role), word("Key", access.key),
                word("Effect", access.effect), access.command, access.action, access.own_keys))

    def reachable(self, roots: list[str]) -> set[str]:
        found: set[str] = set()
        pending = list(roots)
        while pending:
            if (name := pending.pop()) not in found:
                found.add(name)
                pending += [each.type_name for each in self.types[name].fields if each.type_name]
        return found

    def name(self, full_name: str, in_request: bool) -> str:
        """A message that is sent in both directions has two schemas, because they require different fields."""
        declared = self.types[full_name]
        has_two = bool(declared.fields) and full_name in self.in_responses
        return declared.name + ("Input" if in_request and has_two else "")

    def schemas(self) -> list[tuple[str, Type, bool]]:
        """(name, type, whether it is part of a request), by name."""
        found: dict[str, tuple[Type, bool]] = {}
        for in_request, full_names in ((False, self.in_responses), (True, self.in_requests)):
            for full_name in sorted(full_names):
                name = self.name(full_name, in_request)
                if found.setdefault(name, (self.types[full_name], in_request))[0] is not self.types[full_name]:
                    sys.exit(f"two types have the name {name}; add {full_name} to RENAMED")
        return [(name, *found[name]) for name in sorted(found)]


def first_sentence(text: str) -> str:
    return re.split(r"(?<=\.) ", text, maxsplit=1)[0]


def reference(name: str, kind: str = "schemas") -> Json:
    return {"$ref": f"#/components/{kind}/{name}"}


def described(schema: Json, description: str) -> Json:
    if not description:
        return schema
    # OpenAPI 3.0 ignores the siblings of a reference.
    return {"description": description, **({"allOf": [schema]} if "$ref" in schema else schema)}


def openapi_schema(service: Service, declared: Type, in_request: bool) -> Json:
    if declared.values:
        notes = [f"- `{name}`: {comment}" for name, comment in declared.values.items() if comment]
        description = f"{declared.comment}\n\n" + "\n".join(notes)
        return described({"type": "string", "enum": list(declared.values)}, description.strip())
    properties = {}
    for each in declared.fields:
        value = each.scalar or reference(service.name(each.type_name, in_request))
        properties[each.name] = described({"type": "array", "items": value} if each.repeated else value, each.comment)
    schema: Json = {"type": "object", "properties": properties}
    if in_request:
        schema["additionalProperties"] = False
    elif required := [each.name for each in declared.fields if each.always_written]:
        schema["required"] = required
    return described(schema, declared.comment)


def openapi_operation(service: Service, method: Method) -> Json:
    result = reference(service.name(method.response, in_request=False))
    success: Json = {"description": "The result.", "content": {"application/json": {"schema": result}}}
    if method.streams:
        line = {"type": "object", "minProperties": 1, "maxProperties": 1,
                "properties": {"result": result, "done": {"type": "boolean"}, "error": reference("AdminError")}}
        success = {"description": "A line for each `result`, and then one with `done` or `error`.",
                   "content": {"application/x-ndjson": {"schema": line}}}
    request = reference(service.name(method.request, in_request=True))
    grpc_only = "No access key may call this method; use gRPC." if method.key == "none" else ""
    return {
        "operationId": method.name,
        "tags": [method.section],
        "summary": first_sentence(method.comment),
        "description": join_sentences(method.comment, grpc_only),
        "x-ballast-role": method.role,
        "x-ballast-key": method.key,
        "x-ballast-action": method.action,
        "x-ballast-own-keys": method.own_keys,
        "x-ballast-effect": method.effect,
        "x-ballast-command": method.command,
        "x-ballast-streams": method.streams,
        "parameters": [reference("Timeout", "parameters")],
        "requestBody": {"content": {"application/json": {"schema": request}}},
        "responses": {"200": success,
                      **{status: reference(name, "responses") for status, (name, _) in HTTP_ERRORS.items()}},
    }


def json_text(value: Any, indent: str = "") -> str:
    """Short values stay on one line, which keeps the document small and its diffs readable."""
    line = json.dumps(value)
    if len(line) <= 100 or not isinstance(value, (dict, list)):
        return line
    inner = indent + " "
    if isinstance(value, list):
        return "[\n" + ",\n".join(inner + json_text(each, inner) for each in value) + f"\n{indent}]"
    members = [f"{inner}{json.dumps(name)}: {json_text(each, inner)}" for name, each in value.items()]
    return "{\n" + ",\n".join(members) + f"\n{indent}}}"


def openapi_document(service: Service) -> str:
    schemas = {name: openapi_schema(service, declared, in_request) for name, declared, in_request in service.schemas()}
    schemas["ErrorResponse"] = {"type": "object", "properties": {"error": reference("AdminError")},
                                "required": ["error"]}
    paths: Json = {HTTP_PREFIX + method.name: {"post": openapi_operation(service, method)}
                   for method in service.methods}
    text = json_text({
        "openapi": "3.0.3",
        "x-generated": "Generated from the protos.",
        "info": {
            "title": "Ballast admin API",
            "version": "1",
            "description": f"The service ballast.v1.admin.Admin as JSON, on the S3 port. {JSON_FORM}",
            "license": {"name": "Apache-2.0"},
        },
        "servers": [{"url": "/"}],
        "security": [{"sigv4": []}],
        "tags": [{"name": title, **described({}, note)} for title, note in service.sections.items()],
        "paths": paths,
        "components": {
            "securitySchemes": {"sigv4": {
                "type": "apiKey", "in": "header", "name": "Authorization", "x-amazon-apigateway-authtype": "awsSigv4",
                "description": "AWS Signature Version 4 for the service `s3`, over the SHA-256 of the body. The key "
                               "must belong to the store's own account, must not be limited to buckets, and must not "
                               "be a session.",
            }},
            "parameters": {"Timeout": {
                "name": "x-ballast-timeout-ms", "in": "header", "schema": SCALARS[Descriptor.TYPE_UINT32],
                "description": "How long the server retries within the cluster, in milliseconds; at most 10 minutes.",
            }},
            "responses": {name: {"description": description,
                                 "content": {"application/json": {"schema": reference("ErrorResponse")}}}
                          for name, description in HTTP_ERRORS.values()},
            "schemas": schemas,
        },
    })
    if ')json"' in text:
        sys.exit("a comment ends with ')json', which would end the C++ string that holds the document")
    return text + "\n"


def doc_comment(text: str, indent: str = "") -> list[str]:
    lines = textwrap.wrap(text.replace("*/", "*\\/"), 113 - len(indent), break_on_hyphens=False)
    if len(lines) <= 1:
        return [f"{indent}/** {line} */" for line in lines]
    return [f"{indent}/**", *(f"{indent} * {line}" for line in lines), f"{indent} */"]


def typescript_declaration(service: Service, name: str, declared: Type, in_request: bool) -> list[str]:
    lines = doc_comment(declared.comment)
    if declared.values:
        lines.append(f"export type {name} =")
        for value, comment in declared.values.items():
            lines += [*doc_comment(comment, "  "), f'  | "{value}"']
        return [*lines[:-1], lines[-1] + ";"]
    if not declared.fields:
        return [*lines, f"export type {name} = Record<string, never>;"]
    lines.append(f"export interface {name} {{")
    for each in declared.fields:
        value = (each.scalar["type"].replace("integer", "number") if each.scalar
                 else service.name(each.type_name, in_request))
        optional = "" if each.always_written and not in_request else "?"
        lines += [*doc_comment(each.comment, "  "), f"  {each.name}{optional}: {value}{'[]' if each.repeated else ''};"]
    return [*lines, "}"]


def typescript_types(service: Service) -> str:
    lines = [
        "// SPDX-License-Identifier: Apache-2.0",
        f"// {NOTICE}",
        "// biome-ignore-all format: generated",
        "",
        *doc_comment("The methods of ballast.v1.admin.Admin. The `response` of a stream is each of its results."),
        "export interface AdminMethods {",
    ]
    for method in service.methods:
        lines += doc_comment(method.comment, "  ")
        lines.append(f"  {method.name}: {{ request: {service.name(method.request, True)}; "
                     f"response: {service.name(method.response, False)}; streams: {json.dumps(method.streams)} }};")
    lines += [
        "}",
        "",
        "export type AdminMethod = keyof AdminMethods;",
        'export type AdminRequest<M extends AdminMethod> = AdminMethods[M]["request"];',
        'export type AdminResponse<M extends AdminMethod> = AdminMethods[M]["response"];',
        "export type StreamingMethod = {",
        '  [M in AdminMethod]: AdminMethods[M]["streams"] extends true ? M : never;',
        "}[AdminMethod];",
        "export type UnaryMethod = Exclude<AdminMethod, StreamingMethod>;",
    ]
    for schema in service.schemas():
        lines += ["", *typescript_declaration(service, *schema)]
    return "\n".join(lines) + "\n"


def methods_tables(service: Service) -> str:
    lines = []
    for title, note in service.sections.items():
        lines += ["", f"## {title}", "", *([note, ""] if note else []),
                  "| method | subcommand | role | key | action | effect | description |", "|---" * 7 + "|"]
        lines += [f"| `{method.name}`{' (stream)' if method.streams else ''} | `{method.command}` | {method.role} | "
                  f"{method.key} | {method.action and f'`{method.action}`'}{', own' if method.own_keys else ''} | "
                  f"{method.effect} | {first_sentence(method.comment).replace('|', '&#124;')} |"
                  for method in service.methods if method.section == title]
    return "\n".join(lines) + "\n"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--check", action="store_true", help="write nothing, and fail if the types are not current")
    parser.add_argument("--openapi-source", type=Path, help="write only this C++ file, with the OpenAPI document")
    parser.add_argument("--methods", action="store_true", help="only print the tables of methods, for the site")
    arguments = parser.parse_args()
    service = Service()
    types = TOP / TYPESCRIPT_PATH
    if arguments.openapi_source:
        arguments.openapi_source.write_text(OPENAPI_SOURCE % openapi_document(service), encoding="utf-8")
    elif arguments.methods:
        print(methods_tables(service), end="")
    elif not arguments.check:
        types.write_text(typescript_types(service), encoding="utf-8")
    elif types.read_text(encoding="utf-8") != typescript_types(service):
        print(f"{TYPESCRIPT_PATH} is not current; run {COMMAND}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
