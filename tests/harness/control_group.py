# SPDX-License-Identifier: Apache-2.0
"""Control groups below the test's own, in version 1 or 2."""

import os
import re
import unittest
from pathlib import Path


def own_group(controller: str, process: Path = Path("/proc/self")) -> tuple[Path, Path] | None:
    """The mount point and the process's directory in a controller's version 1 hierarchy, or for "" in version 2."""
    groups = {name: path for line in (process / "cgroup").read_text().splitlines()
              for _, names, path in [line.split(":", 2)] for name in names.split(",")}
    for line in (process / "mountinfo").read_text().splitlines():
        fields, (kind, *_, options) = (part.split() for part in line.split(" - ", 1))
        if (kind == "cgroup" and controller in options.split(",")) or (kind == "cgroup2" and not controller):
            mount, relative = Path(fields[4]), os.path.relpath(groups.get(controller, "/"), fields[3])
            return mount, mount if relative.startswith("..") else mount / relative
    return None


class ControlGroup:
    """Skips the test if it cannot be made. `prefix` runs a command in it; end that before `remove`."""

    def __init__(self, controller: str) -> None:
        separate = own_group(controller)
        self.unified = separate is None
        if not (found := separate or own_group("")):
            raise unittest.SkipTest(f"the {controller} controller is not mounted")
        self.path = found[1] / f"ballast-test-{os.urandom(4).hex()}"
        try:
            self.path.mkdir()
        except OSError as error:
            raise unittest.SkipTest(f"needs a control group of its own: {error}") from None
        if self.unified and not (self.path / f"{controller}.max").exists():
            self.remove()
            raise unittest.SkipTest(f"the {controller} controller is not delegated")
        self.prefix: list[str | Path] = ["sh", "-c", 'echo $$ > "$0" && exec "$@"', self.path / "cgroup.procs"]

    def limit_memory(self, limit_bytes: int) -> None:
        (self.path / ("memory.max" if self.unified else "memory.limit_in_bytes")).write_text(str(limit_bytes))
        if (swap := self.path / ("memory.swap.max" if self.unified else "memory.swappiness")).exists():
            swap.write_text("0")

    def limit_cpu(self, cores: float) -> None:
        (self.path / ("cpu.max" if self.unified else "cpu.cfs_quota_us")).write_text(str(int(cores * 100_000)))

    def anonymous_bytes(self) -> int:
        return int(re.findall(r"^(?:anon|rss) (\d+)", (self.path / "memory.stat").read_text(), re.M)[0])

    def remove(self) -> None:
        self.path.rmdir()
