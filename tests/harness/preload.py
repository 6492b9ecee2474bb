# SPDX-License-Identifier: Apache-2.0
"""Replaces functions of the C library in a program under test."""

import subprocess
from pathlib import Path


def preloaded(library: Path, source: str, **macros) -> dict[str, str]:
    """Compiles the C source into `library` unless that exists, and returns the variables that load it."""
    if not library.exists():
        definitions = (f"-D{name}={value}" for name, value in macros.items())
        subprocess.run(["cc", "-shared", "-fPIC", *definitions, "-xc", "-", "-o", library], input=source, text=True,
                       check=True)
    return {"LD_PRELOAD": str(library), "ASAN_OPTIONS": "verify_asan_link_order=0"}
