// SPDX-License-Identifier: Apache-2.0
#pragma once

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

// For Reach::kOwnKeys. PERMISSION_DENIED unless the caller owns the bucket, and may do through S3 to all of its
// objects what a restoration does.
absl::Status AuthorizeOwnersUndo(const Grant& grant, const s3::Bucket& bucket, bool is_deleted);

}  // namespace ballast::admin
