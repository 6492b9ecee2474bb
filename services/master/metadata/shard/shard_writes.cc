// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/strip.h"
#include "common/base/check.h"
#include "common/types/ids.h"
#include "common/types/limits.h"
#include "services/master/metadata/commands.h"
#include "services/master/metadata/events/pending_keys.h"
#include "services/master/metadata/objects/draft_table.h"
#include "services/master/metadata/shard/shard.h"

namespace ballast::master {

// Large writes: begin, allocate, seal, commit, the end of drafts, and how many replicas are wanted.

namespace {

mlog::Result DescribeDraft(const Draft& draft) {
  mlog::Result result;
  result.set_draft_id(draft.id.value());
  result.set_wanted_replicas(draft.wanted_replicas);
  result.set_required_replicas(draft.required_replicas);
  return result;
}

std::optional<ChunkContent> SealedContent(const mlog::SealedChunk& chunk) {
  if (chunk.content_bytes() == 0 && chunk.content_crc32c() == 0) return std::nullopt;
  return ChunkContent{chunk.content_bytes(), Crc32c{chunk.content_crc32c()}};
}

mlog::Result TooManyFragments() {
  return Refusal(v1::REASON_INVALID_ARGUMENT, "fragment_count is over 12 for each chunk");
}

// Gives the rule to a write or upload, its parts and their chunks.
void SetDraftRule(DraftId whole, const ReplicaRule& rule, DraftTable& drafts, ChunkTable& chunks) {
  const auto update = [&](Draft& draft) {
    draft.replica_source = rule.source;
    draft.wanted_replicas = rule.wanted;
    draft.required_replicas = std::min(draft.required_replicas, rule.wanted);
    for (const Draft::PositionedRun& sealed : draft.SealedRuns()) {
      chunks.SetWanted(sealed.run.first, sealed.run.end(), rule.wanted);
    }
  };
  update(*drafts.Find(whole));
  drafts.ForEachPart(whole, 0, [&](const Draft& part) {
    update(*drafts.Find(part.id));
    return true;
  });
}

// The writes and uploads that the command names.
std::vector<const Draft*> DraftsNamedBy(const mlog::Command::FollowDefaultReplicas& op,
                                        const DraftTable& drafts) {
  std::set<absl::string_view> keys;
  for (absl::string_view position : op.versions()) {
    if (absl::ConsumeSuffix(&position, kDraftsPositionSuffix)) keys.insert(position);
  }
  std::vector<const Draft*> named;
  if (keys.empty() || op.new_source() == mlog::REPLICA_SOURCE_UNSPECIFIED) return named;
  drafts.ForEach([&](const Draft& draft) {
    if (!draft.is_part() && keys.contains(draft.key)) named.push_back(&draft);
  });
  return named;
}

}  // namespace

mlog::Result Shard::GenerationMismatch() {
  return Refusal(v1::REASON_GENERATION_MISMATCH, "if_generation_match does not hold");
}

mlog::Result Shard::DraftEnded() {
  return Refusal(v1::REASON_DRAFT_ENDED, "the write or upload was finished, aborted or expired");
}

mlog::Result Shard::TooManyDrafts() {
  return Refusal(v1::REASON_OVERLOADED, "too many large writes are under way in this shard");
}

Draft* Shard::FindWriting(uint64_t draft_id) {
  Draft* const draft = drafts_.Find(DraftId(draft_id));
  return draft == nullptr || draft->is_upload() || draft->finished() ? nullptr : draft;
}

bool Shard::CanAllocate(uint64_t count) const { return allocated_mark_ + count < kViewBit; }

mlog::Run Shard::AllocateFor(Draft& draft, uint64_t count) {
  if (count == 0) return {};
  const Run run{allocated_mark_ + 1, count};
  allocated_mark_ += count;
  drafts_.Allocate(draft, run);
  return ToLogged(run);
}

mlog::Result Shard::BeginWrite(const mlog::Command::BeginWrite& op, uint64_t now_ms) {
  if (absl::Status status = CheckKey(op.key()); !status.ok()) return Refusal(status);
  if (absl::Status status = CheckReplicaCounts(op); !status.ok()) return Refusal(status);
  if (op.chunk_count() > kAllocateChunksMax) {
    return Refusal(v1::REASON_INVALID_ARGUMENT, "chunk_count is over 256");
  }
  if (op.fragment_count() > op.chunk_count() * kFragmentsMax) return TooManyFragments();
  Draft* upload = nullptr;
  if (op.upload_id() != 0) {
    upload = drafts_.Find(DraftId(op.upload_id()));
    if (upload == nullptr || !upload->is_upload() || upload->key != op.key()) return DraftEnded();
    if (op.part_number() == 0 || op.part_number() > kUploadPartsMax) {
      return Refusal(v1::REASON_INVALID_ARGUMENT, "part_number is not 1..10000");
    }
  }
  if (drafts_.size() >= kDraftsPerShardMax ||
      !CanAllocate(op.chunk_count() + op.fragment_count())) {
    return TooManyDrafts();
  }
  Draft fresh = NewDraft(DraftId(ChunkHandle(id_, ++last_draft_).value()), op, now_ms);
  if (upload != nullptr) {
    fresh.upload = upload->id;
    fresh.part_number = op.part_number();
    fresh.wanted_replicas = upload->wanted_replicas;
    fresh.storage_class = upload->storage_class;
    fresh.required_replicas = upload->required_replicas;
    drafts_.Renew(*upload, now_ms);
  }
  Draft& draft = drafts_.Insert(std::move(fresh));
  mlog::Result result = DescribeDraft(draft);
  *result.mutable_allocated() = AllocateFor(draft, op.chunk_count());
  if (op.fragment_count() > 0)
    *result.mutable_fragments() = AllocateFor(draft, op.fragment_count());
  return result;
}

mlog::Result Shard::ReserveDraft(const mlog::Command::ReserveDraft& op, uint64_t now_ms) {
  if (op.handle_count() == 0 || op.handle_count() > kSpareHandlesMax) {
    return Refusal(v1::REASON_INVALID_ARGUMENT, "handle_count is not 1..208");
  }
  if (drafts_.spares().size() >= kSparesPerShardMax || !CanAllocate(op.handle_count())) {
    return TooManyDrafts();
  }
  const DraftId id(ChunkHandle(id_, ++last_draft_).value());
  drafts_.InsertSpare(id, {allocated_mark_ + 1, op.handle_count()}, now_ms, op.expiry_ms());
  allocated_mark_ += op.handle_count();
  mlog::Result result;
  result.set_draft_id(id.value());
  return result;
}

mlog::Result Shard::AllocateChunks(const mlog::Command::AllocateChunks& op, uint64_t now_ms) {
  Draft* draft = FindWriting(op.draft_id());
  if (draft == nullptr) return DraftEnded();
  if (op.chunk_count() > kAllocateChunksMax) {
    return Refusal(v1::REASON_INVALID_ARGUMENT, "chunk_count is over 256");
  }
  if (op.fragment_count() > op.chunk_count() * kFragmentsMax) return TooManyFragments();
  const uint64_t count = op.chunk_count() + op.fragment_count();
  if (count > 0 && draft->allocated_count() + count >
                       (op.has_fragment_count() ? kCodedDraftHandlesMax : kDraftHandlesMax)) {
    return Refusal(v1::REASON_INVALID_ARGUMENT, "the draft has used up its chunk handles");
  }
  if (!CanAllocate(count)) {
    return Refusal(v1::REASON_OVERLOADED, "the shard has no chunk handles left");
  }
  drafts_.Renew(*draft, now_ms);
  mlog::Result result = DescribeDraft(*draft);
  *result.mutable_allocated() = AllocateFor(*draft, op.chunk_count());
  if (op.fragment_count() > 0)
    *result.mutable_fragments() = AllocateFor(*draft, op.fragment_count());
  return result;
}

absl::Status Shard::CheckSeal(const Draft& draft, const mlog::SealedChunk& chunk) const {
  const ChunkHandle handle(chunk.handle());
  if (handle.shard() != id_ || !draft.Owns(handle.sequence())) {
    return InvalidArgument("chunks.handle is not of this draft");
  }
  if (chunk.position() >= kChunksPerObjectMax) {
    return InvalidArgument("chunks.position is beyond the largest object");
  }
  if (chunk.length_bytes() == 0 || chunk.length_bytes() > kChunkBytesMax) {
    return InvalidArgument("chunks.length_bytes is not 1..64 MiB");
  }
  const std::optional<ChunkContent> content = SealedContent(chunk);
  if (content.has_value() && !content->IsValidFor(chunk.length_bytes())) {
    return InvalidArgument("chunks.content must be longer than the chunk, and at most 64 MiB");
  }
  ServerList servers;
  for (uint32_t index : chunk.server_indexes()) {
    if (index == 0 || index > kServerIndexMax || servers.size() == kReplicasMax ||
        std::count(servers.begin(), servers.end(), ServerIndex(index)) > 0) {
      return InvalidArgument("chunks.server_indexes must be up to 5 different servers");
    }
    servers.push_back(ServerIndex(index));
  }
  // The leader has left out the servers that are gone; of a stripe, all of them.
  if (chunk.has_stripe() ? chunk.stripe().server_indexes().empty()
                         : servers.size() < draft.required_replicas) {
    return MakeError(v1::REASON_CHUNK_UNAVAILABLE,
                     "chunk servers that a chunk was written to are gone: write it again");
  }
  const uint64_t sealed_there = draft.SequenceAt(chunk.position());
  const auto record = chunks_.GetChunk(handle.sequence());
  if (!record.has_value() && sealed_there == 0) return absl::OkStatus();
  // Where the replicas are may have changed since the first time; what the chunk is may not.
  if (!record.has_value() || sealed_there != handle.sequence() ||
      chunks_.ContentOf(sealed_there) != content ||
      record->length_bytes() != chunk.length_bytes() ||
      record->crc32c() != Crc32c{chunk.crc32c()}) {
    return InvalidArgument("chunks: sealed before, with other facts");
  }
  return absl::OkStatus();
}

mlog::Result Shard::SealChunks(const mlog::Command::SealChunks& op, uint64_t now_ms) {
  Draft* draft = FindWriting(op.draft_id());
  std::optional<Draft> bound;
  if (const Draft* const spare = drafts_.FindSpare(DraftId(op.draft_id()))) {
    if (absl::Status status = CheckKey(op.binding().key()); !status.ok()) return Refusal(status);
    if (absl::Status status = CheckReplicaCounts(op.binding()); !status.ok()) {
      return Refusal(status);
    }
    if (drafts_.size() >= kDraftsPerShardMax) return TooManyDrafts();
    draft = &bound.emplace(spare->BoundTo(op.binding()));
  }
  if (draft == nullptr) return DraftEnded();
  if (op.has_binding() && op.binding().key() != draft->key) {
    return Refusal(v1::REASON_INVALID_ARGUMENT, "the draft is not of this object");
  }
  if (static_cast<size_t>(op.chunks_size()) > kSealChunksMax) {
    return Refusal(v1::REASON_INVALID_ARGUMENT, "more than 256 chunks");
  }
  // All are judged before any is sealed.
  std::map<uint64_t, const mlog::SealedChunk*> fresh;  // by position
  std::set<uint64_t> handles;
  for (const mlog::SealedChunk& chunk : op.chunks()) {
    if (absl::Status status = CheckSeal(*draft, chunk); !status.ok()) return Refusal(status);
    if (chunks_.GetChunk(ChunkHandle(chunk.handle()).sequence()).has_value()) continue;
    if (!fresh.emplace(chunk.position(), &chunk).second || !handles.insert(chunk.handle()).second) {
      return Refusal(v1::REASON_INVALID_ARGUMENT, "chunks: a handle or position comes twice");
    }
    if (!chunk.has_stripe()) continue;
    if (absl::Status status = CheckSealedStripe(*draft, chunk, handles); !status.ok()) {
      return Refusal(status);
    }
  }
  if (bound.has_value()) draft = &drafts_.Bind(*std::move(bound));
  for (const auto& [position, chunk] : fresh) {
    const ChunkHandle handle(chunk->handle());
    const ChunkFacts facts{chunk->length_bytes(), Crc32c{chunk->crc32c()}, draft->wanted_replicas,
                           draft->storage_class};
    const ServerList servers(chunk->server_indexes().begin(), chunk->server_indexes().end());
    ChunkRecord& record = chunks_.Insert(handle.sequence(), facts, servers);
    if (const auto content = SealedContent(*chunk)) chunks_.SetContent(handle.sequence(), *content);
    drafts_.Seal(*draft, position, handle.sequence(), chunks_);
    if (chunk->has_stripe()) {
      AddFragments(handle.sequence(), chunk->stripe());
    } else if (observer_ != nullptr) {
      observer_->OnChunkAdded(handle, record);
    }
  }
  drafts_.Renew(*draft, now_ms);
  return {};
}

mlog::Result Shard::Commit(const mlog::Command& command, uint64_t now_ms) {
  const mlog::Command::Commit& op = command.commit();
  const DraftId id(op.draft_id());
  const Draft* draft = drafts_.FindDraftOrSpare(id);
  if (draft == nullptr) return DraftEnded();
  if (draft->spare()) return Refusal(v1::REASON_INVALID_ARGUMENT, "no seal has bound the draft");
  if (draft->is_upload()) return CommitUpload(*draft, command, now_ms);
  if (draft->is_part() || op.key() != draft->key) {
    return Refusal(v1::REASON_INVALID_ARGUMENT, "the draft is not of this object");
  }
  if (absl::Status status = CheckSealed(*draft, op); !status.ok()) return Refusal(status);
  absl::StatusOr<MetadataList> metadata = CheckedMetadata(op.metadata());
  if (!metadata.ok()) return Refusal(metadata.status());
  if (!Matches(op)) {
    EndDraft(id, /*keep_chunks=*/false);
    return GenerationMismatch();
  }
  ObjectFacts facts;
  facts.key = op.key();
  facts.size_bytes = op.size_bytes();
  facts.crc32c = Crc32c{op.crc32c()};
  facts.modified_unix_ms = op.modified_unix_ms();
  facts.wanted_replicas = draft->wanted_replicas;
  facts.replica_source = SourceOnCommit(*draft, op);
  facts.storage_class = draft->storage_class;
  facts.chunks = draft->PrefixRuns();
  facts.metadata = *std::move(metadata);
  if (absl::Status status = PrepareEntry(command.version(), facts); !status.ok()) {
    return Refusal(status);
  }
  EndDraft(id, /*keep_chunks=*/true);
  return AddEntry(std::move(facts), op.grace_ms(), now_ms);
}

// Clients change an object's metadata by rewriting it with the count that it has. That is no
// request for this count, so an unrecorded source stays unrecorded.
ReplicaSource Shard::SourceOnCommit(const Draft& draft, const mlog::Command::Commit& op) const {
  const ObjectRecord* const old = op.has_if_generation_match() ? objects_.Find(op.key()) : nullptr;
  const bool rewrites_unrecorded =
      old != nullptr && draft.replica_source == mlog::REPLICA_SOURCE_EXPLICIT &&
      old->replica_source() == mlog::REPLICA_SOURCE_UNSPECIFIED &&
      old->wanted_replicas() == draft.wanted_replicas && old->size_bytes() == op.size_bytes() &&
      old->crc32c() == Crc32c{op.crc32c()};
  return rewrites_unrecorded ? mlog::REPLICA_SOURCE_UNSPECIFIED : draft.replica_source;
}

mlog::Result Shard::SetReplication(const mlog::Command& command) {
  const mlog::Command::SetReplication& op = command.set_replication();
  if (absl::Status status = CheckKey(op.key()); !status.ok()) return Refusal(status);
  if (op.wanted_replicas() == 0 || op.wanted_replicas() > kReplicasMax) {
    return Refusal(v1::REASON_INVALID_ARGUMENT, "wanted_replicas is not 1..5");
  }
  if (!mlog::ReplicaSource_IsValid(op.replica_source())) {
    return Refusal(v1::REASON_INVALID_ARGUMENT, "replica_source is unknown");
  }
  const ObjectRecord* object = objects_.Find(op.key());
  if (object == nullptr) return Refusal(v1::REASON_OBJECT_NOT_FOUND, "no such object");
  if (object->is_inline()) {
    return Refusal(v1::REASON_OBJECT_INLINE, "the object is inline: its copies are the group's");
  }
  if (op.wanted_replicas() < object->wanted_replicas()) {
    const absl::Status unlocked =
        CheckUnlocked(object->lock(), LockTimeFor(*object, command.wall_unix_ms()),
                      /*bypass_governance=*/false);
    if (!unlocked.ok()) return Refusal(unlocked);
  }
  SetRule(*object, {op.replica_source(), op.wanted_replicas(), object->storage_class()});
  return {};
}

mlog::Result Shard::FollowDefaultReplicas(const mlog::Command::FollowDefaultReplicas& op) {
  if (op.default_replicas() == 0 || op.default_replicas() > kReplicasMax) {
    return Refusal(v1::REASON_INVALID_ARGUMENT, "default_replicas is not 1..5");
  }
  if (static_cast<size_t>(std::max({op.keys_size(), op.versions_size(), op.deleted_size()})) >
      kFollowKeysMax) {
    return Refusal(v1::REASON_INVALID_ARGUMENT, "more than 256 keys");
  }
  const bool rebinds = op.new_source() != mlog::REPLICA_SOURCE_UNSPECIFIED;
  if (rebinds && op.new_source() != mlog::REPLICA_SOURCE_DEFAULT &&
      op.new_source() != mlog::REPLICA_SOURCE_BUCKET) {
    return Refusal(v1::REASON_INVALID_ARGUMENT, "new_source is neither DEFAULT nor BUCKET");
  }
  const DefaultReplicas setting = DefaultOf(op.default_replicas(), op.registry_version());
  followed_registry_version_ = std::max(followed_registry_version_, op.registry_version());
  const auto follow = [&](const ObjectRecord* object) {
    if (object == nullptr) return;
    ReplicaRule next = object->rule();
    if (rebinds) {
      next = setting.Rebind(next, op.new_source());
    } else {
      next.wanted = setting.For(next.source, next.wanted);
    }
    if (op.has_storage_class()) {
      next.storage_class = StorageClassNumbered(op.storage_class());
      // The key may have another object by now.
      if (object->is_inline() || (next.storage_class != StorageClass::kStandard &&
                                  next.storage_class != object->NamedClass())) {
        return;
      }
    }
    if (next != object->rule()) SetRule(*object, next);
  };
  for (const std::string& key : op.keys()) follow(objects_.Find(key));
  for (const std::string& position : op.versions()) follow(versions_.records().Find(position));
  for (const Draft* const draft : DraftsNamedBy(op, drafts_)) {
    SetDraftRule(draft->id, RebindDraft(drafts_, *draft, setting, op.new_source()), drafts_,
                 chunks_);
    if (observer_ != nullptr) observer_->OnObjectChanged(id_, draft->key, Generation(0));
  }
  for (const uint64_t generation : op.deleted()) {
    const DoomedEntry* const entry = doomed_.Find(Generation(generation));
    if (entry == nullptr || !entry->restorable()) continue;
    const uint32_t wanted = setting.For(entry->replica_source, entry->wanted_replicas);
    for (const Run& run : entry->chunks) chunks_.SetWanted(run.first, run.end(), wanted);
    if (observer_ != nullptr) observer_->OnObjectChanged(id_, entry->key, entry->generation);
    doomed_.SetWanted(Generation(generation), wanted);
  }
  return {};
}

void Shard::SetRule(const ObjectRecord& object, const ReplicaRule& rule) {
  // Chunks that were converted ahead of their object keep their class until it follows.
  std::optional<StorageClass> changed;
  if (rule.storage_class != object.storage_class()) changed = rule.storage_class;
  for (const Run& run : object.chunks()) {
    chunks_.SetWanted(run.first, run.end(), rule.wanted, changed);
  }
  if (observer_ != nullptr) observer_->OnObjectChanged(id_, object.key(), object.generation());
  if (object.in_history()) return versions_.SetRule(object, rule);
  objects_.SetRule(object.key(), rule);
}

void Shard::EndDraft(DraftId id, bool keep_chunks) {
  if (drafts_.EraseSpare(id)) return;
  const Draft* draft = drafts_.Find(id);
  CHECK(draft != nullptr);
  if (draft->is_upload()) EndParts(id);
  if (!keep_chunks) {
    for (const Draft::PositionedRun& part : draft->SealedRuns()) {
      for (uint64_t i = 0; i < part.run.count; ++i) EraseChunk(part.run.first + i);
    }
  }
  drafts_.Erase(id);
}

// Objects that are written part by part. Each part is a draft (shard_writes.cc) that stays when it is
// finished; the upload is one without chunks.

mlog::Result Shard::BeginUpload(const mlog::Command::BeginUpload& op, uint64_t now_ms) {
  if (absl::Status status = CheckKey(op.key()); !status.ok()) return Refusal(status);
  if (absl::Status status = CheckReplicaCounts(op); !status.ok()) return Refusal(status);
  absl::StatusOr<MetadataList> metadata = CheckedMetadata(op.metadata());
  if (!metadata.ok()) return Refusal(metadata.status());
  if (drafts_.size() >= kDraftsPerShardMax) return TooManyDrafts();
  Draft fresh = NewDraft(DraftId(ChunkHandle(id_, ++last_draft_).value()), op, now_ms);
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
  if (!Matches(op)) return GenerationMismatch();
  facts.key = op.key();
  facts.modified_unix_ms = op.modified_unix_ms();
  facts.wanted_replicas = upload.wanted_replicas;
  facts.replica_source = upload.replica_source;
  facts.storage_class = upload.storage_class;
  facts.notes = NotesWithParts(op.part_digests());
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
