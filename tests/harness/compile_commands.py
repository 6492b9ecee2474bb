# SPDX-License-Identifier: Apache-2.0
"""Reads a build's compile_commands.json."""

import json
import re
from collections.abc import Iterator
from pathlib import Path


def compile_commands(top: Path, build: Path) -> Iterator[tuple[str, list[Path]]]:
    """Each compiler command with its sources. A generated unity file is replaced by the files that it includes."""
    for entry in json.loads((build / "compile_commands.json").read_text()):
        sources = [Path(entry["file"])]
        if re.search(r"_unit_\d+\.cc$", entry["file"]):
            sources = [top / name for name in re.findall(r'#include "(.*)"', sources[0].read_text())]
        yield entry["command"], sources
