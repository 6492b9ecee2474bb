# SPDX-License-Identifier: Apache-2.0
"""Every system record has a row in the table of kinds, and is written through client::Records."""

import re

TABLE = "catalog/records/envelope.cc"
NAMES = re.compile(r'"\.ballast/([\w./]+)"|kReservedPrefix,\s*"([\w./]+)"|"(s3/[\w./]+)"')
DIRECTORIES = re.compile(r'\bk\w+Directory(?:\[\])? =\s*"([\w./]+)"|\bRecords\b ?\w*[({][\w.]+,\s*"([\w./]+)"')


def violations(path, text, table):
    text = re.sub(r"(?m)^#include .*", "", text)
    rows = re.findall(r'\.path = "([^"]+)"', table) + ["recovery/"]  # the files of other stores are no records
    matches = NAMES.findall(text) + (DIRECTORIES.findall(text) if re.search(r"\bRecords\b", text) else [])
    names = ["".join(groups).rstrip("/") + "/" for groups in matches]
    found = [f"{path}: {name} has no row in {TABLE}" for name in names
             if not any(name.startswith(row) or (row + "/").startswith(name) for row in rows)]
    if names and re.search(r"\bclient_?(\.|->)Put\(", text):
        found.append(f"{path}: write system records through client::Records")
    return found
