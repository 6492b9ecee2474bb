// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/model/snapshots.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/types/history.h"
#include "gateway/s3/model/errors.h"
#include "gateway/s3/model/object_lock.h"
#include "gateway/s3/model/view_name.h"

namespace ballast::s3 {
namespace {

// An empty list stays in the record, so that the shards keep the revision of the bucket's rules.
void StoreSnapshots(const std::vector<Snapshot>& snapshots, Bucket& bucket) {
  nlohmann::json list = nlohmann::json::array();
  for (const Snapshot& snapshot : snapshots) {
    list.push_back({{"id", snapshot.id},
                    {"name", snapshot.name},
                    {"created_unix_ms", snapshot.created_unix_ms}});
  }
  bucket.snapshots = list.dump();
}

}  // namespace

absl::StatusOr<std::vector<Snapshot>> SnapshotsOf(const Bucket& bucket) {
  std::vector<Snapshot> snapshots;
  if (bucket.snapshots.empty()) return snapshots;
  const auto damaged = [&bucket] {
    return absl::DataLossError(
        absl::StrCat("the list of snapshots of bucket '", bucket.name, "' is damaged"));
  };
  nlohmann::json list =
      nlohmann::json::parse(bucket.snapshots, nullptr, /*allow_exceptions=*/false);
  if (!list.is_array()) return damaged();
  for (nlohmann::json& entry : list) {
    if (!entry.is_object() || !entry["id"].is_number_unsigned() || !entry["name"].is_string() ||
        !entry["created_unix_ms"].is_number_unsigned()) {
      return damaged();
    }
    snapshots.push_back(
        {.id = entry["id"], .name = entry["name"], .created_unix_ms = entry["created_unix_ms"]});
  }
  return snapshots;
}

absl::StatusOr<Snapshot> FindSnapshot(const Bucket& bucket, absl::string_view name) {
  ASSIGN_OR_RETURN(std::vector<Snapshot> snapshots, SnapshotsOf(bucket));
  for (Snapshot& snapshot : snapshots) {
    if (snapshot.name == name) return std::move(snapshot);
  }
  return absl::NotFoundError(
      absl::StrCat("the bucket '", bucket.name, "' has no snapshot '", PrintableText(name), "'"));
}

absl::Status AddSnapshot(Bucket& bucket, const Snapshot& snapshot) {
  RETURN_IF_ERROR(CheckSnapshotName(snapshot.name));
  if (bucket.versioning != kVersioningEnabled) {
    return absl::FailedPreconditionError("a snapshot requires versioning; " +
                                         VersioningAdvice(bucket.name));
  }
  ASSIGN_OR_RETURN(std::vector<Snapshot> snapshots, SnapshotsOf(bucket));
  if (absl::c_any_of(snapshots,
                     [&](const Snapshot& other) { return other.name == snapshot.name; })) {
    return absl::AlreadyExistsError(absl::StrCat("the bucket '", bucket.name,
                                                 "' already has a snapshot '", snapshot.name, "'"));
  }
  if (snapshots.size() >= kSnapshotsMax) {
    return absl::FailedPreconditionError(
        absl::StrCat("a bucket has at most ", kSnapshotsMax, " snapshots; remove one first"));
  }
  snapshots.push_back(snapshot);
  StoreSnapshots(snapshots, bucket);
  return absl::OkStatus();
}

absl::StatusOr<Snapshot> RemoveSnapshot(Bucket& bucket, absl::string_view name) {
  ASSIGN_OR_RETURN(Snapshot removed, FindSnapshot(bucket, name));
  ASSIGN_OR_RETURN(std::vector<Snapshot> snapshots, SnapshotsOf(bucket));
  std::erase_if(snapshots, [&](const Snapshot& snapshot) { return snapshot.id == removed.id; });
  StoreSnapshots(snapshots, bucket);
  return removed;
}

absl::Status CheckNoSnapshots(const Bucket& bucket, absl::string_view refused) {
  ASSIGN_OR_RETURN(const std::vector<Snapshot> snapshots, SnapshotsOf(bucket));
  if (snapshots.empty()) return absl::OkStatus();
  return MakeError(
      kInvalidBucketState,
      absl::StrCat(
          "the bucket has the snapshot '", snapshots.front().name, "'",
          snapshots.size() == 1 ? "" : absl::StrCat(" and ", snapshots.size() - 1, " more"),
          ", so ", refused, "; see 'ballast snapshot remove'"));
}

absl::Status AddSnapshotRules(const Bucket& bucket, v1::BucketRules& rules) {
  if (bucket.snapshots.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::vector<Snapshot> snapshots, SnapshotsOf(bucket));
  v1::Snapshots& list = *rules.mutable_snapshots();
  for (const Snapshot& snapshot : snapshots) {
    v1::Snapshots::Snapshot& rule = *list.add_snapshots();
    rule.set_id(snapshot.id);
    rule.set_name(snapshot.name);
  }
  return absl::OkStatus();
}

}  // namespace ballast::s3
