// SPDX-License-Identifier: Apache-2.0
#include "catalog/protocol/errors.h"

#include "absl/strings/str_cat.h"
#include "common/types/error.h"
#include "common/types/error_texts.h"

namespace ballast::s3 {
namespace {

// Amazon's words, by which s3fs recognizes the error.
constexpr absl::string_view kConditionFailedText =
    "At least one of the pre-conditions you specified did not hold";

}  // namespace

absl::Status ConditionFailed(absl::string_view condition) {
  return WithElement(MakeError(kPreconditionFailed, kConditionFailedText), "Condition", condition);
}

absl::Status TooLarge(const ErrorCode& code, absl::string_view text, uint64_t bytes,
                      uint64_t bytes_max) {
  return WithElement(WithElement(MakeError(code, text), "Size", absl::StrCat(bytes)),
                     "MaxSizeAllowed", absl::StrCat(bytes_max));
}

absl::Status ToS3(const absl::Status& status) {
  if (ErrorOf(status).name != "InternalError") {
    return status;
  }
  switch (ReasonOf(status)) {
    case v1::REASON_OBJECT_NOT_FOUND:
      return MakeError(kNoSuchKey, "the object does not exist");
    case v1::REASON_GENERATION_MISMATCH:
      return MakeError(kPreconditionFailed, kConditionFailedText);
    case v1::REASON_OBJECT_LOCKED:
      return MakeError(
          kAccessDenied,
          absl::StrCat(status.message(), IsGovernanceRetention(status)
                                             ? "; bypassing it needs s3:BypassGovernanceRetention"
                                             : ""));
    case v1::REASON_DRAFT_ENDED:
      return MakeError(kNoSuchUpload, "the upload does not exist, or was completed or aborted");
    case v1::REASON_NO_SPACE:
    case v1::REASON_METADATA_FULL:
      // With a delay, space is being reclaimed.
      return MakeError(DetailOf(status)->retry_after_ms() > 0 ? kSlowDown : kStorageFull,
                       status.message());
    case v1::REASON_EVENT_QUEUE_FULL:
      return MakeError(kSlowDown, status.message());
    case v1::REASON_STORE_MOVED:
      return MakeError({"StoreMoved", 403}, status.message());
    case v1::REASON_OUT_OF_RANGE:
      return MakeError(kInvalidRange, status.message());
    case v1::REASON_INVALID_ARGUMENT:
      return MakeError(kInvalidArgument, status.message());
    default:
      break;
  }
  // Only damaged data and bugs are permanent.
  if (absl::IsDataLoss(status) || absl::IsInternal(status) || absl::IsInvalidArgument(status)) {
    return status;
  }
  return MakeError(kServiceUnavailable, status.message());
}

}  // namespace ballast::s3
