// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/base/rng.h"
#include "protos/internal/migration_service.pb.h"

namespace ballast::testing {

template <typename Response>
void DamagePart(Rng&, Response&) {}
inline void DamagePart(Rng& rng, v1::FetchShardResponse& piece) {
  piece.mutable_data()->resize(rng.Below(piece.data().size() + 1));
}
inline void DamagePart(Rng& rng, v1::FetchCommandsResponse& commands) {
  if (rng.OneIn(3)) {
    commands.set_frozen(!commands.frozen());
  } else if (commands.applied_size() > 0) {
    commands.mutable_applied()->DeleteSubrange(
        static_cast<int>(rng.Below(static_cast<uint64_t>(commands.applied_size()))), 1);
  }
}

// The answer as it arrives. One in twenty comes from a bad network or a bad machine: a part of what it brings
// is missing or wrong, or one byte is another. What cannot be read any more is an error, as gRPC has it.
template <typename Response>
absl::StatusOr<Response> MaybeDamaged(Rng& rng, absl::StatusOr<Response> answer) {
  if (!answer.ok() || !rng.OneIn(20)) {
    return answer;
  }
  if (rng.OneIn(2)) {
    DamagePart(rng, *answer);
    return answer;
  }
  std::string bytes = answer->SerializeAsString();
  if (!bytes.empty()) {
    bytes[rng.Below(bytes.size())] = static_cast<char>(rng.Below(256));
  }
  if (!answer->ParseFromString(bytes)) {
    return absl::InternalError("the answer cannot be read");
  }
  return answer;
}

}  // namespace ballast::testing
