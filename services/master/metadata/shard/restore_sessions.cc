// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/shard/restore_sessions.h"

#include <optional>

#include "absl/strings/match.h"
#include "absl/strings/strip.h"
#include "common/base/crc.h"
#include "common/base/status_macros.h"
#include "common/routing/shard_router.h"
#include "common/types/cluster/restore_record.h"
#include "common/types/objects/key.h"
#include "services/master/metadata/shard/image_records.h"

namespace ballast::master {
namespace {

v1::master_log::ImageRecord NewRestoreRecord(uint64_t generation, absl::Time now) {
  v1::master_log::ImageRecord record;
  auto& object = *record.mutable_object();
  object.set_key(std::string(kRestoreRecordKey));
  object.set_generation(generation);
  object.set_modified_unix_ms(static_cast<uint64_t>(absl::ToUnixMillis(now)));
  object.set_is_inline(true);
  object.set_inline_data(RestoreRecordText(now, /*unconfirmed=*/true));
  object.set_size_bytes(object.inline_data().size());
  object.set_crc32c(ComputeCrc32c(object.inline_data()).value);
  return record;
}

}  // namespace

absl::StatusOr<std::string> EndSessionsInImage(std::string image, uint32_t shard_count,
                                               absl::Time now) {
  ImageReader reader(image);
  v1::master_log::ImageRecord record;
  RETURN_IF_ERROR(reader.Next(record).status());
  const auto state = record.shard_header().state();
  if (state != v1::master_log::SHARD_STATE_OWNED && state != v1::master_log::SHARD_STATE_LEAVING) {
    return image;
  }
  std::optional<v1::master_log::ImageRecord> added;
  if (ShardOfKey(kRestoreRecordKey, shard_count).value() == record.shard_header().shard()) {
    // The rebase has skipped this generation.
    added = NewRestoreRecord(record.shard_header().last_generation(), now);
  } else if (!absl::StrContains(image, kConsoleLoginKeyPrefix) &&
             !absl::StrContains(image, kLdapSessionKeyPrefix)) {
    return image;
  }
  ImageWriter writer;
  writer.Append(record);
  while (true) {
    ASSIGN_OR_RETURN(const bool more, reader.Next(record));
    const absl::string_view key = record.object().key();
    // Objects follow the header, in the order of their keys.
    if (added.has_value() && (!more || !record.has_object() || key >= kRestoreRecordKey)) {
      writer.Append(*added);
      added.reset();
    }
    if (!more) return writer.Finish();
    if (!IsReplacedByRestore(key)) writer.Append(record);
  }
}

bool IsReplacedByRestore(absl::string_view key) {
  if (!absl::ConsumePrefix(&key, kAccessKeysPrefix)) return key == kRestoreRecordKey;
  return absl::StartsWith(key, kConsoleLoginKeyPrefix) ||
         absl::StartsWith(key, kLdapSessionKeyPrefix);
}

}  // namespace ballast::master
