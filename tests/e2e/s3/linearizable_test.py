# SPDX-License-Identifier: Apache-2.0
"""Concurrent S3 calls through two endpoints are linearizable while masters are stopped and killed.

BALLAST_SEED=N, or BALLAST_SEED=random, selects other calls and faults. How they interleave is up to
the machine, so a failure may need several runs to repeat.
"""

import collections
import concurrent.futures
import dataclasses
import itertools
import os
import random
import sys
import threading
import time
import unittest

from bucket_client import CHUNKED_BYTES, INLINE_BYTES, BucketClient
from bucket_model import KEYS, LINEARIZABLE, NOT_LINEARIZABLE, OK, UNKNOWN, judge
from cluster_case import poll_until, scaled
from endpoints_case import ENDPOINTS, EndpointsCase

CLIENTS = 6
ROUNDS_MAX = 100
SUCCESSES_MIN = scaled(5, 15)
WRITES_AROUND_FAULT = scaled(4, 10)
KINDS = ("put inline", "put chunked", "put if_match", "put if_none_match", "get", "delete", "delete if_match", "copy",
         "copy_onto_itself", "put_tags", "get_tags", "delete_tags", "create_upload", "upload_part", "complete", "abort",
         "list_uploads", "create_bucket", "delete_bucket", "head_bucket", "list_buckets", "list_objects")
# The least number of calls with each result that a run must contain.
WANTED = collections.Counter({**dict.fromkeys(KINDS, SUCCESSES_MIN), "PreconditionFailed": 5, "BucketNotEmpty": 5,
                              "NoSuchBucket": 5, "NoSuchKey": 5, "NoSuchUpload": 1, UNKNOWN: 1})


def result(call):
    """The entry of WANTED that a call counts for."""
    if call.outcome != OK:
        return call.outcome
    for condition in ("if_match", "if_none_match"):
        if condition in call.request:
            return f"{call.kind} {condition}"
    if call.kind == "put":
        return "put inline" if call.request["size"] == INLINE_BYTES else "put chunked"
    return call.kind


def doctored(calls, original, **changes):
    return [dataclasses.replace(call, **changes) if call is original else call for call in calls]


def with_reappearing_object(calls):
    """The history in which the last read returns an object from before a DeleteBucket; None if there is no
    such object. It must not be one that a copy may have carried into the new bucket."""
    copies = [call for call in calls if call.kind == "copy"]
    reads = [call for call in calls if result(call) == "get"]
    if any(call.outcome == UNKNOWN for call in copies):
        return None
    copied = {call.reply.get("etag") for call in copies}
    for deletion, read in itertools.product((call for call in calls if result(call) == "delete_bucket"), reads):
        if read.returned < deletion.invoked and deletion.returned < reads[-1].invoked \
                and read.reply["md5"] not in copied:
            return doctored(calls, reads[-1], request=read.request, reply=read.reply)
    return None


class LinearizableTest(EndpointsCase):
    MASTERS = 3
    CONTROLLERS = 1

    def assert_verdict(self, wanted, calls):
        verdict, text = judge(calls, self.scratch / "history")
        self.assertEqual(verdict, wanted, text)

    # --- faults: each returns with all processes running -----------------------------------------

    def leader(self):
        found = []
        poll_until(lambda: found.append(self.cluster.leading_master()) or found[-1], 20, "no master leads")
        return found[-1]

    def stop_leader_briefly(self):
        leader = self.leader()
        self.cluster.pause_process(leader)
        time.sleep(self.rng.uniform(0.2, 1.2))
        self.cluster.resume_process(leader)

    def stop_leader_until_replaced(self):
        leader = self.leader()
        self.cluster.pause_process(leader)
        self.await_writes(5)
        self.cluster.resume_process(leader)

    def kill_leader(self):
        leader = self.leader()
        self.cluster.kill_process(leader)
        self.await_writes(5)
        self.cluster.start_process(leader)

    def kill_all_masters(self):
        for name in self.rng.sample(self.cluster.names("master"), self.MASTERS):
            self.cluster.kill_process(name)
        self.cluster.start_all()

    def kill_endpoint(self):
        """Endpoints hide the loss of a master, so this is the main source of unknown outcomes."""
        name = self.rng.choice(ENDPOINTS)
        self.cluster.kill_process(name)
        self.cluster.start_s3(name)

    # --- the run ---------------------------------------------------------------------------------

    def await_writes(self, count):
        """Until so many more PUTs have succeeded through each endpoint."""
        begin = len(self.calls)

        def enough():
            for worker in self.workers:
                if worker.done():
                    worker.result()
            writers = collections.Counter(self.endpoint_of[call.client] for call in self.calls[begin:]
                                          if call.kind == "put" and call.outcome == OK)
            return all(writers[name] >= count for name in ENDPOINTS)
        try:
            poll_until(enough, 20, "the clients' writes do not succeed", 0.05)
        except Exception:
            print(*self.calls[-40:], sep="\n", file=sys.stderr)
            raise

    def run_round(self, bucket, fault, connections, seed):
        """The calls on a new bucket before, during and after one fault. Each round has its own bucket
        because every unknown outcome multiplies the orders to be searched for the rest of a history."""
        self.calls = []
        clients = [BucketClient(name, s3, bucket, self.calls, seed) for name, s3 in connections.items()]
        stop = threading.Event()

        def work(client):
            while not stop.is_set():
                client.act()
        with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
            self.workers = [pool.submit(work, client) for client in clients]
            try:
                self.await_writes(WRITES_AROUND_FAULT)
                fault()
                self.await_writes(WRITES_AROUND_FAULT)
            except BaseException:
                self.cluster.stop()  # ends the calls that hang
                raise
            finally:
                stop.set()
        for worker in self.workers:
            worker.result()
        for client in clients[:len(ENDPOINTS)]:
            client.list_objects()
            client.list_uploads()
            for key in KEYS:
                client.get(key)
                client.get_tags(key)
        return self.calls

    def test_random_calls_under_faults_are_linearizable(self):
        seed = os.environ.get("BALLAST_SEED", "1")
        if seed == "random":
            seed = str(random.randrange(1 << 32))
        print(f"BALLAST_SEED={seed}", file=sys.stderr)
        self.rng = random.Random(seed)
        self.endpoint_of = {f"c{number}": ENDPOINTS[number % len(ENDPOINTS)] for number in range(CLIENTS)}
        connections = {client: self.connect(endpoint) for client, endpoint in self.endpoint_of.items()}
        faults = [self.stop_leader_briefly, self.stop_leader_until_replaced, self.kill_leader,
                  self.kill_all_masters, self.kill_endpoint]
        self.rng.shuffle(faults)

        counts, forgery = collections.Counter(), None
        for number, fault in zip(range(1, ROUNDS_MAX + 1), itertools.cycle(faults)):
            calls = self.run_round(f"round-{number}", fault, connections, seed)
            print(f"round {number}: {fault.__name__}, {len(calls)} calls", file=sys.stderr)
            self.assert_verdict(LINEARIZABLE, calls)
            counts.update(map(result, calls))
            forgery = forgery or with_reappearing_object(calls)
            if number >= len(faults) and forgery and not WANTED - counts:
                break
        print(dict(sorted(counts.items())), file=sys.stderr)
        self.assertEqual(WANTED - counts, {}, "these results are too rare")
        self.assert_verdict(NOT_LINEARIZABLE, forgery)

    def test_doctored_histories_are_rejected(self):
        calls = []
        client = BucketClient("c", self.clients[0], "doctored", calls, seed=0)
        client.create_bucket()
        first = client.put("a")
        first_read, first_tags = client.get("a"), client.get_tags("a")
        second = client.put("a", CHUNKED_BYTES, if_match=first.request["md5"])
        refused = client.put("a", if_none_match="*")
        second_read, second_tags = client.get("a"), client.get_tags("a")
        tagging = client.put_tags("a")
        client.copy_onto_itself("a")
        third_read, third_tags = client.get("a"), client.get_tags("a")
        copy = client.copy("a", "b")
        copied_tags = client.get_tags("b")
        client.upload("b", [INLINE_BYTES, CHUNKED_BYTES], abort=False)
        uploaded_read = client.get("b")
        not_empty = client.delete_bucket()
        creation = client.create_upload("a")
        client.empty_and_delete_bucket()
        head, orphan = client.head_bucket(), client.put("a")
        client.create_bucket()
        objects, uploads, part = client.list_objects(), client.list_uploads(), client.upload_part(creation, 1, b"x")
        self.assert_verdict(LINEARIZABLE, calls)
        self.assert_verdict(LINEARIZABLE, doctored(calls, second, outcome=UNKNOWN, reply={}))
        self.assert_verdict(LINEARIZABLE, doctored(calls, copy, outcome=UNKNOWN, reply={}))
        self.assert_verdict(LINEARIZABLE, doctored(calls, orphan, outcome=UNKNOWN))

        for fault, call, changes in (
                ("a stale read", second_read, {"reply": first_read.reply}),
                ("stale tags", second_tags, {"reply": first_tags.reply}),
                ("a condition is ignored", refused, {"outcome": OK}),
                ("a refused write takes effect", second, {"outcome": "OperationAborted"}),
                ("tagging is refused", tagging, {"outcome": "PreconditionFailed"}),
                ("an internal error", tagging, {"outcome": "InternalError"}),
                ("a self-copy undoes tagging", third_tags, {"reply": second_tags.reply}),
                ("a self-copy is lost", third_read, {"reply": second_read.reply}),
                ("a copy reads a stale source", copy, {"reply": first.reply}),
                ("a copy drops the tags", copied_tags, {"reply": {"tags": ""}}),
                ("a completed upload is lost", uploaded_read, {"reply": third_read.reply}),
                ("a bucket with objects is deleted", not_empty, {"outcome": OK}),
                ("a deleted bucket is found", head, {"outcome": OK}),
                ("a write to a deleted bucket", orphan, {"outcome": OK}),
                ("an object reappears", objects, {"reply": {"a": second.request["md5"]}}),
                ("an upload reappears", uploads, {"reply": {"uploads": [creation.reply["upload"]]}}),
                ("an upload outlives its bucket", part, {"outcome": OK})):
            with self.subTest(fault):
                self.assert_verdict(NOT_LINEARIZABLE, doctored(calls, call, **changes))


if __name__ == "__main__":
    unittest.main()
