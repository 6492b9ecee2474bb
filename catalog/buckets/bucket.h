// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/string_view.h"
#include "catalog/documents/lifecycle_rules.h"
#include "catalog/protocol/errors.h"
#include "common/base/ip_network.h"
#include "common/types/objects/rate_limits.h"

namespace ballast::s3 {

namespace iam {
struct BucketAccess;
}  // namespace iam
struct View;

// Each stored member belongs to a row of catalog/documents/setting_table.cc.
struct Bucket {
  std::string name;
  uint64_t created_unix_ms = 0;
  bool public_read = false;
  // As clients gave them, checked: XML; empty: none.
  std::string cors;
  std::string lifecycle;
  std::string tagging;
  std::string encryption = "";
  std::string object_lock = "";
  std::string versioning = "";    // "Enabled", "Suspended", or empty if it never was versioned
  std::string notification = "";  // XML; empty if it never had a configuration
  // Some shards may not have the current settings of ChangeRules yet.
  bool rules_pending = false;
  uint64_t quota_bytes = 0;  // 0: none
  // Change these and public_read through stored_access.h.
  std::string owner = "";                // a user; empty: the store's own account
  std::string acl = "";                  // empty: the default, by owner and public_read
  std::string policy = "";               // JSON
  std::string ownership = "";            // such as "BucketOwnerEnforced"
  std::string public_access_block = "";  // XML

  // Set when the record is read.
  enum class State { kOpen, kClosing, kDeleted };
  State state = State::kOpen;
  uint64_t generation = 0;   // of the record
  uint64_t write_epoch = 0;  // known before the record was read
  std::shared_ptr<const std::vector<LifecycleRule>> rules = nullptr;  // of `lifecycle`
  std::shared_ptr<const iam::BucketAccess> access = nullptr;

  // Stored settings, like the first group.
  std::string website = "";             // XML
  std::string transition_minimum = "";  // given with `lifecycle`; empty: the default
  bool policy_for_anonymous = false;    // signed requests ignore `policy`, as in MinIO
  // JSON. Each is empty if the bucket never had the setting, and needs ChangeRules.
  std::string undo = "";
  std::string snapshots = "";
  std::string replication = "";
  std::string view = "";  // JSON; not empty: this is a read-only view of another bucket
  // When it had its name, alternately from and until; see deleted_buckets.h. Empty: since its creation.
  std::vector<uint64_t> periods_unix_ms = {};

  // Not stored. Set if a request reads an earlier state of this bucket through a view (views.h).
  std::shared_ptr<const View> through = nullptr;

  // Stored. Set by `replicate promote`: the owners and grants that replicas arrived with are in force.
  bool promoted = false;
  // Stored, as names with spaces between them; see iam::BucketAccess.
  std::string namesakes = "";
  std::string policy_strangers = "";
  // Stored.
  uint64_t requests_per_second = 0;
  uint64_t bytes_per_second = 0;
  // Stored: "on", "off" or "default"; empty if it never was set. Needs ChangeRules.
  std::string compression = "";
  std::string fork = "";  // stored: JSON, see forks.h; empty: it is none
  // Stored. It was a fork of this bucket, and lost what it inherited when it was to be deleted.
  std::string former_parent = "";
  // Stored: that of new objects which name none; empty if it never was set. Needs ChangeRules.
  std::string storage_class = "";
  bool from_minio = false;  // stored: its applications expect MinIO's dialect of S3

  RateLimits limits() const { return {requests_per_second, bytes_per_second}; }
};

// The rules for the names of buckets. Errors are InvalidBucketName. Pure.

inline absl::Status CheckBucketName(absl::string_view name) {
  const auto allowed = [](char c) {
    return absl::ascii_isalnum(c) || c == '-' || c == '.' || c == '_';
  };
  if (name.empty() || name.size() > 63 || !std::all_of(name.begin(), name.end(), allowed) ||
      !absl::ascii_isalnum(name.front()) || !absl::ascii_isalnum(name.back())) {
    return MakeError(kInvalidBucketName,
                     "a bucket name has 1 to 63 letters, digits, dots, hyphens and underscores, "
                     "and starts and ends with a letter or digit");
  }
  return absl::OkStatus();
}

// Such names cannot be part of a host name. Buckets that have them stay usable.
inline absl::Status CheckNewBucketName(absl::string_view name) {
  const bool malformed = absl::StrContains(name, "..") || absl::StrContains(name, ".-") ||
                         absl::StrContains(name, "-.") || IpNetwork::Parse(name).has_value();
  return malformed ? MakeError(kInvalidBucketName,
                               "a bucket name must not be an IP address, or have a dot next to "
                               "another dot or a hyphen")
                   : absl::OkStatus();
}

}  // namespace ballast::s3
