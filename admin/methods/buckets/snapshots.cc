// SPDX-License-Identifier: Apache-2.0

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "admin/message_json.h"
#include "admin/methods/buckets/key_history.h"
#include "admin/methods/buckets/undo.h"
#include "admin/methods/call.h"
#include "admin/methods/cluster/methods.h"
#include "catalog/buckets/buckets.h"
#include "catalog/buckets/deleted_buckets.h"
#include "catalog/buckets/forks.h"
#include "catalog/buckets/views.h"
#include "catalog/documents/lifecycle_rules.h"
#include "catalog/documents/object_lock.h"
#include "catalog/objects/object_facts.h"
#include "catalog/objects/restore_planners.h"
#include "catalog/protocol/version_ids.h"
#include "client/object/object_lister.h"
#include "client/object/versions.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/limits.h"
#include "protos/admin_s3.pb.h"
#include "protos/admin_views.pb.h"
#include "protos/history.pb.h"

namespace ballast::admin {
namespace {

bool MayHaveSnapshots(const s3::Bucket& bucket) { return !bucket.snapshots.empty(); }

api::Snapshot SnapshotMessage(const std::string& bucket, const s3::Snapshot& snapshot) {
  api::Snapshot message;
  message.set_bucket(bucket);
  message.set_name(snapshot.name);
  message.set_created_unix_ms(snapshot.created_unix_ms);
  message.set_view(s3::SnapshotViewName(bucket, snapshot.name));
  if (!snapshot.fork.empty()) message.set_fork(snapshot.fork);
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
      .id = s3::NewSnapshotId(),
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
    ASSIGN_OR_RETURN(const bool used, s3::IsUsedByFork(buckets, removed));
    if (!used) return absl::OkStatus();
    return absl::FailedPreconditionError(absl::StrCat(
        "the fork '", removed.fork, "' needs this snapshot; remove or detach the fork instead"));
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

class Rewinder {
 public:
  Rewinder(Call& call, const api::RewindRequest& request, KeySelection keys,
           const s3::Bucket& bucket, Stream<api::RewindResponse> stream)
      : call_(call),
        request_(request),
        selection_(std::move(keys)),
        bucket_(bucket),
        stream_(stream),
        restorer_(call, bucket) {}

  absl::Status Run() {
    if (bucket_.versioning == s3::kVersioningSuspended) {
      return absl::FailedPreconditionError(
          "versioning is suspended, so a rewind would replace objects "
          "permanently; " +
          s3::VersioningAdvice(bucket_.name));
    }
    RETURN_IF_ERROR(request_.snapshot().empty() ? RewindToTime() : RewindToSnapshot());
    api::RewindResponse response;
    *response.mutable_result() = Totals();
    response.mutable_result()->set_unchanged(keys_ - restored_ - deleted_ - failed_);
    return stream_(response);
  }

 private:
  using Kind = s3::RewindStep::Kind;

  // Every key that the snapshot shows still has an entry, because the snapshot holds it.
  absl::Status RewindToSnapshot() {
    ASSIGN_OR_RETURN(const s3::Snapshot snapshot, s3::FindSnapshot(bucket_, request_.snapshot()));
    client::ListOptions list{.prefix = selection_.prefix, .cancel = &call_.cancel};
    list.as_of.emplace().set_snapshot_id(snapshot.id);
    auto lister = call_.client.Lister(list);
    std::vector<v1::ObjectInfo> shown;
    size_t next = 0;
    bool more = true;
    std::string last_key;
    client::Versions versions(call_.client, &call_.cancel);
    return versions.ForEachPage(
        selection_.prefix, [&](const std::vector<v1::ObjectInfo>& page) -> absl::Status {
          std::vector<s3::RewindStep> steps;
          for (const v1::ObjectInfo& entry : page) {
            if (std::exchange(last_key, entry.key()) == entry.key()) continue;
            while (true) {
              while (next < shown.size() && shown[next].key() < entry.key()) ++next;
              if (next < shown.size() || !more) break;
              ASSIGN_OR_RETURN(shown, lister.Next(kListPageMax));
              next = 0;
              more = shown.size() == kListPageMax;
            }
            const bool existed = next < shown.size() && shown[next].key() == entry.key();
            steps.push_back(s3::PlanRewindTo(entry, existed ? &shown[next] : nullptr));
          }
          return PerformAll(steps);
        });
  }

  absl::Status RewindToTime() {
    if (bucket_.versioning.empty()) RETURN_IF_ERROR(CheckMayUndelete());
    RETURN_IF_ERROR(CheckReach());
    RETURN_IF_ERROR(CheckExisted());
    s3::RewindPlanner planner(request_.to_unix_ms());
    std::vector<s3::RewindStep> steps;
    // A plan is right if nothing that it needs had been dropped when its entries were read.
    const auto perform = [&]() -> absl::Status {
      RETURN_IF_ERROR(CheckReach());
      return PerformAll(std::exchange(steps, {}));
    };
    const auto entry = [&](const v1::ObjectInfo& one) { planner.AddEntry(one); };
    const auto deleted = [&](const v1::DeletedEntry& one) { planner.AddDeleted(one); };
    const auto finish = [&](const std::string& key) {
      steps.push_back(planner.Finish(key));
      return steps.size() < kListPageMax ? absl::OkStatus() : perform();
    };
    RETURN_IF_ERROR(
        ScanKeyHistory(call_, selection_, {s3::PeriodsOf(bucket_)}, {entry, deleted, finish}));
    return perform();
  }

  // Whether a version that the key's first known entry replaced would be gone by now.
  bool MayHaveExpired(const s3::RewindStep& step) const {
    if (step.first_written_unix_ms == 0) return false;
    const absl::Time replaced =
        absl::FromUnixMillis(static_cast<int64_t>(step.first_written_unix_ms));
    const absl::string_view name = absl::string_view(step.key).substr(bucket_.name.size() + 1);
    return absl::c_any_of(lifecycle_, [&](const s3::LifecycleRule& rule) {
      return absl::StartsWith(name, rule.prefix) &&
             replaced + rule.noncurrent_age <= RealClock().WallNow();
    });
  }

  absl::Status CheckMayUndelete() const {
    return call_.may_change_reserved_keys
               ? absl::OkStatus()
               : absl::PermissionDeniedError("role client may not restore deleted objects");
  }

  // Imported and replicated versions can be older than their bucket.
  absl::Status CheckExisted() {
    const auto unix_ms = static_cast<uint64_t>(request_.to_unix_ms());
    const std::vector<uint64_t> periods = s3::PeriodsOf(bucket_);
    if (s3::IsInPeriods(periods, unix_ms)) return absl::OkStatus();
    if (unix_ms > periods.front()) {
      return absl::FailedPreconditionError(
          "the bucket was deleted at that time; nothing was changed");
    }
    bool has_older = false;
    const auto find_older = [&](const std::vector<v1::ObjectInfo>& page) {
      for (const v1::ObjectInfo& entry : page) has_older |= entry.modified_unix_ms() <= unix_ms;
      return has_older ? absl::CancelledError() : absl::OkStatus();
    };
    const absl::Status listed =
        client::Versions(call_.client, &call_.cancel).ForEachPage(bucket_.name + "/", find_older);
    if (has_older) return absl::OkStatus();
    RETURN_IF_ERROR(listed);
    return absl::FailedPreconditionError(
        absl::StrCat("the time is before the bucket was created (", s3::XmlDate(periods.front()),
                     ") and before all its objects; nothing was changed"));
  }

  // Only a versioned bucket has a history beyond its undo window.
  absl::Status CheckReach() {
    ASSIGN_OR_RETURN(const api::UndoState undo, ReadUndoState(call_, bucket_, bucket_.name));
    knows_removals_ = undo.window_ms() != 0 &&
                      undo.complete_from_unix_ms() <= static_cast<uint64_t>(request_.to_unix_ms());
    if (knows_removals_ || !bucket_.versioning.empty()) return absl::OkStatus();
    return absl::FailedPreconditionError(absl::StrCat(
        "the bucket is not versioned, and its undo window ",
        undo.window_ms() == 0
            ? "is 0, so a rewind would destroy data"
            : absl::StrCat("reaches back only to ", s3::XmlDate(undo.complete_from_unix_ms())),
        restored_ + deleted_ == 0 || request_.dry_run()
            ? "; nothing was changed"
            : absl::StrCat(" by now; stopped after ", restored_, " restored and ", deleted_,
                           " deleted objects")));
  }

  // Fails if somebody has changed the key since it was listed.
  absl::Status Perform(const s3::RewindStep& step) {
    if (step.kind == Kind::kLost) {
      return absl::NotFoundError(
          "its version of that time has been deleted permanently; left unchanged");
    }
    if (step.needs_all_removals && !knows_removals_) {
      return absl::NotFoundError(
          "versioning was not enabled at that time, and the undo window does not reach back to it; "
          "left unchanged");
    }
    if (!knows_removals_ && MayHaveExpired(step)) {
      return absl::NotFoundError(
          "a lifecycle rule may have removed its version of that time; left unchanged");
    }
    if (step.kind == Kind::kUndelete) RETURN_IF_ERROR(CheckMayUndelete());
    RETURN_IF_ERROR(restorer_.Check(step.version));
    if (request_.dry_run() || step.kind == Kind::kUnchanged) return absl::OkStatus();
    if (step.kind == Kind::kDelete) return restorer_.Delete(step.key, step.current_generation);
    if (step.kind == Kind::kUndelete)
      return restorer_.RestoreEncrypted(step.version, step.current_generation);
    return restorer_.Copy(step.version, step.current_generation);
  }

  // Works in parallel, and reports in order.
  absl::Status PerformAll(const std::vector<s3::RewindStep>& steps) {
    const auto perform = [&](size_t i) {
      absl::Status status = Perform(steps[i]);
      ++keys_;
      if (status.ok()) bytes_ += s3::PlainSizeOf(steps[i].version);
      return status;
    };
    const auto progress = [&] {
      api::RewindResponse response;
      *response.mutable_progress() = Totals();
      return stream_(response);
    };
    ASSIGN_OR_RETURN(const auto results, restorer_.PerformAll(steps.size(), perform, progress));
    for (size_t i = 0; i < steps.size(); ++i) RETURN_IF_ERROR(Report(steps[i], results[i]));
    return absl::OkStatus();
  }

  absl::Status Report(const s3::RewindStep& step, const absl::Status& status) {
    if (step.kind == Kind::kUnchanged) return absl::OkStatus();
    const bool restores = step.kind != Kind::kDelete;
    api::RewindResponse response;
    api::RewindResponse::Change& change = *response.mutable_change();
    change.set_key(step.key);
    if (status.ok()) {
      ++(restores ? restored_ : deleted_);
      change.set_action(restores ? "restore" : "delete");
      if (step.kind == Kind::kRestore) {
        change.set_version_id(s3::VersionIdOf(step.version));
      }
    } else {
      ++failed_;
      *change.mutable_error() = ToError(status);
    }
    return stream_(response);
  }

  api::RewindResponse::Totals Totals() const {
    api::RewindResponse::Totals totals;
    totals.set_examined(keys_);
    totals.set_restored(restored_);
    totals.set_deleted(deleted_);
    totals.set_failed(failed_);
    totals.set_copied_bytes(bytes_);
    return totals;
  }

  Call& call_;
  const api::RewindRequest& request_;
  const KeySelection selection_;
  const s3::Bucket& bucket_;
  const Stream<api::RewindResponse> stream_;
  KeyRestorer restorer_;
  const std::vector<s3::LifecycleRule> lifecycle_ = s3::ParseLifecycle(bucket_.lifecycle);
  bool knows_removals_ = false;  // all that followed the time
  std::atomic<uint64_t> keys_ = 0;
  std::atomic<uint64_t> bytes_ = 0;
  uint64_t restored_ = 0;
  uint64_t deleted_ = 0;
  uint64_t failed_ = 0;
};

absl::Status Rewind(Call& call, const api::RewindRequest& request,
                    Stream<api::RewindResponse> stream) {
  // The caller's clock may be a little ahead.
  constexpr absl::Duration kSkewMax = absl::Minutes(1);
  if (request.has_to_unix_ms() == !request.snapshot().empty()) {
    return absl::InvalidArgumentError("exactly one of 'to_unix_ms' and 'snapshot' is required");
  }
  if (request.to_unix_ms() < 0 ||
      absl::FromUnixMillis(request.to_unix_ms()) > RealClock().WallNow() + kSkewMax) {
    return absl::InvalidArgumentError("'to_unix_ms' must be a time in the past");
  }
  ASSIGN_OR_RETURN(KeySelection keys, SelectKeys(request.target(), /*exact=*/false));
  ASSIGN_OR_RETURN(const s3::Bucket bucket, s3::Buckets(call.client).SettleRules(keys.bucket));
  return Rewinder(call, request, std::move(keys), bucket, stream).Run();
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
  handlers.Add(CreateSnapshot, ListSnapshots, RemoveSnapshot, AddView, ListViews, RemoveView,
               Rewind);
}

}  // namespace ballast::admin
