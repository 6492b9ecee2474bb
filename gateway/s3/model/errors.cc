// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/model/errors.h"

#include "common/types/error.h"

namespace ballast::s3 {

absl::Status ToS3(const absl::Status& status) {
  if (ErrorOf(status).name != "InternalError") {
    return status;
  }
  switch (ReasonOf(status)) {
    case v1::REASON_OBJECT_NOT_FOUND:
      return MakeError(kNoSuchKey, "there is no such object");
    case v1::REASON_GENERATION_MISMATCH:
      return MakeError(kPreconditionFailed, "the object is another one by now, or is not there");
    case v1::REASON_DRAFT_ENDED:
      return MakeError(kNoSuchUpload, "there is no such upload, or it has ended");
    case v1::REASON_NO_SPACE:
    case v1::REASON_METADATA_FULL:
      return MakeError(kStorageFull, status.message());
    case v1::REASON_OUT_OF_RANGE:
      return MakeError(kInvalidRange, status.message());
    case v1::REASON_INVALID_ARGUMENT:
      return MakeError(kInvalidArgument, status.message());
    default:
      break;
  }
  if (absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status) ||
      absl::IsResourceExhausted(status) || absl::IsAborted(status)) {
    return MakeError(kServiceUnavailable, status.message());
  }
  return status;
}

}  // namespace ballast::s3
