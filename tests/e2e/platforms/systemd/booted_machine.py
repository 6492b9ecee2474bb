# SPDX-License-Identifier: Apache-2.0
"""A minimal Debian that boots systemd with systemd-nspawn, in an enclosure of its own."""

import shutil
import subprocess

from cluster_case import TOP
from enclosure import Enclosure
from polling import poll_until

ROOT = TOP / "build/deps/systemd_root"  # of scripts/systemd.sh
WAIT_SECONDS = 150
REBOOT_STATUS = 133


class BootedMachine(Enclosure):
    """Has an empty file system on /devices/NAME for each of `disks`, which its fstab can bind anywhere."""

    def __init__(self, directory, disks=()):
        directory.mkdir()
        super().__init__(directory)
        self.root, self._disks = directory / "root", disks
        shutil.copytree(ROOT, self.root, symlinks=True, ignore=shutil.ignore_patterns("doc", "locale", "man"))
        for name in ("passwd", "group"):  # no maintainer script has run
            shutil.copy(self.root / f"usr/share/base-passwd/{name}.master", self.root / "etc" / name)
        self.write("/etc/machine-id", "")  # without it, the first boot enables all units and asks questions
        for disk in disks:
            self.mount_disk(directory / disk, 2 << 30)

    def write(self, path, text):
        file = self.root / path.lstrip("/")
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)

    def boot(self):
        """Returns when multi-user.target is reached."""
        libraries = next(ROOT.glob("usr/lib/*/systemd/libsystemd-shared-*")).parent
        self._nspawn = self.start(
            "console", ROOT / "usr/bin/systemd-nspawn", "--boot", f"--directory={self.root}", "--register=no",
            f"--machine={self.directory.name}", "--keep-unit", "--link-journal=no", "--resolv-conf=off",
            "--console=read-only", *(f"--bind={self.directory / disk}:/devices/{disk}" for disk in self._disks),
            "--system-call-filter=adjtimex clock_adjtime",  # without CAP_SYS_TIME, these only read the clock's state
            "--", "systemd.mask=console-getty.service", env={"LD_LIBRARY_PATH": libraries})

        def booted():
            assert self._nspawn.poll() is None, (self.directory / "console.log").read_text()
            self._init = self.shell("pgrep --oldest --exact systemd || true").strip()
            return self._init and self.sh("systemctl is-active multi-user.target || true") == "active"
        poll_until(booted, WAIT_SECONDS, "the boot")

    def reboot(self):
        self.shell(f"kill -s RTMIN+5 {self._init}")  # starts reboot.target
        assert self._nspawn.wait(WAIT_SECONDS) == REBOOT_STATUS, (self.directory / "console.log").read_text()
        self.boot()

    def sh(self, script):
        """Runs it as the machine's root."""
        return self.run("nsenter", f"--target={self._init}", "--all", "--root", "--wd", "bash", "-euc", script,
                        timeout=WAIT_SECONDS).strip()

    def install(self, package):
        shutil.copy(package, self.root / "var/tmp/ballast.deb")
        return self.sh("dpkg --force-unsafe-io --force-confold --install /var/tmp/ballast.deb 2>&1")

    def show(self, name):
        """A property of the service."""
        return self.sh(f"systemctl show ballast --value --property={name}")

    def await_property(self, name, beginning):
        poll_until(lambda: self.show(name).startswith(beginning), WAIT_SECONDS, f"{name}={beginning}")

    def journal(self, priority="debug"):
        return self.sh(f"journalctl --sync; journalctl --quiet --unit=ballast --output=cat --priority={priority}")

    def connect(self, address, other, other_address):
        with self.network():
            subprocess.run(f"ip link add eth0 type veth peer name eth0 netns {other.pid}".split(), check=True)
        for machine, own in ((self, address), (other, other_address)):
            machine.shell(f"ip address add {own}/24 dev eth0; ip link set eth0 up")
