// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <pugixml.hpp>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "catalog/documents/tags.h"
#include "common/types/objects/storage_class.h"

namespace ballast::s3 {

// What filters look at beside the key.
struct FilterFacts {
  uint64_t size_bytes = 0;
  Tags tags = {};
};

// A Transition or NoncurrentVersionTransition. The fields are as in LifecycleRule.
struct Transition {
  StorageClass to = StorageClass::kStandard;
  bool of_noncurrent = false;
  absl::Duration age = absl::InfiniteDuration();
  absl::Time date = absl::InfiniteFuture();
  uint32_t noncurrent_kept = 0;

  // An age of 0 days is not rounded.
  absl::Time TimeFor(uint64_t since_unix_ms) const;
};

// What a bucket's rules (the XML of LifecycleConfiguration) remove, or move to another class.
struct LifecycleRule {
  std::string prefix;
  absl::Duration object_age = absl::InfiniteDuration();  // since the last change
  absl::Time object_date = absl::InfiniteFuture();       // from then on, whatever their age
  absl::Duration upload_age = absl::InfiniteDuration();  // of uploads that were not completed
  std::string id = "";
  Tags tags = {};  // all must match
  std::optional<uint64_t> size_above = std::nullopt;
  std::optional<uint64_t> size_below = std::nullopt;
  absl::Duration noncurrent_age = absl::InfiniteDuration();  // since the successor was created
  uint32_t noncurrent_kept = 0;       // the newest noncurrent entries stay, whatever their age
  bool removes_sole_markers = false;  // at once; otherwise object_age and object_date apply to them
  bool expires_all_versions = false;  // an expired object takes its key's older entries with it
  std::vector<Transition> transitions = {};

  bool Selects(absl::string_view key, const FilterFacts& facts) const;

  // When an object or an upload with this key expires; never if the rule does not apply. An age is
  // rounded up to the next midnight UTC.
  absl::Time ObjectExpiry(absl::string_view key, uint64_t modified_unix_ms,
                          const FilterFacts& facts = {}) const;
  absl::Time NoncurrentExpiry(absl::string_view key, uint64_t noncurrent_unix_ms,
                              const FilterFacts& facts) const;
  absl::Time UploadExpiry(absl::string_view key, uint64_t begun_unix_ms) const;
};

struct Expiry {
  absl::Time time = absl::InfiniteFuture();
  absl::string_view rule_id;
};
// The earliest expiry by any of the rules.
Expiry ObjectExpiry(absl::Span<const LifecycleRule> rules, absl::string_view key,
                    uint64_t modified_unix_ms, const FilterFacts& facts = {});
Expiry UploadExpiry(absl::Span<const LifecycleRule> rules, absl::string_view key,
                    uint64_t begun_unix_ms);

// OK if the rules are valid and each enabled one can be carried out as written.
// MalformedXML, InvalidArgument, InvalidRequest, InvalidStorageClass. Clients send back the rules that they
// do not change, so any NoncurrentVersionTransition is accepted in a rule that has one in `stored`.
absl::Status CheckLifecycle(pugi::xml_node rules, absl::string_view stored = "");

// The rules that are in force. Pure.
std::vector<LifecycleRule> ParseLifecycle(absl::string_view rules);

}  // namespace ballast::s3
