# SPDX-License-Identifier: Apache-2.0
"""Runs clang-tidy with the flags and precompiled headers of the release build, and caches clean results."""

import contextlib
import functools
import hashlib
import os
import re
import shlex
import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path

from compile_commands import compile_commands

CLANG, CLANG_TIDY = "clang-22", "clang-tidy-22"  # of the release preset, whose precompiled headers they read
PLUGIN = "tests/lint/libskip_system_headers.so"
# Paths that the static analyzer explores in one function. With the default of 225,000, every GoogleTest case takes
# seconds.
ANALYZER_BUDGET = ["-Xclang", "-analyzer-config", "-Xclang", "max-nodes=10000"]


@dataclass
class Unit:
    """Files that are checked in one run, which parses their headers only once."""
    files: list[Path]
    flags: list[str]
    main: Path = field(default_factory=Path)
    inputs: list[Path] = field(default_factory=list)
    clean: bool = False


def cache_directory() -> Path:
    path = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "ballast-clang-tidy"
    path.mkdir(parents=True, exist_ok=True)
    return path


def compiled_units(top: Path, build: Path) -> list[Unit]:
    units = []
    for command, sources in compile_commands(top, build):
        words = shlex.split(command)
        units.append(Unit(sources, [word for word in words[1:words.index("-o")] if word != "-Werror"]))
    return units


class ClangTidy:
    """Checks `files` (absolute paths). Findings in any other file are not reported."""

    def __init__(self, top: Path, build: Path, files: list[Path]) -> None:
        self.top = top
        self.build = build
        self.files = files
        self.cache = cache_directory()
        self.content = functools.cache(Path.read_bytes)
        self.path = functools.cache(build.joinpath)
        # Without LLVM's headers there is no plugin, and the same checks take longer.
        llvm = Path(shutil.which(CLANG) or CLANG).resolve().parents[1]
        self.plugins = [PLUGIN] if (llvm / "include/clang/AST/ASTConsumer.h").exists() else []
        self._make([*self.plugins, "ballast_protos_generated", "gateway_protos_generated",
                    "gen/bench/metadata/etcd.pb.h"])  # refreshes the flags
        self.units = self._units_of({file for file in files if file.suffix != ".h"})
        self._make(sorted({Path(flag).stem for unit in self.units for flag in unit.flags
                           if flag.endswith(".pch")}))
        self.version = subprocess.check_output([CLANG_TIDY, "--version"]).partition(b"Host CPU")[0]

    def findings(self) -> str:
        """Empty if all files are clean. A header is checked alone only if no source here includes it."""
        jobs = int(os.environ.get("CMAKE_BUILD_PARALLEL_LEVEL") or len(os.sched_getaffinity(0)))
        with ThreadPoolExecutor(jobs) as pool:
            units = list(pool.map(self._prepare, self.units))
            headers = {file for file in self.files if file.suffix == ".h"}.difference(*(u.inputs for u in units))
            units += pool.map(self._prepare, map(self._alone, sorted(headers)))
            return "".join(pool.map(self._check, sorted(units, key=lambda unit: -len(unit.files))))

    def _make(self, targets: list[str]) -> None:
        if targets:
            subprocess.run([self.top / "dev", "build", self.build.name, *targets], check=True)

    def _units_of(self, sources: set[Path]) -> list[Unit]:
        """Sources that the build compiles together are checked together."""
        units = []
        for compiled in compiled_units(self.top, self.build):
            if files := [file for file in compiled.files if file in sources]:
                units.append(Unit(files, compiled.flags))
                sources = sources.difference(files)
        return units + [self._alone(file) for file in sorted(sources)]

    def _alone(self, file: Path) -> Unit:
        flags = [f"-I{self.top}", "-isystem", "gen", *(f"-isystem{path}" for path in self.build.glob("raft/*/include"))]
        return Unit([file], flags + ([] if file.suffix == ".c" else ["-std=c++23", "-xc++"]))

    def _prepare(self, unit: Unit) -> Unit:
        """Finds everything that the unit includes; nothing if it cannot be preprocessed."""
        unit.main = unit.files[0]
        if len(unit.files) > 1:
            text = "".join(f'#include "{file.relative_to(self.top)}"  // NOLINT\n' for file in unit.files)
            # Only in a file with this name does the analyzer look at included sources.
            unit.main = self.build / f"lint/UnifiedSource-{hashlib.sha256(text.encode()).hexdigest()[:16]}.cc"
            unit.main.parent.mkdir(exist_ok=True)
            unit.main.write_text(text)
        # If the files that it included last time are unchanged, it includes the same ones.
        listing = self._entry(["inputs", str(unit.main), *unit.flags], [])
        with contextlib.suppress(OSError):
            unit.inputs = [*map(self.path, listing.read_text().replace("\0", f"{self.top}/").splitlines())]
            unit.clean = self._result(unit).exists()
        if unit.clean:
            return unit
        flags = [flag for flag in unit.flags if flag != "-include-pch" and not flag.endswith(".pch")]
        done = subprocess.run([CLANG, *flags, "-M", unit.main], cwd=self.build, capture_output=True, text=True)
        names = re.findall(r"(?:\\ |[^\s\\])+", done.stdout)[1:] if done.returncode == 0 else []
        unit.inputs = [self.path(name.replace("\\ ", " ")) for name in names]
        listing.write_text("\n".join(map(str, unit.inputs)).replace(f"{self.top}/", "\0"))
        return unit

    def _command(self, unit: Unit) -> list[str]:
        involved = {*unit.files, *unit.inputs}
        reported = "|".join(re.escape(str(path)) for path in self.files if path in involved)
        return [CLANG_TIDY, *(f"--load={self.build / plugin}" for plugin in self.plugins),
                f"--config-file={self.top / '.clang-tidy'}", "--quiet", "--warnings-as-errors=*",
                f"--header-filter=^({reported})$", str(unit.main), "--", *unit.flags, "-w", *ANALYZER_BUDGET]

    def _entry(self, words: list[str], files: list[Path]) -> Path:
        # Without the clone's path, so that all clones share results, as they do with ccache.
        portable = "\0".join(words).replace(re.escape(str(self.top)), "").replace(str(self.top), "")
        key = hashlib.sha256(self.version + portable.encode())
        for path in files:
            key.update(self.content(path))
        return self.cache / key.hexdigest()

    def _result(self, unit: Unit) -> Path:
        """Exists if the unit is clean."""
        return self._entry(self._command(unit),
                           [self.top / ".clang-tidy", self.top / "tests/lint/skip_system_headers.cc", *unit.inputs])

    def _check(self, unit: Unit) -> str:
        if unit.clean or (result := self._result(unit)).exists():
            return ""
        done = subprocess.run(self._command(unit), cwd=self.build, capture_output=True, text=True, errors="replace")
        if done.returncode != 0:
            return done.stdout or f"{unit.files[0]}: clang-tidy exited with {done.returncode}\n{done.stderr}"
        if unit.inputs:
            result.touch()
        return ""
