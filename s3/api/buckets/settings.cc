// SPDX-License-Identifier: Apache-2.0
#include "s3/api/buckets/settings.h"

#include <cstdint>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/status/statusor.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "catalog/buckets/replication_store.h"
#include "catalog/config/webhooks.h"
#include "catalog/documents/notification_rules.h"
#include "catalog/documents/replication_rules.h"
#include "catalog/documents/setting_table.h"
#include "catalog/objects/object_facts.h"
#include "catalog/objects/replicas.h"
#include "catalog/protocol/errors.h"
#include "catalog/protocol/stale_edit.h"
#include "catalog/protocol/xml.h"
#include "catalog/records/envelope.h"
#include "client/object/versions.h"
#include "common/base/status_macros.h"
#include "common/security/crypto.h"
#include "s3/api/access/permissions.h"

namespace ballast::s3 {
namespace {

absl::Status CheckWebhooksExist(client::Client& client, const v1::Notifications& notifications) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, Webhooks(client).Names());
  for (const v1::Subscription& subscription : notifications.subscriptions()) {
    if (!IsBrokerTarget(subscription.target()) &&
        !absl::c_linear_search(names, subscription.target())) {
      return MakeError(kInvalidArgument,
                       absl::StrCat("there is no webhook '", subscription.target(),
                                    "'; the operator adds one with 'ballast webhook add' or "
                                    "'mc admin config set ALIAS notify_webhook:NAME'"));
    }
  }
  return absl::OkStatus();
}

// A broker that the bucket already names need not exist, so that its other rules can still be changed.
absl::Status CheckBrokersExist(Call& call, const v1::Notifications& notifications) {
  ASSIGN_OR_RETURN(const Bucket bucket, call.buckets.FindCurrent(call.name.bucket));
  const v1::Notifications present =
      LoadNotifications(bucket.notification, kAllEventTypes).value_or(v1::Notifications());
  std::set<std::string> added;
  for (const v1::Subscription& one : notifications.subscriptions()) {
    if (IsBrokerTarget(one.target())) added.insert(one.target());
  }
  for (const v1::Subscription& one : present.subscriptions()) added.erase(one.target());
  if (added.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const config::Stored stored, config::Read(call.client));
  const config::Settings entries = BrokerEntriesOf(stored);
  for (const std::string& target : added) {
    const std::string entry = EntryOfEventTarget(target);
    if (entries.contains(entry)) continue;
    return MakeError(
        kInvalidArgument,
        absl::StrCat("there is no ", DescribeEventTarget(target),
                     "; the operator adds one with 'mc admin config set ALIAS ", entry, "'"));
  }
  return absl::OkStatus();
}

// Clients add a rule by reading and storing the whole document, so the cached one will not do.
absl::StatusOr<Replication> CurrentReplication(Call& call) {
  ASSIGN_OR_RETURN(const Bucket bucket, call.buckets.SettleRules(call.bucket.name));
  return ParseReplication(bucket.replication);
}

absl::Status NoReplication() {
  return MakeError({"ReplicationConfigurationNotFoundError", 404},
                   "the bucket has no replication rules");
}

absl::Status StoreReplicationDocument(Call& call, pugi::xml_node root) {
  return ChangeReplication(call.buckets, call.name.bucket, [root](const Bucket&, Replication& all) {
    return ApplyReplicationDocument(root, all);
  });
}

nlohmann::json MinioStatistics(uint64_t keys, uint64_t bytes, uint64_t failing_keys) {
  return {{"pendingReplicationCount", keys},
          {"pendingReplicationSize", bytes},
          {"failedReplicationCount", failing_keys},
          {"queued", {{"curr", {{"count", keys}, {"bytes", bytes}}}}},
          {"failed", {{"totals", {{"count", failing_keys}}}}}};
}

}  // namespace

absl::Status GetBucketNotification(Call& call) {
  // Clients add a rule by reading and storing the whole document, so the cached one will not do.
  ASSIGN_OR_RETURN(const Bucket bucket, call.buckets.SettleRules(call.bucket.name));
  if (!bucket.notification.empty()) return SendXml(call, bucket.notification);
  return SendXml(call, SimpleDocument("NotificationConfiguration"));
}

absl::Status PutBucketNotification(Call& call) {
  ASSIGN_OR_RETURN(const std::string text, ReadXmlText(call, "NotificationConfiguration"));
  ASSIGN_OR_RETURN(const v1::Notifications notifications, ParseNotifications(text));
  if (notifications.subscriptions().empty()) {
    ASSIGN_OR_RETURN(const Bucket current, call.buckets.FindCurrent(call.name.bucket));
    if (current.notification.empty()) return call.response.Send(200);
  } else {
    RETURN_IF_ERROR(CheckWebhooksExist(call.client, notifications));
    if (NamesBrokers(text)) RETURN_IF_ERROR(CheckBrokersExist(call, notifications));
  }
  RETURN_IF_ERROR(call.buckets.ChangeRules(call.name.bucket, [&](Bucket& bucket) {
    RETURN_IF_ERROR(CheckEdited(call, bucket));
    bucket.notification = text;
    return absl::OkStatus();
  }));
  return call.response.Send(200);
}

void AddEventOrigin(const Call& call, std::optional<v1::NewVersion>& version, v1::EventType type) {
  // The cached bucket may lack a new configuration, so the type is sent in any case.
  const bool notifies = !call.bucket.notification.empty();
  if (!notifies && type == v1::EVENT_TYPE_UNSPECIFIED) return;
  if (!version.has_value()) version.emplace();
  v1::EventOrigin& origin = *version->mutable_origin();
  origin.set_type(type);
  if (!notifies) return;
  origin.set_principal(call.caller.access_key_id);
  origin.set_source_address(std::string(SourceAddressOf(call.received)));
  origin.set_request_id(std::string(call.response.FindHeader("x-amz-request-id")));
}

absl::Status GetBucketReplication(Call& call) {
  ASSIGN_OR_RETURN(const Replication replication, CurrentReplication(call));
  const std::string document = ReplicationDocument(replication);
  return document.empty() ? NoReplication() : SendXml(call, document);
}

absl::Status PutBucketReplication(Call& call) {
  ASSIGN_OR_RETURN(const auto document, ReadXml(call, "ReplicationConfiguration"));
  RETURN_IF_ERROR(StoreReplicationDocument(call, document.document_element()));
  return call.response.Send(200);
}

absl::Status DeleteBucketReplication(Call& call) {
  ASSIGN_OR_RETURN(const Replication replication, CurrentReplication(call));
  if (!ReplicationDocument(replication).empty()) {
    RETURN_IF_ERROR(StoreReplicationDocument(call, pugi::xml_node()));
  }
  // MinIO responds with 200, and its Go library takes Amazon's 204 for an error.
  return call.response.Send(absl::StrContains(call.received.Get("user-agent"), "minio-go/") ? 200
                                                                                            : 204);
}

absl::Status GetBucketReplicationMetrics(Call& call) {
  ASSIGN_OR_RETURN(Replication replication, CurrentReplication(call));
  std::erase_if(replication.targets,
                [](const auto& target) { return target.from_all || target.rules.empty(); });
  if (replication.targets.empty()) return NoReplication();
  ASSIGN_OR_RETURN(auto backlogs, client::History(call.client).Backlog(replication.Ids()));
  nlohmann::json by_arn;
  uint64_t keys = 0;
  uint64_t bytes = 0;
  uint64_t failing_keys = 0;
  for (const ReplicationTarget& target : replication.targets) {
    const auto& sum = backlogs[target.id].sum;
    by_arn[target.Arn()] = MinioStatistics(sum.keys(), sum.bytes(), sum.failing_keys());
    keys += sum.keys();
    bytes += sum.bytes();
    failing_keys += sum.failing_keys();
  }
  nlohmann::json metrics = MinioStatistics(keys, bytes, failing_keys);
  metrics["Stats"] = by_arn;
  if (call.arguments.Text(param::kReplicationMetrics) == "2") {
    metrics = {{"currStats", metrics}, {"queueStats", {{"nodes", nlohmann::json::array()}}}};
  }
  call.response.AddHeader("Content-Type", "application/json");
  return call.response.Send(200, metrics.dump());
}

void DescribeReplication(Call& call, const v1::ObjectInfo& object) {
  absl::string_view status;
  if (object.replication_state() == v1::REPLICATION_STATE_COMPLETED) status = "COMPLETED";
  if (object.replication_state() == v1::REPLICATION_STATE_PENDING) status = "PENDING";
  if (object.replication_state() == v1::REPLICATION_STATE_FAILED) status = "FAILED";
  if (ReplicaOriginOf(object).has_value()) status = "REPLICA";
  if (!status.empty()) call.response.AddHeader("x-amz-replication-status", status);
}

absl::Status CheckMaySuspendVersioning(const Bucket& bucket) {
  ASSIGN_OR_RETURN(const Replication replication, ParseReplication(bucket.replication));
  // With MinIO's HTTP status.
  return replication.HasRules()
             ? MakeError({kInvalidBucketState.name, 400},
                         "versioning cannot be suspended in a bucket that is replicated")
             : absl::OkStatus();
}

namespace {

constexpr size_t kStateDigestBytes = 16;

std::string StateDigest(const std::string& text) {
  return absl::BytesToHexString(security::Sha256(text).substr(0, kStateDigestBytes));
}

// A later bucket of the same name has other states.
std::string SettingState(const Call& call, const Bucket& bucket) {
  nlohmann::json values = nlohmann::json::array({bucket.created_unix_ms});
  for (const setting::Field& field : setting::RowOf(call.subresource).fields)
    values.push_back(field.Read(bucket));
  return StateDigest(client::RecordText(values));
}

// Likewise for a later object.
std::string SettingState(const Call& call, const v1::ObjectInfo& object) {
  std::string text = absl::StrCat(object.generation(), " ");
  if (call.subresource == "tagging") {
    absl::StrAppend(&text, MetadataOf(object, kTaggingName));
  } else if (call.subresource == "retention") {
    const v1::Retention& retention = object.lock().retention();
    absl::StrAppend(&text, retention.mode(), " ", retention.until_unix_ms());
  } else {
    absl::StrAppend(&text, object.lock().legal_hold());
  }
  return StateDigest(text);
}

template <typename Holder>
absl::Status CheckSettingState(const Call& call, const Holder& holder) {
  return RefuseStaleEdit(!call.arguments.Has(param::kEdited) ||
                             call.arguments.Text(param::kEdited) == SettingState(call, holder),
                         "this setting");
}

}  // namespace

bool HasBucketState(absl::string_view subresource) {
  // The document of replication is a view of targets, whose records change without an edit.
  return !subresource.empty() && subresource != "replication" &&
         absl::c_any_of(setting::Rows(),
                        [&](const setting::Row& row) { return row.subresource == subresource; });
}

void AddState(Call& call, const Bucket& bucket) {
  call.response.AddHeader(kStateHeader, SettingState(call, bucket));
}

void AddState(Call& call, const v1::ObjectInfo& object) {
  call.response.AddHeader(kStateHeader, SettingState(call, object));
}

absl::Status CheckEdited(const Call& call, const Bucket& bucket) {
  return CheckSettingState(call, bucket);
}

absl::Status CheckEdited(const Call& call, const v1::ObjectInfo& object) {
  return CheckSettingState(call, object);
}

}  // namespace ballast::s3
