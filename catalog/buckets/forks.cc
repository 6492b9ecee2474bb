// SPDX-License-Identifier: Apache-2.0
#include "catalog/buckets/forks.h"

#include <nlohmann/json.hpp>
#include <vector>

#include "absl/strings/str_cat.h"
#include "catalog/buckets/stored_access.h"
#include "catalog/documents/object_lock.h"
#include "catalog/objects/object_facts.h"
#include "catalog/protocol/errors.h"
#include "catalog/records/records.h"
#include "catalog/records/storage.h"
#include "client/object/versions.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/objects/forks.h"

namespace ballast::s3 {
namespace {

// Far longer than the requests of CreateFork can be retried.
constexpr uint64_t kAbandonedAfterMs = 3'600'000;

nlohmann::json ForkToJson(const Fork& fork) {
  return {{"parent", fork.of.bucket},
          {"snapshot", fork.of.snapshot},
          {"at_unix_ms", fork.of.at_unix_ms},
          {"snapshot_id", fork.snapshot_id},
          {"ending", fork.ending}};
}

Snapshot SnapshotOfFork(const Bucket& bucket, const Fork& fork) {
  return {.id = fork.snapshot_id,
          .name = absl::StrCat("fork-", absl::Hex(fork.snapshot_id, absl::kZeroPad16)),
          .created_unix_ms = bucket.created_unix_ms,
          .fork = bucket.name,
          .at_unix_ms = fork.of.at_unix_ms};
}

absl::Status ReleaseSnapshot(Buckets& buckets, const std::string& parent, uint64_t id) {
  const absl::Status status = buckets.ChangeRules(parent, [id](Bucket& bucket) -> absl::Status {
    ASSIGN_OR_RETURN(const std::vector<Snapshot> snapshots, SnapshotsOf(bucket));
    const auto own = std::ranges::find(snapshots, id, &Snapshot::id);
    return own == snapshots.end() ? absl::OkStatus() : RemoveSnapshot(bucket, own->name).status();
  });
  return ErrorOf(status).name == kNoSuchBucket.name ? absl::OkStatus() : status;
}

absl::Status NameTaken(const Bucket& found, const Bucket& fresh) {
  return MakeError(OwnerOf(found) == OwnerOf(fresh) ? kBucketAlreadyOwned : kBucketAlreadyExists,
                   absl::StrCat("the name '", found.name, "' is taken; a fork needs a new one"));
}

// Imported and replicated versions can be older than their bucket.
absl::Status CheckExistedAt(client::Client& client, const Bucket& parent, uint64_t unix_ms) {
  if (unix_ms == 0 || unix_ms >= parent.created_unix_ms) return absl::OkStatus();
  client::ListOptions list{parent.name + "/", "", "", 1};
  list.as_of.emplace().set_unix_ms(unix_ms);
  ASSIGN_OR_RETURN(const client::ListResult page, client.List(list));
  if (!page.objects.empty()) return absl::OkStatus();
  return MakeError(kInvalidArgument,
                   absl::StrCat("the time is before '", parent.name, "' was created (",
                                XmlDate(parent.created_unix_ms), ") and before all its objects"));
}

}  // namespace

absl::StatusOr<std::optional<Fork>> ForkOf(const Bucket& bucket) {
  if (bucket.fork.empty()) return std::nullopt;
  nlohmann::json stored = nlohmann::json::parse(bucket.fork, nullptr, /*allow_exceptions=*/false);
  if (!client::HasShapeOf(stored, ForkToJson({}))) {
    return absl::DataLossError(absl::StrCat("the record of fork '", bucket.name, "' is damaged"));
  }
  return Fork{.of = {stored["parent"], stored["snapshot"], stored["at_unix_ms"]},
              .snapshot_id = stored["snapshot_id"],
              .ending = stored["ending"]};
}

absl::Status CheckNoFork(const Bucket& bucket, absl::string_view refused) {
  if (bucket.fork.empty()) return absl::OkStatus();
  return MakeError(kInvalidBucketState,
                   absl::StrCat("'", bucket.name, "' is a fork, so ", refused,
                                "; 'ballast bucket detach ", bucket.name, "' ends that"));
}

absl::StatusOr<Bucket> CreateFork(client::Client& client, Buckets& buckets, Bucket fresh,
                                  const Bucket& parent, const ViewName& of) {
  RETURN_IF_ERROR(CheckBucketName(fresh.name));
  absl::StatusOr<Bucket> found = buckets.FindRecord(fresh.name, Freshness::kCurrent);
  // An interrupted creation may not have sent its rules.
  if (found.ok() && found->view.empty()) found = buckets.SettleRules(fresh.name);
  if (found.ok()) return NameTaken(*found, fresh);
  if (ErrorOf(found.status()).name != kNoSuchBucket.name) return found;
  RETURN_IF_ERROR(CheckNewBucketName(fresh.name));
  RETURN_IF_ERROR(client::CheckRecordLevel(client, kForksLevel, nullptr));
  RETURN_IF_ERROR(CheckNoFork(parent, "it cannot be forked"));
  RETURN_IF_ERROR(CheckExistedAt(client, parent, of.at_unix_ms));
  // The shards must know a snapshot that the new one is like.
  if (parent.rules_pending) RETURN_IF_ERROR(buckets.SettleRules(parent.name).status());

  const Fork fork{.of = of, .snapshot_id = NewSnapshotId()};
  RETURN_IF_ERROR(buckets.ChangeRules(parent.name, [&](Bucket& current) -> absl::Status {
    if (current.created_unix_ms != parent.created_unix_ms)
      return MakeError(kOperationAborted, "the parent was created again; try again");
    if (current.versioning != kVersioningEnabled) {
      return MakeError(kInvalidBucketState,
                       "the parent of a fork must be versioned; " + VersioningAdvice(parent.name));
    }
    View view{.of = of};
    if (const absl::Status bound = BindView(view, current); !bound.ok())
      return absl::IsDataLoss(bound) ? bound : MakeError(kInvalidArgument, bound.message());
    Snapshot snapshot = SnapshotOfFork(fresh, fork);
    snapshot.like_id = view.snapshot_id;
    return AddSnapshot(current, snapshot);
  }));
  fresh.versioning = kVersioningEnabled;
  fresh.encryption = parent.encryption;
  fresh.compression = parent.compression;
  fresh.from_minio = parent.from_minio;
  fresh.fork = ForkToJson(fork).dump();
  absl::StatusOr<Bucket> created = buckets.FindOrCreate(fresh);
  if (created.ok() && created->fork == fresh.fork) return created;
  // After a server's error, the record may still appear.
  if (created.ok() || ErrorOf(ToS3(created.status())).http_status < 500) {
    if (!IsUsedByFork(buckets, SnapshotOfFork(fresh, fork)).value_or(true))
      ReleaseSnapshot(buckets, parent.name, fork.snapshot_id).IgnoreError();
  }
  return created.ok() ? NameTaken(*created, fresh) : created.status();
}

absl::Status EndFork(Buckets& buckets, const Bucket& fork, ForkEnd why) {
  ASSIGN_OR_RETURN(std::optional<Fork> ending, ForkOf(fork));
  if (!ending.has_value()) return absl::OkStatus();
  ending->ending = true;
  return buckets.ChangeRules(fork.name, [&](Bucket& bucket) {
    if (bucket.created_unix_ms != fork.created_unix_ms)
      return MakeError(kOperationAborted, "the bucket was created again");
    if (bucket.fork.empty()) return absl::OkStatus();
    bucket.fork = ForkToJson(*ending).dump();
    if (why == ForkEnd::kDeleted) bucket.former_parent = ending->of.bucket;
    return absl::OkStatus();
  });
}

absl::Status CleanUpFork(client::Client& client, Buckets& buckets, const std::string& name,
                         const Fork& fork) {
  client::Versions versions(client, nullptr, /*own_entries=*/true);
  RETURN_IF_ERROR(versions.ForEachPage(name + "/", [&](const std::vector<v1::ObjectInfo>& page) {
    std::vector<client::Deletion> whiteouts;
    for (const v1::ObjectInfo& entry : page) {
      if (!IsWhiteout(entry.is_delete_marker(), entry.modified_unix_ms())) continue;
      whiteouts.push_back({entry.key(), 0});
      whiteouts.back().new_version.emplace().set_removes_whiteout(true);
    }
    absl::Status status;
    for (const auto& result : versions.DeleteAll(whiteouts)) status.Update(result.status());
    return status;
  }));
  return ReleaseSnapshot(buckets, fork.of.bucket, fork.snapshot_id);
}

absl::StatusOr<bool> IsUsedByFork(Buckets& buckets, const Snapshot& snapshot) {
  if (snapshot.fork.empty()) return false;
  const absl::StatusOr<Bucket> bucket = buckets.FindRecord(snapshot.fork, Freshness::kCurrent);
  if (ErrorOf(bucket.status()).name == kNoSuchBucket.name) return false;
  RETURN_IF_ERROR(bucket.status());
  ASSIGN_OR_RETURN(const std::optional<Fork> fork, ForkOf(*bucket));
  return fork.has_value() && fork->snapshot_id == snapshot.id;
}

absl::Status RemoveAbandonedSnapshots(Buckets& buckets, const Bucket& parent,
                                      uint64_t now_unix_ms) {
  ASSIGN_OR_RETURN(const std::vector<Snapshot> snapshots, SnapshotsOf(parent));
  for (const Snapshot& snapshot : snapshots) {
    if (snapshot.fork.empty() || snapshot.created_unix_ms + kAbandonedAfterMs > now_unix_ms)
      continue;
    ASSIGN_OR_RETURN(const bool used, IsUsedByFork(buckets, snapshot));
    if (!used) RETURN_IF_ERROR(ReleaseSnapshot(buckets, parent.name, snapshot.id));
  }
  return absl::OkStatus();
}

absl::Status RecoverForks(client::Client& client, Bucket& bucket) {
  const auto listed = client::ListEntries(client.metadata(), {bucket.name + "/", "", "", 1}, {},
                                          /*own_entries=*/false);
  if (client::IsInherited(listed.status())) {
    const v1::ForkSource source = DetailOf(listed.status())->fork();
    bucket.versioning = kVersioningEnabled;
    const Fork fork{.of = {source.parent()}, .snapshot_id = source.snapshot_id()};
    bucket.fork = ForkToJson(fork).dump();
    // The parent's record may have been replaced while this one was unreadable.
    const absl::Status named = Buckets(client).TryChange(source.parent(), [&](Bucket& parent) {
      parent.versioning = kVersioningEnabled;
      return AddSnapshot(parent, SnapshotOfFork(bucket, fork));
    });
    const bool is_settled = absl::IsAlreadyExists(named) || absl::IsDataLoss(named) ||
                            client::IsUnreadableRecord(named);
    return is_settled ? absl::OkStatus() : named;
  }
  RETURN_IF_ERROR(listed.status());
  ASSIGN_OR_RETURN(const std::vector<Bucket> forks,
                   Buckets(client).Select([](const Bucket& one) { return !one.fork.empty(); }));
  for (const Bucket& one : forks) {
    const std::optional<Fork> fork = ForkOf(one).value_or(std::nullopt);
    if (!fork.has_value() || fork->of.bucket != bucket.name) continue;
    bucket.versioning = kVersioningEnabled;
    RETURN_IF_ERROR(AddSnapshot(bucket, SnapshotOfFork(one, *fork)));
  }
  return absl::OkStatus();
}

}  // namespace ballast::s3
