# SPDX-License-Identifier: Apache-2.0
"""Usage: tool_versions.py LINTER. Prints why the installed version of that linter cannot be used, or nothing."""

import re
import subprocess
import sys

# Debian 12's. Later versions disagree with it and with each other, and no option reconciles them.
FORMAT_VERSION = 14


def major_version(program: str) -> int:
    return int(re.findall(r"version (\d+)", subprocess.check_output([program, "--version"], text=True))[0])


def obstacle(linter: str) -> str:
    if linter == "clang-format" and (version := major_version(linter)) != FORMAT_VERSION:
        return f"the sources have the format of version {FORMAT_VERSION}, and this is {version}"
    return ""


if __name__ == "__main__":
    print(obstacle(sys.argv[1]), end="")
