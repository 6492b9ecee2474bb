// SPDX-License-Identifier: Apache-2.0
#include <set>
#include <utility>
#include <vector>

#include "common/types/limits.h"
#include "services/master/metadata/commands.h"
#include "services/master/metadata/shard.h"

// Objects that are written part by part. Each part is a draft (shard_writes.cc) that stays when it is
// finished; the upload is one without chunks.

namespace ballast::master {

mlog::Result Shard::BeginUpload(const mlog::Command::BeginUpload& op, uint64_t now_ms) {
  if (absl::Status status = CheckKey(op.key()); !status.ok()) return Refusal(status);
  if (absl::Status status = CheckReplicaCounts(op); !status.ok()) return Refusal(status);
  absl::StatusOr<MetadataList> metadata = CheckedMetadata(op.metadata());
  if (!metadata.ok()) return Refusal(metadata.status());
  if (drafts_.size() >= kDraftsPerShardMax) return TooManyDrafts();
  Draft fresh;
  fresh.id = DraftId(ChunkHandle(id_, ++last_draft_).value());
  fresh.key = op.key();
  fresh.wanted_replicas = op.wanted_replicas();
  fresh.replica_source = op.replica_source();
  fresh.required_replicas = op.required_replicas();
  fresh.renewed_ms = now_ms;
  fresh.expiry_ms = op.expiry_ms();
  fresh.upload = fresh.id;
  fresh.metadata = *std::move(metadata);
  fresh.modified_unix_ms = op.begun_unix_ms();
  mlog::Result result;
  result.set_draft_id(drafts_.Insert(std::move(fresh)).id.value());
  return result;
}

mlog::Result Shard::FinishPart(const mlog::Command::FinishPart& op, uint64_t now_ms) {
  Draft* const part = FindWriting(op.draft_id());
  if (part == nullptr) return DraftEnded();
  if (!part->is_part()) return Refusal(v1::REASON_INVALID_ARGUMENT, "draft_id is not of a part");
  if (absl::Status status = CheckSealed(*part, op); !status.ok()) return Refusal(status);
  absl::StatusOr<MetadataList> metadata = CheckedMetadata(op.metadata());
  if (!metadata.ok()) return Refusal(metadata.status());
  size_t metadata_bytes = 0;
  for (const auto& [name, value] : *metadata) metadata_bytes += name.size() + value.size();
  if (metadata_bytes > kPartMetadataBytesMax) {
    return Refusal(v1::REASON_INVALID_ARGUMENT, "metadata of a part is over 1 KiB");
  }
  Draft& upload = *drafts_.Find(part->upload);
  const Draft* const earlier = drafts_.FinishedPart(part->upload, part->part_number);
  const uint64_t replaced = earlier == nullptr ? 0 : earlier->prefix_count();
  if (upload.part_chunks() - replaced + part->prefix_count() > kChunksPerObjectMax) {
    return Refusal(v1::REASON_INVALID_ARGUMENT,
                   "the parts have more chunks together than an object may have");
  }
  if (earlier != nullptr) EndDraft(earlier->id, /*keep_chunks=*/false);
  part->metadata = *std::move(metadata);
  part->modified_unix_ms = op.modified_unix_ms();
  drafts_.Finish(*part);
  drafts_.Renew(upload, now_ms);
  return {};
}

mlog::Result Shard::CommitUpload(const Draft& upload, const mlog::Command& command,
                                 uint64_t now_ms) {
  const mlog::Command::Commit& op = command.commit();
  if (op.key() != upload.key) {
    return Refusal(v1::REASON_INVALID_ARGUMENT, "key is not the upload's");
  }
  absl::StatusOr<MetadataList> metadata = MergedMetadata(upload.metadata, op.metadata());
  if (!metadata.ok()) return Refusal(metadata.status());
  ObjectFacts facts;
  std::set<uint64_t> named;
  for (const uint64_t number : op.part_ids()) {
    const Draft* const part = drafts_.Find(DraftId(number));
    if (part == nullptr || part->upload != upload.id || !part->finished() ||
        !named.insert(number).second) {
      return Refusal(v1::REASON_INVALID_ARGUMENT,
                     "part_ids: one was replaced, is not finished or is named twice");
    }
    for (const Run& run : part->PrefixRuns()) AppendRun(facts.chunks, run);
    facts.crc32c = ConcatCrc32c(facts.crc32c, part->prefix_crc32c(), part->prefix_bytes());
    facts.size_bytes += part->prefix_bytes();
  }
  if (!Matches(op)) {
    return Refusal(v1::REASON_GENERATION_MISMATCH, "if_generation_match does not hold");
  }
  facts.key = op.key();
  facts.modified_unix_ms = op.modified_unix_ms();
  facts.wanted_replicas = upload.wanted_replicas;
  facts.replica_source = upload.replica_source;
  facts.metadata = *std::move(metadata);
  if (absl::Status status = PrepareEntry(command.version(), facts); !status.ok()) {
    return Refusal(status);
  }
  for (const uint64_t number : named) EndDraft(DraftId(number), /*keep_chunks=*/true);
  EndDraft(upload.id, /*keep_chunks=*/false);
  const uint64_t size_bytes = facts.size_bytes;
  const Crc32c crc32c = facts.crc32c;
  mlog::Result result = AddEntry(std::move(facts), op.grace_ms(), now_ms);
  result.set_size_bytes(size_bytes);
  result.set_crc32c(crc32c.value);
  return result;
}

void Shard::EndParts(DraftId upload) {
  std::vector<DraftId> parts;
  drafts_.ForEachPart(upload, 0, [&parts](const Draft& part) {
    parts.push_back(part.id);
    return true;
  });
  for (DraftId part : parts) EndDraft(part, /*keep_chunks=*/false);
}

}  // namespace ballast::master
