# SPDX-License-Identifier: Apache-2.0
"""Runs a set-up on MinIO and on Ballast, with a browser and Prometheus, in a network of its own."""

import contextlib
import http.server
import json
import os
import queue
import shutil
import subprocess
import sys
import tempfile
import threading
import unittest
from urllib.parse import urlencode

from cluster_case import FULL, TOP, poll_until
from conda_tools import find, needs
from image_case import WAIT_SECONDS, ImageCase, request

CHROMIUM = shutil.which("chromium-headless-shell") or shutil.which("chromium")
PROMETHEUS = shutil.which("prometheus", path=f"{TOP}/build/deps/prometheus/usr/bin:/usr/bin")
needs_chromium = unittest.skipUnless(CHROMIUM, "needs Chromium")
needs_prometheus = unittest.skipUnless(PROMETHEUS, "needs Prometheus, which ./dev test unpacks")
ISOLATED = "BALLAST_TEST_OWN_NETWORK"


def main():
    """The set-ups have fixed ports, on all interfaces."""
    unshare = ["unshare", "--net", *(["--map-root-user"] if os.geteuid() else []),
               "sh", "-ec", 'PATH="$PATH:/usr/sbin" ip link set lo up; exec "$@"', "sh"]
    if FULL and ISOLATED not in os.environ and subprocess.call([*unshare, "true"]) == 0:
        os.execvpe("unshare", [*unshare, sys.executable, *sys.argv], {**os.environ, ISOLATED: "1"})
    unittest.main()


@needs("minio")
@unittest.skipUnless(ISOLATED in os.environ, "needs a network namespace")
class SetupCase(ImageCase):

    def on_both(self, script, environment, application):
        """`script` starts the server with its volume in $V. `application` may return an S3 client and a bucket,
        in which an object must then survive the switch."""
        for image, volume in (("minio", "first"), ("ballast", "second"), ("ballast", "first")):
            switched = (image, volume) == ("ballast", "first")
            self.use_image(image)
            (self.scratch / volume).mkdir(exist_ok=True)
            with self.subTest(image=image, switched=switched), \
                    self.server(script, V=str(self.scratch / volume), **environment):
                if kept := application():
                    s3, bucket = kept
                    if not switched:
                        s3.put_object(Bucket=bucket, Key="kept", Body=b"from before")
                    self.assertEqual(s3.get_object(Bucket=bucket, Key="kept")["Body"].read(), b"from before")

    def job(self, script):
        """A second container, which has MinIO's own client."""
        return self.call("sh", "-ec", script, PATH=f"{os.path.dirname(find('mc'))}:/usr/bin")

    def in_browser(self, script, **values):
        """The result of an asynchronous function's body, on a page of another origin."""
        results = queue.Queue()
        page = (f"<script>const given = {json.dumps(values)}; (async () => {{ {script} }})().catch(String)"
                ".then(result => fetch('/', {method: 'POST', body: JSON.stringify(result)}))</script>")

        class Site(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                self.wfile.write(f"HTTP/1.0 200 OK\r\nContent-Type: text/html\r\n\r\n{page}".encode())

            def do_POST(self):
                results.put(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))

        with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Site) as site:
            threading.Thread(target=site.serve_forever, args=(0.05,)).start()
            try:
                with self.running(CHROMIUM, "--headless", "--no-sandbox", "--disable-gpu", "--no-proxy-server",
                                  "--disable-background-networking", "--remote-debugging-port=0",
                                  "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
                                  f"--user-data-dir={tempfile.mkdtemp(dir=self.scratch)}",
                                  f"http://127.0.0.1:{site.server_port}/", log=self.scratch / "chromium.log"):
                    return results.get(timeout=10 * WAIT_SECONDS)
            finally:
                site.shutdown()

    @contextlib.contextmanager
    def prometheus(self, jobs):
        """Yields a function that waits until a query has a result."""
        (self.scratch / "prometheus.yml").write_text(
            json.dumps({"global": {"scrape_interval": "2s"}, "scrape_configs": jobs}))

        def has_result(query):
            with contextlib.suppress(ConnectionError):
                response = request("http://127.0.0.1:9190/api/v1/query?" + urlencode({"query": query}))
                return response.status == 200 and json.loads(response.text)["data"]["result"]

        with self.running(PROMETHEUS, "--config.file=prometheus.yml", "--web.listen-address=127.0.0.1:9190",
                          f"--storage.tsdb.path={tempfile.mkdtemp(dir=self.scratch)}",
                          log=self.scratch / "prometheus.log"):
            yield lambda query: poll_until(lambda: has_result(query), WAIT_SECONDS, query)
