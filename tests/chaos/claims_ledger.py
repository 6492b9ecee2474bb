# SPDX-License-Identifier: Apache-2.0
"""Writes objects, access keys and settings, and records how to verify each one that was acknowledged."""

import http.client
import itertools
import json
import random
import re
from concurrent.futures import ThreadPoolExecutor
from typing import Callable, NamedTuple

from content_samples import bundle_samples, key_in_shard, mixed
from claims_store import LOST, Failure
from raw_client import RawClient
from s3_load import ACCESS_KEY, BUCKET, PART_BYTES, SECRET_KEY

REQUEST_SECONDS = 45  # longer than an endpoint retries, so that its error arrives
VERSIONED = "versions"
COLD = "STANDARD_IA"
UNDONE = "undone"  # has an undo window of its own, which no full disk ends
# Each is changed at most once, to a value that does not affect the round.
SETTINGS = {"scrub_days": 9, "repair_total_mbps": 90_000, "rebalance_total_mbps": 80_000, "draft_expiry_ms": 7_000_000}
# For each kind there is a method Ledger._write_KIND.
KINDS = ("key", "setting", "bucket", "inline", "deleted", "replaced", "versions", "multipart", "encrypted", "file",
         "large", "packed", "copied", "forked")
UNDO_KINDS = ("undeletable", "overwritten")


class RequestError(Exception):
    """`status` is 0 without a response."""

    def __init__(self, status, text):
        super().__init__(f"{status or 'no response:'} {text}")
        self.status = status


def element(name, response):
    found = re.search(f"<{name}>(.*?)</{name}>", response.body.decode(errors="replace"), re.S)
    return found and found[1]


def send(machine, method, path, key=(ACCESS_KEY, SECRET_KEY), accept=(), timeout=REQUEST_SECONDS, **request):
    try:
        response = RawClient(machine.url, *key, timeout=timeout).send(method, path, **request)
    except (OSError, http.client.HTTPException) as error:
        raise RequestError(0, repr(error)) from None
    # CompleteMultipartUpload can fail with status 200.
    if response.status not in accept and (response.status >= 300 or method == "POST" and response.code):
        raise RequestError(response.status, element("Message", response) or response.body[:300])
    return response


def admin(machine, method, timeout=REQUEST_SECONDS, **fields):
    return json.loads(send(machine, "POST", f"/.ballast/admin/v1/{method}", timeout=timeout, body=json.dumps(fields),
                           headers={"Content-Type": "application/json"}).body)


def get(machine, path, query=None):
    """The content, or None if there is no such object."""
    response = send(machine, "GET", path, query=query, accept=[404])
    return None if response.status == 404 else response.body


def admin_stream(machine, method, **fields):
    body = send(machine, "POST", f"/.ballast/admin/v1/{method}", headers={"Content-Type": "application/json"},
                body=json.dumps(fields)).body
    for line in map(json.loads, body.splitlines()):
        if error := line.get("error") or line.get("result", {}).get("change", {}).get("error"):
            raise RequestError(503, f"{method}: {error}")


def undelete(machine, key, **fields):
    """Can be repeated."""
    admin_stream(machine, "Undelete", target=key, exact=True, **fields)


def create_versioned(machine, bucket):
    """Can be repeated."""
    send(machine, "PUT", f"/{bucket}", accept=[409])
    send(machine, "PUT", f"/{bucket}", query="versioning",
         body="<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")


def holds(machine, bucket, objects):
    """Whether the bucket lists and returns exactly these objects, in which None stands for a deleted one."""
    listing = get(machine, f"/{bucket}", "list-type=2") or b""
    return (re.findall("<Key>(.*?)</Key>", listing.decode()) == sorted(key for key in objects if objects[key]) and
            all(get(machine, f"/{bucket}/{key}") == data for key, data in objects.items()))


class Entry(NamedTuple):
    name: str
    is_intact: Callable  # takes a machine; may raise RequestError


class Upload:

    def __init__(self, machine, path):
        self.path, self.data, self._parts = path, b"", []
        self._query = {"uploadId": element("UploadId", send(machine, "POST", path, query="uploads"))}

    def add_part(self, machine, data):
        number = len(self._parts) + 1
        etag = send(machine, "PUT", self.path, query={"partNumber": number, **self._query}, body=data).headers["ETag"]
        self._parts.append(f"<Part><PartNumber>{number}</PartNumber><ETag>{etag}</ETag></Part>")
        self.data += data

    def complete(self, machine, accept=()):
        send(machine, "POST", self.path, query=self._query, accept=accept,
             body=f"<CompleteMultipartUpload>{''.join(self._parts)}</CompleteMultipartUpload>")

    def is_intact(self, machine):
        self.complete(machine, accept=[404])  # an earlier attempt may have completed it
        return get(machine, self.path) == self.data


class Ledger:
    """Nothing is changed after it has entered `entries`, so every prefix of that list must stay intact, and a write
    with an unknown outcome affects none of it. Thread-safe."""

    def __init__(self, seed, files, journal):
        self.entries = []
        self._seed, self._files, self._journal = seed, files, journal
        self._numbers = itertools.count(1)
        self._settings = iter(SETTINGS.items())

    @staticmethod
    def create_buckets(machine):
        send(machine, "PUT", f"/{UNDONE}", accept=[409])
        admin(machine, "SetUndoWindow", bucket=UNDONE, window="1d")
        create_versioned(machine, VERSIONED)

    def write(self, machine, stage, kind):
        """Returns whether it was acknowledged."""
        name = f"{stage}-{kind}-{next(self._numbers)}"
        try:
            getattr(self, f"_write_{kind}")(machine, name, random.Random(f"{self._seed} {name}"))
            return True
        except RequestError as error:
            self._journal.write(f"not acknowledged by {machine}: {name}: {error}")
            return False

    def record(self, machine, name, is_intact):
        self.entries.append(Entry(name, is_intact))
        self._journal.write(f"acknowledged by {machine}: {name}")

    def verify(self, entries, machines, threads):
        """Reads each entry once. Returns the errors by entry, and raises Failure if a response is wrong."""
        errors, wrong = {}, []

        def read(entry):
            machine = random.choice(machines)
            try:
                if not entry.is_intact(machine):
                    wrong.append(entry.name)
            except RequestError as error:
                errors[entry] = error
                self._journal.write(f"unreadable on {machine}: {entry.name}: {error}")
        with ThreadPoolExecutor(threads) as pool:
            list(pool.map(read, entries))
        if wrong:
            raise Failure(LOST, f"{len(wrong)} missing or wrong: {' '.join(wrong)}")
        return errors

    def _put(self, machine, name, data, bucket=BUCKET, headers=None):
        path = f"/{bucket}/{name}"
        response = send(machine, "PUT", path, body=data, headers=headers)
        query = {"versionId": response.headers["x-amz-version-id"]} if bucket == VERSIONED else None
        self.record(machine, path[1:], lambda reader: get(reader, path, query) == data)

    def _write_inline(self, machine, name, rng):
        self._put(machine, name, rng.randbytes(rng.choice((0, 100, 4000))))

    def _write_packed(self, machine, name, rng):
        """All are in one shard, so that bundles form during the faults."""
        data = mixed(rng.randbytes(rng.choice((5000, 30_000, 70_000, 200_000))))
        self._put(machine, key_in_shard(BUCKET, name, shard=1), data)

    def _write_bundled(self, machine, *_):
        for key, data in bundle_samples(BUCKET).items():
            self._put(machine, key, data)

    def _write_large(self, machine, name, rng):
        self._put(machine, name, rng.randbytes(rng.randrange(1_100_000, 1_500_000)))

    def _write_cold(self, machine, name, rng):
        self._put(machine, name, rng.randbytes(rng.choice((70_000, 1_200_000))), headers={"x-amz-storage-class": COLD})

    def _write_copied(self, machine, name, rng):
        """Its fragments are long enough to be linked. The source is deleted in half of the cases."""
        data, source, path = rng.randbytes(4_300_000), f"{name}-source", f"/{BUCKET}/{name}"
        if renames := rng.random() < 0.5:
            send(machine, "PUT", f"/{BUCKET}/{source}", body=data)
        else:
            self._put(machine, source, data)
        response = send(machine, "PUT", path, headers={"x-amz-copy-source": f"/{BUCKET}/{source}"})
        if response.code:  # a copy can fail with status 200
            raise RequestError(response.status, element("Message", response))
        self.record(machine, path[1:], lambda reader: get(reader, path) == data)
        if renames:
            send(machine, "DELETE", f"/{BUCKET}/{source}")

    def _write_forked(self, machine, name, rng):
        """Changes both sides. The fork then stays, is removed, or is detached and loses its parent."""
        def write(bucket, key, size):
            objects[bucket][key] = mixed(rng.randbytes(size))
            return send(machine, "PUT", f"/{bucket}/{key}", body=objects[bucket][key]).headers["x-amz-version-id"]

        def delete(bucket, key, query=None):
            objects[bucket][key] = None
            return send(machine, "DELETE", f"/{bucket}/{key}", query=query).headers["x-amz-version-id"]

        def record(bucket):
            self.record(machine, bucket, lambda reader: holds(reader, bucket, objects[bucket]))

        parent, end = f"{name}-parent", rng.choice(("stays", "stays", "removed", "detached"))
        objects = {parent: {}}
        create_versioned(machine, parent)
        sizes = {"held": rng.choice((70_000, 1_200_000, 4_300_000)), "inline": 100, "deleted": 100}
        versions = [(key, write(parent, key, size)) for key, size in sizes.items()]
        send(machine, "PUT", f"/{name}", headers={"x-tigris-fork-source-bucket": parent})
        objects[name] = dict(objects[parent])
        versions += [("held", delete(parent, "held")), ("inline", write(parent, "inline", 200))]
        write(name, "own", 30_000)
        delete(name, "deleted", rng.choice((None, {"versionId": "null"})))
        for bucket in {"stays": (parent, name), "removed": (parent,), "detached": (name,)}[end]:
            record(bucket)
        if end == "removed":
            admin(machine, "RemoveBucket", bucket=name, force=True)
            self.record(machine, name, lambda reader: get(reader, f"/{name}", "list-type=2") is None)
        elif end == "detached":
            admin_stream(machine, "DetachFork", bucket=name)
            for key, version in versions:
                delete(parent, key, {"versionId": version})

    def _write_file(self, machine, name, rng):
        file = rng.choice(self._files)
        self._put(machine, f"{name}/{file.name.encode(errors='replace').decode()}", file.read_bytes())

    def _write_encrypted(self, machine, name, rng):
        self._put(machine, name, rng.randbytes(rng.choice((100, 80_000))),
                  headers={"x-amz-server-side-encryption": "AES256"})

    def _write_versions(self, machine, name, rng):
        for size in (20_000, 200):
            self._put(machine, name, mixed(rng.randbytes(size)), VERSIONED)

    def _write_replaced(self, machine, name, rng):
        send(machine, "PUT", f"/{BUCKET}/{key_in_shard(BUCKET, name, shard=1)}", body=rng.randbytes(10_000))
        self._write_packed(machine, name, rng)

    def _write_deleted(self, machine, name, rng, size=10_000):
        path = f"/{BUCKET}/{name}"
        send(machine, "PUT", path, body=mixed(rng.randbytes(size)))
        send(machine, "DELETE", path)
        self.record(machine, path[1:], lambda reader: get(reader, path) is None)

    def _write_undeletable(self, machine, name, rng, overwrites=False):
        """Its verification restores it."""
        key, data = f"{UNDONE}/{name}", mixed(rng.randbytes(rng.choice((100, 10_000, 70_000, 1_200_000))))
        send(machine, "PUT", f"/{key}", body=data)
        send(machine, "PUT" if overwrites else "DELETE", f"/{key}", body=b"later" * overwrites)
        first = admin(machine, "ListDeletedObjects", target=key, exact=True)["objects"][-1]["id"]

        def is_intact(reader):
            undelete(reader, key, id=first, overwrite=True)
            return get(reader, f"/{key}") == data
        self.record(machine, key, is_intact)

    def _write_overwritten(self, machine, name, rng):
        self._write_undeletable(machine, name, rng, overwrites=True)

    def _write_garbage(self, machine, name, rng):
        self._write_deleted(machine, name, rng, 1_000_000)

    def _write_multipart(self, machine, name, rng):
        upload = Upload(machine, f"/{BUCKET}/{name}")
        if rng.random() < 0.1:  # only the last part can be small
            upload.add_part(machine, mixed(rng.randbytes(PART_BYTES)))
        upload.add_part(machine, rng.randbytes(100_000))
        upload.complete(machine)
        self.record(machine, upload.path[1:], lambda reader: get(reader, upload.path) == upload.data)

    def _write_upload(self, machine, name, rng):
        """Leaves it open until it is verified."""
        upload = Upload(machine, f"/{BUCKET}/{name}")
        upload.add_part(machine, rng.randbytes(rng.choice((50_000, 1_200_000))))
        self.record(machine, upload.path[1:], upload.is_intact)

    def _write_key(self, machine, name, rng):
        secret = rng.randbytes(12).hex()
        admin(machine, "CreateKey", id=name, secret=secret)
        self.record(machine, name, lambda reader: BUCKET.encode() in send(reader, "GET", "/", (name, secret)).body)

    def _write_setting(self, machine, name, _):
        for field, value in itertools.islice(self._settings, 1):
            admin(machine, "UpdateSettings", **{field: value})
            self.record(machine, name, lambda reader: admin(reader, "GetSettings")[field] == value)

    def _write_bucket(self, machine, name, rng):
        quota = rng.randrange(1 << 30, 1 << 40)
        send(machine, "PUT", f"/{name}")
        admin(machine, "SetQuota", bucket=name, quota_bytes=quota)
        self.record(machine, name, lambda reader: admin(reader, "GetBucket", bucket=name)["quota_bytes"] == quota)
