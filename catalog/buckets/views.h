// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "catalog/buckets/buckets.h"
#include "protos/versions.pb.h"

namespace ballast::s3 {

// The bucket names that stand for an earlier state of another bucket (docs/s3/versioning.md#snapshots-and-views). Pure.

struct ViewName {
  std::string bucket;
  std::string snapshot = "";  // empty: the view is of a time
  uint64_t at_unix_ms = 0;

  bool operator==(const ViewName&) const = default;
};

// BUCKET--snap-NAME, or BUCKET--at-20261229t080000z with optionally three more digits before the z. Such a name may be
// longer than that of a bucket.
std::optional<ViewName> ParseViewName(absl::string_view name);
std::string SnapshotViewName(absl::string_view bucket, absl::string_view snapshot);
std::string TimeViewName(absl::string_view bucket, uint64_t unix_ms);

// "20261229t080000z".
std::string CompactTime(uint64_t unix_ms);

// INVALID_ARGUMENT.
absl::Status CheckSnapshotName(absl::string_view name);

// Views: bucket names under which an earlier state of another bucket can be read (docs/s3/versioning.md#snapshots-and-views). A listed
// view has a bucket record with nothing but Bucket::view. Any other follows from its name.

struct View {
  std::string name;
  ViewName of;
  // These keep it from showing a later bucket or snapshot of the same name.
  uint64_t bucket_created_unix_ms = 0;
  uint64_t snapshot_id = 0;  // 0: the view is of a time
  // Of a listed view.
  bool listed = false;
  uint64_t created_unix_ms = 0;
  // Of the records that it was derived from; 0: there is none.
  uint64_t generation = 0;
  uint64_t bucket_generation = 0;
};

// The element of ListBuckets, and the header of HeadBucket, that name the bucket which a view shows.
inline constexpr char kViewOfElement[] = "BallastViewOf";
inline constexpr char kViewOfHeader[] = "x-amz-ballast-view-of";
// HeadBucket also has one of these.
inline constexpr char kViewTimeHeader[] = "x-amz-ballast-view-at-ms";
inline constexpr char kViewSnapshotHeader[] = "x-amz-ballast-view-snapshot";

// The record of a listed view. DATA_LOSS.
absl::StatusOr<View> ViewOfRecord(const Bucket& record);
// Whether `bucket` is the one that a listed view was made of, and still has its snapshot.
bool IsViewOf(const View& view, const Bucket& bucket);

// Binds a view that is known by its name alone to the bucket as it is now. Errors: as FindReadable,
// and NOT_FOUND for the snapshot.
absl::Status BindView(View& view, const Bucket& bucket);

// The bucket that a read of this name uses: the bucket itself, or for a view its source with Bucket::through set.
// Errors: those of Buckets::Find, InvalidBucketName for a future time, and InvalidBucketState for a source that
// never was versioned.
absl::StatusOr<Bucket> FindReadable(Buckets& buckets, const std::string& name, Freshness freshness);
// The state that reads of such a bucket ask for; absent: the present.
std::optional<v1::AsOf> AsOfOf(const Bucket& bucket);
bool ShowsSnapshot(const Bucket& bucket);
// The name under which the client knows it.
const std::string& RequestedNameOf(const Bucket& bucket);

// What ListBuckets shows, by that name: the buckets, and the listed views that show something, as FindReadable
// returns them. It scans as Buckets::ScanRecords does.
absl::Status ScanReadable(Buckets& buckets, const client::ListOptions& range,
                          Buckets::Visitor visit);

// Adds a listed view. Errors: as FindReadable, NOT_FOUND for the snapshot, and BucketAlreadyExists.
absl::StatusOr<View> AddView(Buckets& buckets, const std::string& name, const ViewName& of);

// The named snapshots in a bucket's record (docs/s3/versioning.md#snapshots-and-views). Pure. DATA_LOSS if the record is damaged.

struct Snapshot {
  uint64_t id = 0;  // as in AsOf
  std::string name;
  uint64_t created_unix_ms = 0;
  // As in Snapshots of versions.proto.
  std::string fork = "";
  uint64_t like_id = 0;
  uint64_t at_unix_ms = 0;
};

uint64_t NewSnapshotId();

// Oldest first.
absl::StatusOr<std::vector<Snapshot>> SnapshotsOf(const Bucket& bucket);
// The shards know it once the bucket has no rules pending. NOT_FOUND.
absl::StatusOr<Snapshot> FindSnapshot(const Bucket& bucket, absl::string_view name);

// These two are for Buckets::ChangeRules. INVALID_ARGUMENT, ALREADY_EXISTS, FAILED_PRECONDITION.
absl::Status AddSnapshot(Bucket& bucket, const Snapshot& snapshot);
// Returns what was removed. NOT_FOUND.
absl::StatusOr<Snapshot> RemoveSnapshot(Bucket& bucket, absl::string_view name);

// InvalidBucketState if it has any. `refused` is a clause such as "it cannot be deleted".
absl::Status CheckNoSnapshots(const Bucket& bucket, absl::string_view refused);

absl::Status AddSnapshotRules(const Bucket& bucket, v1::BucketRules& rules);

}  // namespace ballast::s3
