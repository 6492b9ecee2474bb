# SPDX-License-Identifier: Apache-2.0
"""Adds the names of releases to the lists in generated/. Needs a finished build and python3-clang."""

import argparse
import json
import re
import subprocess
import tempfile
from pathlib import Path

from header_names import header_names
from interface_names import interface_names

HERE = Path(__file__).resolve().parent
TOP = HERE.parents[1]


def extend(name, lines):
    path = HERE / "generated" / name
    known = set(path.read_text().splitlines()) if path.exists() else set()
    missing = set((HERE / "missing.txt").read_text().splitlines())
    path.write_text("".join(f"{line}\n" for line in sorted((known | lines) - missing)))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("commits", nargs="+")
    commands = json.loads((TOP / "build/release/compile_commands.json").read_text())
    flags = {f"-isystem{path}" for entry in commands for path in re.findall(r"-isystem (\S+)", entry["command"])}
    for commit in parser.parse_args().commits:
        with tempfile.TemporaryDirectory() as directory:
            archive = subprocess.check_output(["git", "archive", commit], cwd=TOP)
            subprocess.run(["tar", "-x", "-C", directory], input=archive, check=True)
            includes, checks = header_names(Path(directory), sorted(flags))
            extend("headers.txt", includes)
            extend("declarations.txt", checks)
            extend("interfaces.txt", interface_names(Path(directory)))


if __name__ == "__main__":
    main()
