# SPDX-License-Identifier: Apache-2.0
"""The rules on the pages of the manual. Each returns sentences; none is good."""

import re

WORDS_MAX = 85_000  # of all pages under docs/
README_WORDS_MAX = 450

TASK_DIRECTORIES = ("docs/start/", "docs/s3/", "docs/operations/", "docs/recover/")
# These explain or compare something, and have no procedure to begin with.
BACKGROUND_PAGES = {"docs/start/concepts.md", "docs/recover/choosing.md"}
INTRODUCTION_WORDS_MAX = 60

MAY_NAME_VERSIONS = ("docs/design/", "docs/ARCHITECTURE.md", "docs/operations/upgrading.md")
# A number counts after a word that can introduce a version, unless a unit or the end of a range follows.
VERSION = re.compile(
    r"\bfeature\s+levels?\b|"
    r"(?:\b(?:versions?|releases?|ballast|of|from|than|in|before|after|since|until|runs?|with|a|that)|[.|])\s+"
    r"(?:0\.[1-3]|1\.[01])(?:\.\d)?(?!\.?\d|\s*(?:%|(?:m?s|[KMGT]i?B|bytes|million|times|to\s+\d+)\b|\|))", re.I)


def begins_with_commands(path, text):
    if not path.startswith(TASK_DIRECTORIES) or path in BACKGROUND_PAGES:
        return []
    block = re.search(r"^```(sh|console|yaml|nginx)\b", text, re.M)
    if block and len(text[:block.start()].split()) <= INTRODUCTION_WORDS_MAX:
        return []
    return [f"{path}: a task page has its commands within the first {INTRODUCTION_WORDS_MAX} words"]


def names_no_versions(path, text):
    if not path.startswith("docs/") or path.startswith(MAY_NAME_VERSIONS):
        return []
    return [f"{path}:{text.count(chr(10), 0, m.end()) + 1}: '{m.group()}' belongs in docs/operations/upgrading.md"
            for m in VERSION.finditer(text)]
