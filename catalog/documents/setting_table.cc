// SPDX-License-Identifier: Apache-2.0
#include "catalog/documents/setting_table.h"

#include <nlohmann/json.hpp>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "catalog/documents/acl.h"
#include "catalog/documents/cors.h"
#include "catalog/documents/object_lock.h"
#include "catalog/documents/tags.h"
#include "catalog/documents/undo_window_text.h"
#include "catalog/documents/website.h"
#include "catalog/policy/grants.h"
#include "catalog/policy/policy.h"
#include "catalog/protocol/errors.h"
#include "catalog/protocol/xml.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/types/cluster/class_map.h"

namespace ballast::s3::setting {
namespace {

using Node = pugi::xml_node;

constexpr size_t kTransitionMinimumBytesMax = 64;

constexpr Excluded kByStandby{"the remote bucket keeps its own; a Ballast gets it through standby"};
constexpr Excluded kNotInMinio{"MinIO does not store it"};
constexpr Excluded kNamesWebhooks{"it names webhooks and brokers, which only this store defines"};
constexpr Excluded kNamesDestinations{"it names destinations, which only this store defines"};
constexpr Excluded kLocalHistory{"it refers to the history of this store"};
constexpr Excluded kTransient{"it marks a change in progress"};

absl::Status Require(bool is_valid) {
  return is_valid ? absl::OkStatus() : absl::InvalidArgumentError("the value is invalid");
}

absl::Status CheckStoredLifecycle(const Bucket& bucket, Node root) {
  RETURN_IF_ERROR(Require(bucket.transition_minimum.size() <= kTransitionMinimumBytesMax &&
                          absl::c_all_of(bucket.transition_minimum, absl::ascii_isprint)));
  return root.empty() ? absl::OkStatus() : CheckLifecycle(root, bucket.lifecycle);
}

absl::Status CheckStoredPolicy(const Bucket& bucket, Node /*root*/) {
  return bucket.policy.empty() ? absl::OkStatus()
                               : iam::ParsePolicy(bucket.policy, bucket.name).status();
}

std::vector<Row> MakeRows() {
  using enum Undo;
  using enum Standby;
  using enum Import;
  return {
      {.name = "default encryption",
       .fields = {{"encryption", &Bucket::encryption}},
       .subresource = "encryption",
       .root = "ServerSideEncryptionConfiguration",
       .missing = {"ServerSideEncryptionConfigurationNotFoundError", 404},
       .check = [](const Bucket&, Node root) { return CheckChildren(root, {"*Rule/"}); },
       .undo = kRestored,
       .standby = kProtection,
       .replication = kByStandby,
       .import = kBeforeObjects,
       .minio = "EncryptionConfigXML",
       .apply = FileFields{"encryption"}},
      {.name = "versioning",
       .fields = {{"versioning", &Bucket::versioning}},
       .subresource = "versioning",
       .undo = kRestored,
       .standby = Excluded{"replication enables it before the first version"},
       .replication = std::pair("VersioningConfiguration", "Status"),
       .import = kWithObjects,
       .minio = "VersioningConfigXML",
       .apply = FileFields{"versioning"}},
      {.name = "object lock",
       .fields = {{"object_lock", &Bucket::object_lock}},
       .subresource = "object-lock",
       .root = "ObjectLockConfiguration",
       .check = [](const Bucket& bucket,
                   Node) { return RulesOf(kVersioningEnabled, bucket.object_lock).status(); },
       .needs_versioning = true,
       .undo = kRestored,
       .standby = kShardRule,
       .replication = std::pair("ObjectLockConfiguration", "ObjectLockEnabled"),
       .import = kAfterObjects,
       .import_name = "default retention",
       .minio = "ObjectLockConfigXML",
       .apply = FileFields{"object_lock", "retention"}},
      {.name = "quota",
       .fields = {{"quota_bytes", &Bucket::quota_bytes}},
       .undo = kRestored,
       .standby = kAtPromotion,
       .replication = kByStandby,
       .import = kByAdminApi,
       .minio = "QuotaConfigJSON",
       .apply = FileFields{"quota"}},
      {.name = "undo window",
       .fields = {{"undo", &Bucket::undo}},
       .check = [](const Bucket& bucket,
                   Node) { return DecodeUndoWindow(bucket.undo, bucket.name).status(); },
       .undo = kRestored,
       .standby = kShardRule,
       .replication = kByStandby,
       .import = kByAdminApi,
       .minio = kNotInMinio,
       .apply = FileFields{"undo"}},
      {.name = "compression",
       .fields = {{"compression", &Bucket::compression}},
       .check = [](const Bucket& bucket,
                   Node) { return ParseCompression(bucket.compression).status(); },
       .undo = kRestored,
       .standby = kShardRuleAtOnce,
       .replication = kByStandby,
       .import = kByAdminApi,
       .minio = kNotInMinio,
       .apply = FileFields{"compression"}},
      {.name = "storage class",
       .fields = {{"storage_class", &Bucket::storage_class}},
       .check = [](const Bucket& bucket, Node) { return ValidateClassName(bucket.storage_class); },
       .undo = kRestored,
       .standby = kShardRuleAtOnce,
       .replication = kByStandby,
       .import = Excluded{"the source's classes need not exist here"},
       .minio = kNotInMinio,
       .apply = FileFields{"storage_class"}},
      {.name = "tags",
       .fields = {{"tagging", &Bucket::tagging}},
       .subresource = "tagging",
       .root = "Tagging",
       .missing = kNoSuchTags,
       .check = [](const Bucket&,
                   Node root) { return ParseTagging(root, kBucketTagsMax).status(); },
       .undo = kRestored,
       .standby = kAtOnce,
       .replication = kByStandby,
       .import = kAfterObjects,
       .minio = "TaggingConfigXML",
       .apply = FileFields{"tags"}},
      {.name = "CORS",
       .fields = {{"cors", &Bucket::cors}},
       .subresource = "cors",
       .root = "CORSConfiguration",
       .missing = kNoSuchCors,
       .check = [](const Bucket&, Node root) { return CheckCors(root); },
       .undo = kRestored,
       .standby = kAtOnce,
       .replication = kByStandby,
       .import = kAfterObjects,
       .minio = kNotInMinio,
       .apply = FileFields{"cors"}},
      {.name = "website",
       .fields = {{"website", &Bucket::website}},
       .subresource = "website",
       .root = "WebsiteConfiguration",
       .missing = kNoSuchWebsite,
       .check = [](const Bucket&, Node root) { return ParseWebsiteRoot(root).status(); },
       .undo = kRestored,
       .standby = kAtOnce,
       .replication = kByStandby,
       .import = kAfterObjects,
       .minio = kNotInMinio,
       .apply = FileFields{"website"}},
      {.name = "public access block",
       .fields = {{"public_access_block", &Bucket::public_access_block}},
       .subresource = "publicAccessBlock",
       .root = "PublicAccessBlockConfiguration",
       .missing = kNoSuchPublicAccessBlock,
       .check = [](const Bucket&, Node root) { return ParsePublicAccessBlock(root).status(); },
       .undo = kRestored,
       .standby = kProtection,
       .replication = kByStandby,
       .import = kRestriction,
       .minio = kNotInMinio,
       .apply = FileFields{"public_access_block"}},
      {.name = "ownership controls",
       .fields = {{"ownership", &Bucket::ownership}},
       .subresource = "ownershipControls",
       .check =
           [](const Bucket& bucket, Node) {
             return Require(ParseOwnership(bucket.ownership) != iam::Ownership::kUnset);
           },
       .undo = kRestored,
       .standby = kProtection,
       .replication = kByStandby,
       .import = kRestriction,
       .minio = kNotInMinio,
       .apply = FileFields{"ownership"}},
      {.name = "lifecycle",
       .fields = {{"lifecycle", &Bucket::lifecycle},
                  {"transition_minimum", &Bucket::transition_minimum}},
       .subresource = "lifecycle",
       .root = "LifecycleConfiguration",
       .missing = kNoSuchLifecycle,
       .check = CheckStoredLifecycle,
       .undo = kRestored,
       .standby = kAtPromotion,
       .replication = kByStandby,
       .import = kIfComplete,
       .minio = "LifecycleConfigXML",
       .apply = FileFields{"lifecycle", "transition_minimum"}},
      {.name = "ACL",
       .fields = {{"acl", &Bucket::acl}, {"public_read", &Bucket::public_read}},
       .subresource = "acl",
       .check =
           [](const Bucket& bucket, Node) {
             return Require(bucket.acl.empty() || iam::DecodeGrants(bucket.acl).has_value());
           },
       .undo = kRestored,
       .standby = kAtPromotion,
       .replication = kByStandby,
       .import = kWithBucket,
       .minio = kNotInMinio,
       .apply = FileFields{"anonymous", "acl"}},
      // After the other requests of S3, which it may deny.
      {.name = "policy",
       .fields = {{"policy", &Bucket::policy},
                  {"policy_for_anonymous", &Bucket::policy_for_anonymous}},
       .subresource = "policy",
       .check = CheckStoredPolicy,
       .undo = kRestored,
       .standby = kAtPromotion,
       .replication = kByStandby,
       .import = kIfComplete,
       .minio = "PolicyConfigJSON",
       .apply = FileFields{"policy", "policy_file", "policy_scope"}},
      {.name = "owner",
       .fields = {{"owner", &Bucket::owner}},
       .undo = kRestored,
       .standby = kAtPromotion,
       .replication = kByStandby,
       .import = kWithBucket,
       .minio = kNotInMinio,
       .apply = FileFields{"owner"}},
      // After the requests of S3, which it would delay.
      {.name = "rate limits",
       .fields = {{"requests_per_second", &Bucket::requests_per_second},
                  {"bytes_per_second", &Bucket::bytes_per_second}},
       .check = [](const Bucket& bucket, Node) { return ValidateRateLimits(bucket.limits()); },
       .undo = kRestored,
       .standby = kAtPromotion,
       .replication = kByStandby,
       .import = kByAdminApi,
       .minio = kNotInMinio,
       .apply = FileFields{"limits"}},
      {.name = "notifications",
       .fields = {{"notification", &Bucket::notification}},
       .subresource = "notification",
       .undo = kRestored,
       .standby = kNamesWebhooks,
       .replication = kNamesWebhooks,
       .import = Excluded{"add the webhooks with 'ballast webhook add', then set the rules"},
       .minio = "NotificationConfigXML",
       .apply = FileFields{"events"}},
      {.name = "replication",
       .fields = {{"replication", &Bucket::replication}},
       .subresource = "replication",
       .undo = Excluded{"its backlog is gone; the rules for all buckets apply again"},
       .standby = kNamesDestinations,
       .replication = kNamesDestinations,
       .import = Excluded{"set it up again with 'ballast replicate add'"},
       .minio = "ReplicationConfigXML",
       .apply = Excluded{"the file has sections of its own for it"}},
      {.name = "snapshots and views",
       .fields = {{"snapshots", &Bucket::snapshots}, {"view", &Bucket::view}},
       .undo = Excluded{"a bucket with snapshots cannot be deleted, and a view is not kept"},
       .standby = kLocalHistory,
       .replication = kLocalHistory,
       .import = kLocalHistory,
       .minio = kNotInMinio,
       .apply = kLocalHistory},
      {.name = "fork",
       .fields = {{"fork", &Bucket::fork}},
       .undo = Excluded{"a fork ends before its bucket is deleted"},
       .standby = kLocalHistory,
       .replication = kLocalHistory,
       .import = kLocalHistory,
       .minio = kNotInMinio,
       .apply = Excluded{"it is chosen with the bucket's creation, like the name"}},
      {.name = "origin",
       .fields = {{"from_minio", &Bucket::from_minio}},
       .undo = kRestored,
       .standby = kAtOnce,
       .replication = kByStandby,
       .import = Excluded{"an import sets it with the bucket's creation"},
       .minio = kNotInMinio,
       .apply = kLocalHistory},
      {.name = "lifetime",
       .fields = {{"created_unix_ms", &Bucket::created_unix_ms},
                  {"former_parent", &Bucket::former_parent},
                  {"periods_unix_ms", &Bucket::periods_unix_ms}},
       .undo = kRestored,
       .standby = kLocalHistory,
       .replication = kLocalHistory,
       .import = kLocalHistory,
       .minio = kNotInMinio,
       .apply = kLocalHistory},
      {.name = "promotion",
       .fields = {{"promoted", &Bucket::promoted}},
       .undo = kRestored,
       .standby = kLocalHistory,
       .replication = kLocalHistory,
       .import = kLocalHistory,
       .minio = kNotInMinio,
       .apply = kLocalHistory},
      {.name = "namesakes",
       .fields = {{"namesakes", &Bucket::namesakes},
                  {"policy_strangers", &Bucket::policy_strangers}},
       .undo = kRestored,
       .standby = Standby::kAtPromotion,
       .replication = kLocalHistory,
       .import = kLocalHistory,
       .minio = kNotInMinio,
       .apply = kLocalHistory},
      {.name = "pending rules",
       .fields = {{"rules_pending", &Bucket::rules_pending}},
       .undo = kTransient,
       .standby = kTransient,
       .replication = kTransient,
       .import = kTransient,
       .minio = kNotInMinio,
       .apply = kTransient},
  };
}

}  // namespace

nlohmann::json Field::Read(const Bucket& bucket) const {
  return std::visit([&](auto one) { return nlohmann::json(bucket.*one); }, member);
}

bool Field::Write(const nlohmann::json& value, Bucket& bucket) const {
  const auto is_number = [](const nlohmann::json& item) { return item.is_number_unsigned(); };
  if (value.type() != Read(bucket).type() ||
      (value.is_array() && !absl::c_all_of(value, is_number))) {
    return false;
  }
  std::visit([&](auto one) { value.get_to(bucket.*one); }, member);
  return true;
}

bool Row::IsDefault(const Bucket& bucket) const {
  Bucket defaults;
  return !Copy(bucket, defaults);
}

bool Row::Copy(const Bucket& from, Bucket& to) const {
  bool changed = false;
  for (const Field& field : fields) {
    changed |= std::visit([&](auto one) { return std::exchange(to.*one, from.*one) != from.*one; },
                          field.member);
  }
  return changed;
}

absl::Status Row::Check(const Bucket& bucket) const {
  if (IsDefault(bucket)) return absl::OkStatus();
  pugi::xml_document document;
  if (root != nullptr && !(bucket.*text()).empty()) {
    RETURN_IF_ERROR(ParseRoot(document, bucket.*text(), root).status());
  }
  return check == nullptr ? absl::OkStatus() : check(bucket, document.document_element());
}

absl::Span<const Row> Rows() {
  static const auto* const kRows = new std::vector<Row>(MakeRows());
  return *kRows;
}

const Row& RowOf(absl::string_view subresource) {
  const absl::Span<const Row> rows = Rows();
  const Row* const found =
      absl::c_find_if(rows, [&](const Row& row) { return row.subresource == subresource; });
  CHECK(found != rows.end() && !subresource.empty()) << subresource;
  return *found;
}

}  // namespace ballast::s3::setting
