# SPDX-License-Identifier: Apache-2.0
"""Messages in the JSON of the admin API, which differs from protobuf's (admin/message_json.cc)."""

import base64
from typing import Any

from ._generated import BASE64_FIELDS
from ._schema import is_repeated
from .errors import invalid_argument


def to_json(message: Any) -> dict[str, Any]:
    return {field.name: [_to_value(field, item) for item in value] if is_repeated(field) else _to_value(field, value)
            for field, value in message.ListFields()}


def _to_value(field: Any, value: Any) -> Any:
    if field.message_type:
        return to_json(value)
    if field.enum_type and value in field.enum_type.values_by_number:
        return field.enum_type.values_by_number[value].name
    if field.type != field.TYPE_BYTES:
        return value
    try:
        return (base64.b64encode(value) if field.full_name in BASE64_FIELDS else value).decode()
    except UnicodeDecodeError:
        raise invalid_argument(f"'{field.name}' must be valid UTF-8 over HTTP") from None


def from_json(kind: Any, json: dict[str, Any]) -> Any:
    """Ignores the fields and enum values of a newer server."""
    return kind(**_fields(kind.DESCRIPTOR, json))


def _fields(descriptor: Any, json: dict[str, Any]) -> dict[str, Any]:
    return {name: [_from_value(field, item) for item in value] if is_repeated(field) else _from_value(field, value)
            for name, value in json.items() if (field := descriptor.fields_by_name.get(name)) and value is not None}


def _from_value(field: Any, value: Any) -> Any:
    if field.message_type:
        return _fields(field.message_type, value)
    if field.enum_type:
        return value if value in field.enum_type.values_by_name else 0
    if field.type == field.TYPE_BYTES:
        return base64.b64decode(value) if field.full_name in BASE64_FIELDS else value.encode()
    if field.type != field.TYPE_STRING and isinstance(value, str):
        return int(value, 16)  # a handle or a checksum
    return value
