// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "catalog/documents/tags.h"

namespace ballast::bucket_cli {

// The bucket settings that are documents of S3, as `ballast bucket` names and shows them. Pure.

struct Setting {
  const char* name;
  const char* subresource;
  const char* root;  // of its XML document; null: it is JSON
  // The document that removes it: empty for a DELETE, and null if nothing does.
  const char* removal = "";
};

// One for each row of the table of bucket settings that has a subresource.
absl::Span<const Setting> Settings();
std::string SettingNames();
// By its name or subresource. INVALID_ARGUMENT lists the names.
absl::StatusOr<Setting> FindSetting(absl::string_view name);

// One line for people. An empty document means that the bucket has none.
std::string Summarize(const Setting& setting, const std::string& document);

// The mode of `bucket public` that writes this policy: "off" for none, and empty for any other policy.
std::string PublicModeOf(const std::string& bucket, const std::string& policy);
bool IsPublicPolicy(const std::string& bucket, const std::string& policy);
// What the bucket's policy and ACL grant to everybody, given its public access block.
std::string SummarizePublic(const std::string& bucket, const std::string& policy,
                            const std::string& acl, const std::string& block);

// The short forms of `ballast bucket`. Each changes one part of a stored document and keeps the rest.
// An empty document means none. Pure.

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

// The document of S3 for the text of a file: XML or a policy as it is, or else the JSON that
// `aws s3api` takes. The store validates the result. INVALID_ARGUMENT names a line. Pure.
absl::StatusOr<std::string> DocumentOfFile(const Setting& setting, const std::string& text);

}  // namespace ballast::bucket_cli
