# SPDX-License-Identifier: Apache-2.0
"""Importing this makes `ballast_store` the package of this source tree, so the examples need no installation."""

import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "client/python/src"))
