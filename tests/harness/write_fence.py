# SPDX-License-Identifier: Apache-2.0
"""Sets a write fence at the masters directly, so that a test needs no second store."""

import json

import grpc

from cluster_case import CALL_SECONDS

OTHER_STORE = "https://other.example.net"


def _field(number, content):
    assert len(content) < 128
    return bytes((number << 3 | 2, len(content))) + content


def fence_as_moved(cluster, revision, *buckets):
    """For a cluster with one master. Without buckets, it fences the whole store."""
    fence = b"\x08\x02" + _field(2, OTHER_STORE.encode()) + b"".join(_field(3, one.encode()) for one in sorted(buckets))
    request = _field(1, b".ballast") + _field(2, _field(10, fence)) + bytes((3 << 3, revision))
    status = json.loads(cluster.ballast("status", "--json").stdout)
    with grpc.insecure_channel(status["members"][0]["address"], [("grpc.enable_http_proxy", 0)]) as channel:
        channel.unary_unary("/ballast.v1.Master/SetBucketRules")(
            request, timeout=CALL_SECONDS, metadata=[("ballast-cluster-id", status["cluster_id"])])


def is_fenced(cluster, key):
    done = cluster.ballast("put", __file__, key, "--no-bucket", check=False, timeout=CALL_SECONDS)
    assert done.returncode == 0 or OTHER_STORE in done.stderr, done.stderr
    return done.returncode != 0
