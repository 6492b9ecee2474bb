# SPDX-License-Identifier: Apache-2.0
"""Chunk servers decode and decompress for clients, over gRPC and the bulk transport."""

import socket
import unittest

import grpc

from cluster_case import CALL_SECONDS, ClusterCase
from coded_reads import CodedReads
from python_case import PythonCase


class ChunkViewsTest(CodedReads, PythonCase):

    def test_clients_with_and_without_codecs_read_while_servers_fail(self):
        self.store_coded_objects()
        self.check_damage(self.python_get)
        self.check_kills([self.get, self.python_get])


class StartingServerTest(ClusterCase):
    SERVERS = 1

    def test_a_view_is_refused_before_the_server_knows_the_masters(self):
        name = self.cluster.add_chunkserver(2, start=False)
        with socket.create_server(("127.0.0.1", 0)) as silent:
            silent.settimeout(CALL_SECONDS)
            # The start waits here, with its port open, while it checks its own address.
            self.cluster.add_arguments(name, "--advertise", f"127.0.0.1:{silent.getsockname()[1]}")
            self.cluster.start_process(name)
            with silent.accept()[0], grpc.insecure_channel(self.cluster.address(name),
                                                           [("grpc.enable_http_proxy", 0)]) as channel:
                request = bytes.fromhex("08 81808080808020")  # handle: 1 << 47 | 1
                read = channel.unary_stream("/ballast.v1.ChunkData/ReadChunk")(
                    request, timeout=CALL_SECONDS, metadata=[("ballast-cluster-id", self.cluster.state["cluster_id"])])
                self.assertEqual(read.code(), grpc.StatusCode.NOT_FOUND, read.details())


if __name__ == "__main__":
    unittest.main()
