# SPDX-License-Identifier: Apache-2.0
"""Which files are linted, and in which language. Needs neither git nor the project's history."""

import os
import re
import subprocess
from pathlib import Path

LANGUAGES = {".cc": "c++", ".h": "c++", ".c": "c++", ".py": "python", ".sh": "shell", ".bash": "shell"}
EXEMPT = frozenset(line for line in Path(__file__).with_name("exempt.txt").read_text().splitlines()
                   if not line.startswith("#"))


def language(path: Path) -> str | None:
    """By the file's suffix, or else by its #! line or shellcheck directive."""
    if path.suffix in LANGUAGES:
        return LANGUAGES[path.suffix]
    with path.open("rb") as file:
        head = file.read(256)
    if re.match(rb"#!.*\bpython", head):
        return "python"
    if re.match(rb"#!.*\b(ba|da)?sh\b", head) or b"# shellcheck shell=" in head:
        return "shell"
    return None


def all_files(top: Path) -> list[str]:
    if (top / ".git").exists():
        try:
            return subprocess.check_output(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"],
                                           cwd=top, text=True, stderr=subprocess.DEVNULL).split("\0")
        except (OSError, subprocess.CalledProcessError):
            pass  # git is missing or refuses this clone: treat it as an export
    names = []
    for directory, subdirectories, files in os.walk(top):
        if Path(directory) == top:
            subdirectories[:] = set(subdirectories) - {"build", ".git", ".cache"}
        if Path(directory) == top / "console":
            subdirectories[:] = set(subdirectories) - {"node_modules", "dist", "test-results"}
        names += [str(Path(directory, name).relative_to(top)) for name in files]
    return names


def new_files(top: Path) -> list[str]:
    """Sources and scripts that are not exempt, relative to `top`."""
    return sorted(name for name in set(all_files(top)) - EXEMPT if (top / name).is_file() and language(top / name))
