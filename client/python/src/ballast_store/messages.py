# SPDX-License-Identifier: Apache-2.0
"""The protobuf messages and enums of the Admin service. messages.pyi lists their fields."""

from ._schema import types_of as _types_of

globals().update(_types_of("ballast.v1"), **_types_of("ballast.v1.admin"))
