# SPDX-License-Identifier: Apache-2.0
"""Usage: lint.py [--changed] [FILE...], normally through ./dev lint.

Runs clang-format, clang-tidy, shellcheck, flake8 and mypy on the given files, or on all files that
exempt.txt does not list. With --changed, given files that it lists are checked only for their format. Exits with 1
if there are findings.
"""

import hashlib
import os
import subprocess
import sys
from pathlib import Path
from typing import Callable

from clang_tidy import ClangTidy, cache_directory
from file_selection import EXEMPT, all_files, language, new_files
from tool_versions import obstacle

TOP = Path(__file__).resolve().parents[2]
BUILD = TOP / "build/release"
PYTHON = sys.executable


def failure_of(*command: str | Path) -> str:
    """The command's output if it fails, else nothing."""
    done = subprocess.run(command, cwd=TOP, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          errors="replace")
    return "" if done.returncode == 0 else done.stdout or f"{command[0]} exited with {done.returncode}\n"


def check_changed(files: list[Path], config: str, *command: str) -> str:
    """For a linter that reads each file alone. Skips those that it has passed with this version and configuration."""
    setup = repr(command).encode() + subprocess.check_output([*command, "--version"]) + (TOP / config).read_bytes()
    cache = cache_directory()
    results = {file: cache / hashlib.sha256(setup + bytes(file).removeprefix(bytes(TOP)) + file.read_bytes())
               .hexdigest() for file in files}
    changed = [file for file in files if not results[file].exists()]
    if changed and (findings := failure_of(*command, *changed)):
        return findings
    for file in changed:
        results[file].touch()
    return ""


def check_together(files: list[Path], linter: Callable[[list[Path]], str], *program: str) -> str:
    """For a linter that follows imports. Skips it if it has passed with this version and the same possible imports."""
    kind = language(files[0])
    imports = [TOP / name for name in all_files(TOP) if not name.startswith("tests/e2e/") and (TOP / name).is_file() and
               (name.endswith((".pyi", ".shellcheckrc")) or language(TOP / name) == kind)]
    key = hashlib.sha256(subprocess.check_output([*program, "--version"]))
    for file in [*files, TOP / "tests/lint/lint.py", TOP / "tests/lint/exempt.txt", *sorted(imports)]:
        key.update(bytes(file).removeprefix(bytes(TOP)) + hashlib.sha256(file.read_bytes()).digest())
    result = cache_directory() / key.hexdigest()
    if not result.exists() and (findings := linter(files)):
        return findings
    result.touch()
    return ""


def shellcheck(files: list[Path]) -> str:
    return failure_of("shellcheck", "-x", *files)


def mypy(files: list[Path]) -> str:
    """Exempt modules and some libraries have no annotations, so everything imported from them has the type Any."""
    config = BUILD / "lint/mypy.ini"
    config.parent.mkdir(parents=True, exist_ok=True)
    untyped = sorted({Path(name).stem for name in EXEMPT if name.endswith(".py")})
    untyped += [f"{service}_server" for service in ("kafka", "ldap", "rabbitmq", "vault")]  # of tests/harness
    untyped += [f"{library}.*" for library in ("boto3", "botocore", "crc32c", "google", "grpc", "matplotlib", "xxhash")]
    config.write_text("[mypy]\nmypy_path = tests/harness:bench/common:client/python/src\n"
                      f"[mypy-{','.join(untyped)}]\n"
                      "follow_imports = skip\nignore_missing_imports = True\n")
    command = [PYTHON, "-m", "mypy", "--strict", "--scripts-are-modules", f"--config-file={config}",
               f"--cache-dir={config.with_name('mypy')}"]
    # A module that is named on the command line would hide its stub file.
    files = [stub if (stub := file.with_suffix(".pyi")).exists() else file for file in files]
    # One run for each directory, because two of them can have modules with the same name.
    return "".join(failure_of(*command, *[file for file in files if file.parent == directory])
                   for directory in sorted({file.parent for file in files}))


def report_skipped(linter: str, reason: str) -> None:
    print(f"{linter}: skipped: {reason}", flush=True)
    if summary := os.environ.get("BALLAST_SKIPPED"):  # of ./dev test
        with open(summary, "a") as file:
            file.write(f"{linter}: {reason}\n")


def main(names: list[str]) -> int:
    only_formatted = []
    if names[:1] == ["--changed"]:
        changed = [name for name in names[1:] if (TOP / name).is_file() and language(TOP / name)]
        names = [name for name in changed if name not in EXEMPT]
        only_formatted = [TOP / name for name in changed if name in EXEMPT and language(TOP / name) == "c++"]
    elif not names:
        names = new_files(TOP)
    files = [(TOP / name).resolve() for name in names]
    for file in files:
        if not file.is_file():
            sys.exit(f"lint: {file}: no such file")
        if language(file) is None:
            print(f"lint: no linter for {file}")
    cxx, shell, python = ([file for file in files if language(file) == name] for name in ("c++", "shell", "python"))
    linters: list[tuple[str, list[Path], Callable[[list[Path]], str]]] = [
        ("shellcheck", shell, lambda paths: check_together(paths, shellcheck, "shellcheck")),
        ("flake8", python, lambda paths: check_changed(paths, ".flake8", PYTHON, "-m", "flake8")),
        ("mypy", [file for file in python if "tests" not in file.relative_to(TOP).parts],
         lambda paths: check_together(paths, mypy, PYTHON, "-m", "mypy")),
        ("clang-format", cxx + only_formatted,
         lambda paths: check_changed(paths, ".clang-format", "clang-format", "--dry-run", "-Werror")),
        ("clang-tidy", cxx, lambda paths: ClangTidy(TOP, BUILD, paths).findings()),
    ]
    failed = False
    for name, selected, linter in linters:
        if selected and (reason := obstacle(name)):
            report_skipped(name, reason)
        elif selected:
            findings = linter(selected)
            print(f"{findings}{name}: {'FAILED' if findings else 'passed'} (files: {len(selected)})", flush=True)
            failed |= bool(findings)
    return int(failed)


if __name__ == "__main__":
    try:
        sys.exit(main(sys.argv[1:]))
    except (OSError, subprocess.CalledProcessError) as error:
        sys.exit(f"lint: {error}")
