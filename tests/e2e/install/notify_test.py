# SPDX-License-Identifier: Apache-2.0
"""ballastd under a service manager, which the test plays. tests/e2e/platforms/systemd has the real one."""

import contextlib
import os
import queue
import re
import signal
import socket
import subprocess
import threading
import time
import unittest
from pathlib import Path

from cluster_case import TOP
from disk_case import KEY, SECRET, DiskCase, garble, hang
from hosts import enter_namespaces, run
from local_cluster import free_ports
from polling import poll_until
from store_case import BALLASTD, http_status

WAIT_SECONDS = 120
NO_NAMESPACES = enter_namespaces()
needs_fstab = unittest.skipIf(NO_NAMESPACES or not os.path.exists("/etc/fstab"), "needs namespaces and /etc/fstab")


class Service:
    """A ballastd with its own notification socket, and a file for a journal."""

    def __init__(self, case, *arguments, address=None, **variables):
        name = os.urandom(8).hex()
        self.journal = case.scratch / name
        self.messages = queue.Queue()
        address = address or f"@{name}"
        receiver = case.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        receiver.bind(re.sub("^@", "\0", address))
        reader = threading.Thread(target=self.receive, args=[receiver])
        reader.start()
        case.addCleanup(reader.join)
        case.addCleanup(receiver.shutdown, socket.SHUT_RD)
        with open(self.journal, "ab") as journal:
            stream = "{0.st_dev}:{0.st_ino}".format(self.journal.stat())
            self.process = subprocess.Popen(
                [BALLASTD, *arguments], cwd=case.scratch, stdout=journal, stderr=journal,
                env={**case.environment, "NOTIFY_SOCKET": address, "JOURNAL_STREAM": stream, **variables})
        case.addCleanup(self.process.wait)
        case.addCleanup(self.process.kill)

    def receive(self, receiver):
        while message := receiver.recv(4096):
            self.messages.put(message.decode())

    def expect(self, pattern):
        """The next message that matches. No change of state may precede it."""
        deadline = time.monotonic() + WAIT_SECONDS
        while True:
            try:
                message = self.messages.get(timeout=max(0, deadline - time.monotonic()))
            except queue.Empty:
                raise AssertionError(f"no {pattern!r}\n{self.journal.read_text()}") from None
            if found := re.search(pattern, message):
                return found
            assert not re.search("(?m)^(READY|STOPPING)=", message), f"{message!r} precedes {pattern!r}"

    def ready(self):
        return self.expect("READY=1\nSTATUS=Serving S3 at (.*)")[1]

    def await_line(self, pattern):
        poll_until(lambda: re.search(pattern, self.journal.read_text(), re.M), WAIT_SECONDS, pattern)


class NotifyTest(DiskCase):

    def setUp(self):
        super().setUp()
        if not NO_NAMESPACES:
            run("ip", "link", "set", "lo", "up")

    def mount(self, *arguments):
        run("mount", *arguments)
        self.addCleanup(run, "umount", "--lazy", arguments[-1])

    def write_fstab(self, *points):
        (self.scratch / "fstab").write_text("".join(f"LABEL=data {point} ext4 nofail 0 2\n" for point in points))
        self.mount("--bind", self.scratch / "fstab", "/etc/fstab")

    def test_a_ready_service_serves_survives_a_reload_and_asks_for_time_to_stop(self):
        config = self.scratch / "config"
        config.write_text('disks = ["disk"]\nshutdown-timeout = 10m\n')
        service = Service(self, "--config", config, "--verbose", address=str(self.scratch / "socket"))
        url = service.ready()
        self.call(BALLASTD, "--config", config, "--check-config")
        config.write_text("lisen = :1\n")
        self.assertIn("lisen", self.call(BALLASTD, "--config", config, "--check-config", status=2))
        service.process.send_signal(signal.SIGHUP)
        self.assertEqual(http_status(url, "/minio/health/ready"), 200)
        service.await_line(r"^<3>\S+ E ballastd.reload_failed")
        service.await_line(r"^<6>\S+ I ")
        service.process.terminate()
        self.assertGreater(int(service.expect(r"STOPPING=1\n.*\nEXTEND_TIMEOUT_USEC=(\d+)")[1]), 610e6)
        self.assertEqual(service.process.wait(WAIT_SECONDS), 0)

    def test_a_manager_that_reads_nothing_prevents_neither_the_start_nor_a_reload_nor_the_stop(self):
        address = str(self.scratch / "unread")
        self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)).bind(address)
        with contextlib.suppress(BlockingIOError):
            while True:  # a new socket each time, so that the limit is the receiver's
                with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as sender:
                    sender.sendto(b"STATUS=", socket.MSG_DONTWAIT, address)
        config = self.scratch / "config"
        config.write_text('disks = ["disk"]\n')
        service = Service(self, "--config", config, NOTIFY_SOCKET=address)
        service.await_line(r"http://\S+:\d+")
        config.write_text("lisen = :1\n")
        service.process.send_signal(signal.SIGHUP)
        service.await_line("ballastd.reload_failed")
        service.process.terminate()
        self.assertEqual(service.process.wait(WAIT_SECONDS), 0)

    def test_a_broken_configuration_is_never_ready_and_says_why(self):
        for line, status, reason in (("lisen = :1", 2, "lisen"), ("backup-keep = 0", 2, "backup-keep"),
                                     ("replicas = 9", 2, "replicas"),
                                     ("tls-key = missing\ntls-certificate = missing", 1, "missing")):
            with self.subTest(line):
                (self.scratch / "config").write_text(line)
                if status == 2:
                    self.assertIn(reason, self.call(BALLASTD, "--config=config", "--check-config", "disk", status=2))
                service = Service(self, "--config", "config", "disk")
                self.assertEqual(service.process.wait(WAIT_SECONDS), status)
                self.assertRegex(service.journal.read_text(), f"(?m)^<3>ballastd: .*{reason}")
                service.expect(f"STATUS=ballastd: .*{reason}")

    @unittest.skipIf(NO_NAMESPACES, "needs namespaces")
    def test_the_first_process_of_a_container_obeys_a_signal_before_it_has_read_its_settings(self):
        os.mkfifo(self.scratch / "config")
        container = self.enterContext(subprocess.Popen(
            ["unshare", "--pid", "--kill-child", TOP / "docker/entrypoint.sh", "--config", "config", "disk"],
            cwd=self.scratch, env=self.environment, stdout=subprocess.DEVNULL))
        self.addCleanup(container.kill)
        with open(self.scratch / "config", "w"):
            os.kill(int(Path(f"/proc/{container.pid}/task/{container.pid}/children").read_text()), signal.SIGTERM)
            (self.scratch / "config").unlink()
            (self.scratch / "config").touch()
        self.assertEqual(container.wait(WAIT_SECONDS), 0)

    def test_redirected_output_has_no_priorities(self):
        self.assertRegex(self.call(BALLASTD, "--lisen", status=2, JOURNAL_STREAM="8:1"), "^ballastd: ")

    def test_a_conversion_reports_its_progress(self):
        self.call("tar", "--no-same-owner", "-xf", TOP / "tests/e2e/minio_switch/fixtures/disks.tar.xz", "closed")
        service = Service(self, "server", "closed", MINIO_ROOT_USER="storage-admin",
                          MINIO_ROOT_PASSWORD="correct horse battery", MINIO_BROWSER="off")
        service.expect(r"STATUS=Converting the data of MinIO: \d+ of \d+ versions")
        service.ready()
        service.await_line(r"^<6>\S+ I ballastd.converting")

    def test_the_timeout_is_extended_in_a_silent_step_and_in_a_wait_after_a_re_execution(self):
        first, second = self.paths(2)
        self.run_on(first)
        token = re.search(r"ballast1-\S+", self.call("ballast", "machine", "add", "--address", "127.0.0.1"))[0]
        flags = [second, "--cluster-address", f"127.0.0.1:{free_ports(4)[0]}", "--join", token]
        service = Service(self, *flags)
        service.ready()
        service.process.terminate()
        service.process.wait(WAIT_SECONDS)
        self.stop()

        for segment in second.glob("master/log/wal/*"):
            garble(segment, 20)
        release = hang(second, "chunkserver/lock")
        service = Service(self, *flags)
        service.expect(r"^EXTEND_TIMEOUT_USEC=\d+")
        release()
        service.await_line("^<3>.*ballastd.metadata_damaged")
        service.expect("STATUS=Waiting: .*\nEXTEND_TIMEOUT_USEC=")
        self.run_on(first)
        service.ready()
        service.await_line("^<4>.*ballastd.metadata_reset")

    @unittest.skipIf(NO_NAMESPACES, "needs a network namespace")
    def test_a_privileged_port_names_the_capability(self):
        if Path("/proc/sys/net/ipv4/ip_unprivileged_port_start").read_text() != "1024\n":
            self.skipTest("needs privileged ports")
        self.assertIn("CAP_NET_BIND_SERVICE", self.call(
            "setpriv", "--inh-caps=-all", "--bounding-set=-net_bind_service", BALLASTD, "disk",
            "--listen=127.0.0.1:443", status=1))

    @needs_fstab
    def test_a_late_mount_is_awaited_although_the_machine_remembers_the_store_below_it(self):
        point, device, new = self.paths(3)
        self.run_on(point)
        self.stop()
        self.call("cp", "-a", point, device)
        self.write_fstab(point, new)
        (self.scratch / "link").symlink_to(point)
        (self.scratch / "config").write_text('disks = ["link"]')
        service = Service(self, "--config", "config")
        service.expect(f"STATUS=Waiting: nothing is mounted on {point},.*\nEXTEND_TIMEOUT_USEC=")
        self.call("diff", "-r", point, device)
        self.mount("--bind", device, point)
        service.ready()

        (self.scratch / "config").write_text(f'disks = ["link", "{new}"]')
        service.process.send_signal(signal.SIGHUP)
        service.await_line(f"disk_not_added.*nothing is mounted on {new}")
        self.assertIn("nothing is mounted", self.call("ballast", "disk", "add", new, status=1))
        self.assertFalse(new.exists())

    @needs_fstab
    def test_a_dead_disk_with_another_store_below_it_does_not_block_the_start(self):
        dead, working, device = self.paths(3)
        self.run_on(dead)  # as the package does, before the operator mounts a disk there
        self.stop()
        for path in (device, working):
            path.mkdir()
            self.mount("-t", "tmpfs", "none", path)
        run("mount", "--bind", device, dead)
        self.create([dead, working])
        self.kill()
        run("umount", dead)
        self.call("cp", "-a", dead, "before")
        self.write_fstab(dead, working)

        service = Service(self, dead, working)
        self.url, self.process = service.ready(), service.process
        self.assertIn(f"waits for a file system to be mounted on {dead}", self.ask("status", "-v"))
        self.assert_files(self.s3(KEY, SECRET))
        self.call("diff", "-r", dead, "before")
        self.mount("--bind", device, dead)
        self.await_healthy()


if __name__ == "__main__":
    unittest.main(verbosity=2)
