# SPDX-License-Identifier: Apache-2.0
"""What building costs: ./dev bench build [COMMIT] [--only demo|test|loop] [--jobs N] [--again] [--json]

Builds COMMIT, if given, and this tree, with what is changed in it and known to git, one after the other,
each in a scratch worktree with an empty compiler cache of its own:
  demo   what ./dev demo builds, from nothing
  test   what ./dev test builds, from nothing (after `demo` only the rest, and the sum is shown), and as
         `whole` all of ./dev test: that, and running the tests
  loop   the daily loop in the preset dev: one source of the master changed, its unit test built and run;
         the median of three, after a build that is not counted

Processor time (user + system, of all processes) is what to compare: a busy machine changes it little and wall
time much. Memory is the largest sum of what all processes of a build held at one moment, looked at five times a
second; shared pages count once for each. A tree takes from 20 minutes to an hour, so what COMMIT cost is
remembered until the machine starts again."""

import argparse
import json
import os
import re
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

from paths import TOP

PARTS = ("demo", "test", "loop")
DEMO = ["release shardctl master chunkserver ballast"]
TEST = ["release"]
TEST_UP_TO_0_3 = [*TEST, "asan-ubsan", "fuzz $(basename -s .cc tests/fuzz/*_fuzz.cc)"]
EDITED = "placement.cc"  # of the master, in whichever folder a commit has it
ROUNDS = 3


def git(*arguments):
    return subprocess.run(["git", "-C", TOP, *arguments], check=True, text=True,
                          capture_output=True).stdout.strip()


def resident_mib(session):
    """What the processes of a session hold, in MiB."""
    pages = 0
    for entry in Path("/proc").iterdir():
        if not entry.name.isdigit():
            continue
        try:
            if os.getsid(int(entry.name)) == session:
                pages += int((entry / "statm").read_text().split()[1])
        except (OSError, IndexError):
            pass  # it has ended
    return pages * os.sysconf("SC_PAGE_SIZE") / 2**20


class Failed(Exception):
    pass


def measure(command, folder, environment, log):
    """Runs it in a session of its own; its processor and wall seconds and its peak memory."""
    begin = time.monotonic()
    with open(log, "ab") as output:
        child = subprocess.Popen(["bash", "-c", command], cwd=folder, env=environment, stdin=subprocess.DEVNULL,
                                 stdout=output, stderr=output, start_new_session=True)
    ended = threading.Event()
    peak = [0.0]

    def watch():
        while not ended.wait(0.2):
            peak[0] = max(peak[0], resident_mib(child.pid))

    watcher = threading.Thread(target=watch)
    watcher.start()
    try:
        _, status, usage = os.wait4(child.pid, 0)
    except BaseException:
        os.killpg(child.pid, signal.SIGTERM)
        raise
    finally:
        ended.set()
        watcher.join()
    child.returncode = os.waitstatus_to_exitcode(status)
    if child.returncode != 0:
        raise Failed(f"{command}: see {log}")
    return {"cpu_s": usage.ru_utime + usage.ru_stime, "wall_s": time.monotonic() - begin, "peak_mib": peak[0]}


def together(first, second):
    return {"cpu_s": first["cpu_s"] + second["cpu_s"], "wall_s": first["wall_s"] + second["wall_s"],
            "peak_mib": max(first["peak_mib"], second["peak_mib"])}


class Tree:
    """A commit in a scratch worktree, and what building it costs."""

    def __init__(self, commit, scratch, number, jobs):
        self.folder = scratch / f"tree{number}"
        self._log = scratch / f"tree{number}.log"
        self._environment = {**os.environ, "CCACHE_DIR": str(scratch / f"ccache{number}"), "CCACHE_MAXSIZE": "20G"}
        if jobs:
            self._environment["CMAKE_BUILD_PARALLEL_LEVEL"] = str(jobs)
        self._environment.pop("CCACHE_DISABLE", None)
        self._environment.pop("PYTHONPATH", None)  # each tree has its own harness
        git("worktree", "add", "--quiet", "--detach", str(self.folder), commit)
        (self.folder / "build").mkdir()
        (TOP / "build/deps").mkdir(parents=True, exist_ok=True)
        (self.folder / "build/deps").symlink_to((TOP / "build/deps").resolve())
        self._up_to_0_3 = not (self.folder / "scripts/lib.sh").exists()
        self._run("setup")  # what the commit needs, not counted

    def _run(self, command):
        library = "cmake/dev/lib.sh" if self._up_to_0_3 else "scripts/lib.sh"
        return measure(f"set -euo pipefail; . {library}; {command}", self.folder, self._environment, self._log)

    def build(self, builds):
        return self._run("; ".join(f"build {one}" for one in builds))

    def loop(self):
        source = next((self.folder / "services/master").rglob(EDITED))
        wanted = EDITED.replace(".cc", "_test.cc")
        lists = "".join(path.read_text() for path in (self.folder / "tests/unit").rglob("CMakeLists.txt"))
        test = next(match.group(1) for match in re.finditer(r"ballast_test\((\w+)([^)]*)\)", lists)
                    if wanted in match.group(2))
        self.build([f"dev {test}"])
        rounds = []
        for number in range(ROUNDS):
            # Another text for the compiler, so that its cache does not know it.
            with open(source, "a", encoding="utf-8") as output:
                output.write(f"extern int edited_{number};\n")
            rounds.append(self._run(f"build dev {test}; build/dev/tests/{test}"))
        return {name: statistics.median(one[name] for one in rounds) for name in rounds[0]}

    def measure(self, parts):
        found = {}
        if "demo" in parts:
            found["demo"] = self.build(DEMO)
        if "test" in parts:
            found["test"] = self.build(TEST_UP_TO_0_3 if self._up_to_0_3 else TEST)
            if "demo" in found:
                found["test"] = together(found["demo"], found["test"])
            failed = self.folder / "build/failed"
            found["whole"] = together(found["test"], self._run(f"./dev test || touch {failed}"))
            if failed.exists():
                print(f"tests failed in {self.folder}; their time counts as it is", file=sys.stderr)
        if "loop" in parts:
            found["loop"] = self.loop()
        return found


def remembered(commit, parts, jobs):
    """The file for what a commit has cost since this machine started."""
    boot = Path("/proc/sys/kernel/random/boot_id").read_text().strip()
    return TOP / "build" / f"cost-{commit[:12]}-{'-'.join(parts)}-{jobs or 0}-{boot}.json"


def remove(scratch, keep_logs):
    for tree in scratch.glob("tree*/"):
        subprocess.run(["git", "-C", TOP, "worktree", "remove", "--force", tree], check=False)
    for cache in scratch.glob("ccache*"):
        shutil.rmtree(cache, ignore_errors=True)
    if not keep_logs:
        shutil.rmtree(scratch, ignore_errors=True)


def show(results):
    print(f"{'part':6} {'tree':12} {'processor, s':>13} {'wall, s':>9} {'memory, MiB':>12} {'of processor time':>18}")
    for part in results[0]["parts"]:
        first = results[0]["parts"][part]["cpu_s"]
        for result in results:
            one = result["parts"][part]
            share = f"{one['cpu_s'] / first:.2f}" if len(results) > 1 else ""
            print(f"{part:6} {result['tree']:12} {one['cpu_s']:13.1f} {one['wall_s']:9.1f} {one['peak_mib']:12.0f}"
                  f" {share:>18}")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("commit", nargs="?", help="what to compare with")
    parser.add_argument("--only", choices=PARTS, help="one part alone")
    parser.add_argument("--jobs", type=int, help="compilers at a time (default: as ./dev build)")
    parser.add_argument("--again", action="store_true", help="build COMMIT even if its cost is remembered")
    parser.add_argument("--json", action="store_true")
    arguments = parser.parse_args()
    parts = [arguments.only] if arguments.only else list(PARTS)
    # A commit of what is changed and not committed, if anything is; it is on no branch.
    trees = [("this tree", git("stash", "create") or git("rev-parse", "HEAD"), None)]
    if arguments.commit:
        commit = git("rev-parse", "--verify", f"{arguments.commit}^{{commit}}")
        trees.insert(0, (commit[:12], commit, remembered(commit, parts, arguments.jobs)))
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    scratch = Path(tempfile.mkdtemp(prefix="ballast-build-"))
    failed = True
    try:
        results = []
        for number, (name, commit, memory) in enumerate(trees):
            if memory and memory.exists() and not arguments.again:
                print(f"{name}: as measured on {time.ctime(memory.stat().st_mtime)}", file=sys.stderr)
                found = json.loads(memory.read_text())
            else:
                print(f"building {name} in {scratch}", file=sys.stderr)
                found = Tree(commit, scratch, number, arguments.jobs).measure(parts)
                if memory:
                    memory.write_text(json.dumps(found))
            results.append({"tree": name, "commit": commit, "parts": found})
        failed = False
    except Failed as failure:
        sys.exit(f"build: {failure}")
    finally:
        remove(scratch, keep_logs=failed)
    if arguments.json:
        print(json.dumps(results, indent=2))
    else:
        show(results)


if __name__ == "__main__":
    main()
