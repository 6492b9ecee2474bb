// SPDX-License-Identifier: Apache-2.0
#include "gateway/replication/verify.h"

#include <optional>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/client_parts.h"
#include "client/object/versions.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/unbucketed.h"
#include "gateway/replication/core/key_comparison.h"
#include "gateway/replication/core/source_entry.h"
#include "gateway/replication/remote_link.h"
#include "gateway/replication/source_keys.h"
#include "gateway/replication/source_versions.h"
#include "gateway/s3/model/buckets.h"
#include "gateway/s3/model/destinations.h"
#include "gateway/s3/model/object_facts.h"

namespace ballast::replication {
namespace {

using Entries = std::vector<v1::ObjectInfo>;  // of one key, oldest first
using Kind = KeyDifference::Kind;

constexpr uint64_t kKeysPerReport = 1000;

class Verification {
 public:
  Verification(client::Client& client, const std::string& bucket,
               const s3::ReplicationTarget& target, const s3::Destination& destination, bool repair,
               client::Cancellation& cancel)
      : client_(client),
        bucket_(bucket),
        target_(target),
        repair_(repair),
        cancel_(cancel),
        link_(destination, target.remote_bucket, BucketIdOf(client.cluster().cluster_id(), bucket),
              cancel) {}

  absl::Status Run(absl::FunctionRef<absl::Status(const VerifyProgress&)> report) {
    ASSIGN_OR_RETURN(traits_, link_.ReadTraits());
    ASSIGN_OR_RETURN(const s3::Bucket bucket, s3::Buckets(client_, &cancel_).FindCurrent(bucket_));
    promoted_ = bucket.promoted;
    SourceKeys source_keys(client_, bucket_, cancel_);
    s3::importer::KeyLister remote_keys = link_.Lister(traits_, "", /*page_entries=*/1000);
    ASSIGN_OR_RETURN(Entries source, source_keys.Next());
    ASSIGN_OR_RETURN(std::optional<s3::importer::KeyHistory> remote, remote_keys.Next());
    for (uint64_t count = 1; !source.empty() || remote.has_value(); ++count) {
      if (cancel_.cancelled()) return absl::CancelledError("interrupted");
      const std::string source_name = source.empty() ? "" : link_.NameOf(source[0].key());
      const bool in_source = !source.empty() && (!remote.has_value() || source_name <= remote->key);
      const bool in_remote = remote.has_value() && (source.empty() || remote->key <= source_name);
      RETURN_IF_ERROR(
          CheckKey(in_source ? source_name : remote->key, in_source ? source : Entries(),
                   in_remote ? RemoteEntriesOf(remote->history) : std::vector<RemoteEntry>()));
      if (in_source) {
        ASSIGN_OR_RETURN(source, source_keys.Next());
      }
      if (in_remote) {
        ASSIGN_OR_RETURN(remote, remote_keys.Next());
      }
      if (count % kKeysPerReport != 0) continue;
      RETURN_IF_ERROR(report(progress_));
      progress_.differences.clear();
    }
    progress_.done = true;
    return report(progress_);
  }

 private:
  // An entry without a receipt may also be one that the masters do not want sent, such as an old one.
  absl::StatusOr<bool> IsPending(const Entries& entries, const KeyRules& rules) {
    for (const v1::ObjectInfo& object : entries) {
      const SourceEntry entry(object, rules);
      if (entry.receipt != nullptr || entry.version.selection == Selection::kSkip) continue;
      if (entry.is_marker()) continue;
      const auto now = client::Versions(client_, &cancel_).Stat(object.key(), object.version_id());
      if (ReasonOf(now.status()) == v1::REASON_OBJECT_NOT_FOUND) return true;
      RETURN_IF_ERROR(now.status());
      if (now->replication_state() == v1::REPLICATION_STATE_PENDING ||
          now->replication_state() == v1::REPLICATION_STATE_FAILED ||
          SourceEntry(*now, rules).receipt != nullptr) {
        return true;
      }
    }
    return false;
  }

  // The two listings are of different times, and lack what only HEAD tells. Absent if the key is pending.
  absl::StatusOr<std::optional<KeyDifference>> CompareAgain(const std::string& name,
                                                            const KeyRules& rules) {
    const std::string key = KeyPrefixOf(bucket_) + name;
    ASSIGN_OR_RETURN(const Entries source, ListSourceKey(client_, key, cancel_));
    ASSIGN_OR_RETURN(const bool pending, IsPending(source, rules));
    if (pending) return std::nullopt;
    std::vector<RemoteEntry> remote;
    if (traits_.versioned) {
      ASSIGN_OR_RETURN(remote, link_.List(traits_, name));
    } else {
      ASSIGN_OR_RETURN(const std::optional<RemoteEntry> current, link_.Head(traits_, name, ""));
      if (current.has_value()) remote.push_back(*current);
    }
    if (!remote.empty() && !remote.back().is_marker && !remote.back().is_described) {
      RemoteEntry& current = remote.back();
      ASSIGN_OR_RETURN(const auto described, link_.Head(traits_, name, current.version_id));
      if (!described.has_value()) return std::nullopt;
      current.is_described = true;
      current.has_opaque_etag = described->has_opaque_etag;
      current.origin = described->origin;
      current.is_foreign = described->is_foreign;
    }
    for (RemoteEntry& entry : remote) {
      const auto has_etag = [&](const v1::ObjectInfo& one) {
        return s3::EtagOf(one) == entry.etag;
      };
      if (traits_.is_ballast() || entry.is_described || entry.is_marker ||
          absl::c_any_of(source, has_etag)) {
        continue;
      }
      ASSIGN_OR_RETURN(const auto described, link_.Head(traits_, name, entry.version_id));
      entry.has_opaque_etag = described.has_value() && described->has_opaque_etag;
    }
    KeyDifference difference = CompareKey(source, remote, rules);
    // A marker without a receipt is in flight, or was added by a lifecycle rule and is never sent.
    if (difference.kind != Kind::kNone && !remote.empty() && remote.back().is_marker &&
        difference.resend.empty() && !source.empty() && source.back().is_delete_marker() &&
        SourceEntry(source.back(), rules).receipt == nullptr) {
      return std::nullopt;
    }
    return difference;
  }

  absl::Status CheckKey(const std::string& name, const Entries& source,
                        const std::vector<RemoteEntry>& remote) {
    const auto selects = [&](const auto& rule) { return absl::StartsWith(name, rule.prefix); };
    if (absl::c_none_of(target_.rules, selects)) return absl::OkStatus();
    const std::string key = KeyPrefixOf(bucket_) + name;
    KeyRules rules = RulesOfKey(key, target_, link_.source_id(), traits_);
    rules.promoted = promoted_;
    ASSIGN_OR_RETURN(const bool pending, IsPending(source, rules));
    std::optional<KeyDifference> difference;
    if (!pending) difference = CompareKey(source, remote, rules);
    if (!pending && difference->kind != Kind::kNone && !source.empty()) {
      ASSIGN_OR_RETURN(difference, CompareAgain(name, rules));
    }
    ++(difference.has_value() ? progress_.keys : progress_.pending_keys);
    if (!difference.has_value() || difference->kind == Kind::kNone) return absl::OkStatus();
    const bool missing = difference->kind == Kind::kMissing;
    const bool extra = difference->kind == Kind::kExtra;
    ++(missing ? progress_.missing_keys : extra ? progress_.extra_keys : progress_.different_keys);
    progress_.differences.push_back({name,
                                     missing ? "missing"
                                     : extra ? "extra"
                                             : "different",
                                     difference->detail});
    if (!repair_ || difference->resend.empty()) return absl::OkStatus();
    RETURN_IF_ERROR(ResendEntries(client_, target_.id, key, difference->resend, cancel_));
    if (!difference->has_gap) ++progress_.repaired_keys;
    return absl::OkStatus();
  }

  client::Client& client_;
  const std::string& bucket_;
  const s3::ReplicationTarget& target_;
  const bool repair_;
  client::Cancellation& cancel_;
  RemoteLink link_;
  RemoteTraits traits_;
  bool promoted_ = false;
  VerifyProgress progress_;
};

}  // namespace

absl::Status VerifyTarget(client::Client& client, const std::string& bucket,
                          const s3::ReplicationTarget& target, bool repair,
                          client::Cancellation& cancel,
                          absl::FunctionRef<absl::Status(const VerifyProgress&)> report) {
  ASSIGN_OR_RETURN(const s3::Destination destination,
                   s3::Destinations(client).Open(target.destination));
  return Verification(client, bucket, target, destination, repair, cancel).Run(report);
}

}  // namespace ballast::replication
