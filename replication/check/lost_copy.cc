// SPDX-License-Identifier: Apache-2.0
#include "replication/check/lost_copy.h"

#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/algorithm/container.h"
#include "catalog/buckets/buckets.h"
#include "catalog/buckets/replication_store.h"
#include "common/base/status_macros.h"
#include "protos/object_info.pb.h"
#include "replication/core/key_stores.h"
#include "replication/delivery/source_versions.h"

namespace ballast::replication {
namespace {

constexpr size_t kSampledKeysMax = 16;

// The newest delivered version of each of the first keys that have one.
absl::StatusOr<std::vector<v1::ObjectInfo>> SampleDelivered(client::Client& client,
                                                            const std::string& bucket,
                                                            uint64_t target,
                                                            client::Cancellation& cancel) {
  const KeyRules rules{.target = target};
  std::vector<v1::ObjectInfo> samples;
  for (SourceKeys keys(client, bucket, cancel); samples.size() < kSampledKeysMax;) {
    ASSIGN_OR_RETURN(std::vector<v1::ObjectInfo> entries, keys.Next());
    if (entries.empty()) break;
    absl::c_reverse(entries);
    for (const v1::ObjectInfo& object : entries) {
      const SourceEntry entry(object, rules);
      if (!entry.was_delivered()) continue;
      // Without a version id, a deletion has removed what came before it.
      if (!entry.is_marker()) samples.push_back(object);
      if (!entry.is_marker() || entry.remote_version_id.empty()) break;
    }
  }
  return samples;
}

absl::Status ResendAll(client::Client& client, const std::string& bucket, uint64_t target,
                       client::Cancellation& cancel) {
  const KeyRules rules{.target = target};
  for (SourceKeys keys(client, bucket, cancel);;) {
    ASSIGN_OR_RETURN(const std::vector<v1::ObjectInfo> entries, keys.Next());
    if (entries.empty()) return absl::OkStatus();
    std::vector<uint64_t> generations;
    for (const v1::ObjectInfo& object : entries) {
      if (SourceEntry(object, rules).receipt != nullptr) generations.push_back(object.generation());
    }
    RETURN_IF_ERROR(ResendEntries(client, target, entries.front().key(), generations, cancel));
  }
}

enum class Lacks { kAll, kAny };

absl::StatusOr<bool> LacksSamples(Lacks lacks, client::Client& client, const std::string& bucket,
                                  const s3::ReplicationTarget& target, RemoteLink& link,
                                  client::Cancellation& cancel) {
  if (target.id == 0) return false;
  ASSIGN_OR_RETURN(const std::vector<v1::ObjectInfo> samples,
                   SampleDelivered(client, bucket, target.id, cancel));
  if (samples.empty()) return false;
  const absl::StatusOr<RemoteTraits> traits = link.ReadTraits();
  if (absl::IsNotFound(traits.status())) return true;
  RETURN_IF_ERROR(traits.status());
  for (const v1::ObjectInfo& object : samples) {
    const KeyRules rules = RulesOfKey(object.key(), target, link.source_id(), *traits);
    const SourceEntry entry(object, rules);
    const auto replica = link.Head(*traits, link.NameOf(object.key()), entry.remote_version_id);
    const bool is_foreign_id = absl::IsInvalidArgument(replica.status());
    if (!is_foreign_id) RETURN_IF_ERROR(replica.status());
    const bool has = !is_foreign_id && replica->has_value() &&
                     (entry.IsOriginOf(**replica) || entry.HasContentOf(**replica));
    if (has == (lacks == Lacks::kAll)) return !has;
  }
  return lacks == Lacks::kAll;
}

}  // namespace

absl::StatusOr<bool> IsCopyLost(client::Client& client, const std::string& bucket,
                                const s3::ReplicationTarget& target, RemoteLink& link,
                                client::Cancellation& cancel) {
  return LacksSamples(Lacks::kAll, client, bucket, target, link, cancel);
}

absl::StatusOr<bool> LacksSampledVersion(client::Client& client, const std::string& bucket,
                                         const s3::ReplicationTarget& target, RemoteLink& link,
                                         client::Cancellation& cancel) {
  return LacksSamples(Lacks::kAny, client, bucket, target, link, cancel);
}

absl::Status RestartCopy(client::Client& client, const std::string& bucket,
                         const s3::ReplicationTarget& target, client::Cancellation& cancel) {
  // Under a new id, everything that was written since the rule would count as old.
  if (absl::c_none_of(target.rules, [](const auto& rule) { return rule.existing_objects; })) {
    return ResendAll(client, bucket, target.id, cancel);
  }
  s3::Buckets buckets(client);
  return s3::ChangeReplication(buckets, bucket,
                               [&](const s3::Bucket&, s3::Replication& replication) {
                                 for (s3::ReplicationTarget& one : replication.targets) {
                                   if (one.id == target.id) one.id = 0;
                                 }
                                 return absl::OkStatus();
                               });
}

}  // namespace ballast::replication
