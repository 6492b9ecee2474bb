// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/cord.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"

namespace ballast::mirror {

// Names on a disk that the mirror knows (common/mirror/FORMATS.md).

inline constexpr char kRecordName[] = "mirror";
// The mirrored directories.
inline constexpr const char* kServices[] = {"master", "shardctl"};
// Beside "master" while Mirror::ReplaceMaster runs.
inline constexpr char kNextMasterName[] = "master.next";
inline constexpr char kFormerMasterName[] = "master.former";
// On a witness that keeps a stale copy.
inline constexpr char kKeptMarker[] = "master/stale";
// In each mirrored directory of such a copy, while its replacement is made.
inline constexpr char kStagingName[] = "next";

// "master/next/log" for "master/log".
inline std::string StagedPath(std::string path) {
  path.insert(std::min(path.find('/'), path.size()), std::string("/") + kStagingName);
  return path;
}

// Only the length of such a file matters.
inline bool IsReserve(absl::string_view path) { return absl::EndsWith(path, "/reserve"); }

// Errors that say that this machine's copies of the metadata are damaged or out of date. Their advice
// is for a store that is alone; a node of a cluster takes another node's copy instead.

inline constexpr char kLossPayload[] = "ballast/metadata-loss";

// The message is `loss` followed by `advice`.
inline absl::Status MetadataLost(absl::StatusCode code, absl::string_view loss,
                                 absl::string_view advice) {
  absl::Status status(code, absl::StrCat(loss, advice));
  status.SetPayload(kLossPayload, absl::Cord(loss));
  return status;
}

// The `loss` of a result of MetadataLost; none for any other status.
inline std::optional<std::string> LossOf(const absl::Status& status) {
  const auto loss = status.GetPayload(kLossPayload);
  return loss.has_value() ? std::optional(std::string(*loss)) : std::nullopt;
}

inline constexpr char kDamagedSnapshotPayload[] = "ballast/damaged-snapshot";

// Says that the failure is in the snapshots of the member in `directory`, and not in its log.
inline absl::Status WithDamagedSnapshot(absl::Status failure, const std::string& directory) {
  failure.SetPayload(kDamagedSnapshotPayload, absl::Cord(directory));
  return failure;
}

// That directory; none for any other status.
inline std::optional<std::string> DamagedSnapshotOf(const absl::Status& status) {
  const auto directory = status.GetPayload(kDamagedSnapshotPayload);
  return directory.has_value() ? std::optional(std::string(*directory)) : std::nullopt;
}

}  // namespace ballast::mirror
