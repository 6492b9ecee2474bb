// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/string_view.h"

// Names on a disk that the mirror knows (docs/internals/formats/mirror.md).

namespace ballast::mirror {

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

}  // namespace ballast::mirror
