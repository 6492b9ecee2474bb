// SPDX-License-Identifier: Apache-2.0
#include "gateway/replication/prune.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/types/key.h"
#include "common/types/unbucketed.h"
#include "gateway/replication/core/surplus.h"
#include "gateway/replication/remote_link.h"
#include "gateway/replication/source_keys.h"
#include "gateway/replication/source_versions.h"
#include "gateway/s3/model/destinations.h"
#include "gateway/s3/model/replicas.h"

namespace ballast::replication {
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
