# SPDX-License-Identifier: Apache-2.0
"""The stream of events that `mc watch` reads, in a cluster with two endpoints."""

import http.client
import json
import unittest

from cluster_case import CALL_SECONDS
from endpoints_case import EndpointsCase
from raw_client import RawClient

EVENTS = [("events", "s3:ObjectRemoved:*"), ("events", "s3:ObjectCreated:*"), ("events", "s3:ObjectAccessed:*")]


class WatchTest(EndpointsCase):

    def raw(self, key=None):
        s3 = self.cluster.start_s3()
        return RawClient(s3["endpoint_url"], *(key or (s3["access_key"], s3["secret_key"])))

    def watch(self, path, query=EVENTS, key=None):
        """Returns, when the watch has begun, an iterator of (event name, bucket and key, object)."""
        raw = self.raw(key)
        connection = http.client.HTTPConnection(raw.endpoint_url.removeprefix("http://"), timeout=CALL_SECONDS)
        self.addCleanup(connection.close)
        target, headers = raw.sign("GET", path, query)
        connection.request("GET", target, headers=dict(headers))
        response = connection.getresponse()
        self.assertEqual(response.status, 200)

        def events():
            rest = b""
            while received := response.read1():  # unlike readline, it reports a body that was cut off
                *lines, rest = (rest + received).split(b"\n")
                for body in map(json.loads, lines):
                    if body["Records"]:
                        yield body["EventName"], body["Key"], body["Records"][0]["s3"]["object"]

        return events()

    def test_changes_through_any_endpoint_or_client_arrive_in_order(self):
        other = self.clients[1]
        other.create_bucket(Bucket="seen")
        filtered = self.watch("/seen", [*EVENTS, ("prefix", "in/"), ("suffix", ".txt")])
        everything = self.watch("/")
        for key in ("out/a.txt", "in/a.jpg", "in/a.txt"):
            other.put_object(Bucket="seen", Key=key, Body=b"12345")
        self.cluster.ballast("rm", "seen/in/a.txt")
        name, key, described = next(filtered)
        self.assertEqual((name, key, described["size"]), ("s3:ObjectCreated:Put", "seen/in/a.txt", 5))
        self.assertEqual(next(filtered)[:2], ("s3:ObjectRemoved:Delete", "seen/in/a.txt"))
        self.assertEqual(next(everything)[1], "seen/out/a.txt")
        self.assertEqual(self.raw().send("GET", "/seen", {"events": "s3:ObjectAccessed:*"}).status, 400)

    def test_a_watcher_sees_only_what_it_may_list_and_read_while_its_key_exists(self):
        root, ballast = self.clients[1], self.cluster.ballast
        for bucket in ("open", "closed"):
            root.create_bucket(Bucket=bucket)
        ballast("user", "create", "watcher")
        ballast("policy", "set", "--user", "watcher", "-", input=json.dumps({"Statement": [
            {"Effect": "Allow", "Action": "s3:ListenBucketNotification", "Resource": "arn:aws:s3:::open"},
            {"Effect": "Allow", "Action": "s3:ListBucket", "Resource": "*",
             "Condition": {"StringLike": {"s3:prefix": "mine/*"}}}]}))
        created = json.loads(ballast("key", "create", "--json", "--user", "watcher").stdout)
        key = created["id"], created["secret"]
        self.assertEqual(self.raw(key).send("GET", "/closed", EVENTS).status, 403)
        events = self.watch("/", key=key)
        for bucket, name in (("closed", "mine/k"), ("open", "other/k"), ("open", "mine/k")):
            root.put_object(Bucket=bucket, Key=name, Metadata={"secret": "1"})
        _, name, described = next(events)
        self.assertEqual((name, described.keys() & {"contentType", "userMetadata"}), ("open/mine/k", set()))
        ballast("key", "remove", created["id"])
        self.assertRaises((http.client.IncompleteRead, ConnectionError), list, events)

    def test_a_new_leader_breaks_the_stream_so_that_the_client_knows_of_the_gap(self):
        events = self.watch("/")
        self.cluster.restart_process(self.cluster.names("master")[0])
        self.assertRaises((http.client.IncompleteRead, ConnectionError), list, events)
        self.clients[0].list_buckets()

    def test_the_stream_also_breaks_when_a_group_joins(self):
        """It runs last, because events of different groups have no order."""
        events = self.watch("/")
        self.cluster.ballast("group", "join", 2, *self.cluster.add_group(2), "--no-wait")
        self.assertRaises((http.client.IncompleteRead, ConnectionError), list, events)


if __name__ == "__main__":
    unittest.main()
