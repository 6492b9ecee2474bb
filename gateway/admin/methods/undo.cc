// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/methods/undo.h"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "client/object/history.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/buckets.h"
#include "common/types/history.h"
#include "common/types/limits.h"
#include "common/types/unbucketed.h"
#include "gateway/admin/methods/edited.h"
#include "gateway/admin/methods/identity_plan.h"
#include "gateway/admin/methods/key_history.h"
#include "gateway/replication/progress.h"
#include "gateway/s3/model/object_facts.h"
#include "gateway/s3/model/stored_access.h"
#include "gateway/s3/model/undo_window.h"
#include "gateway/s3/policy/account_ids.h"

namespace ballast::admin {
namespace {

constexpr char kAnyBucketId[] = "any";

// The bucket that has a name, and the deleted ones, without the record that it was restored from.
struct BucketsOfName {
  std::optional<s3::Bucket> current;
  std::optional<s3::DeletedBucket> restored_from;
  std::vector<s3::DeletedBucket> deleted;
};

absl::StatusOr<BucketsOfName> FindBucketsOfName(Call& call, const std::string& name) {
  BucketsOfName found;
  absl::StatusOr<s3::Bucket> current =
      s3::Buckets(call.client).FindRecord(name, s3::Freshness::kCurrent);
  if (!absl::IsNotFound(current.status())) {
    ASSIGN_OR_RETURN(found.current, std::move(current));
  }
  ASSIGN_OR_RETURN(auto all, s3::DeletedBuckets(call.client, &call.cancel)
                                 .Find(name, absl::ToUnixMillis(RealClock().WallNow())));
  for (s3::DeletedBucket& deleted : all) {
    if (found.current.has_value() &&
        found.current->created_unix_ms == deleted.bucket.created_unix_ms) {
      found.restored_from = std::move(deleted);
    } else {
      found.deleted.push_back(std::move(deleted));
    }
  }
  return found;
}

// The state is that of the masters. If they lack the record's rules, settling them changes the record,
// and the caller's write starts again.
absl::Status CheckEditedWindow(Call& call, const api::SetUndoWindowRequest& request,
                               const s3::Bucket& bucket) {
  if (!request.has_edited()) return absl::OkStatus();
  RETURN_IF_ERROR(s3::Buckets(call.client).SettleRules(bucket.name).status());
  ASSIGN_OR_RETURN(const api::UndoState present, ReadUndoState(call, bucket, bucket.name));
  return CheckEdited(request, present, {"window_ms", "is_default"}, "the undo window");
}

absl::StatusOr<api::UndoState> SetUndoWindow(Call& call, const api::SetUndoWindowRequest& request) {
  s3::UndoWindow window = request.window_ms();
  if (request.has_window()) {
    ASSIGN_OR_RETURN(window, s3::ParseUndoWindow(request.window()));
  } else if (!request.has_window_ms()) {
    return absl::InvalidArgumentError("either 'window_ms' or 'window' is required");
  } else if (request.window_ms() > kUndoWindowMsMax) {
    return absl::InvalidArgumentError("'window_ms' must be at most 366 days");
  }
  s3::Buckets buckets(call.client);
  RETURN_IF_ERROR(buckets.ChangeRules(request.bucket(), [&](s3::Bucket& bucket) {
    RETURN_IF_ERROR(CheckEditedWindow(call, request, bucket));
    if (window.has_value() || !bucket.undo.empty()) bucket.undo = s3::EncodeUndoWindow(window);
    return absl::OkStatus();
  }));
  ASSIGN_OR_RETURN(const s3::Bucket bucket, buckets.FindCurrent(request.bucket()));
  return ReadUndoState(call, bucket, bucket.name);
}

api::DeletedObject DeletedObjectMessage(const v1::DeletedEntry& entry) {
  api::DeletedObject message;
  message.set_key(entry.object().key());
  message.set_id(VersionIdText(entry.object().generation()));
  message.set_size_bytes(s3::PlainSizeOf(entry.object()));
  message.set_modified_unix_ms(entry.object().modified_unix_ms());
  message.set_removed_unix_ms(entry.removed_unix_ms());
  message.set_cause(entry.cause() == v1::DeletedEntry::CAUSE_REPLACED   ? "replaced"
                    : entry.cause() == v1::DeletedEntry::CAUSE_EXPIRED  ? "expired"
                    : entry.cause() == v1::DeletedEntry::CAUSE_RETAINED ? "retained"
                                                                        : "deleted");
  message.set_restored(entry.restored_generation() != 0);
  return message;
}

// A token is "GENERATION/BUCKET/KEY".
absl::Status ContinueAfter(const std::string& token, v1::ListDeletedRequest& list) {
  const size_t slash = token.find('/');
  uint64_t generation = 0;
  if (slash == std::string::npos || !absl::SimpleAtoi(token.substr(0, slash), &generation) ||
      !absl::StartsWith(token.substr(slash + 1), list.prefix())) {
    return absl::InvalidArgumentError("'page_token' is not from a response for this target");
  }
  list.set_start_after(token.substr(slash + 1));
  list.set_after_generation(generation);
  return absl::OkStatus();
}

absl::StatusOr<api::ListDeletedObjectsResponse> ListDeletedObjects(
    Call& call, const api::ListDeletedObjectsRequest& request) {
  ASSIGN_OR_RETURN(const KeySelection keys, SelectDeletedKeys(request.target(), request.exact()));
  if (request.limit() > kListPageMax)
    return absl::InvalidArgumentError("'limit' must be at most 1000");
  v1::ListDeletedRequest list;
  list.set_prefix(keys.prefix);
  list.set_limit(request.limit());
  if (!request.page_token().empty()) RETURN_IF_ERROR(ContinueAfter(request.page_token(), list));
  ASSIGN_OR_RETURN(const UndoTarget target, FindUndoTarget(call, keys.bucket, request.bucket_id()));
  ASSIGN_OR_RETURN(
      const s3::EntryOwner owner,
      FindEntryOwner(call, target.bucket(), target.deleted_revision(), request.bucket_id()));
  ASSIGN_OR_RETURN(const auto page, client::History(call.client, &call.cancel).ListDeleted(list));
  api::ListDeletedObjectsResponse response;
  for (const v1::DeletedEntry& entry : page.entries()) {
    if (keys.exact && entry.object().key() != keys.prefix) return response;
    if (!entry.object().is_delete_marker() && entry.removed_unix_ms() >= request.since_unix_ms() &&
        owner.Owns(entry)) {
      *response.add_objects() = DeletedObjectMessage(entry);
    }
  }
  if (page.more() && !page.entries().empty()) {
    const v1::ObjectInfo& last = page.entries().rbegin()->object();
    response.set_next_page_token(absl::StrCat(last.generation(), "/", last.key()));
  }
  return response;
}

absl::StatusOr<bool> HasRetainedObjects(Call& call, const s3::Bucket& deleted) {
  const s3::EntryOwner owner{s3::PeriodsOf(deleted), deleted.generation};
  v1::ListDeletedRequest list;
  list.set_prefix(deleted.name + "/");
  while (true) {
    ASSIGN_OR_RETURN(const auto page, client::History(call.client, &call.cancel).ListDeleted(list));
    for (const v1::DeletedEntry& entry : page.entries()) {
      if (entry.cause() == v1::DeletedEntry::CAUSE_RETAINED && entry.restored_generation() == 0 &&
          !entry.object().is_delete_marker() && owner.Owns(entry)) {
        return true;
      }
      list.set_start_after(entry.object().key());
      list.set_after_generation(entry.object().generation());
    }
    if (!page.more() || page.entries().empty()) return false;
  }
}

absl::StatusOr<api::ListDeletedBucketsResponse> ListDeletedBuckets(
    Call& call, const api::ListDeletedBucketsRequest&) {
  ASSIGN_OR_RETURN(const auto names, s3::DeletedBuckets(call.client, &call.cancel).ListNames());
  api::ListDeletedBucketsResponse response;
  api::ReplicationStatus store;
  if (!names.empty()) RETURN_IF_ERROR(s3::AddCopySources(call.client, store, &call.cancel));
  for (const std::string& name : names) {
    const absl::StatusOr<BucketsOfName> found = FindBucketsOfName(call, name);
    // One damaged record hides no other bucket.
    if (absl::IsDataLoss(found.status()) || absl::IsInvalidArgument(found.status())) continue;
    RETURN_IF_ERROR(found.status());
    for (const s3::DeletedBucket& deleted : found->deleted) {
      api::DeletedBucket& message = *response.add_buckets() = DeletedBucketMessage(deleted);
      message.set_name_taken(found->current.has_value());
      if (store.retained_objects() == 0) continue;
      ASSIGN_OR_RETURN(const bool is_retained, HasRetainedObjects(call, deleted.bucket));
      message.set_retained(is_retained);
    }
  }
  return response;
}

}  // namespace

api::UndoState UndoStateOf(const s3::Bucket& bucket,
                           const v1::GetHistoryResponse::Bucket& history) {
  api::UndoState state;
  state.set_window_ms(history.window_ms());
  state.set_is_default(!s3::UndoWindowOf(bucket).value_or(s3::UndoWindow()).has_value());
  state.set_complete_from_unix_ms(
      std::max(history.complete_from_unix_ms(), s3::PeriodsOf(bucket).front()));
  state.set_deleted_objects(history.deleted_entries());
  state.set_deleted_bytes(history.deleted_bytes());
  return state;
}

absl::StatusOr<api::UndoState> ReadUndoState(Call& call, const s3::Bucket& bucket,
                                             const std::string& history_name) {
  ASSIGN_OR_RETURN(const auto history,
                   client::History(call.client, &call.cancel).Get({history_name}));
  return UndoStateOf(bucket, history[0]);
}

api::DeletedBucket DeletedBucketMessage(const s3::DeletedBucket& deleted) {
  api::DeletedBucket message;
  message.set_name(deleted.bucket.name);
  message.set_id(VersionIdText(deleted.bucket.generation));
  message.set_owner(std::string(s3::iam::NameOfAccount(s3::OwnerOf(deleted.bucket))));
  message.set_created_unix_ms(deleted.bucket.created_unix_ms);
  message.set_deleted_unix_ms(deleted.deleted_unix_ms());
  message.set_expires_unix_ms(deleted.expires_unix_ms);
  return message;
}

absl::StatusOr<UndoTarget> FindUndoTarget(Call& call, const std::string& name,
                                          const std::string& id) {
  if (id == kAnyBucketId) return FindUndoTarget(call, name, "");
  ASSIGN_OR_RETURN(BucketsOfName found, FindBucketsOfName(call, name));
  UndoTarget target;
  target.current = std::move(found.current);
  target.restored_from = std::move(found.restored_from);
  const bool names_restored = target.restored_from.has_value() &&
                              id == VersionIdText(target.restored_from->bucket.generation);
  target.means_deleted = id.empty() ? !target.current.has_value() : !names_restored;
  for (s3::DeletedBucket& deleted : found.deleted) {
    if (id.empty() || id == VersionIdText(deleted.bucket.generation)) {
      target.deleted = std::move(deleted);
      break;
    }
  }
  if (target.means_deleted && !target.deleted.has_value()) {
    return absl::NotFoundError(
        id.empty()
            ? absl::StrCat("the bucket '", name,
                           "' does not exist, and was not deleted within its undo window")
            : absl::StrCat("no deleted bucket '", name, "' has this id; see 'ballast deleted'"));
  }
  if (!target.bucket().view.empty()) {
    return absl::FailedPreconditionError(
        absl::StrCat("'", name, "' is a read-only view, not a bucket"));
  }
  return target;
}

absl::StatusOr<KeySelection> SelectDeletedKeys(const std::string& target, bool exact) {
  const size_t slash = target.find('/');
  if (target.substr(0, slash) != kUnbucketed) return SelectKeys(target, exact);
  return KeySelection{kUnbucketed, slash == std::string::npos ? "" : target.substr(slash + 1),
                      exact};
}

absl::StatusOr<s3::EntryOwner> FindEntryOwner(Call& call, const s3::Bucket& bucket,
                                              uint64_t deleted_revision, const std::string& id) {
  s3::EntryOwner owner{s3::PeriodsOf(bucket), deleted_revision, id == kAnyBucketId};
  if (bucket.name != kUnbucketed && !owner.any_period) return owner;
  // The right to one bucket does not cover these objects.
  if (call.reach != Reach::kStore) return StoreKeyDenied();
  if (bucket.name != kUnbucketed) return owner;
  ASSIGN_OR_RETURN(const auto names, s3::Buckets(call.client, &call.cancel).ListNames());
  owner.other_buckets.insert(names.begin(), names.end());
  return owner;
}

void AddUndoMethods(Handlers& handlers) {
  handlers.Add(SetUndoWindow);
  handlers.Add(ListDeletedObjects);
  handlers.Add(ListDeletedBuckets);
  AddUndeleteMethod(handlers);
}

}  // namespace ballast::admin
