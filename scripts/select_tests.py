# SPDX-License-Identifier: Apache-2.0
"""Usage: select_tests.py BUILD_DIRECTORY NAME..., through ./dev test NAME.

Prints a line for each ctest entry that matches: its name, the target that it needs or "-", and "whole" or
"cases". NAME is a part of an entry's name, a label, the path of a test file or directory, or else a part of the
name of a GoogleTest or unittest case.
"""

import json
import re
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

from compile_commands import compile_commands

TOP = Path(__file__).resolve().parents[1]
PROGRAMS = "e2e_programs"


@dataclass
class Entry:
    name: str
    label: str
    target: str
    sources: list[Path]

    def is_named(self, name: str) -> bool:
        path = (TOP / name).resolve()
        return name in self.name or name == self.label or (
            "/" in name and any(source.is_relative_to(path) for source in self.sources))

    def has_case(self, name: str) -> bool:
        return any(name in case for source in self.sources for case in cases(source))


def cases(source: Path) -> list[str]:
    """As SUITE.CASE."""
    text = source.read_text()
    if source.suffix != ".py":
        return [".".join(names) for names in re.findall(r"^(?:TYPED_)?TEST(?:_[FP])?\((\w+),\s*(\w+)", text, re.M)]
    return [f"{suite}.{case}" for suite, body in re.findall(r"^class (\w+)(.*?)(?=^\S|\Z)", text, re.M | re.S)
            for case in re.findall(r"def (test\w+)", body)]


def sources_of_targets(build: Path) -> dict[str, list[Path]]:
    sources: dict[str, list[Path]] = {}
    for command, files in compile_commands(TOP, build):
        sources.setdefault(re.findall(r"CMakeFiles/(\w+)\.dir/", command)[0], []).extend(files)
    return sources


def entries(build: Path) -> list[Entry]:
    compiled = sources_of_targets(build)
    found = []
    for test in json.loads(subprocess.check_output(["ctest", "--test-dir", build, "--show-only=json-v1"]))["tests"]:
        label = next(one["value"][0] for one in test["properties"] if one["name"] == "LABELS")
        words = [Path(word) for word in test["command"][test["command"].index(test["name"]) + 2:]]
        target = next((word.name for word in words if word.is_relative_to(build) and word.name in compiled),
                      "-" if label == "unit" else PROGRAMS)
        scripts = [word for word in words if word.suffix == ".py"]
        found.append(Entry(test["name"], label, target, scripts or compiled.get(target, [])))
    return found


def main(build: str, *names: str) -> None:
    for entry in entries(Path(build).resolve()):
        if any(entry.is_named(name) for name in names):
            print(entry.name, entry.target, "whole")
        elif any(entry.has_case(name) for name in names):
            print(entry.name, entry.target, "cases")


if __name__ == "__main__":
    main(*sys.argv[1:])
