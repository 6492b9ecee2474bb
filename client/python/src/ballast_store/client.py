# SPDX-License-Identifier: Apache-2.0
"""The client of a cluster."""

import contextlib
import functools
import os
from pathlib import Path
from typing import Iterable, Iterator, Mapping, Protocol, Sequence, overload

from ._access_key import AccessKey
from ._connection import Connection, wire
from ._content import joined
from ._grpc_admin import GrpcTransport
from ._source import PIECE_BYTES, Buffer, Readable, Source
from ._upload import Upload
from .admin import Admin
from .download import Download
from .errors import BallastError, GenerationMismatch, NotFound, invalid_argument
from .files import output, write_all, write_behind
from .objects import ObjectInfo, Prefix, PutResult, object_info

_RESTARTS_MAX = 3


class Writable(Protocol):
    def write(self, data: bytes, /) -> object: ...


class Client:
    """Objects, and through `admin` everything else. Thread-safe; a forked process needs a client of its own.

    cluster      HOST:PORT of one or more machines, as a list or with commas. Default: $BALLAST_CLUSTER, or else
                 127.0.0.1:7400.
    credentials  the directory that `ballast credentials` wrote, or "" for plain text. Default: $BALLAST_CREDENTIALS.
    timeout      for how many seconds an operation is retried without progress
    discover     whether to fail over to the cluster's other machines too; turn it off behind a load balancer
    access_key   with `secret_key`, and `session_token` if it is temporary. Objects and buckets are then used with the
                 key's rights, as over S3. It has no default, and excludes `admin`.
    ca_file      the cluster's ca.pem, for TLS without `credentials`

    The first call connects. Failures are subclasses of BallastError, and OSError for local files.
    """

    def __init__(self, cluster: str | Sequence[str] | None = None, *, credentials: str | Path | None = None,
                 timeout: float = 30, discover: bool = True, access_key: str | None = None,
                 secret_key: str | None = None, session_token: str | None = None,
                 ca_file: str | Path | None = None) -> None:
        if cluster is None:
            cluster = os.environ.get("BALLAST_CLUSTER") or "127.0.0.1:7400"
        if credentials and ca_file:
            raise invalid_argument("ca_file excludes credentials, which have their own ca.pem")
        if credentials is None and not ca_file:
            credentials = os.environ.get("BALLAST_CREDENTIALS")
        signs = (access_key, secret_key, session_token) != (None, None, None)
        key = AccessKey(access_key, secret_key, session_token) if signs else None
        self._connection = Connection(cluster, credentials, timeout, discover, key, ca_file)
        self._signs = signs

    @functools.cached_property
    def admin(self) -> Admin:
        """Administration with the client's certificate. InvalidArgument if the client has an access key."""
        if self._signs:
            raise invalid_argument("client.admin cannot use an access key; call Admin.with_access_key with the URL of "
                                   "the S3 port, or use a client without a key")
        return Admin(GrpcTransport(self._connection))

    def close(self) -> None:
        """Cancels the calls in flight."""
        self._connection.close()

    def __enter__(self) -> "Client":
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    @property
    def endpoints(self) -> list[str]:
        """The known machines, starting with the one in use."""
        return self._connection.addresses.all()

    def create_bucket(self, bucket: str) -> bool:
        """Returns False if the caller has the bucket already, and raises AlreadyExists if another user has it."""
        response = self._connection.call("CreateBucket", bucket, wire.CreateBucketRequest(bucket=bucket), "repeatable")
        return bool(wire.CreateBucketResponse.FromString(response).created)

    def put(self, key: str, content: Buffer | os.PathLike[str] | Readable | Iterable[Buffer], *,
            metadata: Mapping[str, str] | None = None, if_generation_match: int | None = None, replicas: int = 0,
            size: int | None = None) -> PutResult:
        """Stores bytes, the file at a path, the rest of a binary file object, or the bytes of an iterable.

        The object becomes visible as a whole, and is durable on return. After a machine's failure the put starts again
        at another, unless more than 2 MiB were read from a source that cannot be rewound.

        if_generation_match  the generation that the object must have; 0: it must not exist
        replicas             1 to 5; 0: the store's protection
        size                 the content's size in bytes, to be verified
        """
        with contextlib.ExitStack() as files:
            source = Source(files.enter_context(open(content, "rb")) if isinstance(content, os.PathLike) else content,
                            size)
            header = wire.PutRequest(
                key=key, size_bytes=source.size, if_generation_match=if_generation_match, replicas=replicas,
                metadata=[wire.Metadata(name=name, value=value) for name, value in (metadata or {}).items()])
            result = Upload(self._connection, header, source).run()
        return result

    def get(self, key: str, *, offset: int = 0, length: int | None = None,
            if_generation_match: int | None = None) -> bytes:
        """The content, or a range that is cut at the end. It starts again if the object is replaced meanwhile."""
        restarts = _RESTARTS_MAX if if_generation_match is None else 0
        while True:
            try:
                with self.stream(key, offset=offset, length=length, if_generation_match=if_generation_match) as pieces:
                    return joined(pieces._views(), pieces._length)
            except GenerationMismatch:
                if restarts == 0:
                    raise
                restarts -= 1

    def get_file(self, key: str, target: str | os.PathLike[str] | Writable, *, offset: int = 0,
                 length: int | None = None, if_generation_match: int | None = None, fsync: bool = False) -> ObjectInfo:
        """Writes the content to a path or a binary file object.

        A regular file at the path is replaced atomically, or stays as it was. With `fsync`, the content is on the disk
        before that.
        """
        with contextlib.ExitStack() as stack:
            download = stack.enter_context(
                self.stream(key, offset=offset, length=length, if_generation_match=if_generation_match))
            file = stack.enter_context(output(target, fsync)) if isinstance(target, (str, os.PathLike)) else None
            if file and file.seekable() and download._length > PIECE_BYTES:
                write_behind(file, download._views())
            else:
                for piece in download._views():
                    write_all(file or target, piece)
        return download.info

    def stream(self, key: str, *, offset: int = 0, length: int | None = None,
               if_generation_match: int | None = None) -> Download:
        """The attributes and the content in pieces. After a machine's failure it continues at another.

        It fails with GenerationMismatch if the object has been replaced by then.
        """
        return Download(self._connection, wire.GetRequest(key=key, offset_bytes=offset, length_bytes=length,
                                                          if_generation_match=if_generation_match))

    def stat(self, key: str) -> ObjectInfo:
        response = self._connection.call("Stat", key, wire.StatRequest(key=key), "read")
        return object_info(wire.Object.FromString(response))

    def delete(self, key: str, *, if_generation_match: int | None = None, missing_ok: bool = False) -> int | None:
        """Returns the generation that was removed, or with `missing_ok` None if there was no object.

        If the response is lost, only an unconditional delete with `missing_ok` is repeated.
        """
        request = wire.DeleteRequest(key=key, if_generation_match=if_generation_match)
        repeatable = missing_ok and if_generation_match is None
        try:
            response = self._connection.call("Delete", key, request, "repeatable" if repeatable else "once")
        except BallastError as error:
            # After a lost response, the repetition's NotFound is the cause of an OutcomeUnknown.
            cause = error.__cause__ or error
            if missing_ok and isinstance(cause, NotFound) and cause.s3_code != "NoSuchBucket":
                return None
            raise
        return int(wire.DeleteResponse.FromString(response).generation)

    @overload
    def list(self, prefix: str = "", *, start_after: str = "", page_size: int = 0) -> Iterator[ObjectInfo]:
        ...

    @overload
    def list(self, prefix: str = "", *, delimiter: str, start_after: str = "",
             page_size: int = 0) -> Iterator[ObjectInfo | Prefix]:
        ...

    def list(self, prefix: str = "", *, delimiter: str = "", start_after: str = "",
             page_size: int = 0) -> Iterator[ObjectInfo | Prefix]:
        """The objects in the order of their keys. Keys with the delimiter after the prefix are listed as a Prefix."""
        request = wire.ListRequest(prefix=prefix, delimiter=delimiter, start_after=start_after, limit=page_size)
        while True:
            page = wire.ListResponse.FromString(self._connection.call("List", prefix, request, "read"))
            entries: Sequence[ObjectInfo | Prefix] = [*map(object_info, page.objects), *map(Prefix, page.prefixes)]
            yield from sorted(entries, key=lambda entry: entry.key)
            if not page.next_start_after:
                return
            request.start_after = page.next_start_after
