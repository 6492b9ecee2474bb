// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/string_view.h"
#include "common/types/error.h"

namespace ballast {

// A name is the default zone, and may get a suffix to make it unique.
inline constexpr size_t kNodeNameBytesMax = 48;
inline constexpr size_t kZoneNameBytesMax = 64;

inline bool IsNameCharacter(char c) {
  return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '.' || c == '_' || c == '-';
}

inline absl::Status ValidateZone(absl::string_view zone) {
  if (zone.size() <= kZoneNameBytesMax && std::all_of(zone.begin(), zone.end(), IsNameCharacter)) {
    return absl::OkStatus();
  }
  return InvalidArgument("a zone must be at most 64 letters, digits and ._-");
}

inline absl::Status ValidateNodeName(absl::string_view name) {
  if (!name.empty() && name.size() <= kNodeNameBytesMax && ValidateZone(name).ok()) {
    return absl::OkStatus();
  }
  return InvalidArgument("a node name must be 1 to 48 letters, digits and ._-");
}

}  // namespace ballast
