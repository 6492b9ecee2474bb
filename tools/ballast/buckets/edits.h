// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "gateway/s3/model/tags.h"

// The short forms of `ballast bucket`. Each changes one part of a stored document and keeps the rest.
// An empty document means none. Pure.

namespace ballast::bucket_cli {

// "30d" or "2y". The unit is required, because a wrong guess would delete or lock objects.
struct Period {
  uint32_t count = 0;
  bool in_years = false;

  static absl::StatusOr<Period> Parse(absl::string_view what, absl::string_view text);
  uint64_t days() const { return uint64_t{count} * (in_years ? 365 : 1); }
};

// `mode` is "governance" or "compliance".
std::string RetentionDocument(absl::string_view mode, Period period);

// `mode` is "on", which keeps an existing default, "off", "sse-s3" or "sse-kms".
std::string EditEncryption(const std::string& stored, absl::string_view mode,
                           const std::string& key);

// NOT_FOUND if a tag to remove is missing.
absl::StatusOr<std::string> EditTags(const std::string& stored, const s3::Tags& add,
                                     const std::vector<std::string>& remove);

// An absent number stays as it is, and 0 removes the action.
struct ExpiryChange {
  std::string prefix = "";
  std::optional<uint64_t> object_days = std::nullopt;
  std::optional<uint64_t> old_version_days = std::nullopt;
  std::optional<uint64_t> upload_days = std::nullopt;
};

// Changes the lifecycle rule with the id "ballast-expiry" or "ballast-expiry:PREFIX".
// FAILED_PRECONDITION if another tool has disabled that rule or changed its filter.
absl::StatusOr<std::string> EditExpiry(const std::string& stored, const ExpiryChange& change);

}  // namespace ballast::bucket_cli
