# SPDX-License-Identifier: Apache-2.0
"""Bytes to whatever they are pointed at, whole, and names that a terminal only shows."""

import re

import ballast_package  # noqa: F401
from ballast_store.files import output, write_all  # noqa: F401

# What terminals obey, and marks that make a line look like another one.
_OBEYED = "\\x00-\\x1f\\x7f-\\x9f\u2028-\u202e\u2066-\u2069"


def printable_text(text):
    """One line for people."""
    return re.sub(f"[{_OBEYED}]", lambda match: f"\\u{ord(match[0]):04x}", text)


def printable_key(key):
    """One line that stands for exactly one key: itself, or $'...', which shells read as the key."""
    if not key.startswith("$'") and not re.search(f"[{_OBEYED}]", key):
        return key
    escaped = re.sub(r"['\\]", r"\\\g<0>", key).replace("\n", "\\n").replace("\t", "\\t")
    return "$'" + re.sub(f"[{_OBEYED}]", lambda match: "".join(
        f"\\x{byte:02x}" for byte in match[0].encode()), escaped) + "'"
