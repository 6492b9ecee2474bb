# SPDX-License-Identifier: Apache-2.0
"""Every product file that removes, truncates or renames files is in the audit of removals."""

import re

from source_tree import CODE, code_only

AUDIT = "tests/tidy/removals.md"
PRODUCT = ("common/", "services/", "client/", "catalog/", "s3/", "replication/", "admin/", "importer/", "programs/",
           "gateway/")

_REMOVAL = re.compile(
    r"\b(?:RemoveTree|RemoveRecursively|RemoveInSteps|RemoveCopy|ReplaceDirectory|MoveAside|Truncate|Rename|"
    r"unlink(?:at)?|rmdir|remove_all|f?truncate|resize_file|rename(?:at2?)?)\s*\(|"
    r"\bfilesystem::remove\b|(?<![\w.>])remove\s*\([^,;]*c_str|&File(?:System)?::(?:Remove|Rename|Truncate)\b|"
    r"\b(?:fs_?|files_?|timed_|file_system_?|PosixFileSystem)(?:\(\))?\s*(?:\.|->)\s*Remove\s*\(|"
    r"\bRemove\s*\(\s*JoinPath\b|\bO_TRUNC\b")


def unaudited(path, text, audit):
    """A header is covered by its source file."""
    if not path.startswith(PRODUCT) or not path.endswith(CODE):
        return []
    if any(f"(../../{name})" in audit for name in (path, path.removesuffix(".h") + ".cc")):
        return []
    match = _REMOVAL.search(code_only(text))
    if not match:
        return []
    line = text.count("\n", 0, match.start()) + 1
    return [f"{path}:{line}: removes or replaces files; say in {AUDIT} what must be complete first"]
