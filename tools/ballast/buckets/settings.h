// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"

// The bucket settings that are documents of S3, as `ballast bucket` names and shows them. Pure.

namespace ballast::bucket_cli {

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

}  // namespace ballast::bucket_cli
