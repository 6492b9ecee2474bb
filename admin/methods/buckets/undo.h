// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "admin/methods/buckets/key_history.h"
#include "admin/methods/call.h"
#include "catalog/buckets/buckets.h"
#include "catalog/buckets/deleted_buckets.h"
#include "protos/admin_undo.pb.h"
#include "protos/history.pb.h"

// What the methods about deleted objects and buckets share.

namespace ballast::admin {

api::UndoState UndoStateOf(const s3::Bucket& bucket, const v1::GetHistoryResponse::Bucket& history);
// `history_name` is the bucket's name, or DeletedBucket::HistoryName while it is deleted.
absl::StatusOr<api::UndoState> ReadUndoState(Call& call, const s3::Bucket& bucket,
                                             const std::string& history_name);

api::DeletedBucket DeletedBucketMessage(const s3::DeletedBucket& deleted);

// For Reach::kOwnKeys. PERMISSION_DENIED unless the caller owns the bucket, and may do through S3 to all of its
// objects what a restoration does.
absl::Status AuthorizeOwnersUndo(const Grant& grant, const s3::Bucket& bucket, bool is_deleted);

// The bucket that has a name, and the deleted one that a request means or that had the name before.
struct UndoTarget {
  std::optional<s3::Bucket> current;
  std::optional<s3::DeletedBucket> deleted;
  bool means_deleted = false;
  std::optional<s3::DeletedBucket> restored_from;  // of `current`

  const s3::Bucket& bucket() const { return means_deleted ? deleted->bucket : *current; }
  uint64_t deleted_revision() const {
    const std::optional<s3::DeletedBucket>& record = means_deleted ? deleted : restored_from;
    return record.has_value() ? record->bucket.generation : 0;
  }
};
// `id` as in ListDeletedObjectsRequest. NOT_FOUND; FAILED_PRECONDITION for a view; as AuthorizeOwnersUndo.
absl::StatusOr<UndoTarget> FindUndoTarget(Call& call, const std::string& name,
                                          const std::string& id);

// As SelectKeys, but the bucket may be kUnbucketed, whose prefix is that of the whole key.
absl::StatusOr<KeySelection> SelectDeletedKeys(const std::string& target, bool exact);
// `id` as above.
absl::StatusOr<s3::EntryOwner> FindEntryOwner(Call& call, const s3::Bucket& bucket,
                                              uint64_t deleted_revision, const std::string& id);

void AddUndeleteMethod(Handlers& handlers);

}  // namespace ballast::admin
