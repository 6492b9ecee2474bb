# SPDX-License-Identifier: Apache-2.0
"""Reads the store's own records, as `ballast get` returns them."""

import json
import re
from typing import Any


def fields_of(stored: str | bytes) -> Any:
    """The JSON of a record, without its envelope."""
    text = stored.decode() if isinstance(stored, bytes) else stored
    return json.loads(re.sub(r"\Aballast-record \d+\n", "", text))
