# SPDX-License-Identifier: Apache-2.0
"""What SIGTERM does to the clients of one ballastd."""

import contextlib
import http.client
import json
import os
import signal
import subprocess
import threading
import unittest

import grpc

import paused_writes
from admin_case import GrpcCaller, fill, message_class, pool
from cluster_case import CALL_SECONDS
from local_cluster import free_ports
from polling import poll_until
from store_case import BALLASTD, StoreCase, http_status

HELD_SECONDS = 2.5  # longer than the grace that each port has after the drain
DATA, DATA_CRC32C = b"123456789", 0xE3069283


class StopTest(StoreCase):

    def serve(self, delay="0s", timeout="1h"):
        self.start(BALLASTD, "disk", "--buckets", "files:public", BALLASTD_SHUTDOWN_DELAY=delay,
                   BALLASTD_SHUTDOWN_TIMEOUT=timeout)

    def closing(self, thing):
        return self.enterContext(contextlib.closing(thing))

    def connect(self):
        return self.closing(http.client.HTTPConnection(self.url.removeprefix("http://"), timeout=CALL_SECONDS))

    def health(self, route):
        with contextlib.suppress(ConnectionError):
            return http_status(self.url, f"/minio/health/{route}")

    def terminate_and_hold(self):
        self.process.terminate()
        poll_until(lambda: self.health("live") is None, CALL_SECONDS, "the port is closed")
        self.assertRaises(subprocess.TimeoutExpired, self.process.wait, HELD_SECONDS)

    def caller(self, port_offset=0):
        """A function that starts a call with the given requests, and returns an iterator of the responses."""
        host, port = self.addresses["BALLAST_CLUSTER"].split(":")
        channel = self.closing(GrpcCaller(f"{host}:{int(port) + port_offset}").channel)
        cluster_id = json.loads(self.call("ballast", "--json", "status"))["cluster_id"]

        def call(service, name, requests):
            method = pool().FindServiceByName(f"ballast.v1.{service}").methods_by_name[name]
            start = channel.stream_stream(
                f"/ballast.v1.{service}/{name}", lambda one: fill(message_class(method.input_type)(), one)
                .SerializeToString(), message_class(method.output_type).FromString)
            return start(iter(requests), timeout=CALL_SECONDS, metadata=[("ballast-cluster-id", cluster_id)])
        return call

    def pause_call(self, call, service, name, first, last):
        """Sends `first`, and returns a function that sends `last` and returns the response."""
        sent, resumed = threading.Event(), threading.Event()
        self.addCleanup(resumed.set)

        def requests():
            yield first
            sent.set()
            resumed.wait()
            yield last
        responses = call(service, name, requests())
        self.assertTrue(sent.wait(CALL_SECONDS))
        return lambda: resumed.set() or list(responses)[0]

    def test_transfers_finish_and_idle_clients_do_not_delay_the_stop(self):
        self.serve()
        s3, content, call = self.s3(), os.urandom(12 << 20), self.caller()
        finish_put = self.pause_call(call, "objects.Objects", "Put", {"key": "files/rpc", "data": DATA}, {"last": True})
        s3.put_object(Bucket="files", Key="large", Body=content)
        upload = self.closing(paused_writes.put(s3, "files", paused_writes.LARGE_BYTES))
        reader = self.connect()
        reader.request("GET", "/files/large")
        download = reader.getresponse()
        self.connect().connect()
        self.terminate_and_hold()
        self.assertTrue(download.read() == content)
        reader.request("HEAD", "/files/large")
        self.assertEqual(reader.getresponse().status, 200)
        self.assertEqual(upload.finish(), "ok")
        finish_put()
        self.assertEqual(self.process.wait(CALL_SECONDS), 0)

    def test_a_transfer_of_another_process_to_a_disk_finishes(self):
        self.serve()
        call = self.caller(port_offset=2)
        server_id = next(call("ChunkData", "GetServerStatus", [{}])).server_id
        finish = self.pause_call(
            call, "ChunkData", "WriteChunk", {"header": {"handle": 1000, "server_id": server_id}},
            {"data": DATA, "block_crc32c": [DATA_CRC32C], "finish": {"length_bytes": len(DATA), "crc32c": DATA_CRC32C}})
        next(call("ChunkData", "GetServerStatus", [{}]))  # follows the write on its connection
        self.terminate_and_hold()
        self.assertEqual(list(finish().server_ids), [server_id])
        self.assertEqual(self.process.wait(CALL_SECONDS), 0)

    def test_during_the_delay_it_serves_but_is_not_ready_and_a_second_signal_ends_it(self):
        self.serve(delay="1h")
        self.process.terminate()
        poll_until(lambda: self.health("ready") != 200, CALL_SECONDS, "it is not ready")
        self.assertEqual([self.health(route) for route in ("live", "ready", "cluster", "cluster/read")],
                         [200, 503, 503, 503])
        writer = self.connect()
        writer.request("PUT", "/files/late", DATA)
        response = writer.getresponse()
        self.assertEqual((response.status, response.headers["Connection"]), (200, "close"))
        self.process.terminate()
        self.assertEqual(self.process.wait(CALL_SECONDS), -signal.SIGTERM)

    def test_s3gateway_drains_too(self):
        self.serve()
        listen = f"127.0.0.1:{free_ports(1)[0]}"
        gateway = self.enterContext(subprocess.Popen(
            ["s3gateway", "--cluster", self.addresses["BALLAST_CLUSTER"], "--listen", listen, "--console-address=off"],
            env={**self.environment, "BALLAST_S3GATEWAY_SHUTDOWN_DELAY": "1h"}, stderr=subprocess.DEVNULL))
        self.addCleanup(gateway.kill)
        self.url = f"http://{listen}"
        poll_until(lambda: self.health("ready") == 200, CALL_SECONDS, "it is ready")
        gateway.terminate()
        poll_until(lambda: self.health("ready") != 200, CALL_SECONDS, "it is not ready")
        self.assertEqual((self.health("ready"), http_status(self.url, "/files")), (503, 200))

    def test_the_timeout_interrupts_a_transfer_and_says_so(self):
        self.serve(timeout="100ms")
        self.closing(paused_writes.put(self.s3(), "files", paused_writes.SMALL_BYTES))
        self.stop()
        self.assertRegex(self.log.read_text(), "shutdown.requests_interrupted requests=1 .*--shutdown-timeout")

    def test_the_removal_of_an_earlier_node_at_its_address_does_not_drain_it(self):
        self.serve()
        with self.assertRaises(grpc.RpcError) as refusal:
            next(self.caller()("NodeDrain", "DrainNode", [{"node_id": 99}]))
        self.assertEqual((refusal.exception.code().name, self.health("ready")), ("NOT_FOUND", 200))


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
