// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "common/types/error.h"
#include "protos/master_service.pb.h"

// What a caller is told of one operation, whether it went alone or with others. Pure.

namespace ballast::client {

// Some try may have been executed, and that cannot be learned any more.
inline absl::Status OutcomeUnknown(absl::string_view why) {
  return MakeError(v1::REASON_OUTCOME_UNKNOWN,
                   absl::StrCat("the outcome of the operation is unknown: ", why));
}

// A SealChunks that is refused because servers are gone has its answer from the log: no other try of it
// changes that, and the chunk is to be written again.
inline bool IsRefusedSeal(const google::protobuf::Message& request, const absl::Status& status) {
  return ReasonOf(status) == v1::REASON_CHUNK_UNAVAILABLE &&
         request.GetDescriptor() == v1::SealChunksRequest::descriptor();
}

// A group that a round of calls was to go to is not in the configuration any more: the next round finds
// out where its shards are.
inline absl::Status GroupLeft(const absl::Status& status) {
  return NotReadyError(status.message(), absl::ZeroDuration());
}

// True if a final error is about the request itself: then it is the answer, also to earlier tries.
// Others (of a foreign server at this address, of a session that ended, or of a leader that takes
// in nothing new now) know nothing of what those did.
inline bool AnswersTheRequest(const absl::Status& status) {
  switch (ReasonOf(status)) {
    case v1::REASON_UNSPECIFIED:
    case v1::REASON_WRONG_CLUSTER:
    case v1::REASON_SESSION_EXPIRED:
    case v1::REASON_METADATA_FULL:
      return false;
    default:
      return true;
  }
}

// Of one of many in an answer: a message with code, error and text.
template <typename Outcome>
absl::Status StatusOf(const Outcome& outcome) {
  if (outcome.code() == 0) {
    return absl::OkStatus();
  }
  if (outcome.error().reason() != v1::REASON_UNSPECIFIED) {
    return MakeError(outcome.error(), outcome.text());
  }
  return absl::Status(static_cast<absl::StatusCode>(outcome.code()), outcome.text());
}

}  // namespace ballast::client
