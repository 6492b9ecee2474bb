// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/switchover/unsent_writes.h"

#include <vector>

#include "absl/algorithm/container.h"
#include "client/object/versions.h"
#include "common/types/buckets.h"
#include "common/types/error.h"
#include "common/types/replica_origin.h"
#include "gateway/admin/standby/bucket_settings.h"
#include "gateway/admin/standby/entry_records.h"
#include "gateway/replication/source_keys.h"
#include "gateway/s3/model/buckets.h"
#include "gateway/s3/model/replicas.h"

namespace ballast::admin::switchover {
namespace {

constexpr uint64_t kKeysPerKeepAlive = 100;

bool PeerHas(const std::string& peer, const v1::ObjectInfo& entry) {
  const std::string id = BucketIdOf(peer, BucketOfKey(entry.key()));
  const std::optional<ReplicaOrigin> origin = s3::ReplicaOriginOf(entry);
  return (origin.has_value() && origin->CameFrom(id)) ||
         absl::c_any_of(entry.receipts(), [&](const v1::Receipt& receipt) {
           return ReceiptText::Parse(receipt.remote_version_id()).bucket_id == id;
         });
}

// Returns whether a version stays in place.
absl::StatusOr<bool> SetAside(Call& call, const s3::Bucket& bucket, const v1::ObjectInfo& entry,
                              bool dry_run, Report report) {
  client::Deletion deletion{.key = entry.key(), .if_generation_match = entry.generation()};
  if (!bucket.versioning.empty()) deletion.version_id = entry.version_id();
  deletion.new_version.emplace().set_retains(true);
  const absl::Status status =
      dry_run ? absl::OkStatus()
              : client::Versions(call.client, &call.cancel).Delete(deletion).status();
  if (ReasonOf(status) == v1::REASON_OBJECT_NOT_FOUND) return false;
  if (ReasonOf(status) != v1::REASON_OBJECT_LOCKED) RETURN_IF_ERROR(status);
  if (entry.is_delete_marker()) return false;
  api::SwitchProgress progress;
  api::SwitchProgress::UnsentWrite& write = *progress.add_unsent();
  write.set_key(entry.key());
  if (status.ok()) write.set_id(VersionIdText(entry.generation()));
  RETURN_IF_ERROR(report(progress));
  return !status.ok();
}

// This store counts as a second source of the bucket, so its promotion allows only what both did.
absl::Status RecordOwnPolicy(Call& call, const s3::Bucket& bucket) {
  ASSIGN_OR_RETURN(standby::Entries entries, standby::ReadEntries(call.client));
  const standby::EntryName name{standby::Kind::kBucket, bucket.name};
  entries[name].other_policies.try_emplace(call.cluster_id(),
                                           standby::OnlyPolicy(standby::SettingsOf(bucket)));
  return standby::WriteEntry(call.client, name, entries[name]);
}

}  // namespace

absl::Status SetAsideUnsentWrites(Call& call, const std::string& peer, const api::SwitchRule& rule,
                                  bool dry_run, Report report) {
  ASSIGN_OR_RETURN(std::vector<s3::Bucket> buckets, s3::Buckets(call.client).List());
  buckets.emplace_back().name = kUnbucketed;
  for (const s3::Bucket& bucket : buckets) {
    if (absl::c_linear_search(rule.excluded_buckets(), bucket.name) ||
        absl::c_linear_search(rule.unstarted_buckets(), bucket.name)) {
      continue;
    }
    replication::SourceKeys keys(call.client, bucket.name, call.cancel);
    bool has_locked = false;
    for (uint64_t count = 0;; ++count) {
      if (count % kKeysPerKeepAlive == 0) RETURN_IF_ERROR(report(api::SwitchProgress()));
      ASSIGN_OR_RETURN(const std::vector<v1::ObjectInfo> entries, keys.Next());
      if (entries.empty()) break;
      for (auto entry = entries.rbegin(); entry != entries.rend(); ++entry) {
        if (PeerHas(peer, *entry) || entry->modified_unix_ms() < rule.since_unix_ms()) break;
        ASSIGN_OR_RETURN(const bool stays, SetAside(call, bucket, *entry, dry_run, report));
        has_locked |= stays;
      }
    }
    if (has_locked) RETURN_IF_ERROR(RecordOwnPolicy(call, bucket));
  }
  return absl::OkStatus();
}

}  // namespace ballast::admin::switchover
