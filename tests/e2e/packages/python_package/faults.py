# SPDX-License-Identifier: Apache-2.0
"""The package against a server that fails at chosen moments. Run by ../python_package_test.py."""

import contextlib
import http.server
import io
import os
import socket
import tempfile
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest import mock

import ballast_store as ballast
import grpc
from ballast_store import messages
from ballast_store._access_key import AccessKey
from ballast_store._connection import wire
from crc32c import crc32c

MIB = 1 << 20
DATA = os.urandom(5 * MIB)


def refuse(context, code=grpc.StatusCode.UNAVAILABLE, reason="REASON_UNSPECIFIED"):
    """By default, as if the connection had been lost."""
    detail = messages.StatusDetails.Packed(type_url="type.googleapis.com/ballast.v1.ErrorDetail",
                                           value=messages.ErrorDetail(reason=reason).SerializeToString())
    status = messages.StatusDetails(code=code.value[0], message="refused", details=[detail])
    context.set_trailing_metadata([("grpc-status-details-bin", status.SerializeToString())])
    context.abort(code, "refused")


def lost(requests, context):
    list(requests)
    refuse(context)


def not_ready(_, context):
    refuse(context, reason="REASON_NOT_READY")


def not_found(_, context):
    refuse(context, grpc.StatusCode.NOT_FOUND, "REASON_OBJECT_NOT_FOUND")


def stored(requests, _):
    data = b"".join(wire.PutRequest.FromString(request).data for request in requests)
    yield wire.PutResponse(generation=1, size_bytes=len(data), crc32c=crc32c(data))


def responds(*responses, then=None):
    def step(requests, context):
        yield from responses
        if then:
            then(requests, context)
    return step


def content(data, whole=b"abcdef"):
    return wire.GetResponse(object=wire.Object(generation=7, size_bytes=len(whole), crc32c=crc32c(whole)), data=data)


class ScriptedServer(grpc.GenericRpcHandler):
    """Each call takes the next step. Discovery and probes succeed."""

    def __init__(self):
        self.steps = []

    def service(self, details):
        def handle(requests, context):
            if details.method.endswith(("/ListEndpoints", "/Describe")):
                yield b""
            else:
                yield from (response.SerializeToString() for response in self.steps.pop(0)(requests, context))
        return grpc.stream_stream_rpc_method_handler(handle)


class GrpcFaultsTest(unittest.TestCase):

    def setUp(self):
        self.script = ScriptedServer()
        server = grpc.server(ThreadPoolExecutor(4), [self.script])
        address = f"127.0.0.1:{server.add_insecure_port('127.0.0.1:0')}"
        server.start()
        self.addCleanup(server.stop, None)
        self.client = self.enterContext(ballast.Client(address, timeout=60))

    @contextlib.contextmanager
    def steps(self, *steps, raises=None):
        """The block must make exactly these calls."""
        self.script.steps = [*steps, None]
        with self.assertRaises(raises) if raises else contextlib.nullcontext():
            yield
        self.assertEqual(self.script.steps, [None])

    def test_a_change_that_must_happen_once_is_not_repeated(self):
        for change in (lambda: self.client.put("k", b"x", if_generation_match=0),
                       lambda: self.client.put("k", DATA, if_generation_match=0),
                       lambda: self.client.put("k", iter([DATA])),
                       lambda: self.client.delete("k"),
                       lambda: self.client.delete("k", if_generation_match=1, missing_ok=True),
                       self.client.admin.create_key, lambda: list(self.client.admin.rewind())):
            with self.steps(lost, raises=ballast.OutcomeUnknown):
                change()

    def test_a_refused_change_is_repeated(self):
        with self.steps(not_ready, stored):
            self.client.put("k", DATA, if_generation_match=0)
        with self.steps(not_ready, responds(messages.AccessKey(id="new"))):
            self.assertEqual(self.client.admin.create_key().id, "new")

    def test_a_repeatable_change_is_repeated(self):
        for source in (DATA, io.BytesIO(DATA), iter([b"a short iterator"])):
            with self.steps(lost, stored):
                self.client.put("k", source)
        with self.steps(lost, responds(wire.CreateBucketResponse())):
            self.assertFalse(self.client.create_bucket("notes"))
        with self.steps(lost, not_found):
            self.assertIsNone(self.client.delete("k", missing_ok=True))
        with self.steps(lost, responds(messages.Pool(name="p"))):
            self.client.admin.create_pool(pool="p")
        with self.steps(lost, not_found, raises=ballast.OutcomeUnknown):
            self.client.admin.remove_policy(user="u")

    def test_an_iterator_that_is_interrupted_has_stored_nothing(self):
        def interrupted(requests, context):
            for _ in range(3):
                next(requests)
            refuse(context)
        with self.steps(interrupted, raises=ballast.Unavailable):
            self.client.put("k", iter(lambda: DATA, None))

    def test_a_get_resumes_at_its_offset_in_the_same_generation(self):
        resumed = []

        def rest(requests, _):
            resumed.append(wire.GetRequest.FromString(next(requests)))
            yield content(b"ef")
        with self.steps(responds(content(b"abcd"), then=lost), rest):
            self.assertEqual(self.client.get("k"), b"abcdef")
        self.assertEqual(resumed, [wire.GetRequest(key="k", offset_bytes=4, length_bytes=2, if_generation_match=7)])

    def test_a_get_does_not_mix_generations(self):
        def replaced(_, context):
            refuse(context, grpc.StatusCode.FAILED_PRECONDITION, "REASON_GENERATION_MISMATCH")
        with self.steps(responds(content(b"abcd"), then=lost), replaced, responds(content(b"new", b"new"))):
            self.assertEqual(self.client.get("k"), b"new")
        with self.steps(responds(content(b"abcd"), then=lost), replaced, raises=ballast.GenerationMismatch):
            list(self.client.stream("k"))

    def test_a_large_get_is_one_call_unless_that_fails(self):
        whole = DATA * 4
        header = content(b"", whole).object

        def sends(count=None, then=None):
            def step(requests, context):
                offset = wire.GetRequest.FromString(next(requests)).offset_bytes
                for start in range(offset, len(whole), MIB)[:count]:
                    yield wire.GetResponse(object=header if start == offset else None, data=whole[start:start + MIB])
                if then:
                    then(requests, context)
            return step
        for steps in ((sends(),), (sends(2, then=lost), not_ready, sends(9, then=lost), sends())):
            with self.steps(*steps):
                self.assertTrue(self.client.get("k") == whole)
        with self.steps(sends(9, then=not_found), raises=ballast.NotFound):
            self.client.get("k")

    def test_protobuf_does_not_copy_large_data(self):
        whole = DATA[:MIB] * 33  # above the size from which a thread allocates the result
        newer = wire.GetResponse.FromString(wire.GetResponse(data=whole[:MIB]).SerializeToString() + b"\x78\x01")
        responses = (content(whole[:MIB], whole), newer, *[wire.GetResponse(data=whole[:MIB])] * 31)
        spy = mock.Mock(wraps=wire.GetResponse, DATA_FIELD_NUMBER=wire.GetResponse.DATA_FIELD_NUMBER)
        with self.steps(responds(*responses)), mock.patch.object(wire, "GetResponse", spy):
            self.assertTrue(self.client.get("k") == whole)
        self.assertEqual(spy.FromString.call_count, 2)
        with self.steps(responds(*responses[:2]), raises=ballast.ChecksumMismatch):
            self.client.get("k")
        with self.steps(responds(*responses)), self.client.stream("k") as pieces:
            self.assertEqual([type(next(pieces)) for _ in range(3)], [bytes] * 3)

    def test_large_pieces_are_verified(self):
        first = content(DATA[:MIB], DATA[:2 * MIB])
        for last in (DATA[:MIB], DATA[MIB:2 * MIB + 1]):
            with self.steps(responds(first, wire.GetResponse(data=last)), raises=ballast.ChecksumMismatch):
                self.client.get("k")
            with self.steps(responds(first, wire.GetResponse(data=last))), self.client.stream("k") as pieces:
                self.assertTrue(next(pieces) == DATA[:MIB])
                self.assertRaises(ballast.ChecksumMismatch, next, pieces)

    def test_a_large_get_to_a_file_reports_the_failure_of_either_side(self):
        directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        pieces = [content(DATA[start:start + MIB], DATA) for start in range(0, len(DATA), MIB)]
        with self.steps(responds(*pieces), raises=OSError):
            self.client.get_file("k", "/dev/full")
        with self.steps(responds(*reversed(pieces)), raises=ballast.ChecksumMismatch):
            self.client.get_file("k", directory / "file")
        self.assertEqual(list(directory.iterdir()), [])

    def test_damaged_content_leaves_no_file(self):
        directory = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for data in (b"abcdeF", b"abc", b"abcdefg"):
            with self.steps(responds(content(data)), raises=ballast.ChecksumMismatch):
                self.client.get_file("k", directory / "file")
        self.assertEqual(list(directory.iterdir()), [])

    def test_content_without_a_checksum_is_read_once_and_must_be_complete(self):
        def sends(data):
            def step(_, context):
                headers.update(context.invocation_metadata())
                yield wire.GetResponse(object=wire.Object(size_bytes=3, crc32c_unknown=True), data=data)
            return step
        headers = {}
        with self.steps(sends(b"abc"), sends(b"ab")):
            self.assertEqual(self.client.get("k"), b"abc")
            self.assertRaises(ballast.ChecksumMismatch, self.client.get, "k")
        self.assertEqual(headers["ballast-crc32c"], "optional")

    def test_only_a_watch_continues_after_its_first_response(self):
        report = messages.WatchMigrationsResponse(shards=1)
        with self.steps(responds(report, then=lost), responds(report)):
            self.assertEqual(len(list(self.client.admin.watch_migrations())), 2)
        with self.steps(lost, responds(messages.FsckResponse(), then=lost), raises=ballast.Unavailable):
            list(self.client.admin.fsck())

    def test_without_a_server_nothing_is_in_doubt(self):
        unused = self.enterContext(socket.socket())
        unused.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{unused.getsockname()[1]}"
        with ballast.Client(address, timeout=0.3, discover=False) as client:
            self.assertRaises(ballast.Unavailable, client.delete, "k")
        admin = ballast.Admin.with_access_key(f"http://{address}", "key", "secret", timeout=0.3)
        self.assertRaises(ballast.Unavailable, admin.create_key)


class AccessKeyTest(unittest.TestCase):

    def test_the_signature_is_that_of_the_manual(self):
        signed = dict(AccessKey("id", "example-secret", None).sign("Get", "photos/cat.jpg", 1_800_000_000))
        self.assertEqual(signed["ballast-signature"],
                         "4d288523b1156e91d0982c172a88feec9be233357b646020d7e17501161db61e")

    def test_incomplete_or_conflicting_options_are_refused(self):
        for options in ({"access_key": "id"}, {"session_token": "token"}, {"access_key": "", "secret_key": ""},
                        {"access_key": "id\n", "secret_key": "secret"}, {"credentials": "a", "ca_file": "b"}):
            self.assertRaises(ballast.InvalidArgument, ballast.Client, **options)


class HttpFaultsTest(unittest.TestCase):

    def admin(self, *bodies):
        """Of a server that responds with these bodies. For None it closes the connection."""
        bodies = list(bodies)

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                self.rfile.read(int(self.headers["content-length"]))
                if (body := bodies.pop(0)) is not None:
                    self.wfile.write(b"HTTP/1.0 200 OK\r\n\r\n" + body)
        server = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), Handler))
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        self.addCleanup(server.shutdown)
        return ballast.Admin.with_access_key(f"http://127.0.0.1:{server.server_port}", "key", "secret")

    def test_only_a_safe_call_is_repeated(self):
        self.assertRaises(ballast.OutcomeUnknown, self.admin(None, b"{}").create_key)
        self.assertEqual(self.admin(None, b'{"version": "1", "of_a_newer_server": 2}').describe().version, "1")

    def test_a_stream_must_end_with_done(self):
        self.assertRaises(ballast.Unavailable, list, self.admin(b'{"result": {}}\n').fsck())
        failed = b'{"result": {}}\n{"error": {"code": "NOT_FOUND", "reason": "UNSPECIFIED", "text": "gone"}}\n'
        self.assertRaisesRegex(ballast.NotFound, "gone", list, self.admin(failed).fsck())

    def serving(self, respond):
        """The URL of a server that passes each request to `respond`, and then keeps its connection open."""
        ended = threading.Event()

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                self.rfile.read(int(self.headers.get("content-length", 0)))
                respond(self)
                ended.wait()
            do_GET = do_POST
        server = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler))
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        self.addCleanup(server.shutdown)
        self.addCleanup(ended.set)
        return f"http://127.0.0.1:{server.server_port}"

    def test_a_silent_server_is_left_and_a_busy_one_is_not(self):
        def send(request, body):
            request.wfile.write(b"HTTP/1.0 200 OK\r\nContent-Length: %d\r\n\r\n%b" % (len(body), body))

        def begin(request):
            if request.command == "POST":
                request.wfile.write(b'HTTP/1.0 200 OK\r\n\r\n{"result": {}}\n')

        def serve(request):
            served.append(request.path.split("/")[-1])
            send(request, b'{"result": {}}\n{"done": true}\n' if "Watch" in request.path else b'{"version": "1"}')

        def hold(request):
            held.append(request)
            if request.command == "GET":
                send(request, b"")
            if len(held) == 4:  # the third probe comes later than a silent server is left
                send(held[0], b'{"id": "new"}')

        def admin(*urls):
            return ballast.Admin.with_access_key(urls, "key", "secret", timeout=600)
        served, held = [], []
        pool = self.enterContext(ThreadPoolExecutor(4))
        silent, begun, live, busy = map(self.serving, (lambda _: None, begin, serve, hold))
        read, watch, change, slow = map(pool.submit, (
            admin(silent, live).describe, lambda: list(admin(begun, live).watch_migrations()),
            admin(silent, live).create_key, admin(busy).create_key))
        self.assertEqual((read.result(120).version, len(watch.result(120)), slow.result(120).id), ("1", 2, "new"))
        self.assertRaisesRegex(ballast.OutcomeUnknown, "does not respond", change.result, 120)
        self.assertEqual(sorted(served), ["Describe", "WatchMigrations"])
