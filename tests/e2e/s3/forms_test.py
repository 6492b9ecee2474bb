# SPDX-License-Identifier: Apache-2.0
"""The memory that a browser upload takes in an endpoint. tests/integration/s3/documents has the rules of forms."""

import re
import unittest
from pathlib import Path

from request_case import RequestCase


def peak_memory_bytes(pid):
    return int(re.search(r"VmHWM:\s*(\d+) kB", Path(f"/proc/{pid}/status").read_text()).group(1)) << 10


class FormsTest(RequestCase):

    def test_expanding_the_file_name_takes_bounded_memory(self):
        endpoint = self.start_endpoint()
        options = {"url": endpoint.raw.endpoint_url, "filename": "n" * 30_000}
        self.assert_ok(self.form("k", **options))
        before = peak_memory_bytes(endpoint.pid)
        many = "${filename}" * 2_800  # 84 MB when expanded.
        self.assert_error(self.form(many, **options), 400)
        self.assert_error(self.form("k", fields={"x-amz-meta-a": many}, **options), 400)
        spread = [(f"f{number}", "${filename}" * 28) for number in range(80)]
        self.assert_client_error(self.post(spread, b"", **options))
        self.assertLess(peak_memory_bytes(endpoint.pid) - before, 32 << 20)


if __name__ == "__main__":
    unittest.main(verbosity=2)
