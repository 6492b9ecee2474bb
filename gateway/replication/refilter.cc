// SPDX-License-Identifier: Apache-2.0
#include "gateway/replication/refilter.h"

#include <cstdint>
#include <vector>

#include "absl/time/time.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "gateway/replication/core/source_entry.h"
#include "gateway/replication/source_keys.h"
#include "gateway/replication/source_versions.h"
#include "gateway/s3/model/replication_store.h"

namespace ballast::replication {
namespace {

// Lanes read the rules every second, and acknowledge nothing that they decided under other ones.
constexpr absl::Duration kLanesNoticeRules = absl::Seconds(3);

absl::Status ResendSkipped(client::Client& client, const std::string& bucket,
                           const s3::ReplicationTarget& target, client::Cancellation& cancel) {
  for (SourceKeys keys(client, bucket, cancel);;) {
    ASSIGN_OR_RETURN(const std::vector<v1::ObjectInfo> entries, keys.Next());
    if (entries.empty()) return absl::OkStatus();
    const KeyRules rules = RulesOfKey(entries.front().key(), target, "", RemoteTraits());
    std::vector<uint64_t> generations;
    for (const v1::ObjectInfo& object : entries) {
      const SourceEntry entry(object, rules);
      if (entry.was_delivered()) generations.clear();  // older versions cannot be inserted
      if (entry.receipt != nullptr && entry.receipt->skipped() && entry.remote_version_id.empty() &&
          entry.version.selection != Selection::kSkip) {
        generations.push_back(object.generation());
      }
    }
    RETURN_IF_ERROR(ResendEntries(client, target.id, entries.front().key(), generations, cancel));
  }
}

absl::Status Refilter(client::Client& client, s3::Buckets& buckets, const std::string& bucket,
                      const s3::ReplicationTarget& target, client::Cancellation& cancel) {
  const absl::Time changed = absl::FromUnixMillis(static_cast<int64_t>(target.refiltered_unix_ms));
  cancel.WaitFor(kLanesNoticeRules - absl::AbsDuration(RealClock().WallNow() - changed));
  RETURN_IF_ERROR(ResendSkipped(client, bucket, target, cancel));
  return s3::ChangeReplication(buckets, bucket, [&](const s3::Bucket&, s3::Replication& now) {
    for (s3::ReplicationTarget& one : now.targets) {
      if (one == target) one.refiltered_unix_ms = 0;
    }
    return absl::OkStatus();
  });
}

}  // namespace

absl::Status ResendNewlySelected(client::Client& client, s3::Buckets& buckets,
                                 client::Cancellation& cancel) {
  ASSIGN_OR_RETURN(const std::vector<s3::Bucket> replicated, s3::ListReplicable(buckets, {}));
  absl::Status status;
  for (const s3::Bucket& bucket : replicated) {
    const auto replication = s3::ParseReplication(bucket.replication).value_or(s3::Replication());
    for (const s3::ReplicationTarget& target : replication.targets) {
      if (target.refiltered_unix_ms == 0) continue;
      status.Update(Refilter(client, buckets, bucket.name, target, cancel));
    }
  }
  return status;
}

}  // namespace ballast::replication
