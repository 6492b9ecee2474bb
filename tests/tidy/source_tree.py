# SPDX-License-Identifier: Apache-2.0
"""The tree as the tidy test sees it: its files and their text."""

import functools
import os
import re
import subprocess

TOP = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
CODE = (".cc", ".h", ".c")
WEB = (".ts", ".tsx", ".mjs", ".css")
GENERATED = ("build", ".git", "__pycache__", "node_modules", "dist", "test-results")


def list_files():
    """Tracked and new, not ignored files, relative to the top; without git: all but build/."""
    try:
        out = subprocess.run(
            ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"],
            cwd=TOP, check=True, capture_output=True).stdout.decode()
        names = [n for n in out.split("\0") if n]
    except (OSError, subprocess.CalledProcessError):
        names = []
        for folder, folders, files in os.walk(TOP):
            folders[:] = [f for f in folders if f not in GENERATED]
            names += [os.path.relpath(os.path.join(folder, f), TOP) for f in files]
    return sorted(n for n in set(names) if os.path.isfile(os.path.join(TOP, n)))


@functools.cache
def read(path):
    with open(os.path.join(TOP, path), encoding="utf-8", errors="replace") as f:
        return f.read()


_TOKEN = re.compile(
    r"""(?=[/R"'])(?:"""  # rejects most positions at once
    r'//[^\n]*|/\*.*?\*/|R"(?P<d>[^(\s]{0,16})\(.*?\)(?P=d)"|"(?:\\.|[^"\\\n])*"|'
    r"(?<![0-9a-fA-F'])'(?:\\.|[^'\\\n])+')", re.S)


@functools.cache
def code_only(text):
    """C++ with comments and literals blanked; lines keep their numbers."""

    def blank(match):
        kept = re.sub(r"[^\n]", " ", match.group())
        return kept if match.group().startswith("/") else '"' + kept[1:-1] + '"'

    return _TOKEN.sub(blank, text)


def includes(text):
    """(line number, header, quoted) of each #include."""
    found = []
    for number, line in enumerate(text.split("\n"), 1):
        match = "#" in line and re.match(r'\s*#\s*include\s*([<"])([^>"]+)[>"]', line)
        if match:
            found.append((number, match.group(2), match.group(1) == '"'))
    return found
