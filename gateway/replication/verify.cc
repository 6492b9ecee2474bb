// SPDX-License-Identifier: Apache-2.0
#include "gateway/replication/verify.h"

#include <algorithm>
#include <map>
#include <optional>

#include "client/admin/records.h"
#include "client/client.h"
#include "common/base/status_macros.h"
#include "gateway/replication/check/check_records.h"
#include "gateway/replication/check/copy_comparison.h"
#include "gateway/replication/remote_link.h"
#include "gateway/s3/model/buckets.h"
#include "gateway/s3/model/destinations.h"

namespace ballast::replication {
namespace {

constexpr uint64_t kKeysPerReport = 1000;

void CountKey(const CheckedKey& key, VerifyProgress& progress) {
  const KeyDifference::Kind kind = key.difference.kind;
  if (!key.in_source && kind == KeyDifference::Kind::kNone) return;
  ++(key.pending ? progress.pending_keys : progress.keys);
  progress.read_bytes += key.read_bytes;
  if (key.unread) ++progress.unread_keys;
  if (key.repaired()) ++progress.repaired_keys;
  if (kind == KeyDifference::Kind::kNone) return;
  const bool missing = kind == KeyDifference::Kind::kMissing;
  const bool extra = kind == KeyDifference::Kind::kExtra;
  ++(missing ? progress.missing_keys : extra ? progress.extra_keys : progress.different_keys);
  progress.differences.push_back({key.name,
                                  missing ? "missing"
                                  : extra ? "extra"
                                          : "different",
                                  key.difference.detail});
}

// Ends the findings of the background check that no longer hold, and tells it of the new ones.
absl::Status UpdateCheck(const CheckRecords& records, const s3::ReplicationTarget& target,
                         const std::map<std::string, CheckedKey>& keys,
                         const VerifyProgress& progress, bool records_losses) {
  ASSIGN_OR_RETURN(StoredCheck check, records.Read(target.uuid));
  CheckState& state = check.state;
  if (check.generation == 0 && keys.empty()) return absl::OkStatus();
  const std::string before = EncodeCheckState(state);
  if (!keys.empty()) state.Bind(target.id);
  for (const auto& [name, key] : keys) state.Remember(key);
  const uint64_t lost_keys = progress.missing_keys + progress.different_keys;
  for (PassCounts* const counts : {&state.current, &state.last}) {
    counts->unnamed_keys = std::min(counts->unnamed_keys, lost_keys - progress.repaired_keys);
    if (lost_keys == 0) *counts = {.keys = counts->keys, .read_bytes = counts->read_bytes};
  }
  if (const uint64_t left = lost_keys - progress.repaired_keys;
      records_losses && left > state.DifferingKeys()) {
    state.last.unnamed_keys = std::max(state.last.unnamed_keys, state.current.unnamed_keys) + left -
                              state.DifferingKeys();
  }
  if (records_losses || lost_keys == progress.repaired_keys) state.suspected = false;
  state.unreachable.clear();
  state.failures = 0;
  state.error.clear();
  return EncodeCheckState(state) == before ? absl::OkStatus() : records.Write(target.uuid, check);
}

}  // namespace

absl::Status VerifyCopy(client::Client& client, const std::string& bucket,
                        const s3::ReplicationTarget& target, const VerifyOptions& options,
                        client::Cancellation& cancel,
                        absl::FunctionRef<absl::Status(const VerifyProgress&)> report) {
  ASSIGN_OR_RETURN(const s3::Destination destination,
                   s3::Destinations(client).Open(target.destination));
  RemoteLink link(destination, target.remote_bucket,
                  BucketIdOf(client.cluster().cluster_id(), bucket), cancel);
  ASSIGN_OR_RETURN(const RemoteTraits traits, link.ReadTraits());
  ASSIGN_OR_RETURN(const s3::Bucket source, s3::Buckets(client, &cancel).FindCurrent(bucket));
  const CheckRecords records(client, &cancel);
  ASSIGN_OR_RETURN(const StoredCheck known, records.Read(target.uuid));
  std::map<std::string, CheckedKey> noted;  // a key that is gone stays without a difference
  for (const auto& one : known.state.differences) noted[one.first].name = one.first;

  s3::KeyRingStore keyless(client, "");
  const auto sample = [&](const std::string& name, const std::vector<DataRange>& versions) {
    return options.read_data ? versions : known.state.KnownDamage(name, versions);
  };
  CopyComparison comparison(
      {client, options.ring == nullptr ? keyless : *options.ring, source, target, link, cancel},
      traits, {.sample = sample});
  // A withdrawn time returns only with a whole copy.
  const bool records_losses = !options.keep_complete || known.state.DifferingKeys() > 0;
  VerifyProgress progress;
  for (uint64_t count = 1;; ++count) {
    ASSIGN_OR_RETURN(std::optional<CheckedKey> key, comparison.Next());
    if (!key.has_value()) break;
    if (options.repair) RETURN_IF_ERROR(comparison.Repair(*key));
    CountKey(*key, progress);
    const bool still_differs = records_losses && key->difference.is_loss() && !key->repaired();
    if (noted.contains(key->name) ||
        ((key->damage.size != 0 || still_differs) && noted.size() < CheckState::kDifferencesMax)) {
      noted[key->name] = *key;
    }
    if (count % kKeysPerReport != 0) continue;
    RETURN_IF_ERROR(report(progress));
    progress.differences.clear();
  }
  RETURN_IF_ERROR(client::RepeatOnConflict(
      [&] { return UpdateCheck(records, target, noted, progress, records_losses); }));
  progress.done = true;
  return report(progress);
}

absl::Status VerifyTarget(client::Client& client, const std::string& bucket,
                          const s3::ReplicationTarget& target, bool repair,
                          client::Cancellation& cancel,
                          absl::FunctionRef<absl::Status(const VerifyProgress&)> report) {
  return VerifyCopy(client, bucket, target, {.repair = repair}, cancel, report);
}

}  // namespace ballast::replication
