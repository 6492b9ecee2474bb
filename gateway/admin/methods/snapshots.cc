// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/methods/snapshots.h"

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string>
#include <utility>
#include <vector>
#include "absl/algorithm/container.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "client/admin/records.h"
#include "client/object/history.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/security/crypto.h"
#include "gateway/s3/model/buckets.h"
#include "gateway/s3/model/snapshots.h"
#include "gateway/s3/model/view_name.h"
#include "gateway/s3/model/views.h"
#include "protos/admin_views.pb.h"
#include "protos/history.pb.h"

namespace ballast::admin {
namespace {

uint64_t NewSnapshotId() {
  uint64_t id = 0;
  while (id == 0) std::memcpy(&id, security::RandomBytes(sizeof id).data(), sizeof id);
  return id;
}

bool MayHaveSnapshots(const s3::Bucket& bucket) { return !bucket.snapshots.empty(); }

api::Snapshot SnapshotMessage(const std::string& bucket, const s3::Snapshot& snapshot) {
  api::Snapshot message;
  message.set_bucket(bucket);
  message.set_name(snapshot.name);
  message.set_created_unix_ms(snapshot.created_unix_ms);
  message.set_view(s3::SnapshotViewName(bucket, snapshot.name));
  return message;
}

absl::StatusOr<api::ListSnapshotsResponse> DescribeSnapshots(
    Call& call, const std::vector<s3::Bucket>& buckets) {
  std::vector<std::string> names;
  std::vector<std::vector<s3::Snapshot>> lists;
  for (const s3::Bucket& bucket : buckets) {
    ASSIGN_OR_RETURN(std::vector<s3::Snapshot> snapshots, s3::SnapshotsOf(bucket));
    if (snapshots.empty()) continue;
    names.push_back(bucket.name);
    lists.push_back(std::move(snapshots));
  }
  ASSIGN_OR_RETURN(const auto histories, client::History(call.client, &call.cancel).Get(names));
  api::ListSnapshotsResponse response;
  for (size_t i = 0; i < names.size(); ++i) {
    for (const s3::Snapshot& snapshot : lists[i]) {
      api::Snapshot& message = *response.add_snapshots() = SnapshotMessage(names[i], snapshot);
      for (const v1::GetHistoryResponse::SnapshotUsage& usage : histories[i].snapshots()) {
        if (usage.id() != snapshot.id) continue;
        message.set_held_versions(usage.versions());
        message.set_held_bytes(usage.bytes());
      }
    }
  }
  return response;
}

absl::StatusOr<api::Snapshot> CreateSnapshot(Call& call,
                                             const api::CreateSnapshotRequest& request) {
  const auto now_unix_ms = static_cast<uint64_t>(absl::ToUnixMillis(RealClock().WallNow()));
  const s3::Snapshot snapshot{
      .id = NewSnapshotId(),
      .name = request.name().empty() ? s3::CompactTime(now_unix_ms) : request.name(),
      .created_unix_ms = now_unix_ms};
  RETURN_IF_ERROR(s3::Buckets(call.client).ChangeRules(request.bucket(), [&](s3::Bucket& bucket) {
    return s3::AddSnapshot(bucket, snapshot);
  }));
  return SnapshotMessage(request.bucket(), snapshot);
}

absl::StatusOr<api::ListSnapshotsResponse> ListSnapshots(Call& call,
                                                         const api::ListSnapshotsRequest& request) {
  s3::Buckets records(call.client);
  std::vector<s3::Bucket> buckets;
  if (request.bucket().empty()) {
    ASSIGN_OR_RETURN(buckets, records.SelectUnlessPlain(MayHaveSnapshots));
  } else {
    ASSIGN_OR_RETURN(buckets.emplace_back(), records.FindCurrent(request.bucket()));
  }
  // A snapshot whose creation was interrupted is listed only once it holds its versions.
  for (s3::Bucket& bucket : buckets) {
    if (!bucket.rules_pending || bucket.snapshots.empty() || !call.may_change_reserved_keys)
      continue;
    ASSIGN_OR_RETURN(bucket, records.SettleRules(bucket.name));
  }
  return DescribeSnapshots(call, buckets);
}

absl::StatusOr<api::RemoveSnapshotResponse> RemoveSnapshot(
    Call& call, const api::RemoveSnapshotRequest& request) {
  s3::Buckets buckets(call.client);
  // Finishes a removal that was interrupted.
  RETURN_IF_ERROR(buckets.SettleRules(request.bucket()).status());
  ASSIGN_OR_RETURN(const std::vector<s3::Bucket> records, buckets.ListRecords());
  s3::Snapshot removed;
  RETURN_IF_ERROR(buckets.ChangeRules(request.bucket(), [&](s3::Bucket& bucket) -> absl::Status {
    ASSIGN_OR_RETURN(removed, s3::RemoveSnapshot(bucket, request.name()));
    return absl::OkStatus();
  }));
  api::RemoveSnapshotResponse response;
  response.set_removed(removed.name);
  for (const s3::Bucket& record : records) {
    const absl::StatusOr<s3::View> view = s3::ViewOfRecord(record);
    // A view that stays behind is listed as orphaned.
    if (view.ok() && view->snapshot_id == removed.id && buckets.RemoveView(record).ok()) {
      response.add_removed_views(record.name);
    }
  }
  return response;
}

api::View ViewMessage(const s3::View& view) {
  api::View message;
  message.set_name(view.name);
  message.set_bucket(view.of.bucket);
  if (view.of.snapshot.empty()) {
    message.set_at_unix_ms(view.of.at_unix_ms);
  } else {
    message.set_snapshot(view.of.snapshot);
  }
  message.set_created_unix_ms(view.created_unix_ms);
  return message;
}

absl::StatusOr<api::View> AddView(Call& call, const api::AddViewRequest& request) {
  if (!request.has_at_unix_ms() && request.snapshot().empty()) {
    return absl::InvalidArgumentError("either 'at_unix_ms' or 'snapshot' is required");
  }
  s3::Buckets buckets(call.client);
  ASSIGN_OR_RETURN(const s3::View view, s3::AddView(buckets, request.name(),
                                                    {.bucket = request.bucket(),
                                                     .snapshot = request.snapshot(),
                                                     .at_unix_ms = request.at_unix_ms()}));
  return ViewMessage(view);
}

absl::StatusOr<api::ListViewsResponse> ListViews(Call& call, const api::ListViewsRequest& request) {
  ASSIGN_OR_RETURN(const std::vector<s3::Bucket> records, s3::Buckets(call.client).ListRecords());
  api::ListViewsResponse response;
  for (const s3::Bucket& record : records) {
    if (record.view.empty()) continue;
    // A damaged one is listed too, so that it can be removed.
    const s3::View view =
        s3::ViewOfRecord(record).value_or(s3::View{.name = record.name, .of = {}});
    if (!request.bucket().empty() && view.of.bucket != request.bucket()) continue;
    api::View& message = *response.add_views() = ViewMessage(view);
    message.set_orphaned(absl::c_none_of(
        records, [&](const s3::Bucket& other) { return s3::IsViewOf(view, other); }));
  }
  return response;
}

absl::StatusOr<api::RemoveViewResponse> RemoveView(Call& call,
                                                   const api::RemoveViewRequest& request) {
  s3::Buckets buckets(call.client);
  const absl::StatusOr<s3::Bucket> record =
      buckets.FindRecord(request.name(), s3::Freshness::kCurrent);
  if (absl::IsNotFound(record.status())) {
    return absl::NotFoundError(
        absl::StrCat("there is no listed view '", PrintableText(request.name()), "'"));
  }
  RETURN_IF_ERROR(record.status());
  if (record->view.empty()) {
    return absl::FailedPreconditionError(
        absl::StrCat("'", record->name, "' is a bucket, not a view"));
  }
  RETURN_IF_ERROR(buckets.RemoveView(*record));
  api::RemoveViewResponse response;
  response.set_removed(record->name);
  return response;
}

}  // namespace

absl::Status AddSnapshotStatus(Call& call, api::GetStatusResponse& status) {
  ASSIGN_OR_RETURN(const std::vector<s3::Bucket> buckets,
                   s3::Buckets(call.client, &call.cancel).SelectUnlessPlain(MayHaveSnapshots));
  ASSIGN_OR_RETURN(const api::ListSnapshotsResponse all, DescribeSnapshots(call, buckets));
  api::BucketSnapshots* sum = nullptr;
  for (const api::Snapshot& snapshot : all.snapshots()) {
    if (sum == nullptr || sum->bucket() != snapshot.bucket()) sum = status.add_snapshots();
    sum->set_bucket(snapshot.bucket());
    sum->set_count(sum->count() + 1);
    if (!sum->has_largest() || snapshot.held_bytes() > sum->largest().held_bytes()) {
      *sum->mutable_largest() = snapshot;
    }
  }
  return absl::OkStatus();
}

void AddSnapshotMethods(Handlers& handlers) {
  handlers.Add(CreateSnapshot);
  handlers.Add(ListSnapshots);
  handlers.Add(RemoveSnapshot);
  handlers.Add(AddView);
  handlers.Add(ListViews);
  handlers.Add(RemoveView);
}

}  // namespace ballast::admin
