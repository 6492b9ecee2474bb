#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Prints the programs' own --help as Markdown, for the site's page of flags.

usage: configuration_docs.py BIN_FOLDER
"""

import os
import re
import subprocess
import sys

PROGRAMS = ["ballastd", "shardctl", "master", "chunkserver", "ballast", "gateway", "s3gateway"]


def help_of(folder, program, verb):
    environment = {k: v for k, v in os.environ.items() if not k.startswith("BALLAST_")}
    environment["COLUMNS"] = "100"
    run = subprocess.run([os.path.join(folder, program), *verb, "--help"], text=True,
                         capture_output=True, stdin=subprocess.DEVNULL, timeout=20,
                         env=environment, check=False)
    if run.returncode != 0:
        sys.exit(f"{program} {' '.join(verb)} --help: exit {run.returncode}: {run.stderr}")
    lines = [line.rstrip() for line in run.stdout.replace(folder + "/", "").split("\n")]
    return "\n".join(lines).strip() + "\n"


def verbs_in(text):
    """Names under "Subcommands:" of a help text."""
    sections = re.findall(r"^Subcommands.*:\n((?:  .*\n?)+)", text, re.M)
    return re.findall(r"^  (\S+)", "".join(sections), re.M)


def section(folder, program, verb, depth):
    text = help_of(folder, program, verb)
    title = " ".join([program, *verb])
    out = f"\n{'#' * depth} {title}\n\n```text\n{text}```\n"
    for name in verbs_in(text):
        out += section(folder, program, [*verb, name], min(depth + 1, 4))
    return out


def main():
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    print("".join(section(sys.argv[1], p, [], 2) for p in PROGRAMS), end="")


if __name__ == "__main__":
    main()
