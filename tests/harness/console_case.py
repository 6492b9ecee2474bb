# SPDX-License-Identifier: Apache-2.0
"""A client of the console's API that behaves like its page."""

import contextlib
import http.client
import json
import re
import time
from dataclasses import dataclass
from urllib.parse import quote, urlsplit

from cluster_case import CALL_SECONDS


@dataclass
class Reply:
    status: int
    headers: http.client.HTTPMessage
    body: bytes

    @property
    def json(self):
        return json.loads(self.body)


def fetch(url, method="GET", body=None, headers=None, source="127.0.0.1"):
    """Sends the URL's path unchanged."""
    parts = urlsplit(url)
    connection = http.client.HTTPConnection(parts.netloc, timeout=CALL_SECONDS, source_address=(source, 0))
    try:
        connection.request(method, url[len(f"http://{parts.netloc}"):], body=body, headers=headers or {})
        response = connection.getresponse()
        return Reply(response.status, response.headers, response.read())
    finally:
        connection.close()


def console_url(greeting):
    return re.search(r"^console +(http\S+)", greeting, re.M).group(1)


class Page:

    def __init__(self, url, source="127.0.0.1"):
        self.url, self.source = url, source
        self.headers = {"X-Ballast-Csrf": "login"}

    def send(self, method, path, body=None, headers=None):
        merged = {name: value for name, value in {**self.headers, **(headers or {})}.items() if value is not None}
        return fetch(self.url + path, method, body, merged, self.source)

    def post(self, path, **fields):
        return self.send("POST", path, json.dumps(fields))

    @contextlib.contextmanager
    def stream(self, method, **request):
        """Yields an iterator over the results of an admin method that streams without end."""
        def results(response):
            deadline = time.monotonic() + CALL_SECONDS
            while time.monotonic() < deadline:
                yield json.loads(response.readline())["result"]

        connection = http.client.HTTPConnection(urlsplit(self.url).netloc, timeout=CALL_SECONDS)
        with contextlib.closing(connection):
            connection.request("POST", f"/api/admin/{method}", json.dumps(request), self.headers)
            with connection.getresponse() as response:
                assert response.status == 200, response.read()
                yield results(response)

    def log_in(self, key, secret, fields=("access_key", "secret_key")):
        reply = self.post("/api/login", **dict(zip(fields, (key, secret))))
        if reply.status == 200:
            self.headers = {"Cookie": reply.headers["Set-Cookie"].split(";")[0], "X-Ballast-Csrf": reply.json["csrf"]}
        return reply

    def s3(self, method, target, body=None, headers=None, inline=False):
        return self.send(method, f"/api/s3?target={quote(target, safe='')}" + "&inline=1" * inline, body, headers)

    def admin(self, method, **request):
        return self.post(f"/api/admin/{method}", **request)

    def result(self, method, **request):
        reply = self.admin(method, **request)
        assert reply.status == 200, (method, reply.body)
        return reply.json
