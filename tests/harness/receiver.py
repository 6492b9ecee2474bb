# SPDX-License-Identifier: Apache-2.0
"""A webhook on the loopback interface that records what it is sent."""

import json
import socketserver
import threading
from http.server import BaseHTTPRequestHandler
from urllib.parse import unquote_plus

from cluster_case import poll_until

ALL_EVENTS = ["s3:ObjectCreated:*", "s3:ObjectRemoved:*", "s3:LifecycleExpiration:*"]


def rule(name, events=ALL_EVENTS, **filters):
    """A QueueConfiguration for the webhook with this name."""
    return {"QueueArn": f"arn:minio:sqs::{name}:webhook", "Events": events,
            "Filter": {"Key": {"FilterRules": [{"Name": kind, "Value": text} for kind, text in filters.items()]}}}


def subscribe(s3, bucket, *rules):
    s3.put_bucket_notification_configuration(Bucket=bucket,
                                             NotificationConfiguration={"QueueConfigurations": list(rules)})


class _Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        self.server.attempts.append((self.path, self.headers))
        status = self.server.respond(body)
        if status == 200:
            self.server.bodies.append(body)
        self.send_response(status)
        self.send_header("Location", "/redirected")
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_):
        pass


class Receiver(socketserver.ThreadingTCPServer):
    """`respond` returns the status for a body. `bodies` are those that got 200; `attempts` has all requests."""
    allow_reuse_address = daemon_threads = True
    request_queue_size = 64

    def __init__(self, status=200, tls=None, address=("127.0.0.1", 0)):
        super().__init__(address, _Handler)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.url = f"{'https' if tls else 'http'}://{address[0]}:{self.server_address[1]}"
        self.bodies, self.attempts = [], []
        self.respond_with(status)
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def handle_error(self, *_):
        """Endpoints are killed in the middle of requests."""

    def respond_with(self, status):
        self.respond = lambda body: status

    def records(self):
        """Without repetitions, in the order of their first arrival."""
        return list({json.dumps(body): body["Records"][0] for body in list(self.bodies)}.values())

    def wait(self, count):
        poll_until(lambda: len(self.records()) >= count, 10, f"fewer than {count} events arrive")
        return self.records()

    def summary(self, count):
        """The name and the decoded key of each event, once there are so many."""
        return [(record["eventName"], unquote_plus(record["s3"]["object"]["key"])) for record in self.wait(count)]
