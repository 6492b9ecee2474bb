// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"

namespace ballast {

// What masters and clients know of buckets and versions.

// The text before the first slash; empty if there is none.
inline absl::string_view BucketOfKey(absl::string_view key) {
  const size_t slash = key.find('/');
  return slash == key.npos ? absl::string_view() : key.substr(0, slash);
}

// Whether metadata entries that start with this name may change within a version: tags and ACLs.
// Part of what the log means.
inline bool IsMutableInVersion(absl::string_view name) {
  return absl::StartsWith(name, "x-amz-tagging") || absl::StartsWith(name, "x-amz-acl");
}

// "null" for 0, otherwise 16 hexadecimal digits in lower case. ParseVersionId accepts nothing else.
inline std::string VersionIdText(uint64_t version_id) {
  return version_id == 0 ? "null" : absl::StrCat(absl::Hex(version_id, absl::kZeroPad16));
}

inline std::optional<uint64_t> ParseVersionId(absl::string_view text) {
  uint64_t id = 0;
  if (text != "null" && !absl::SimpleHexAtoi(text, &id)) return std::nullopt;
  return VersionIdText(id) == text ? std::optional(id) : std::nullopt;
}

// In replication, this stands for all keys that are in no bucket and are not reserved
// (docs/design/replication.md#pending-keys). No bucket can have the name.
inline constexpr char kUnbucketed[] = ".unbucketed";

// What precedes an object's name in its key.
inline std::string KeyPrefixOf(absl::string_view bucket) {
  return bucket == kUnbucketed ? "" : absl::StrCat(bucket, "/");
}

}  // namespace ballast
