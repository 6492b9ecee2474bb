# SPDX-License-Identifier: Apache-2.0
"""What ballastd and ballast inherit from their parent, and the conventions of daemons."""

import os
import shutil
import socket
import subprocess
import unittest

from botocore.exceptions import ClientError

from disk_case import KEY, SECRET, DiskCase
from local_cluster import free_ports
from store_case import BALLASTD, http_status

ACCESS = ("--access-key", KEY, "--secret-key", SECRET)


class ProcessTest(DiskCase):

    def test_settings_for_other_programs_change_nothing(self):
        proxy = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        proxy.setblocking(False)
        url = f"http://127.0.0.1:{proxy.getsockname()[1]}"
        (self.scratch / "openssl.cnf").write_text(
            "openssl_conf = init\n[init]\nalg_section = algorithms\n[algorithms]\ndefault_properties = fips=yes\n")
        self.environment.update(
            http_proxy=url, https_proxy=url, grpc_proxy=url, GRPC_POLL_STRATEGY="unknown", GRPC_DNS_RESOLVER="unknown",
            OPENSSL_CONF=str(self.scratch / "openssl.cnf"), LC_ALL="xx_XX.unknown", TZ="LINT-14")
        self.start("sh", "-c", 'umask 777; trap "" TERM CHLD; ulimit -S -f 100; exec "$@" <&-', "-",
                   BALLASTD, "disk", *ACCESS, BALLAST_CREDENTIALS="/missing", BALLAST_CLUSTER="unusable")
        self.store_files(self.s3(KEY, SECRET))
        self.assertIn("files/large", self.call("ballast", "ls", "files/"))
        self.assertEqual((self.scratch / "disk/mirror").stat().st_mode & 0o777, 0o600)
        self.assertRaises(BlockingIOError, proxy.accept)
        self.stop()

    def test_no_library_takes_the_number_of_a_closed_standard_descriptor(self):
        config = self.scratch / "config.fifo"
        os.mkfifo(config)
        for program in ("ballast", "ballastd", "chunkserver", "gateway", "master", "s3gateway", "shardctl"):
            command = ["sh", "-c", 'exec "$@" <&- >&- 2>&-', "-", BALLASTD.parent / program, "--config", config]
            with self.subTest(program), subprocess.Popen(command) as process:
                with config.open("w") as writer:  # the program is in main, and waits for the file's end
                    writer.write("[invalid")
                    held = [os.readlink(f"/proc/{process.pid}/fd/{fd}") for fd in range(3)]
                self.assertEqual((held, process.wait()), (["/dev/null"] * 3, 2))

    def test_a_hard_limit_on_file_sizes_fails_only_larger_writes(self):
        self.create(["disk"])
        self.stop()
        self.start("prlimit", f"--fsize={4 << 20}", BALLASTD, "disk")
        self.client = self.s3(KEY, SECRET)
        with self.assertRaises(ClientError) as refused:
            self.put("late", os.urandom(6_000_000))
        self.assertEqual(refused.exception.response["ResponseMetadata"]["HTTPStatusCode"], 507)
        self.assert_files(self.client)
        self.client.delete_object(Bucket="files", Key="large")

    def test_a_port_without_a_host_accepts_both_families(self):
        try:
            socket.create_server(("::1", 0), family=socket.AF_INET6).close()
        except OSError:
            self.skipTest("no IPv6")
        port = free_ports(1)[0]
        self.run_on("disk", "--listen", f":{port}", "--access-log", "access", *ACCESS)
        for host in ("127.0.0.1", "[::1]"):
            self.assertEqual(http_status(f"http://{host}:{port}", "/bucket"), 404)
        self.stop()
        log = (self.scratch / "access").read_text()
        self.assertIn("127.0.0.1", log)
        self.assertNotIn("::ffff:", log)

    def test_a_directory_is_refused_in_place_of_a_file(self):
        self.assertRegex(self.refusal("disk", "--tls-certificate", ".", "--tls-key", "."),
                         "--tls-certificate: .*Is a directory")
        self.assertIn("Is a directory", self.call(BALLASTD, "disk", "--access-log", ".", status=2))
        self.assertIn("directory", self.call(BALLASTD, "disk", "--config", ".", status=2))

    @unittest.skipUnless(shutil.which("openssl"), "needs openssl")
    def test_a_key_with_a_passphrase_is_named(self):
        self.call("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-subj", "/CN=a",
                  "-passout", "pass:secret", "-keyout", "key", "-out", "certificate")
        output = self.call(BALLASTD, "disk", "--tls-certificate", "certificate", "--tls-key", "key", status=2)
        self.assertIn("protected by a passphrase", output)
        self.assertNotIn("Enter PEM", output)

    def test_the_command_gives_up_on_a_stopped_store_that_it_remembers(self):
        self.run_on("disk", *ACCESS)
        self.call("ballast", "ls")
        self.stop()
        self.assertIn("is the store running?", self.call("ballast", "ls", status=1))


if __name__ == "__main__":
    unittest.main(verbosity=2)
