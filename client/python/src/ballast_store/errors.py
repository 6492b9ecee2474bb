# SPDX-License-Identifier: Apache-2.0
"""The exceptions of the package, and what a failure says about its operation (docs/reference/clients.md#errors)."""

from typing import Any, Literal

from google.protobuf.message import DecodeError
from grpc import StatusCode

from .messages import ErrorDetail, Reason, StatusDetails

Outcome = Literal["final", "not executed", "unknown"]

_NOT_EXECUTED = {"NOT_LEADER", "WRONG_GROUP", "NOT_READY", "OVERLOADED", "CHUNK_UNAVAILABLE", "PEER_UNREACHABLE",
                 "CHAIN_FAILED"}
# The transport makes these too, so without a reason the operation may have happened.
_TRANSPORT_CODES = {StatusCode.UNAVAILABLE, StatusCode.DEADLINE_EXCEEDED, StatusCode.CANCELLED, StatusCode.UNKNOWN,
                    StatusCode.INTERNAL, StatusCode.RESOURCE_EXHAUSTED}


def reason_number(name: str) -> int:
    """0 for a name that this version does not know."""
    return int(getattr(Reason, f"REASON_{name}", 0))


class BallastError(Exception):
    """The base of all failures of the store or the connection to it.

    code         a grpc.StatusCode
    reason       a number of messages.Reason, and 0 if there is none; `reason_name` is its name
    detail       a messages.ErrorDetail, with at most one hint
    s3_code      such as NoSuchBucket, if a rule of the S3 endpoint refused the call; otherwise empty
    outcome      "final": another attempt cannot help; "not executed": the attempt did nothing; or "unknown"
    served       whether it came from the method's handler, and not from the transport or an earlier refusal
    """

    def __init__(self, code: StatusCode, text: str, reason: int = 0, detail: ErrorDetail | None = None) -> None:
        super().__init__(text)
        self.code = code
        self.detail = detail if detail is not None else ErrorDetail(reason=reason)
        self.reason = self.detail.reason
        self.s3_code = ""
        self.served = False
        self.outcome: Outcome = "final"
        if self.reason_name in _NOT_EXECUTED:
            self.outcome = "not executed"
        elif self.reason_name == "OUTCOME_UNKNOWN" or (self.reason == 0 and code in _TRANSPORT_CODES):
            self.outcome = "unknown"

    @property
    def reason_name(self) -> str:
        """Such as OBJECT_NOT_FOUND; empty without a reason."""
        if self.reason == 0:
            return ""
        if self.reason not in Reason.values():
            return f"REASON_{self.reason}"  # of a newer server
        return Reason.Name(self.reason).removeprefix("REASON_")

    def __reduce__(self) -> tuple[Any, ...]:
        # For multiprocessing. The classes of a private descriptor pool cannot be pickled.
        state = {"outcome": self.outcome, "served": self.served, "s3_code": self.s3_code}
        return type(self), (self.code, str(self), self.reason), state

    @staticmethod
    def of(error: Any, address: str = "") -> "BallastError":
        """The typed error for a grpc.RpcError."""
        trailers = dict(error.trailing_metadata() or ())
        text = f"{address}{': ' if address else ''}{error.details() or error.code().name}"
        result = typed_error(error.code(), text, _detail_of(trailers.get("grpc-status-details-bin", b"")))
        result.served = "ballast-served" in trailers
        result.s3_code = trailers.get("ballast-s3-error", "")
        return result

    @staticmethod
    def made_here(reason: int, code: StatusCode, text: str) -> "BallastError":
        return typed_error(code, text, ErrorDetail(reason=reason))


class NotFound(BallastError):
    """The object, bucket, pool, key or other subject does not exist."""


class AlreadyExists(BallastError):
    """Something different has this name."""


class InvalidArgument(BallastError):
    """The request is malformed; the text names the field."""


class OutOfRange(BallastError):
    """A range begins past the end of the object."""


class FailedPrecondition(BallastError):
    """The state of the store does not allow the operation."""


class GenerationMismatch(FailedPrecondition):
    """`if_generation_match` did not hold, or the object was replaced while it was read."""


class ObjectLocked(FailedPrecondition):
    """A retention period or a legal hold protects the object."""


class Unauthenticated(BallastError):
    """The credentials or the access key are missing, wrong or revoked."""


class PermissionDenied(BallastError):
    """The role or the access key does not allow the operation."""


class NoSpace(BallastError):
    """The disks are full, or the bucket has reached its quota."""


class ChecksumMismatch(BallastError):
    """The content does not match its CRC32C."""


class Unavailable(BallastError):
    """No machine served the call in time. Nothing was changed."""


class OutcomeUnknown(BallastError):
    """A change may or may not have been made. Read the state before you repeat it."""


_BY_REASON: dict[str, type[BallastError]] = {
    "GENERATION_MISMATCH": GenerationMismatch, "GENERATION_GONE": GenerationMismatch, "OBJECT_LOCKED": ObjectLocked,
    "NO_SPACE": NoSpace, "METADATA_FULL": NoSpace, "CHECKSUM_MISMATCH": ChecksumMismatch, "OVERLOADED": Unavailable,
    "OUTCOME_UNKNOWN": OutcomeUnknown}
_BY_CODE: dict[StatusCode, type[BallastError]] = {
    StatusCode.NOT_FOUND: NotFound, StatusCode.ALREADY_EXISTS: AlreadyExists,
    StatusCode.INVALID_ARGUMENT: InvalidArgument, StatusCode.OUT_OF_RANGE: OutOfRange,
    StatusCode.FAILED_PRECONDITION: FailedPrecondition, StatusCode.UNAUTHENTICATED: Unauthenticated,
    StatusCode.PERMISSION_DENIED: PermissionDenied, StatusCode.UNAVAILABLE: Unavailable,
    StatusCode.DEADLINE_EXCEEDED: Unavailable}


def _detail_of(trailer: bytes) -> ErrorDetail:
    """A trailer that cannot be parsed counts as absent."""
    try:
        for packed in StatusDetails.FromString(trailer).details:
            if packed.type_url.endswith("/ballast.v1.ErrorDetail"):
                return ErrorDetail.FromString(packed.value)
    except DecodeError:
        pass
    return ErrorDetail()


def typed_error(code: StatusCode, text: str, detail: ErrorDetail) -> BallastError:
    kind = _BY_REASON.get(BallastError(code, text, detail=detail).reason_name, _BY_CODE.get(code, BallastError))
    return kind(code, text, detail=detail)


def checksum_mismatch(text: str) -> BallastError:
    return ChecksumMismatch(StatusCode.DATA_LOSS, text, Reason.REASON_CHECKSUM_MISMATCH)


def invalid_argument(text: str) -> BallastError:
    return InvalidArgument(StatusCode.INVALID_ARGUMENT, text, Reason.REASON_INVALID_ARGUMENT)


def outcome_unknown(cause: BallastError) -> BallastError:
    return OutcomeUnknown(StatusCode.UNAVAILABLE, f"the change may or may not have been made: {cause}",
                          Reason.REASON_OUTCOME_UNKNOWN)


def not_executed(error: BallastError) -> BallastError:
    """Marks the failure of an attempt that is known to have had no effect."""
    if error.outcome == "unknown":
        error.outcome = "not executed"
    return error
