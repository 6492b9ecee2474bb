# SPDX-License-Identifier: Apache-2.0
"""Generates man pages from the programs' --help, subcommands included.

usage: man_pages.py BIN_DIRECTORY PROGRAM.1...
"""

import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

# A name, and its description in the 31st column of the same or the next line.
ENTRY = re.compile(r"^  (?:(\S.*)\n {30}|(\S.{26}) )(.*)$", re.M)

CLOSING = """.SH CONFIGURATION
The command line takes precedence over the config file, and the config file over the environment.
.SH EXIT STATUS
0 on success, 1 on failure, 2 on invalid usage.
.SH SEE ALSO"""


def output(*command: str) -> str:
    return subprocess.run(command, text=True, stdout=subprocess.PIPE, check=True, timeout=120).stdout


def escape(text: str) -> str:
    text = text.replace("\\", r"\e").replace("-", r"\-").replace("'", r"\(aq")
    return re.sub(r"^\.", r"\\&.", text, flags=re.M)


def describe(program: Path, words: list[str]) -> Iterator[str]:
    head, *blocks = output(str(program), *words, "--help").strip().split("\n\n")
    summary, usage = map(escape, head.split("\nUsage: "))
    if words:
        yield f".SS {usage}\n{summary}"
    else:
        yield f".SH NAME\n{program.name} \\- {summary}\n.SH SYNOPSIS\n{usage}\n.SH OPTIONS"
    subcommands = []
    for block in blocks:
        entries = [((long or short).strip(), text) for long, short, text in ENTRY.findall(block)]
        if block.startswith("Subcommands"):
            subcommands += [name for name, _ in entries]
        elif block.startswith(("Positionals:", "Options:")):
            for name, text in entries:
                if not words or name != "-h,--help":
                    yield f".TP\n\\fB{escape(name)}\\fR\n{escape(text)}"
        else:
            yield ".PP\n" + escape(block).replace("\n", "\n.br\n")
    if subcommands and not words:
        yield ".SH COMMANDS"
    for name in subcommands:
        yield from describe(program, [*words, name])


def main() -> None:
    binaries, *pages = map(Path, sys.argv[1:])
    for page in pages:
        program = binaries / page.stem
        version = output(str(program), "--version").strip()
        title = f'.TH {page.stem.upper()} 1 "" "{version}" "Ballast Manual"\n.nh\n.ad l'
        others = ",\n".join(f".BR {other.stem} (1)" for other in pages if other != page)
        page.write_text("\n".join([title, *describe(program, []), CLOSING, others, ""]), encoding="utf-8")


if __name__ == "__main__":
    main()
