# SPDX-License-Identifier: Apache-2.0
"""What S3 calls on one bucket may do, as input for `check_history --records`.

A bucket is one record with these fields, each empty if the thing does not exist:

  bucket                                      "exists"
  KEY.md5, KEY.etag, KEY.metadata, KEY.tags   the object
  upload ID                                   "open"
  copy N.md5, copy N.metadata, copy N.tags    what call N has read and not yet written

Every call is one atomic step, with these exceptions:

* A copy to another key reads the source and later writes the target.
* A listing reads each key or upload separately, because they are in different shards.
* A call on a missing object need not report that its bucket is missing too.
* A conditional write may fail without effect if another call changes its key meanwhile, as on S3.
"""

import dataclasses
import json
import subprocess

from cluster_case import BUSY_FACTOR
from history_case import TOOLS

KEYS = ("a", "b")
OK = "ok"
UNKNOWN = "unknown"  # 503 or a broken connection: the call takes effect at any later time, or never
LINEARIZABLE, NOT_LINEARIZABLE = 0, 1  # exit codes of check_history

READS = {"get", "get_tags", "head_bucket", "list_buckets", "list_objects", "list_uploads"}
# These may lose against a concurrent DeleteBucket with OperationAborted, which has no effect.
ABORTABLE = {"put", "copy", "create_upload", "complete", "create_bucket", "delete_bucket"}

BUCKET = {"bucket": "exists"}
NO_BUCKET = {"bucket": ""}
PROPERTIES = ("md5", "etag", "metadata", "tags")
COPIED = ("md5", "metadata", "tags")


@dataclasses.dataclass
class Call:
    """One request as its client saw it."""
    client: str
    bucket: str
    kind: str
    request: dict
    invoked: int = 0  # microseconds
    returned: int = 0
    outcome: str = UNKNOWN  # or OK, or an S3 error code
    reply: dict = dataclasses.field(default_factory=dict)

    def __str__(self):
        def show(values):
            return "".join(f" {name}={value}" for name, value in values.items())
        return f"{self.client} {self.kind}{show(self.request)} -> {self.outcome}{show(self.reply)}"


def case(equal=None, unless=None, copy=None, then=None):
    return {"if": equal, "unless": unless, "copy": copy, "set": then}


def fields(key, values):
    return {f"{key}.{name}": values[name] for name in PROPERTIES if name in values}


def absent(key):
    return {f"{key}.etag": ""}


def erased(key):
    return {f"{key}.{name}": "" for name in PROPERTIES}


class BucketModel:
    """Translates the calls on one bucket. The method for each kind of call maps every permitted
    outcome to its steps; a step is a list of cases, of which one must apply."""

    def __init__(self, calls):
        self.calls = calls
        creations = [call for call in calls if call.kind == "create_upload"]
        self.uploads = [call.reply["upload"] for call in creations if call.outcome == OK]
        self.unknown_uploads = sum(call.outcome == UNKNOWN for call in creations)

    def operations(self):
        for number, call in enumerate(self.calls):
            for cases, certain in self.steps(call, f"copy {number}"):
                yield {"key": call.bucket, "text": str(call), "cases": cases, "invoked": call.invoked,
                       "returned": call.returned if certain else None}

    def steps(self, call, buffer):
        """Pairs of a step and whether it certainly happened during the call."""
        if call.outcome == "NoSuchBucket" and call.kind not in ("create_bucket", "list_buckets"):
            return [([case(NO_BUCKET)], True)]
        if call.outcome == "OperationAborted" and call.kind in ABORTABLE:
            return []
        if call.outcome == "ConditionalRequestConflict" and call.request.keys() & {"if_match", "if_none_match"}:
            return [] if self.overlaps_a_write(call) else [([], True)]
        if call.outcome == UNKNOWN and call.kind in READS | {"create_upload", "upload_part"}:
            return []
        if call.kind == "copy" and call.outcome in (OK, UNKNOWN):
            read, write = self.copy_steps(call.request, call.reply, buffer)
            return [(read, True), (write, call.outcome == OK)]
        outcomes = getattr(self, call.kind)(call.request, call.reply)
        impossible = [[]]
        steps = outcomes.get(OK if call.outcome == UNKNOWN else call.outcome, impossible)
        return [(step, call.outcome != UNKNOWN) for step in steps]

    def overlaps_a_write(self, call):
        return any(other is not call and other.kind not in READS and other.request.get("key") == call.request["key"]
                   and other.invoked <= call.returned and (other.outcome == UNKNOWN or call.invoked <= other.returned)
                   for other in self.calls)

    # --- objects -------------------------------------------------------------------------------

    def put(self, request, reply):
        key = request["key"]
        written = {**fields(key, request), f"{key}.etag": request["md5"]}
        condition, refusals = {}, {}
        if "if_none_match" in request:
            condition = absent(key)
            refusals = {"PreconditionFailed": [[case(unless=condition)]]}
        elif "if_match" in request:
            condition = {f"{key}.etag": request["if_match"]}
            refusals = {"PreconditionFailed": [[case(unless=condition)]], "NoSuchKey": [[case(absent(key))]]}
        if reply.get("etag", request["md5"]) != request["md5"]:
            return refusals
        return {OK: [[case({**BUCKET, **condition}, then=written)]], **refusals}

    def get(self, request, reply):
        return self.on_object(request, case(fields(request["key"], reply)))

    def delete(self, request, reply):
        key = request["key"]
        if "if_match" not in request:
            return {OK: [[case(then=erased(key))]]}
        matches = {f"{key}.etag": request["if_match"]}
        return {OK: [[case(matches, then=erased(key)), case(absent(key))]],
                "PreconditionFailed": [[case(unless={**matches, f"{key}.md5": ""})]]}

    def copy(self, request, reply):
        return {"NoSuchKey": [[case(absent(request["source"]))]]}

    @staticmethod
    def copy_steps(request, reply, buffer):
        source, key = request["source"], request["key"]
        read = case({f"{source}.md5": reply["etag"]} if reply else {},
                    copy={f"{buffer}.{name}": f"{source}.{name}" for name in COPIED})
        write = case(BUCKET, unless={f"{buffer}.md5": ""}, then=erased(buffer),
                     copy={f"{key}.etag": f"{buffer}.md5", **{f"{key}.{name}": f"{buffer}.{name}" for name in COPIED}})
        return [read], [write]

    def copy_onto_itself(self, request, reply):
        key = request["key"]
        return self.on_object(request, case(fields(key, reply), then=fields(key, request)))

    def put_tags(self, request, reply):
        return self.on_object(request, case(then=fields(request["key"], request)))

    def delete_tags(self, request, reply):
        return self.put_tags({**request, "tags": ""}, reply)

    get_tags = get

    @staticmethod
    def on_object(request, success):
        missing = absent(request["key"])
        return {OK: [[{**success, "unless": missing}]], "NoSuchKey": [[case(missing)]]}

    # --- uploads -------------------------------------------------------------------------------

    def create_upload(self, request, reply):
        return {OK: [[case(BUCKET, then={f"upload {reply.get('upload')}": "open"})]]}

    def upload_part(self, request, reply):
        return self.on_upload(request, {}) if reply.get("etag", request["md5"]) == request["md5"] else {}

    def complete(self, request, reply):
        written = {**fields(request["key"], request), f"upload {request['upload']}": ""}
        return self.on_upload(request, written) if reply.get("etag", request["etag"]) == request["etag"] else {}

    def abort(self, request, reply):
        closed = {f"upload {request['upload']}": ""}
        return {OK: [[case(then=closed)]], "NoSuchUpload": [[case(closed)]]}

    @staticmethod
    def on_upload(request, effect):
        name = f"upload {request['upload']}"
        return {OK: [[case({name: "open"}, then=effect)]], "NoSuchUpload": [[case({name: ""})]]}

    def list_uploads(self, request, reply):
        listed = set(reply.get("uploads", ()))
        if len(listed - set(self.uploads)) > self.unknown_uploads:
            return {}
        return {OK: [[case(BUCKET)]] + [[case({f"upload {upload}": "open" if upload in listed else ""})]
                                        for upload in self.uploads]}

    # --- the bucket ----------------------------------------------------------------------------

    def create_bucket(self, request, reply):
        return {OK: [[case(then=BUCKET)]]}

    def delete_bucket(self, request, reply):
        empty = {f"{key}.etag": "" for key in KEYS}
        aborted = {f"upload {upload}": "" for upload in self.uploads}
        return {OK: [[case({**BUCKET, **empty}, then={**NO_BUCKET, **aborted})]],
                "BucketNotEmpty": [[case(unless=absent(key)) for key in KEYS]]}

    def head_bucket(self, request, reply):
        return {OK: [[case(BUCKET)]], "404": [[case(NO_BUCKET)]]}

    def list_buckets(self, request, reply):
        return {OK: [[case(BUCKET if reply.get("listed") else NO_BUCKET)]]}

    def list_objects(self, request, reply):
        if set(reply) - set(KEYS):
            return {}
        return {OK: [[case(BUCKET)]] + [[case({f"{key}.etag": reply.get(key, "")})] for key in KEYS]}


def judge(calls, path):
    """Writes the history of one bucket to `path`; returns the exit code and output of check_history."""
    path.write_text("".join(json.dumps(operation) + "\n" for operation in BucketModel(calls).operations()))
    done = subprocess.run([TOOLS / "check_history", "--records", path], text=True, capture_output=True,
                          timeout=120 * BUSY_FACTOR)
    return done.returncode, done.stdout + done.stderr
