// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/write_fence.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/types/buckets.h"
#include "common/types/reserved_keys.h"
#include "common/types/unbucketed.h"
#include "protos/versions.pb.h"
#include "services/master/metadata/results.h"

namespace ballast::master {
namespace {

// Empty for a command that changes nothing that replication sends. Beginning a write changes
// nothing either, but refusing it saves the client the transfer.
absl::string_view FencedKeyOf(const mlog::Command& command) {
  switch (command.op_case()) {
    case mlog::Command::kPutInline:
      return command.put_inline().key();
    case mlog::Command::kBeginWrite:
      return command.begin_write().key();
    case mlog::Command::kBeginUpload:
      return command.begin_upload().key();
    case mlog::Command::kCommit:
      return command.commit().key();
    case mlog::Command::kUpdateMetadata:
      return command.update_metadata().key();
    case mlog::Command::kSetObjectLock:
      return command.set_object_lock().key();
    case mlog::Command::kRestoreDeleted:
      return command.restore_deleted().key();
    case mlog::Command::kDeleteObject:
      if (command.event_origin().type() == mlog::EVENT_TYPE_EXPIRY) return "";
      return command.delete_object().key();
    default:
      return "";
  }
}

// A bucket's own records belong to it, and other reserved keys to no bucket.
absl::string_view FencedBucketOf(absl::string_view key) {
  if (!absl::ConsumePrefix(&key, kReservedPrefix)) return BucketOfKey(key);
  const bool of_bucket =
      absl::ConsumePrefix(&key, "s3/buckets/") || absl::ConsumePrefix(&key, "s3/deleted_buckets/");
  return of_bucket ? key : "";
}

bool FenceCovers(const mlog::WriteFence& fence, absl::string_view bucket) {
  const auto has = [bucket](const auto& names) {
    return std::binary_search(names.begin(), names.end(), bucket,
                              [](absl::string_view a, absl::string_view b) { return a < b; });
  };
  return fence.buckets().empty() ? !has(fence.open_buckets()) : has(fence.buckets());
}

}  // namespace

absl::Status CheckPassesFence(const mlog::WriteFence& fence, const mlog::Command& command,
                              absl::FunctionRef<bool(absl::string_view bucket)> has_rules) {
  const auto state = static_cast<v1::WriteFence::State>(fence.state());
  const auto writer = static_cast<v1::Writer>(command.request().writer());
  const absl::string_view key = FencedKeyOf(command);
  if (state == v1::WriteFence::STATE_UNSPECIFIED || writer == v1::WRITER_STORE || key.empty() ||
      !FenceCovers(fence, FencedBucketOf(key))) {
    return absl::OkStatus();
  }
  // As for replication, a key is in a bucket only if that has rules.
  if (fence.buckets().empty() && !FenceCovers(fence, kUnbucketed) && !IsReservedKey(key) &&
      !has_rules(BucketOfKey(key))) {
    return absl::OkStatus();
  }
  const bool moved = state == v1::WriteFence::STATE_MOVED;
  if (IsReservedKey(key) &&
      (writer == v1::WRITER_UNSPECIFIED || (moved && writer == v1::WRITER_ADMINISTRATOR))) {
    return absl::OkStatus();
  }
  const std::string other = fence.other_store().empty() ? "the other store" : fence.other_store();
  return moved
             ? MakeError(v1::REASON_STORE_MOVED,
                         absl::StrCat("this is a read-only copy since a switch; write to ", other))
             : MakeError(v1::REASON_WRITES_PAUSED,
                         absl::StrCat("writes are paused for a switch to ", other, "; try again"));
}

}  // namespace ballast::master
