# SPDX-License-Identifier: Apache-2.0
"""Chunk servers decode and decompress for clients, over gRPC and the bulk transport."""

import unittest

from coded_reads import CodedReads
from python_case import PythonCase


class ChunkViewsTest(CodedReads, PythonCase):

    def test_clients_with_and_without_codecs_read_while_servers_fail(self):
        self.store_coded_objects()
        self.check_damage(self.python_get)
        self.check_kills([self.get, self.python_get])


if __name__ == "__main__":
    unittest.main()
