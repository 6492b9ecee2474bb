// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "admin/message_json.h"
#include "importer/apply/fields.h"
#include "protos/admin_classes.pb.h"
#include "protos/admin_identities.pb.h"
#include "protos/admin_integrations.pb.h"
#include "protos/admin_ldap.pb.h"
#include "protos/admin_views.pb.h"

// What a provisioning file asks for (docs/operations/provisioning.md).

namespace ballast::apply {

template <typename Value>
struct AtLine {
  Value value;
  int line = 0;
};

// An absent setting stays as it is. Texts are the documents of S3, and an empty one removes the setting.
struct WantedBucket {
  using Setting = std::optional<AtLine<std::string>>;

  std::string name;
  int line = 0;
  std::optional<AtLine<v1::admin::CreateForkRequest>> fork;
  Setting versioning;  // "Enabled", "Suspended", or empty for a bucket that never was versioned
  std::optional<AtLine<bool>> locked;  // true implies versioning == "Enabled"
  Setting retention;                   // an ObjectLockConfiguration; only if `locked` is true
  Setting encryption;
  Setting tags;
  Setting cors;
  Setting lifecycle;
  Setting policy;
  // The modes of BucketApi. Each is empty unless its setting has a document.
  std::string transition_minimum;
  std::string policy_scope;
  bool closes_acl = false;  // the bucket's ACL must grant nothing to everybody
  std::optional<AtLine<uint64_t>> quota_bytes;
  Setting owner;
  std::optional<AtLine<std::optional<uint64_t>>> undo_window_ms;  // without a value: the default
  std::map<std::string, Setting> documents;  // of the settings without a member, by field
  std::optional<AtLine<v1::admin::RateLimits>> limits;
  Setting compression;  // "on", "off" or "default"
  Setting storage_class;
  Setting events;  // never empty: a document without rules removes them

  // The document of a setting that has one field, such as "cors".
  Setting& DocumentOf(absl::string_view field);
  std::string ModeOf(absl::string_view field) const {
    return field == "policy" ? policy_scope : field == "lifecycle" ? transition_minimum : "";
  }
};

struct Section;
struct SectionEntry {
  const Section* section;
  admin::Json fields;  // those that the file gives (sections.h)
};

struct Document {
  std::string path;
  std::vector<WantedBucket> buckets;
  std::vector<AtLine<v1::admin::LabelServersRequest>> disks;
  std::vector<AtLine<v1::admin::ClassDefinition>> classes;
  std::vector<AtLine<v1::admin::SetProtectionRequest>> protections;
  std::optional<AtLine<admin::Json>> settings;  // some fields of DescribeSettings
  std::vector<AtLine<std::string>> kms_keys;
  v1::admin::Identities identities;
  // With `optional_secrets`: the entries that lack a secret, each with its variable.
  std::map<std::pair<std::string, std::string>, std::string> unset_secrets;
  std::vector<AtLine<v1::admin::PutIntegrationRequest>> integrations;
  std::vector<AtLine<v1::admin::AttachLdapPoliciesRequest>> ldap_mappings;
  std::vector<AtLine<SectionEntry>> entries;                 // in the order of Sections()
  std::map<std::pair<std::string, std::string>, int> lines;  // of the entries, by kind and name
  std::vector<std::string> warnings;                         // "FILE:LINE: text"
};

// Reads the file, with the secrets and policies that it refers to, and checks everything that needs no store.
//   INVALID_ARGUMENT  a line "FILE:LINE: problem" for each problem; none quotes a secret
absl::StatusOr<std::shared_ptr<const Document>> ReadDocument(const std::string& path);

// A failure of the store with the line that has caused it, for when something may have been changed.
absl::Status FailureAt(const Document& document, int line, const absl::Status& status,
                       absl::string_view subject = "");

}  // namespace ballast::apply
