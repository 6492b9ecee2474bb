# SPDX-License-Identifier: Apache-2.0
"""Runs clang-tidy with the flags and precompiled headers of the release build, and caches clean results."""

import hashlib
import json
import os
import re
import shlex
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

PLUGIN = "tests/lint/libskip_system_headers.so"
# Paths that the static analyzer explores in one function. With the default of 225,000, which
# ./dev lint --all uses, every GoogleTest case takes seconds.
ANALYZER_BUDGET = ["-Xclang", "-analyzer-config", "-Xclang", "max-nodes=10000"]


def compile_flags(top: Path, build: Path) -> dict[Path, list[str]]:
    """The flags of each source; for one that is part of a unity file, those of that file."""
    flags = {}
    for entry in json.loads((build / "compile_commands.json").read_text()):
        words = shlex.split(entry["command"])
        sources = [Path(entry["file"])]
        if re.search(r"_unit_\d+\.cc$", entry["file"]):
            sources = [top / name for name in re.findall(r'#include "(.*)"', sources[0].read_text())]
        for source in sources:
            flags[source] = words[1:words.index("-o")]
    return flags


class ClangTidy:
    """Checks `files` (absolute paths). Findings in any other header are not reported."""

    def __init__(self, top: Path, build: Path, files: list[Path]) -> None:
        self.top = top
        self.build = build
        self.files = files
        self.cache = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "ballast-clang-tidy"
        self.cache.mkdir(parents=True, exist_ok=True)
        self._make([PLUGIN, "ballast_protos_generated", "gen/bench/metadata/etcd.pb.h"])  # also refreshes the flags
        known = compile_flags(top, build)
        default = [f"-I{top}", "-isystem", "gen", *(f"-isystem{path}" for path in build.glob("raft/*/include"))]
        self.flags = {file: known.get(file, default + ([] if file.suffix == ".c" else ["-std=c++20", "-xc++"]))
                      for file in files}
        self._make(sorted({Path(flag).stem for flags in self.flags.values()
                           for flag in flags if flag.endswith(".pch")}))
        self.version = subprocess.check_output(["clang", "--version"])

    def findings(self) -> str:
        """Empty if all files are clean. A header is checked alone only if no source here includes it."""
        sources = [file for file in self.files if file.suffix != ".h"]
        jobs = int(os.environ.get("CMAKE_BUILD_PARALLEL_LEVEL") or len(os.sched_getaffinity(0)))
        with ThreadPoolExecutor(jobs) as pool:
            inputs = dict(zip(sources, pool.map(self._inputs, sources)))
            headers = sorted(set(self.files).difference(sources, *inputs.values()))
            inputs.update(zip(headers, pool.map(self._inputs, headers)))
            return "".join(pool.map(self._check, inputs.keys(), inputs.values()))

    def _make(self, targets: list[str]) -> None:
        if targets:
            subprocess.run([self.top / "dev", "build", self.build.name, *targets], check=True)

    def _inputs(self, file: Path) -> list[Path]:
        """The file and everything that it includes; empty if it cannot be preprocessed."""
        flags = [flag for flag in self.flags[file] if flag != "-include-pch" and not flag.endswith(".pch")]
        done = subprocess.run(["clang", *flags, "-M", file], cwd=self.build, capture_output=True, text=True)
        names = re.findall(r"(?:\\ |[^\s\\])+", done.stdout)[1:] if done.returncode == 0 else []
        return [self.build / name.replace("\\ ", " ") for name in names]

    def _check(self, file: Path, inputs: list[Path]) -> str:
        reported = "|".join(re.escape(str(path)) for path in self.files if path == file or path in inputs)
        command = ["clang-tidy", f"--load={self.build / PLUGIN}", f"--config-file={self.top / '.clang-tidy'}",
                   "--quiet", "--warnings-as-errors=*", f"--header-filter=^({reported})$", str(file),
                   "--", *self.flags[file], "-w", *ANALYZER_BUDGET]
        # Without the clone's path, so that all clones share results, as they do with ccache.
        portable = "\0".join(command).replace(re.escape(str(self.top)), "").replace(str(self.top), "")
        key = hashlib.sha256(self.version + portable.encode())
        for path in [self.top / ".clang-tidy", self.top / "tests/lint/skip_system_headers.cc", *inputs]:
            key.update(path.read_bytes())
        clean = self.cache / key.hexdigest()
        if clean.exists():
            return ""
        done = subprocess.run(command, cwd=self.build, capture_output=True, text=True, errors="replace")
        if done.returncode != 0:
            return done.stdout or f"{file}: clang-tidy exited with {done.returncode}\n{done.stderr}"
        if inputs:
            clean.touch()
        return ""
