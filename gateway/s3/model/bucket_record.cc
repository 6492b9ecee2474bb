// SPDX-License-Identifier: Apache-2.0
// The stored form of a bucket (gateway/s3/README.md).
#include "gateway/s3/model/bucket_record.h"

#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "gateway/s3/model/buckets.h"
#include "gateway/s3/model/stored_access.h"

namespace ballast::s3 {
namespace {

using nlohmann::json;

json ToJson(const Bucket& bucket) {
  return json{{"created_unix_ms", bucket.created_unix_ms},
              {"public_read", bucket.public_read},
              {"cors", bucket.cors},
              {"lifecycle", bucket.lifecycle},
              {"tagging", bucket.tagging},
              {"encryption", bucket.encryption},
              {"object_lock", bucket.object_lock},
              {"versioning", bucket.versioning},
              {"notification", bucket.notification},
              {"rules_pending", bucket.rules_pending},
              {"quota_bytes", bucket.quota_bytes},
              {"owner", bucket.owner},
              {"acl", bucket.acl},
              {"policy", bucket.policy},
              {"ownership", bucket.ownership},
              {"public_access_block", bucket.public_access_block},
              {"website", bucket.website},
              {"transition_minimum", bucket.transition_minimum},
              {"policy_for_anonymous", bucket.policy_for_anonymous},
              {"undo", bucket.undo},
              {"snapshots", bucket.snapshots},
              {"replication", bucket.replication},
              {"view", bucket.view},
              {"periods_unix_ms", bucket.periods_unix_ms},
              {"closing", bucket.state == Bucket::State::kClosing},
              {"deleted", bucket.state == Bucket::State::kDeleted}};
}

// Whether a release that ignores the newer settings would allow what they forbid, store plaintext, or drop
// rules from the record that the shards still have.
bool NeedsNewRelease(const Bucket& bucket) {
  if (!bucket.versioning.empty() || !bucket.encryption.empty() || !bucket.notification.empty()) {
    return true;
  }
  const iam::BucketAccess access = ParseAccess(bucket);
  return (bucket.public_read && access.block.ignore_acls) ||
         (access.policy != nullptr &&
          absl::c_any_of(access.policy->statements, [](const auto& one) { return !one.allows; }));
}

}  // namespace

// Clients' texts need not be UTF-8.
std::string EncodeBucket(const Bucket& bucket) {
  json record = ToJson(bucket);
  // Such releases refuse a record in which a field has another type. Release 0.3 unwraps only `public_read`.
  if (HasHistoryRules(bucket) || !bucket.view.empty()) {
    record["quota_bytes"] = json::array({bucket.quota_bytes});
  }
  if (NeedsNewRelease(bucket) || record["quota_bytes"].is_array()) {
    record["public_read"] = json::array({bucket.public_read});
  }
  // Those that unwrap it once would drop the notifications.
  if (!bucket.notification.empty()) record["public_read"] = json::array({record["public_read"]});
  return record.dump(-1, ' ', false, json::error_handler_t::replace);
}

absl::StatusOr<Bucket> DecodeBucket(const std::string& name, const std::string& text) {
  json record = json::parse(text, nullptr, /*allow_exceptions=*/false);
  for (const char* field : {"public_read", "quota_bytes"}) {
    while (record.contains(field) && record[field].is_array()) {
      record[field] = json(record[field][0]);
    }
  }
  json fields = ToJson(Bucket{});
  bool sound = record.is_object();
  for (auto& [field, value] : fields.items()) {
    if (!sound || !record.contains(field)) continue;
    sound = record[field].type() == value.type();
    value = record[field];
  }
  for (const json& time : fields["periods_unix_ms"]) sound = sound && time.is_number_unsigned();
  if (!sound) {
    return absl::DataLossError(absl::StrCat("the record of bucket '", name, "' is damaged"));
  }
  return Bucket{.name = name,
                .created_unix_ms = fields["created_unix_ms"],
                .public_read = fields["public_read"],
                .cors = fields["cors"],
                .lifecycle = fields["lifecycle"],
                .tagging = fields["tagging"],
                .encryption = fields["encryption"],
                .object_lock = fields["object_lock"],
                .versioning = fields["versioning"],
                .notification = fields["notification"],
                .rules_pending = fields["rules_pending"],
                .quota_bytes = fields["quota_bytes"],
                .owner = fields["owner"],
                .acl = fields["acl"],
                .policy = fields["policy"],
                .ownership = fields["ownership"],
                .public_access_block = fields["public_access_block"],
                .state = fields["deleted"]   ? Bucket::State::kDeleted
                         : fields["closing"] ? Bucket::State::kClosing
                                             : Bucket::State::kOpen,
                .website = fields["website"],
                .transition_minimum = fields["transition_minimum"],
                .policy_for_anonymous = fields["policy_for_anonymous"],
                .undo = fields["undo"],
                .snapshots = fields["snapshots"],
                .replication = fields["replication"],
                .view = fields["view"],
                .periods_unix_ms = fields["periods_unix_ms"].get<std::vector<uint64_t>>()};
}

}  // namespace ballast::s3
