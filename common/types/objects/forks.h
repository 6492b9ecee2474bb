// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "absl/strings/string_view.h"
#include "common/types/feature_level.h"
#include "protos/errors.pb.h"
#include "protos/object_info.pb.h"

// What masters and clients know of forks (docs/design/forks.md). Pure.
//
// A key of a fork inherits the object that the parent's snapshot shows, as its null version. A null
// entry of its own takes that place for good: it is a copy, or a whiteout if the version was removed.

namespace ballast {

inline constexpr FeatureLevel kForksLevel = 14;

// Of inherited objects and whiteouts. Every other entry of a fork has a higher one.
inline constexpr uint64_t kInheritedGeneration = 1;

// Any other delete marker has a time.
inline bool IsWhiteout(bool is_delete_marker, uint64_t modified_unix_ms) {
  return is_delete_marker && modified_unix_ms == 0;
}

// The key or prefix with `bucket` in place of its own. Requires: it has a slash.
std::string KeyInBucket(absl::string_view key, absl::string_view bucket);

// Turns an object or folder of the parent's snapshot into what the fork shows. It loses its
// version id, lock, owner and grants.
void Inherit(absl::string_view fork, const v1::ForkSource& source, v1::ObjectInfo& object);

}  // namespace ballast
