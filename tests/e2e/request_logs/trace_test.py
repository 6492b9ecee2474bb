# SPDX-License-Identifier: Apache-2.0
"""`ballast trace` and the stream behind it."""

import http.client
import json
import signal
import socket
import subprocess
import unittest
from urllib.parse import urlsplit

from logging_case import LoggingCase, parse_lines

from cluster_case import BINARIES, CALL_SECONDS
from local_cluster import free_ports
from raw_client import RawClient

PATH = "/.ballast/trace"


class TraceTest(LoggingCase):

    def spawn(self, name, *command, **environment):
        """Its output goes to the files NAME and NAME.err."""
        with open(self.scratch / name, "wb") as output, open(self.scratch / f"{name}.err", "wb") as errors:
            process = subprocess.Popen(command, env={**self.environment, **environment}, cwd=self.scratch,
                                       stdout=output, stderr=errors)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def trace(self, name, *arguments, endpoints=1, **environment):
        process = self.spawn(name, "ballast", "trace", *arguments, **environment)
        self.wait_for_text(f"{name}.err", "tracing http", endpoints)
        return process

    def open_stream(self):
        target, headers = self.raw.sign("GET", PATH)
        connection = http.client.HTTPConnection(urlsplit(self.url).netloc, timeout=CALL_SECONDS)
        self.addCleanup(connection.close)
        connection.connect()
        connection.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
        connection.request("GET", target, headers=dict(headers))
        return connection.getresponse()

    def test_it_finds_the_endpoint_filters_stores_no_key_and_ends_with_ctrl_c(self):
        self.serve()
        keys = self.call("ballast", "key", "list")
        everything = self.trace("all", "--s3-port", str(urlsplit(self.url).port))
        self.trace("some", self.url, "--json", "--bucket", "files", "--prefix", "a b/", "--errors")
        self.assertEqual(self.call("ballast", "key", "list"), keys)
        self.raw.send("PUT", "/files/a b/\x1b[2J")
        self.raw.send("GET", "/other/a b/c")
        self.raw.send("GET", "/files/c")
        wanted = self.raw.send("GET", "/files/a b/c").headers["x-amz-request-id"]
        self.wait_for_text("all", "\n", 4)
        self.wait_for_text("some", wanted)
        everything.send_signal(signal.SIGINT)
        self.assertEqual(everything.wait(CALL_SECONDS), 0)
        text = (self.scratch / "all").read_text()
        self.assertEqual(text.count("\n"), 4, text)
        self.assertRegex(text, r" 200 .* PutObject +\$'files/a b/\\x1b\[2J' ")
        self.assertEqual([(line["id"], line["error"], line["endpoint"]) for line in self.lines("some")],
                         [(wanted, "NoSuchKey", self.url)])

    def test_it_follows_several_endpoints_and_reconnects(self):
        self.serve()
        address = f"127.0.0.1:{free_ports(1)[0]}"
        command = (BINARIES / "s3gateway", "--cluster", self.addresses["BALLAST_CLUSTER"], "--listen", address,
                   "--audit-log", "audit")
        self.trace("trace", self.url, f"http://{address}", "--json")
        for run in (1, 2):
            gateway = self.spawn("gateway", *command)
            self.wait_for_text("trace.err", f"tracing http://{address}", run)
            RawClient(f"http://{address}", self.key, self.secret).send("PUT", f"/files/gateway{run}")
            self.wait_for_text("trace", f"gateway{run}")
            gateway.terminate()
            self.assertEqual(gateway.wait(CALL_SECONDS), 0)
        self.raw.send("PUT", "/files/node")
        self.wait_for_text("trace", '"node"')
        self.assertEqual([(line["key"], line["endpoint"]) for line in self.lines("trace")],
                         [("gateway1", f"http://{address}"), ("gateway2", f"http://{address}"), ("node", self.url)])
        self.assertCountEqual([line["operation"] for line in self.lines("audit")], ["Trace", "PutObject"] * 2)
        self.assertIn(address, self.call("ballast", "trace", f"http://{address}", status=1))

    def test_only_an_unrestricted_key_may_trace_and_only_while_it_exists(self):
        self.serve("--audit-log", "audit")
        self.call("ballast", "user", "create", "alice")
        denied = [RawClient(self.url), self.create_key("reader", "--read-only"),
                  self.create_key("limited", "--bucket", "files"), self.create_key("alices", "--user", "alice")]
        self.assertEqual([client.send("GET", PATH).code for client in denied], ["AccessDenied"] * 4)
        self.assertIn("unrestricted key", self.call("ballast", "trace", self.url, "--access-key", "reader", status=1,
                                                    BALLAST_SECRET_KEY="reader-secret"))
        self.assertEqual(self.raw.send("GET", PATH, {"buckets": "files"}).code, "InvalidArgument")
        self.create_key("admin")
        process = self.trace("trace", self.url, BALLAST_ACCESS_KEY="admin", BALLAST_SECRET_KEY="admin-secret")
        self.call("ballast", "key", "remove", "admin")
        self.assertEqual(process.wait(CALL_SECONDS), 1)
        self.wait_for_text("trace.err", "InvalidAccessKeyId")
        self.stop()
        self.assertCountEqual([(line["operation"], line["status"]) for line in self.lines("audit")
                               if line["origin"] == "s3"],
                              [("Trace", status) for status in (403, 403, 403, 403, 403, 400, 200, 403)])

    def test_a_slow_reader_is_told_what_it_missed(self):
        self.serve()
        stream, stalled = self.open_stream(), self.open_stream()
        s3 = self.s3()
        for _ in range(4):
            s3.delete_objects(Bucket="files", Delete={"Objects": [{"Key": f"{i:0700}"} for i in range(1000)]})
        shown = missed = 0
        while shown + missed < 4004:
            line = json.loads(stream.readline())
            shown += line["event"] == "request"
            missed += line.get("count", 0)
        self.assertEqual((shown + missed, missed > 0), (4004, True))
        self.stop()
        self.assertEqual(stalled.status, 200)

    def test_subscribers_are_limited_and_their_streams_end_with_the_server(self):
        self.serve()
        streams = [self.open_stream() for _ in range(17)]
        self.assertEqual([stream.status for stream in streams], [200] * 16 + [503])
        self.stop()
        self.assertEqual({line["event"] for line in parse_lines(streams[0].read1())}, {"keepalive"})


if __name__ == "__main__":
    unittest.main()
