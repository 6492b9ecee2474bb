# SPDX-License-Identifier: Apache-2.0
"""`ballast` with an endpoint and a key instead of the cluster's ports."""

import http.server
import json
import re
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

from admin_case import AdminCase, admin_methods

READS = (
    "settings",
    "protection",
    "group list",
    "shards 0 3",
    "migrations",
    "copies",
    "key list",
    "user list",
    "bucket list",
    "bucket usage files",
    "bucket quota files",
    "bucket limit files",
    "bucket compression files",
    "policy get --user alice",
    "pool list",
    "pool show caches",
    "pool route caches a b",
    "webhook list",
    "encryption status",
    "credentials list",
    "machine list",
    "member list --group 1",
    "fsck --deep",
    "explain --shard 1",
    "explain access GetObject files/small --user alice",
)


class RemoteCliTest(AdminCase):
    def setUp(self):
        super().setUp()
        self.start_store(disks=2)
        self.key = {
            "AWS_ACCESS_KEY_ID": self.exported["ACCESS_KEY_ID"],
            "AWS_SECRET_ACCESS_KEY": self.exported["SECRET_ACCESS_KEY"],
        }

    def remote(self, words, status=0, **environment):
        return self.call(
            "ballast", "--endpoint", self.url, *words.split(), status=status, **{**self.key, **environment}
        )

    def test_it_prints_what_it_prints_on_the_machine(self):
        self.store_files(self.s3())
        (self.scratch / "policy").write_text('{"Statement": [{"Effect": "Allow", "Action": "s3:*", "Resource": "*"}]}')
        changes = (
            "user create alice",
            "policy set --user alice policy",
            "key create --user alice",
            "bucket quota files 1GiB",
            "bucket limit files --requests 1000 --bandwidth 1GiB",
            "bucket compression files on",
            "pool create caches",
            "pool add caches a b",
            "webhook add hook http://127.0.0.1:1",
            "encryption rotate",
            "settings --scrub-days 3",
            "protection --survive 1 --wait",
            "replicas files/large 2",
            "rebalance run",
            "free",
            "secure --out admin",
            "credentials --out app",
            "backup backup",
        )
        for words in changes:
            self.remote(words)
        for words in READS:
            for form in ("", " --json"):
                local = self.call("ballast", *(words + form).split())
                self.assertEqual(
                    *(re.sub(r'_index":\d+', "", text) for text in (self.remote(words + form), local)), words
                )
        self.assertIn("any 1 directory may fail", self.remote("status"))
        self.assertEqual(
            *(
                json.loads(text).keys()
                for text in (self.remote("status --json"), self.call("ballast", "status", "--json"))
            )
        )
        self.call("ballast", "--credentials", "app", "stat", "files/large")
        self.assertIn("3 objects", self.call("ballast", "restore", "backup", "--dry-run"))
        self.assertEqual({line["origin"] for line in self.audited("marker")}, {"s3", "api"})

    def test_a_change_on_the_machine_is_audited_too(self):
        self.call("ballast", "user", "create", "alice")
        self.call("ballast", "disk", "add", "disk3")
        self.call("ballast", "status")
        self.assertEqual(
            [(line["origin"], line["operation"]) for line in self.audited("marker")],
            [("grpc", "ballast user create"), ("grpc", "ballast disk add")],
        )

    def test_readers_cannot_keep_a_change_out_of_the_audit_log(self):
        self.store_files(self.s3())
        self.call("ballast", "disk", "drain", "disk2")  # cannot end, because its copies have nowhere to go
        caller = self.grpc()
        request = b"\x08\x02"  # TASK_DRAIN
        for stream in [caller.open(admin_methods()["WatchMaintenance"], [request]) for _ in range(64)]:
            next(stream)
            self.addCleanup(stream.cancel)
        self.assertEqual(self.root.admin("GetSettings").code, "RESOURCE_EXHAUSTED")
        self.assertEqual(self.call("ballast", "user", "create", "alice"), "created user alice\n")
        self.assertEqual(self.audited("marker")[-1]["operation"], "ballast user create")

    def test_a_disk_is_drained_and_removed_through_the_endpoint(self):
        self.call("ballast", "disk", "add", "disk3")
        self.store_files(self.s3())
        self.assertIn("run this on the machine", self.remote("disk add disk4", status=1))
        self.assertIn("done, it can be taken away", self.remote("disk drain disk3 --wait"))
        self.assertRegex(self.remote("disk remove disk3"), r"disk3: removed.*\nerase it .* 'ballast secure --rotate'")
        self.assertEqual(
            [server["state"] for server in json.loads(self.remote("disk list --removed --json"))],
            ["active", "active", "removed"],
        )
        self.assertRegex(
            self.call("ballast", "--help"),
            r"Subcommands for everyday use:\n  status .*\n  space .*\n  disk .*\n  machine "
        )
        self.assertNotIn("Subcommands:", self.call("ballast", "--help"))

    def test_profiles_are_those_of_the_aws_tools(self):
        viewer = self.new_key("--read-only")
        aws = self.scratch / ".aws"
        aws.mkdir()
        (aws / "config").write_bytes(
            f"\ufeff; stores\r\n[profile office]\r\nendpoint_url = {self.url}/\r\n"
            "[profile bare]\r\nregion=x\r\n".encode()
        )
        (aws / "credentials").write_text(
            f"[office]\nAWS_ACCESS_KEY_ID={viewer[0]}\naws_secret_access_key = {viewer[1]}\n"
        )
        # The profile's key counts, not the unrestricted one of the variables.
        self.assertIn(
            "unrestricted key", self.call("ballast", "--profile", "office", "user", "create", "a", status=1, **self.key)
        )
        self.assertIn("survive the loss", self.call("ballast", "--profile", "office", "status"))
        self.call("ballast", "--profile", "office", "status", BALLAST_ENDPOINT="http://127.0.0.1:1")
        self.assertIn("there is no profile 'home'", self.call("ballast", "--profile", "home", "status", status=1))
        self.assertIn("has no endpoint_url", self.call("ballast", "--profile", "bare", "status", status=1))

    def test_a_named_cluster_outranks_variables(self):
        self.call("ballast", "user", "create", "a", AWS_ENDPOINT_URL=self.url, **self.key)
        cluster = self.addresses["BALLAST_CLUSTER"]
        self.call(
            "ballast",
            "--cluster",
            cluster,
            "user",
            "create",
            "b",
            BALLAST_CLUSTER="",
            BALLAST_ENDPOINT=self.url,
            **self.key,
        )
        self.assertEqual([line["origin"] for line in self.audited("marker")], ["grpc", "grpc"])
        self.assertIn(
            "either --cluster", self.call("ballast", "status", status=2, BALLAST_ENDPOINT=self.url, **self.key)
        )

    def test_errors_say_what_is_wrong(self):
        self.assertIn("signature", self.remote("status", status=1, AWS_SECRET_ACCESS_KEY="not the secret"))
        self.assertIn("needs an access key", self.remote("status", status=1, AWS_ACCESS_KEY_ID=""))
        self.assertEqual(
            json.loads(self.remote("pool show none --json", status=1))["error"]["reason"], "POOL_NOT_FOUND"
        )
        self.stop()
        self.assertIn("connect", self.remote("status --timeout 100ms", status=1))

    def test_a_silent_server_is_left_and_a_busy_one_is_not(self):
        ended, probes = threading.Event(), threading.Semaphore(0)

        class Silent(http.server.BaseHTTPRequestHandler):
            def handle(self):
                ended.wait()

        class Busy(http.server.BaseHTTPRequestHandler):
            def do_HEAD(self):
                self.wfile.write(b"HTTP/1.0 200 OK\r\n\r\n")
                probes.release()

            def do_POST(self):
                self.rfile.read(int(self.headers["content-length"]))
                # The third probe comes later than a silent server is left.
                if not self.path.endswith("/CreateUser") or all(probes.acquire(timeout=60) for _ in range(3)):
                    self.wfile.write(b"HTTP/1.0 200 OK\r\nContent-Type: application/json\r\n\r\n{}\n")

        def create_user(handler, status):
            with http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
                threading.Thread(target=server.serve_forever, args=(0.01,)).start()
                try:
                    url = f"http://127.0.0.1:{server.server_port}"
                    words = ("--endpoint", url, "--timeout", "1s", "user", "create", "alice")
                    return self.call("ballast", *words, status=status, **self.key)
                finally:
                    server.shutdown()

        self.addCleanup(ended.set)
        with ThreadPoolExecutor() as pool:
            silent, busy = pool.map(create_user, (Silent, Busy), (1, 0))
        self.assertIn("does not respond", silent)
        self.assertIn("created user", busy)


if __name__ == "__main__":
    unittest.main()
