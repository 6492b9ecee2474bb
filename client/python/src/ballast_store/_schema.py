# SPDX-License-Identifier: Apache-2.0
"""Message classes, built from descriptors.binpb.

Unlike the modules that protoc writes, this works with every version of protobuf. The pool is private, so a program may
also load its own stubs of the same proto files.
"""

from importlib import resources
from typing import Any

from google.protobuf import descriptor_pb2, descriptor_pool, message_factory
from google.protobuf.internal.enum_type_wrapper import EnumTypeWrapper

_POOL = descriptor_pool.DescriptorPool()
for _file in descriptor_pb2.FileDescriptorSet.FromString(
        resources.files("ballast_store").joinpath("descriptors.binpb").read_bytes()).file:
    _POOL.AddSerializedFile(_file.SerializeToString())

# Protobuf 4.21 has only the second, and 6 only the first.
_new_class = getattr(message_factory, "GetMessageClass", None) or message_factory.MessageFactory(_POOL).GetPrototype


def _message_class(descriptor: Any) -> Any:
    result = _new_class(descriptor)
    for nested in descriptor.nested_types:
        setattr(result, nested.name, _message_class(nested))
    return result


def types_of(package: str) -> dict[str, Any]:
    """The top-level messages and enums of a proto package, by name."""
    file = _POOL.FindFileByName(package)
    return {**{name: _message_class(message) for name, message in file.message_types_by_name.items()},
            **{name: EnumTypeWrapper(enum) for name, enum in file.enum_types_by_name.items()}}


def is_repeated(field: Any) -> bool:
    return bool(field.is_repeated if hasattr(field, "is_repeated") else field.label == field.LABEL_REPEATED)
