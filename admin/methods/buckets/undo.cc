// SPDX-License-Identifier: Apache-2.0
#include "admin/methods/buckets/undo.h"

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "admin/message_json.h"
#include "admin/methods/edited.h"
#include "admin/methods/identity/identity_plan.h"
#include "catalog/buckets/quotas.h"
#include "catalog/buckets/stored_access.h"
#include "catalog/config/webhooks.h"
#include "catalog/documents/notification_rules.h"
#include "catalog/documents/object_lock.h"
#include "catalog/identity/users.h"
#include "catalog/objects/object_facts.h"
#include "catalog/objects/restore_planners.h"
#include "catalog/policy/grants.h"
#include "catalog/protocol/version_ids.h"
#include "catalog/records/write_fence.h"
#include "client/master/writer_scope.h"
#include "client/object/versions.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/limits.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/history.h"
#include "replication/progress.h"

namespace ballast::admin {
namespace {

constexpr char kAnyBucketId[] = "any";

absl::Status AuthorizeUndo(const Call& call, const s3::Bucket& bucket, bool is_deleted) {
  return call.reach == Reach::kOwnKeys ? AuthorizeOwnersUndo(call.grant, bucket, is_deleted)
                                       : absl::OkStatus();
}

// The bucket that has a name, and the deleted ones, without the record that it was restored from, and
// without those that the caller may not restore.
struct BucketsOfName {
  std::optional<s3::Bucket> current;
  std::optional<s3::DeletedBucket> restored_from;
  std::vector<s3::DeletedBucket> all_deleted;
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
    } else if (AuthorizeUndo(call, deleted.bucket, /*is_deleted=*/true).ok()) {
      found.all_deleted.push_back(std::move(deleted));
    }
  }
  return found;
}

// With the deleted bucket that a request means, or that had the name before.
struct UndoTarget : BucketsOfName {
  std::optional<s3::DeletedBucket> deleted;
  bool means_deleted = false;

  const s3::Bucket& bucket() const { return means_deleted ? deleted->bucket : *current; }
  uint64_t deleted_revision() const {
    const std::optional<s3::DeletedBucket>& record = means_deleted ? deleted : restored_from;
    return record.has_value() ? record->bucket.generation : 0;
  }
};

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

// `id` as in ListDeletedObjectsRequest. NOT_FOUND; FAILED_PRECONDITION for a view; as AuthorizeOwnersUndo.
absl::StatusOr<UndoTarget> FindUndoTarget(Call& call, const std::string& name,
                                          const std::string& id) {
  if (id == kAnyBucketId) return FindUndoTarget(call, name, "");
  ASSIGN_OR_RETURN(BucketsOfName found, FindBucketsOfName(call, name));
  UndoTarget target{std::move(found)};
  const bool names_restored = target.restored_from.has_value() &&
                              id == VersionIdText(target.restored_from->bucket.generation);
  target.means_deleted = id.empty() ? !target.current.has_value() : !names_restored;
  for (const s3::DeletedBucket& deleted : target.all_deleted) {
    if (id.empty() || id == VersionIdText(deleted.bucket.generation)) {
      target.deleted = deleted;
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
  RETURN_IF_ERROR(AuthorizeUndo(call, target.bucket(), target.means_deleted));
  if (!target.bucket().view.empty()) {
    return absl::FailedPreconditionError(
        absl::StrCat("'", name, "' is a read-only view, not a bucket"));
  }
  return target;
}

// As SelectKeys, but the bucket may be kUnbucketed, whose prefix is that of the whole key.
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
    for (const s3::DeletedBucket& deleted : found->all_deleted) {
      api::DeletedBucket& message = *response.add_buckets() = DeletedBucketMessage(deleted);
      message.set_name_taken(found->current.has_value());
      if (store.retained_objects() == 0) continue;
      ASSIGN_OR_RETURN(const bool is_retained, HasRetainedObjects(call, deleted.bucket));
      message.set_retained(is_retained);
    }
  }
  return response;
}

constexpr uint64_t kClockSkewMsMax = 2000;
constexpr char kLastDeletionId[] = "last";

std::string NameTakenText(const s3::DeletedBucket& deleted) {
  return absl::StrCat("the bucket '", deleted.bucket.name, "' that was deleted at ",
                      s3::XmlDate(deleted.deleted_unix_ms()),
                      " cannot be restored, because a new bucket has taken its name; delete that "
                      "one, then pass --bucket-id ",
                      VersionIdText(deleted.bucket.generation));
}

class Undeleter {
 public:
  Undeleter(Call& call, const api::UndeleteRequest& request, KeySelection keys,
            Stream<api::UndeleteResponse> stream)
      : call_(call),
        request_(request),
        keys_(std::move(keys)),
        stream_(stream),
        quotas_(call.client) {}

  absl::Status Run(std::optional<uint64_t> generation) {
    // After a switch, the fence then accepts the bucket that retained objects need.
    const client::WriterScope scope(v1::WRITER_ADMINISTRATOR);
    ASSIGN_OR_RETURN(const UndoTarget target,
                     FindUndoTarget(call_, keys_.bucket, request_.bucket_id()));
    ASSIGN_OR_RETURN(const v1::WriteFence fence,
                     client::ReadWriteFence(call_.client, &call_.cancel));
    has_moved_ = fence.state() == v1::WriteFence::STATE_MOVED;
    if (call_.reach == Reach::kOwnKeys && fence.state() != v1::WriteFence::STATE_UNSPECIFIED)
      return absl::PermissionDeniedError("after a switch of stores, only administrators restore");
    if (request_.all_versions() && target.bucket().versioning != s3::kVersioningEnabled) {
      return absl::FailedPreconditionError(
          "--all-versions needs a bucket with versioning enabled; " +
          s3::VersioningAdvice(keys_.bucket));
    }
    if (!target.means_deleted) {
      ASSIGN_OR_RETURN(bucket_, s3::Buckets(call_.client).SettleRules(keys_.bucket));
    } else if (target.current.has_value()) {
      return absl::FailedPreconditionError(NameTakenText(*target.deleted));
    } else {
      RETURN_IF_ERROR(RestoreBucket(*target.deleted));
    }
    history_name_ =
        target.means_deleted && request_.dry_run() ? target.deleted->HistoryName() : bucket_.name;
    // Also for a bucket that exists, in case its restoration was interrupted.
    const auto& restored = target.means_deleted ? target.deleted : target.restored_from;
    if (restored.has_value() && !request_.dry_run()) {
      RETURN_IF_ERROR(s3::DeletedBuckets(call_.client, &call_.cancel).AttachEntries(*restored));
    }
    ASSIGN_OR_RETURN(
        owner_, FindEntryOwner(call_, bucket_, target.deleted_revision(), request_.bucket_id()));
    ASSIGN_OR_RETURN(undo_, ReadUndoState(call_, bucket_, history_name_));
    restorer_.emplace(call_, bucket_);
    RETURN_IF_ERROR(SelectDeletion(restored));
    RETURN_IF_ERROR(RestoreKeys(generation));
    if (!target.means_deleted && target.deleted.has_value() &&
        bucket_.periods_unix_ms.size() <= 1 && selected_ == 0) {
      if (examined_ == 0) return absl::FailedPreconditionError(NameTakenText(*target.deleted));
      RETURN_IF_ERROR(Warn(NameTakenText(*target.deleted)));
    }
    RETURN_IF_ERROR(WarnOfLimitedReach());
    if (target.means_deleted && !bucket_.former_parent.empty()) {
      RETURN_IF_ERROR(Warn(absl::StrCat("this was a fork of '", bucket_.former_parent,
                                        "'; only its own objects are restored, and not those "
                                        "that it inherited")));
    }
    if (selected_ == 0 && keys_.exact) return ExplainNothing();
    const bool restores_bucket = target.means_deleted || (restored.has_value() && IsWholeBucket());
    if (selected_ == 0 && !restores_bucket) return ExplainNoKeys();
    if (undoes_last_ && left_deleted_ > 0) {
      RETURN_IF_ERROR(Warn(absl::StrCat(
          "this undoes the deletion that began at ", s3::XmlDate(since_unix_ms_), "; ",
          left_deleted_, left_deleted_ == 1 ? " object that was" : " objects that were",
          " deleted earlier can be restored with --since")));
    }
    api::UndeleteResponse response;
    *response.mutable_result() = Totals();
    return stream_(response);
  }

 private:
  using Kind = s3::UndeleteStep::Kind;

  bool IsWholeBucket() const { return keys_.prefix == keys_.bucket + "/"; }

  // The removal of a broker does not reach the rules of deleted buckets.
  absl::Status DropRulesWithoutBroker() {
    if (!s3::NamesBrokers(bucket_.notification)) return absl::OkStatus();
    const absl::StatusOr<s3::config::Stored> stored = s3::config::Read(call_.client);
    if (!stored.ok()) return absl::IsDataLoss(stored.status()) ? absl::OkStatus() : stored.status();
    for (const std::string& rule : s3::RemoveRulesWithoutBroker(bucket_.notification, *stored))
      RETURN_IF_ERROR(Warn("this event rule is not restored: " + rule));
    return absl::OkStatus();
  }

  absl::Status RestoreBucket(const s3::DeletedBucket& deleted) {
    bucket_ = deleted.bucket;
    RETURN_IF_ERROR(DropRulesWithoutBroker());
    // A later user of the same name must not gain the bucket.
    bool owner_gone = false;
    if (!bucket_.owner.empty()) {
      const auto user =
          client::Users(call_.client).Find(std::string(s3::iam::NameOfAccount(bucket_.owner)));
      if (!absl::IsNotFound(user.status())) RETURN_IF_ERROR(user.status());
      owner_gone = !user.ok() ||
                   user->incarnation != s3::iam::IncarnationOfAccount(bucket_.owner) ||
                   user->created_unix_ms > deleted.deleted_unix_ms();
    }
    ASSIGN_OR_RETURN(const auto removed, client::RemovedUsers(call_.client).List());
    bucket_.policy = s3::iam::RevokePrincipals(bucket_.policy, [&](const std::string& name) {
      // The times are from different clocks, and revoking too much is the safe error.
      constexpr uint64_t kSkewMs = 1000;
      return removed.contains(name) &&
             removed.at(name).removed_unix_ms + kSkewMs >= deleted.deleted_unix_ms();
    });
    if (owner_gone) s3::SetOwner(bucket_, std::string(s3::iam::kStoreAccount));
    if (!request_.dry_run()) {
      ASSIGN_OR_RETURN(bucket_, s3::Buckets(call_.client).FindOrCreate(bucket_));
      if (bucket_.created_unix_ms != deleted.bucket.created_unix_ms) {
        return absl::FailedPreconditionError(NameTakenText(deleted));
      }
    }
    api::UndeleteResponse response;
    *response.mutable_bucket() = DeletedBucketMessage(deleted);
    RETURN_IF_ERROR(stream_(response));
    if (!owner_gone) return absl::OkStatus();
    return Warn(absl::StrCat("the bucket's owner '", s3::iam::NameOfAccount(deleted.bucket.owner),
                             "' has been removed, so it goes to the store's own account"));
  }

  uint64_t WindowStart() const {
    const auto now_unix_ms = static_cast<uint64_t>(absl::ToUnixMillis(RealClock().WallNow()));
    return now_unix_ms - std::min(now_unix_ms, undo_.window_ms());
  }

  // By default, a deleted bucket gets back what its last deletion took. `restored` is its record.
  absl::Status SelectDeletion(const std::optional<s3::DeletedBucket>& restored) {
    since_unix_ms_ = request_.since_unix_ms();
    all_versions_ = request_.all_versions();
    const bool is_versioned = bucket_.versioning == s3::kVersioningEnabled;
    const bool of_bucket = restored.has_value() && IsWholeBucket();
    const bool asks_last = request_.id() == kLastDeletionId;
    if (since_unix_ms_ != 0 || !(of_bucket || asks_last)) {
      all_versions_ |= of_bucket && is_versioned;
      return absl::OkStatus();
    }
    s3::LastDeletion last(asks_last ? UINT64_MAX : restored->deleted_unix_ms() + kClockSkewMsMax);
    const auto entry = [&](const v1::ObjectInfo& one) { last.AddEntry(one); };
    const auto deleted = [&](const v1::DeletedEntry& one) {
      has_retained_ |= one.cause() == v1::DeletedEntry::CAUSE_RETAINED;
      last.AddDeleted(one);
    };
    const auto finish = [&](const std::string&) {
      last.FinishKey();
      return absl::OkStatus();
    };
    RETURN_IF_ERROR(ScanKeyHistory(call_, keys_, owner_, {entry, deleted, finish}));
    // The deletions of a source reach a copy at any pace.
    if (has_retained_ && !asks_last) return absl::OkStatus();
    since_unix_ms_ = last.BeginUnixMs().value_or(0);
    undoes_last_ = since_unix_ms_ != 0;
    all_versions_ |= is_versioned;
    return absl::OkStatus();
  }

  absl::Status RestoreKeys(std::optional<uint64_t> generation) {
    const uint64_t since = since_unix_ms_;
    s3::UndeletePlanner planner(
        {.since_unix_ms = since,
         .purged_since_unix_ms = since != 0 || keys_.exact ? since : WindowStart(),
         .generation = generation,
         .overwrite = request_.overwrite(),
         .expired = request_.expired() || keys_.exact,
         .all_versions = all_versions_,
         // A snapshot may hold a marker, and a destination may not hear of its removal.
         .keeps_markers = !bucket_.snapshots.empty() || !bucket_.replication.empty()});
    std::vector<s3::UndeleteStep> steps;
    const auto entry = [&](const v1::ObjectInfo& one) { planner.AddEntry(one); };
    const auto deleted = [&](const v1::DeletedEntry& one) {
      has_retained_ |= one.cause() == v1::DeletedEntry::CAUSE_RETAINED;
      planner.AddDeleted(one);
    };
    const auto finish = [&](const std::string& key) {
      steps.push_back(planner.Finish(key));
      if (!owner_.Covers(key)) steps.pop_back();
      return steps.size() < kListPageMax ? absl::OkStatus() : PerformAll(std::exchange(steps, {}));
    };
    RETURN_IF_ERROR(ScanKeyHistory(call_, keys_, owner_, {entry, deleted, finish}));
    return PerformAll(steps);
  }

  absl::Status PerformAll(const std::vector<s3::UndeleteStep>& steps) {
    const auto perform = [&](size_t i) {
      examined_ += steps[i].has_deleted;
      // A former source refuses writes, but what it retains as a copy must stay recoverable.
      std::optional<client::WriterScope> scope;
      if (has_moved_ && has_retained_) scope.emplace(v1::WRITER_STORE);
      return Perform(steps[i]);
    };
    const auto progress = [&] {
      api::UndeleteResponse response;
      *response.mutable_progress() = Totals();
      return stream_(response);
    };
    ASSIGN_OR_RETURN(const auto results, restorer_->PerformAll(steps.size(), perform, progress));
    for (size_t i = 0; i < steps.size(); ++i) RETURN_IF_ERROR(Report(steps[i], results[i]));
    return absl::OkStatus();
  }

  absl::Status Perform(const s3::UndeleteStep& step) {
    if (step.kind == Kind::kOccupied && keys_.exact) {
      return absl::FailedPreconditionError(
          "the key has another object now; pass --overwrite to replace it");
    }
    if (step.kind == Kind::kNone || step.kind == Kind::kDone || step.kind == Kind::kOccupied)
      return absl::OkStatus();
    uint64_t stored_bytes = 0;
    uint64_t plain_bytes = 0;
    for (const v1::ObjectInfo& entry : step.entries) {
      RETURN_IF_ERROR(restorer_->Check(entry));
      stored_bytes += entry.size_bytes();
      plain_bytes += s3::PlainSizeOf(entry);
    }
    if (!request_.dry_run()) RETURN_IF_ERROR(Write(step, stored_bytes));
    bytes_ += plain_bytes;
    return absl::OkStatus();
  }

  absl::Status Write(const s3::UndeleteStep& step, uint64_t bytes) {
    if (step.kind == Kind::kRemoveMarkers) {
      for (const v1::ObjectInfo& marker : step.markers)
        RETURN_IF_ERROR(restorer_->RemoveEntry(marker));
      return absl::OkStatus();
    }
    s3::Quotas::Claim claim(quotas_, bucket_);
    RETURN_IF_ERROR(claim.GrowTo(
        bytes - (bucket_.versioning.empty() ? std::min(bytes, step.current_bytes) : 0)));
    if (step.kind == Kind::kCopy)
      return restorer_->Copy(step.entries.back(), step.current_generation);
    uint64_t current = step.current_generation;
    for (const v1::ObjectInfo& entry : step.entries) {
      ASSIGN_OR_RETURN(current, restorer_->Restore(entry, current));
    }
    return absl::OkStatus();
  }

  absl::Status Report(const s3::UndeleteStep& step, const absl::Status& status) {
    exists_ = step.current_generation != 0;
    left_deleted_ += step.stays_deleted;
    if (step.kind == Kind::kNone) return absl::OkStatus();
    ++selected_;
    if (step.kind == Kind::kDone) return absl::OkStatus();
    api::UndeleteResponse response;
    api::UndeleteResponse::Change& change = *response.mutable_change();
    change.set_key(step.key);
    if (!status.ok()) {
      ++failed_;
      *change.mutable_error() = ToError(status);
      return stream_(response);
    }
    ++(step.kind == Kind::kOccupied ? skipped_ : restored_);
    change.set_action(step.kind == Kind::kOccupied ? "skip" : "restore");
    if (step.markers.empty()) {
      change.set_id(VersionIdText(step.entries.back().generation()));
    } else {
      change.set_version_id(s3::VersionIdOf(step.entries.back()));
    }
    return stream_(response);
  }

  // For one key.
  absl::Status ExplainNothing() const {
    if (!request_.id().empty() && request_.id() != kLastDeletionId) {
      return absl::NotFoundError(
          "the key has no deleted object with this id; 'ballast deleted' lists them");
    }
    if (examined_ != 0) {
      return absl::FailedPreconditionError(
          absl::StrCat(exists_ ? "the object exists"
                               : "the key's last object is not kept, or was deleted before --since",
                       "; 'ballast deleted' lists earlier contents, and --id picks one"));
    }
    if (exists_) {
      return absl::FailedPreconditionError(
          "the object exists, and no earlier content of it is kept");
    }
    if (undo_.window_ms() == 0)
      return absl::NotFoundError("the bucket's undo window is 0, so it keeps no deleted objects");
    return absl::NotFoundError(absl::StrCat(
        "no object with this key is kept; the bucket has all that were deleted after ",
        s3::XmlDate(undo_.complete_from_unix_ms()), ". A prefix needs a final / or --recursive"));
  }

  absl::Status ExplainNoKeys() const {
    if (examined_ != 0) {
      return absl::FailedPreconditionError(
          "nothing to restore: the keys have objects, or were deleted earlier or by a lifecycle "
          "rule; 'ballast deleted' lists what is kept");
    }
    if (undo_.window_ms() == 0)
      return absl::NotFoundError("the bucket's undo window is 0, so it keeps no deleted objects");
    return absl::NotFoundError(absl::StrCat("nothing to restore: no such object was deleted after ",
                                            s3::XmlDate(undo_.complete_from_unix_ms()),
                                            ", and no earlier one is kept"));
  }

  absl::Status WarnOfLimitedReach() {
    if (keys_.exact || has_retained_) return absl::OkStatus();
    ASSIGN_OR_RETURN(undo_, ReadUndoState(call_, bucket_, history_name_));
    if (undo_.window_ms() == 0) {
      return bucket_.versioning.empty()
                 ? Warn("the bucket's undo window is 0, so it keeps no deleted objects")
                 : absl::OkStatus();
    }
    const uint64_t wanted =
        request_.since_unix_ms() != 0 ? request_.since_unix_ms()
        : undoes_last_ ? since_unix_ms_ - std::min(since_unix_ms_, s3::LastDeletion::kPauseMs)
                       : WindowStart() + kClockSkewMsMax;
    if (undo_.complete_from_unix_ms() <= std::max(wanted, s3::PeriodsOf(bucket_).front()))
      return absl::OkStatus();
    return Warn(absl::StrCat("objects that were deleted before ",
                             s3::XmlDate(undo_.complete_from_unix_ms()), " may no longer be kept"));
  }

  absl::Status Warn(const std::string& text) {
    api::UndeleteResponse response;
    response.set_warning(text);
    return stream_(response);
  }

  api::UndeleteResponse::Totals Totals() const {
    api::UndeleteResponse::Totals totals;
    totals.set_examined(examined_);
    totals.set_restored(restored_);
    totals.set_skipped(skipped_);
    totals.set_failed(failed_);
    totals.set_restored_bytes(bytes_);
    return totals;
  }

  Call& call_;
  const api::UndeleteRequest& request_;
  const KeySelection keys_;
  const Stream<api::UndeleteResponse> stream_;
  s3::Quotas quotas_;
  s3::Bucket bucket_;
  std::string history_name_;  // of bucket_, for History::Get
  s3::EntryOwner owner_;
  api::UndoState undo_;
  std::optional<KeyRestorer> restorer_;
  std::atomic<uint64_t> examined_ = 0;
  std::atomic<uint64_t> bytes_ = 0;
  uint64_t selected_ = 0;  // keys that were restored, now or before, or that were skipped or failed
  uint64_t restored_ = 0;
  uint64_t skipped_ = 0;
  uint64_t failed_ = 0;
  uint64_t left_deleted_ = 0;
  uint64_t since_unix_ms_ = 0;  // these two as in UndeleteOptions
  bool all_versions_ = false;
  bool undoes_last_ = false;  // since_unix_ms_ is when the last deletion began
  bool has_moved_ = false;
  bool has_retained_ = false;
  bool exists_ = false;  // the last key has an object
};

absl::Status Undelete(Call& call, const api::UndeleteRequest& request,
                      Stream<api::UndeleteResponse> stream) {
  ASSIGN_OR_RETURN(KeySelection keys, SelectDeletedKeys(request.target(), request.exact()));
  std::optional<uint64_t> generation;
  if (request.id() == kLastDeletionId) {
    if (request.since_unix_ms() != 0)
      return absl::InvalidArgumentError("the id 'last' excludes 'since_unix_ms'");
  } else if (!request.id().empty()) {
    generation = ParseVersionId(request.id());
    if (!generation.has_value())
      return absl::InvalidArgumentError("--id must be one that 'ballast deleted' lists");
    if (!request.exact() || request.all_versions()) {
      return absl::InvalidArgumentError("--id needs one key, and excludes --all-versions");
    }
  }
  return Undeleter(call, request, std::move(keys), stream).Run(generation);
}

}  // namespace

absl::Status AuthorizeOwnersUndo(const Grant& grant, const s3::Bucket& bucket, bool is_deleted) {
  const s3::iam::BucketAccess access = s3::ParseAccess(bucket);
  if (access.owner != grant.principal->id()) {
    return absl::PermissionDeniedError(
        "without admin:ListDeleted and admin:Undelete, users restore only in their own buckets");
  }
  const s3::iam::BucketAccess no_bucket;
  for (const absl::string_view action : {"s3:ListBucket", "s3:GetObject", "s3:PutObject",
                                         "s3:DeleteObjectVersion", "s3:CreateBucket"}) {
    const bool creates = action == "s3:CreateBucket";
    if (creates ? !is_deleted : action == "s3:DeleteObjectVersion" && !access.versioned) continue;
    s3::iam::AccessRequest request{*grant.principal, *s3::iam::FindAction(action),
                                   creates ? no_bucket : access, bucket.name};
    request.context = grant.context;
    request.every_object = !creates;
    const s3::iam::Decision decision = s3::iam::Evaluate(std::move(request));
    if (!decision.allowed)
      return ActionDenied(absl::StrCat("undo needs ", action, " on the whole bucket"), decision);
  }
  return absl::OkStatus();
}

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

void AddUndoMethods(Handlers& handlers) {
  handlers.Add(SetUndoWindow, ListDeletedObjects, ListDeletedBuckets, Undelete);
}

}  // namespace ballast::admin
