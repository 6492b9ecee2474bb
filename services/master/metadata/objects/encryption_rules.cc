// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/objects/encryption_rules.h"

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/types/error.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/encryption_names.h"
#include "services/master/metadata/shard/shard.h"

namespace ballast::master {
namespace {

bool HasEncryptionEntry(const MetadataList& metadata) {
  return absl::c_any_of(metadata, [](const auto& entry) {
    return entry.first == kEncryptionEntry && !entry.second.empty();
  });
}

template <typename Op>
absl::Status CheckOpEncrypts(const Shard& shard, const Op& op) {
  const bool encrypts = absl::c_any_of(op.metadata(), [](const mlog::Metadata& entry) {
    return entry.name() == kEncryptionEntry && !entry.value().empty();
  });
  return encrypts ? absl::OkStatus() : CheckTakesPlaintext(shard, op.key());
}

}  // namespace

absl::Status CheckTakesPlaintext(const Shard& shard, absl::string_view key) {
  const mlog::BucketRules* const rules = shard.FindRules(BucketOfKey(key));
  if (rules == nullptr || !rules->encrypted()) return absl::OkStatus();
  return MakeError(v1::REASON_ENCRYPTION_REQUIRED,
                   absl::StrCat("the bucket '", rules->bucket(),
                                "' has default encryption, and this write is not encrypted; use "
                                "S3, the object service or 'ballast put'"));
}

absl::Status CheckEncrypts(const Shard& shard, const mlog::Command& command) {
  if (command.version().copies_inherited()) return absl::OkStatus();  // it is no new object
  if (command.has_put_inline()) return CheckOpEncrypts(shard, command.put_inline());
  if (command.has_begin_upload()) return CheckOpEncrypts(shard, command.begin_upload());
  if (!command.has_commit()) return absl::OkStatus();
  const Draft* const draft = shard.drafts().Find(DraftId(command.commit().draft_id()));
  return draft == nullptr || HasEncryptionEntry(draft->metadata)
             ? absl::OkStatus()
             : CheckOpEncrypts(shard, command.commit());
}

absl::Status CheckEncryptsBeforeLogging(const Shard& shard, const mlog::Command& command) {
  if (!command.has_put_inline()) return absl::OkStatus();
  const absl::Status status = CheckEncrypts(shard, command);
  return status.ok() || shard.sessions().HasReply(command.request()) ? absl::OkStatus() : status;
}

absl::Status CheckIsPlaintext(const ObjectRecord& object) {
  return HasEncryptionEntry(object.metadata())
             ? MakeError(v1::REASON_OBJECT_ENCRYPTED, kObjectEncryptedText)
             : absl::OkStatus();
}

}  // namespace ballast::master
