// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "protos/recovery_log.pb.h"

// The names and contents of recovery files (docs/internals/formats/recovery_files.md). No I/O.

namespace ballast::recovery {

using v1::recovery_log::BucketCopy;
using v1::recovery_log::Catalog;
using v1::recovery_log::Description;
using v1::recovery_log::Page;

inline constexpr char kDescriptions[] = "descriptions/";
inline constexpr char kTargets[] = "targets/";

// These names sort by their numbers. The files of a target's later rounds follow its RoundPrefix.
std::string TargetPrefix(uint64_t target);
std::string RoundPrefix(uint64_t target, uint64_t round);
std::string InventoryName(uint64_t target, uint64_t round, uint64_t page);
std::string JournalName(uint64_t target, uint64_t round, uint64_t unix_us);
bool IsJournalName(absl::string_view name);

// A time such as 20270101T093000.123Z, which follows `newest` (empty: none) even if the clock does not.
std::string NextGeneration(uint64_t unix_ms, const std::string& newest);
bool IsGeneration(const std::string& text);
// All but the three newest, and the first of each of the seven newest days.
std::vector<std::string> ExpiredGenerations(const std::set<std::string>& generations);

// The name is authenticated, so a file cannot take the place of another.
absl::StatusOr<std::string> SealFile(const std::string& key, const std::string& name,
                                     const google::protobuf::MessageLite& content);
// PERMISSION_DENIED: another key. DATA_LOSS. FAILED_PRECONDITION: a later format.
absl::Status OpenFile(const std::string& key, const std::string& name, absl::string_view file,
                      google::protobuf::MessageLite& content);

}  // namespace ballast::recovery
