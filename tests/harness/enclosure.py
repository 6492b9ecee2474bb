# SPDX-License-Identifier: Apache-2.0
"""Namespaces and control groups in which Kubernetes or systemd can run as root without changing the machine."""

import contextlib
import ctypes
import os
import subprocess
from pathlib import Path

from control_group import own_group

PATH = "/usr/sbin:/usr/bin:/sbin:/bin"
NAMESPACES = ("--net", "--mount", "--pid", "--uts", "--ipc", "--cgroup")
CONTROLLERS = ("cpu", "cpuset", "memory", "pids")

# Both take the control groups in $0, one on each line, and a command.
ENTER_GROUPS = 'IFS="\n"; for group in $0; do echo $$ >"$group/cgroup.procs" || exit; done; exec "$@"'
REMOVE_GROUPS_AFTER = """IFS="\n"; "$@"
for group in $0; do
  while grep -rqs --include=cgroup.procs . "$group"; do sleep 0.1; done  # nsenter ends a moment after its program
  find "$group" -type d -delete
done"""

# Takes the hierarchies of version 1, if any.
# The shell reaps orphans until its input is closed, and its exit ends all other processes.
FIRST_PROCESS = """
mount -t sysfs -o ro sysfs /sys
if [ $# = 0 ]; then mount -t cgroup2 cgroup2 /sys/fs/cgroup; else mount -t tmpfs -o mode=755 tmpfs /sys/fs/cgroup; fi
for hierarchy; do
  directory=/sys/fs/cgroup/${hierarchy#name=}
  mkdir "$directory"
  mount -t cgroup -o "${hierarchy/#name=/none,name=}" cgroup "$directory"
done
mount -t tmpfs -o mode=755 tmpfs /run
mount --bind /proc/sys /proc/sys
mount --bind /proc/sys/net /proc/sys/net
mount -o remount,bind,ro /proc/sys
# Some of these apply to the whole machine.
[ ! -d /proc/sys/net/netfilter ] || mount --bind -o ro /proc/sys/net/netfilter /proc/sys/net/netfilter
ip link set lo up
{ echo ready; exec cat >/dev/null; } <&0 &  # no process starts after that word
wait $!
exit
"""


def _delegated_group():
    """The group of version 2 that gives the controllers to its children, or None. Except for the machine's root, a
    group with processes cannot do that, so BALLAST_CGROUP may name another than the test's own."""
    if not (own := own_group("")):
        return None
    group = Path(os.environ.get("BALLAST_CGROUP") or own[1])
    enabled = group / "cgroup.subtree_control"
    return group if enabled.exists() and set(CONTROLLERS) <= set(enabled.read_text().split()) else None


def unavailable():
    """Why this machine cannot have an enclosure, or None."""
    if os.geteuid() != 0:
        return "needs root"
    if not (parent := memory[1] if (memory := own_group("memory")) else _delegated_group()):
        return f"needs a control group in BALLAST_CGROUP that delegates {', '.join(CONTROLLERS)}"
    if not os.access(parent, os.W_OK):
        return "needs writable control groups"
    if subprocess.run(["unshare", *NAMESPACES, "--fork", "true"], capture_output=True).returncode != 0:
        return "needs permission to create namespaces"
    return None if os.path.exists("/dev/loop-control") else "needs loop devices"


def _make_groups():
    """Returns {hierarchy: a new group}. Each is a child of the test's or the delegated group, whose limits apply."""
    name, groups = f"ballast-test-{os.urandom(4).hex()}", {}
    if not own_group("memory"):
        group = _delegated_group() / name
        group.mkdir()
        return {"": group}
    for line in Path("/proc/self/cgroup").read_text().splitlines():
        hierarchy = line.split(":")[1]
        if found := own_group(hierarchy.split(",")[0]):
            group = groups[hierarchy] = found[1] / name
            group.mkdir()
            if "cpuset" in hierarchy.split(","):
                for setting in ("cpuset.cpus", "cpuset.mems"):
                    (group / setting).write_text((group.parent / setting).read_text())
    return groups


def _move_to_leaf(group, pids):
    """Empties a group of version 2, so that its children can have controllers. Returns the processes' new group."""
    leaf = group / "programs"
    leaf.mkdir()
    for pid in pids:
        (leaf / "cgroup.procs").write_text(pid)
    for controller in (group / "cgroup.controllers").read_text().split():
        (group / "cgroup.subtree_control").write_text(f"+{controller}")
    return leaf


def _set_namespace(file):
    if ctypes.CDLL(None, use_errno=True).setns(file.fileno(), 0) != 0:
        raise OSError(ctypes.get_errno(), f"cannot enter {file.name}")


class RunningEnclosure:
    """Runs programs in the enclosure that this or another process has started in `directory`."""

    def __init__(self, directory):
        self.directory = Path(directory)
        pid, self._groups = (self.directory / "enclosure").read_text().split("\n", 1)
        self.pid = int(pid)

    def command(self, *arguments, env=None):
        variables = (f"{name}={value}" for name, value in {"PATH": PATH, **(env or {})}.items())
        return ["sh", "-c", ENTER_GROUPS, self._groups, "nsenter", f"--target={self.pid}", *NAMESPACES,
                "env", "-i", *variables, *map(str, arguments)]

    def run(self, *arguments, input=None, env=None, timeout=120):
        """Returns the standard output. Fails the test if the program fails."""
        result = subprocess.run(self.command(*arguments, env=env), input=input or "", capture_output=True, text=True,
                                errors="replace", timeout=timeout)
        if result.returncode != 0:
            raise AssertionError(f"{' '.join(map(str, arguments))}: exit status {result.returncode}\n"
                                 f"{result.stdout}{result.stderr}")
        return result.stdout

    def shell(self, script, *arguments):
        return self.run("bash", "-euc", script, "bash", *arguments)

    def mount_disk(self, path, size_bytes):
        """A new ext4 file system in the sparse file PATH.img."""
        self.shell('mkdir -p "$1"; truncate -s "$2" "$1.img"; mkfs.ext4 -q -m 0 -E lazy_journal_init "$1.img"; '
                   'mount -o loop,noinit_itable "$1.img" "$1"', path, size_bytes)

    def path(self, inside):
        """The name of an enclosed file for processes outside."""
        return Path(f"/proc/{self.pid}/root{inside}")

    @contextlib.contextmanager
    def network(self):
        """Moves this thread into the enclosure's network. Threads and processes that it starts there stay there."""
        with open("/proc/thread-self/ns/net") as outer, open(f"/proc/{self.pid}/ns/net") as inner:
            _set_namespace(inner)
            try:
                yield
            finally:
                _set_namespace(outer)


class Enclosure(RunningEnclosure):
    """Shares the machine's files, except /run. It has no route to the machine's network, and can write only the kernel
    settings of its own. Its processes, mounts, loop devices and groups end with `close` or with this process."""

    def __init__(self, directory):
        groups = _make_groups()
        listed = "\n".join(map(str, groups.values()))
        self._started = []
        self._keeper = subprocess.Popen(
            ["sh", "-c", REMOVE_GROUPS_AFTER, listed, "sh", "-c", ENTER_GROUPS, listed,
             "unshare", *NAMESPACES, "--kill-child", "--mount-proc", "--propagation=private",
             "bash", "-euc", FIRST_PROCESS, "enclosure", *filter(None, groups)],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, env={"PATH": PATH}, start_new_session=True)
        if self._keeper.stdout.readline() != b"ready\n":
            self._keeper.communicate()
            raise AssertionError("the enclosure did not start")
        members = ((groups.get("memory") or groups[""]) / "cgroup.procs").read_text().split()
        first = next(pid for pid in members if f"\t{pid}\t1\n" in Path(f"/proc/{pid}/status").read_text())
        if "memory" not in groups:
            listed = _move_to_leaf(groups[""], members)
        Path(directory, "enclosure").write_text(f"{first}\n{listed}")
        super().__init__(directory)

    def start(self, name, *arguments, env=None):
        """Appends the program's output to NAME.log in the enclosure's directory."""
        with open(self.directory / f"{name}.log", "ab") as log:
            process = subprocess.Popen(self.command(*arguments, env=env), stdin=subprocess.DEVNULL, stdout=log,
                                       stderr=log, start_new_session=True)
        self._started.append(process)
        return process

    def close(self):
        if self._keeper.returncode is None:
            (self.directory / "enclosure").unlink(missing_ok=True)
            self._keeper.communicate()
        for process in self._started:
            process.wait()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()
