// SPDX-License-Identifier: Apache-2.0
#include "replication/check/verify.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "catalog/buckets/buckets.h"
#include "catalog/config/destinations.h"
#include "catalog/objects/replicas.h"
#include "catalog/records/records.h"
#include "client/client.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/key.h"
#include "replication/check/check_records.h"
#include "replication/check/copy_comparison.h"
#include "replication/core/check_state.h"
#include "replication/delivery/source_versions.h"
#include "replication/remote_link.h"

namespace ballast::replication {
namespace {

constexpr uint64_t kKeysPerReport = 1000;

void CountKey(const CheckedKey& key, VerifyProgress& progress) {
  const KeyDifference::Kind kind = key.difference.kind;
  if (!key.in_source && kind == KeyDifference::Kind::kNone) return;
  progress.set_pending_keys(progress.pending_keys() + key.pending);
  progress.set_keys(progress.keys() + !key.pending);
  progress.set_read_bytes(progress.read_bytes() + key.read_bytes);
  progress.set_unread_keys(progress.unread_keys() + key.unread);
  progress.set_repaired_keys(progress.repaired_keys() + key.repaired());
  if (kind == KeyDifference::Kind::kNone) return;
  const bool missing = kind == KeyDifference::Kind::kMissing;
  const bool extra = kind == KeyDifference::Kind::kExtra;
  progress.set_missing_keys(progress.missing_keys() + missing);
  progress.set_extra_keys(progress.extra_keys() + extra);
  progress.set_different_keys(progress.different_keys() + (!missing && !extra));
  VerifyProgress::Difference& difference = *progress.add_differences();
  // The destination's keys need not be UTF-8.
  difference.set_key(IsValidUtf8(key.name) ? key.name : PrintableText(key.name));
  difference.set_kind(missing ? "missing" : extra ? "extra" : "different");
  difference.set_detail(PrintableText(key.difference.detail));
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
  const uint64_t lost_keys = progress.missing_keys() + progress.different_keys();
  const uint64_t left = lost_keys - progress.repaired_keys();
  for (PassCounts* const counts : {&state.current, &state.last}) {
    counts->unnamed_keys = std::min(counts->unnamed_keys, left);
    if (lost_keys == 0) *counts = {.keys = counts->keys, .read_bytes = counts->read_bytes};
  }
  if (records_losses && left > state.DifferingKeys()) {
    state.last.unnamed_keys = std::max(state.last.unnamed_keys, state.current.unnamed_keys) + left -
                              state.DifferingKeys();
  }
  if (records_losses || left == 0) state.suspected = false;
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
  progress.set_bucket(bucket);
  progress.set_destination(target.destination);
  progress.set_remote_bucket(target.remote_bucket);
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
    progress.clear_differences();
  }
  RETURN_IF_ERROR(client::RepeatOnConflict(
      [&] { return UpdateCheck(records, target, noted, progress, records_losses); }));
  progress.set_done(true);
  return report(progress);
}

namespace {

constexpr uint64_t kPrunePageKeys = 1000;

class Pruning {
 public:
  Pruning(client::Client& client, const s3::BoundTarget& bound, const s3::Destination& destination,
          bool dry_run, client::Cancellation& cancel)
      : client_(client),
        bound_(bound),
        dry_run_(dry_run),
        cancel_(cancel),
        link_(destination, bound.target.remote_bucket,
              BucketIdOf(client.cluster().cluster_id(), bound.bucket.name), cancel) {
    progress_.set_bucket(bound.bucket.name);
    progress_.set_destination(destination.name);
  }

  absl::Status Run(absl::FunctionRef<absl::Status(const v1::admin::PruneCopyResponse&)> report) {
    ASSIGN_OR_RETURN(traits_, link_.ReadTraits());
    if (!traits_.is_ballast()) {
      return absl::FailedPreconditionError(
          "the destination is not a Ballast, so it could not restore what is pruned");
    }
    whole_history_ = traits_.versioned && !bound_.bucket.versioning.empty();
    SourceKeys source_keys(client_, bound_.bucket.name, cancel_);
    s3::importer::KeyLister remote_keys = link_.Lister(traits_, "", kPrunePageKeys);
    const std::vector<v1::ObjectInfo> none;
    ASSIGN_OR_RETURN(std::vector<v1::ObjectInfo> source, source_keys.Next());
    for (uint64_t count = 1; !cancel_.cancelled(); ++count) {
      ASSIGN_OR_RETURN(const std::optional<s3::importer::KeyHistory> remote, remote_keys.Next());
      progress_.set_done(!remote.has_value());
      if (!remote.has_value()) return report(progress_);
      const std::string key = KeyPrefixOf(bound_.bucket.name) + remote->key;
      while (!source.empty() && source[0].key() < key) {
        ASSIGN_OR_RETURN(source, source_keys.Next());
      }
      const KeyRules rules = RulesOfKey(key, bound_.target, link_.source_id(), traits_);
      const std::vector<RemoteEntry> surplus =
          FindSurplus(!source.empty() && source[0].key() == key ? source : none,
                      RemoteEntriesOf(remote->history), rules, whole_history_);
      if (!surplus.empty()) RETURN_IF_ERROR(PruneKey(key, surplus, rules));
      if (count % kPrunePageKeys != 0) continue;
      RETURN_IF_ERROR(report(progress_));
      progress_.clear_keys();
    }
    return absl::CancelledError("interrupted");
  }

 private:
  // The versions that are not foreign, and the markers unless they could hide a foreign one.
  absl::StatusOr<std::vector<RemoteEntry>> SelectOwn(const std::string& name,
                                                     const std::vector<RemoteEntry>& surplus) {
    std::vector<RemoteEntry> own;
    bool has_foreign = false;
    for (RemoteEntry entry : surplus) {
      if (!entry.is_marker) {
        ASSIGN_OR_RETURN(const std::optional<RemoteEntry> found,
                         link_.Head(traits_, name, whole_history_ ? entry.version_id : ""));
        if (!found.has_value() || found->is_marker) continue;
        has_foreign |= found->is_foreign;
        if (found->is_foreign) continue;
        entry.origin = found->origin;
      }
      if (!entry.is_marker || !has_foreign) own.push_back(entry);
    }
    return own;
  }

  absl::Status PruneKey(const std::string& key, const std::vector<RemoteEntry>& surplus,
                        const KeyRules& rules) {
    const std::string name = link_.NameOf(key);
    // In this order, a replica whose original is not found cannot be that of a new write.
    ASSIGN_OR_RETURN(const std::vector<RemoteEntry> own, SelectOwn(name, surplus));
    if (own.empty()) return absl::OkStatus();
    ASSIGN_OR_RETURN(const std::vector<v1::ObjectInfo> source,
                     ListSourceKey(client_, key, cancel_));
    const std::vector<RemoteEntry> confirmed = FindSurplus(source, own, rules, whole_history_);
    if (confirmed.empty()) return absl::OkStatus();
    bool locked = false;
    for (const RemoteEntry& entry : confirmed) {
      if (dry_run_ || (locked && entry.is_marker)) break;
      const auto reply = link_.store().Call(link_.RetainRequest(name, entry, whole_history_));
      if (s3::importer::ErrorCodeOf(reply.status()) == "PreconditionFailed")
        return absl::OkStatus();
      RETURN_IF_ERROR(reply.status());
      locked |= reply->headers.contains(s3::kLockedHeader);
    }
    if (locked) {
      progress_.set_locked_keys(progress_.locked_keys() + 1);
    } else {
      progress_.set_pruned_keys(progress_.pruned_keys() + 1);
      progress_.add_keys(IsValidUtf8(name) ? name : PrintableText(name));
    }
    return absl::OkStatus();
  }

  client::Client& client_;
  const s3::BoundTarget& bound_;
  const bool dry_run_;
  client::Cancellation& cancel_;
  RemoteLink link_;
  RemoteTraits traits_;
  bool whole_history_ = false;
  v1::admin::PruneCopyResponse progress_;
};

}  // namespace

absl::Status PruneTarget(
    client::Client& client, const s3::BoundTarget& bound, bool dry_run,
    client::Cancellation& cancel,
    absl::FunctionRef<absl::Status(const v1::admin::PruneCopyResponse&)> report) {
  ASSIGN_OR_RETURN(const s3::Destination destination,
                   s3::Destinations(client).Open(bound.target.destination));
  return Pruning(client, bound, destination, dry_run, cancel).Run(report);
}

}  // namespace ballast::replication
