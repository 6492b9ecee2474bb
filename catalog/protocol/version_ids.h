// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/strings/string_view.h"
#include "common/types/objects/buckets.h"

// Version ids as S3 clients see them: the store's own, and those that imported entries keep from
// another store. Pure.

namespace ballast::s3 {

inline constexpr char kKeptIdName[] = "x-ballast-version-id";  // metadata: see EncodeKeptId
inline constexpr char kVersionIdHeader[] = "x-amz-version-id";

constexpr bool IsKeptVersionId(uint64_t version_id) { return version_id >> 63 != 0; }

// 20 to 128 letters, digits and ._-+/=, which no id of this store is.
bool CanKeepVersionId(absl::string_view text);

// The number by which the masters know an id; absent if no version can have it. Each version has only
// one text, so that a policy's condition cannot be bypassed with another.
std::optional<uint64_t> ReadVersionId(absl::string_view text);

// The value of kKeptIdName. Requires: CanKeepVersionId(text).
std::string EncodeKeptId(absl::string_view text);

// The id of an ObjectInfo or an Event.
template <typename Facts>
std::string VersionIdOf(const Facts& facts) {
  if (IsKeptVersionId(facts.version_id())) {
    for (const auto& entry : facts.metadata()) {
      if (entry.name() == kKeptIdName) return entry.value().substr(entry.value().find(' ') + 1);
    }
  }
  return VersionIdText(facts.version_id());
}

// The inverse, for an ObjectInfo that describes an S3 response.
template <typename Facts>
void SetVersionId(absl::string_view text, Facts& facts) {
  facts.set_version_id(ReadVersionId(text).value_or(0));
  if (!CanKeepVersionId(text)) return;
  auto& entry = *facts.add_metadata();
  entry.set_name(kKeptIdName);
  entry.set_value(EncodeKeptId(text));
}

}  // namespace ballast::s3
