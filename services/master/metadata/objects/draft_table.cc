// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/objects/draft_table.h"

#include <limits>
#include <ranges>

#include "common/base/check.h"
#include "common/types/limits.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/key.h"
#include "services/master/metadata/commands.h"

namespace ballast::master {
namespace {

std::string BucketOfDraft(const Draft& draft) { return std::string(BucketOfKey(draft.key)); }

}  // namespace

uint64_t Draft::due_ms() const {
  if (finished_) return std::numeric_limits<uint64_t>::max();
  const uint64_t due = renewed_ms + (spare_ ? std::max(expiry_ms, 2 * expiry_ms) : expiry_ms);
  return due < renewed_ms ? std::numeric_limits<uint64_t>::max() : due;
}

Draft Draft::BoundTo(const mlog::Command::BeginWrite& binding) const {
  CHECK(spare_);
  Draft bound = *this;
  bound.spare_ = false;
  bound.key = binding.key();
  bound.wanted_replicas = binding.wanted_replicas();
  bound.required_replicas = binding.required_replicas();
  bound.replica_source = binding.replica_source();
  bound.storage_class = StorageClassNumbered(binding.storage_class());
  return bound;
}

bool Draft::Owns(uint64_t sequence) const {
  const auto after = std::ranges::upper_bound(allocated_, sequence, {}, &Run::first);
  return after != allocated_.begin() && sequence < (after - 1)->end();
}

uint64_t Draft::SequenceAt(uint64_t position) const {
  if (position >= prefix_count_) {
    const auto it = pending_.find(static_cast<uint32_t>(position));
    return position > kChunksPerObjectMax || it == pending_.end() ? 0 : it->second;
  }
  const auto after = std::ranges::upper_bound(prefix_, position, {}, &PositionedRun::position);
  const PositionedRun& part = *(after - 1);
  return part.run.first + (position - part.position);
}

void Draft::Seal(uint64_t position, uint64_t sequence, const ChunkTable& table) {
  CHECK_LT(position, kChunksPerObjectMax);
  CHECK_EQ(SequenceAt(position), 0u);
  if (position != prefix_count_) {
    pending_.emplace(static_cast<uint32_t>(position), sequence);
    return;
  }
  ExtendPrefix(sequence, table);
  auto next = pending_.begin();
  while (next != pending_.end() && next->first == prefix_count_) {
    ExtendPrefix(next->second, table);
    ++next;
  }
  pending_.erase(pending_.begin(), next);
}

void Draft::ExtendPrefix(uint64_t sequence, const ChunkTable& table) {
  const auto chunk = table.GetChunk(sequence);
  CHECK(chunk.has_value()) << " sequence " << sequence;
  const auto [length, crc32c] = table.ContentOf(sequence, *chunk);
  prefix_crc32c_ = ConcatCrc32c(prefix_crc32c_, crc32c, length);
  prefix_bytes_ += length;
  if (!prefix_.empty() && prefix_.back().run.end() == sequence) {
    ++prefix_.back().run.count;
  } else {
    prefix_.push_back({prefix_count_, {sequence, 1}});
  }
  ++prefix_count_;
}

Runs Draft::PrefixRuns() const {
  return std::ranges::to<Runs>(std::views::transform(prefix_, &PositionedRun::run));
}

std::vector<Draft::PositionedRun> Draft::SealedRuns() const {
  std::vector<PositionedRun> parts = prefix_;
  for (const auto& [position, sequence] : pending_) {
    if (!parts.empty() && parts.back().run.end() == sequence &&
        parts.back().position + parts.back().run.count == position) {
      ++parts.back().run.count;
    } else {
      parts.push_back({position, {sequence, 1}});
    }
  }
  return parts;
}

const Draft* DraftTable::Find(DraftId id) const {
  const auto it = drafts_.find(id);
  return it == drafts_.end() ? nullptr : it->second.get();
}

Draft* DraftTable::Find(DraftId id) {
  return const_cast<Draft*>(static_cast<const DraftTable*>(this)->Find(id));
}

DraftTable::UploadUsage DraftTable::UploadsOf(const std::string& bucket) const {
  const auto it = by_bucket_.find(bucket);
  return it == by_bucket_.end() ? UploadUsage() : it->second;
}

Draft& DraftTable::Insert(Draft draft) {
  CHECK_EQ(draft.allocated_count_, 0u);
  const DraftId id = draft.id;
  by_due_.emplace(draft.due_ms(), id);
  if (draft.is_upload()) {
    uploads_.emplace(draft.key, id);
    ++by_bucket_[BucketOfDraft(draft)].uploads;
  }
  if (draft.is_part()) parts_.emplace(draft.upload, draft.part_number, id);
  const auto [it, inserted] = drafts_.emplace(id, std::make_unique<Draft>(std::move(draft)));
  CHECK(inserted) << " draft " << id;
  return *it->second;
}

void DraftTable::Erase(DraftId id) {
  const auto it = drafts_.find(id);
  CHECK(it != drafts_.end()) << " draft " << id;
  const Draft& draft = *it->second;
  for (const Run& run : draft.allocated_) owned_.erase(run.first);
  by_due_.erase({draft.due_ms(), id});
  if (draft.is_upload()) {
    uploads_.erase({draft.key, id});
    const auto usage = by_bucket_.find(BucketOfDraft(draft));
    if (--usage->second.uploads == 0) by_bucket_.erase(usage);
  }
  if (draft.is_part()) parts_.erase({draft.upload, draft.part_number, id});
  if (draft.finished()) {
    Find(draft.upload)->part_chunks_ -= draft.sealed_count();
    Find(draft.upload)->part_bytes_ -= draft.prefix_bytes();
    by_bucket_[BucketOfDraft(draft)].part_bytes -= draft.prefix_bytes();
  }
  prefix_bytes_ -= draft.prefix_bytes();
  drafts_.erase(it);
}

void DraftTable::Finish(Draft& part) {
  CHECK(part.is_part() && part.pending_.empty());
  CHECK(FinishedPart(part.upload, part.part_number) == nullptr);
  by_due_.erase({part.due_ms(), part.id});
  part.finished_ = true;
  by_due_.emplace(part.due_ms(), part.id);
  for (const Run& run : part.allocated_) owned_.erase(run.first);
  part.allocated_ = {};
  part.allocated_count_ = 0;
  Find(part.upload)->part_chunks_ += part.prefix_count();
  Find(part.upload)->part_bytes_ += part.prefix_bytes();
  by_bucket_[BucketOfDraft(part)].part_bytes += part.prefix_bytes();
}

const Draft* DraftTable::FinishedPart(DraftId upload, uint32_t number) const {
  const Draft* found = nullptr;
  ForEachPart(upload, number, [&](const Draft& part) {
    if (part.part_number == number && part.finished()) found = &part;
    return found == nullptr && part.part_number == number;
  });
  return found;
}

void DraftTable::Renew(Draft& draft, uint64_t now_ms) {
  if (draft.renewed_ms == now_ms) return;
  by_due_.erase({draft.due_ms(), draft.id});
  draft.renewed_ms = now_ms;
  by_due_.emplace(draft.due_ms(), draft.id);
}

void DraftTable::Allocate(Draft& draft, Run run) {
  CHECK_GT(run.count, 0u);
  CHECK(owned_.empty() || owned_.rbegin()->second.end <= run.first);
  AppendRun(draft.allocated_, run);
  draft.allocated_count_ += run.count;
  const Run& last = draft.allocated_.back();
  owned_[last.first] = OwnedRun{last.end(), draft.id};
}

void DraftTable::Seal(Draft& draft, uint64_t position, uint64_t sequence, const ChunkTable& table) {
  prefix_bytes_ -= draft.prefix_bytes();
  draft.Seal(position, sequence, table);
  prefix_bytes_ += draft.prefix_bytes();
}

const Draft* DraftTable::OwnerOf(uint64_t sequence) const {
  const auto after = owned_.upper_bound(sequence);
  if (after == owned_.begin() || sequence >= std::prev(after)->second.end) return nullptr;
  return FindDraftOrSpare(std::prev(after)->second.draft);
}

std::vector<DraftId> DraftTable::Due(uint64_t now_ms, size_t limit) const {
  std::vector<DraftId> ids;
  for (const auto& [due_ms, id] : by_due_) {
    if (ids.size() == limit || due_ms > now_ms) break;
    ids.push_back(id);
  }
  return ids;
}

const Draft* DraftTable::FindSpare(DraftId id) const {
  const auto it = spares_.find(id);
  return it == spares_.end() ? nullptr : &it->second;
}

const Draft* DraftTable::FindDraftOrSpare(DraftId id) const {
  const Draft* const draft = Find(id);
  return draft != nullptr ? draft : FindSpare(id);
}

void DraftTable::InsertSpare(DraftId id, Run handles, uint64_t now_ms, uint64_t expiry_ms) {
  CHECK(FindDraftOrSpare(id) == nullptr) << " draft " << id;
  Draft& spare = spares_[id];
  spare.id = id;
  spare.spare_ = true;
  spare.renewed_ms = now_ms;
  spare.expiry_ms = expiry_ms;
  spare.allocated_.push_back(handles);
  spare.allocated_count_ = handles.count;
  by_due_.emplace(spare.due_ms(), id);
  owned_[handles.first] = OwnedRun{handles.end(), id};
}

Draft& DraftTable::Bind(Draft bound) {
  const DraftId id = bound.id;
  const auto spare = spares_.extract(id);
  CHECK(!spare.empty() && !bound.spare()) << " draft " << id;
  by_due_.erase({spare.mapped().due_ms(), id});
  by_due_.emplace(bound.due_ms(), id);
  return *(drafts_[id] = std::make_unique<Draft>(std::move(bound)));
}

bool DraftTable::EraseSpare(DraftId id) {
  const auto spare = spares_.extract(id);
  if (spare.empty()) return false;
  by_due_.erase({spare.mapped().due_ms(), id});
  owned_.erase(spare.mapped().allocated_.front().first);
  return true;
}

bool DraftTable::ImportSpare(const mlog::Draft& proto, uint64_t allocated_mark,
                             const ChunkTable& table) {
  const DraftId id(proto.draft_id());
  if (spares_.size() >= kSparesPerShardMax || proto.allocated_size() != 1 || Find(id) != nullptr ||
      spares_.lower_bound(id) != spares_.end()) {
    return false;
  }
  const Run run{proto.allocated(0).first_sequence(), proto.allocated(0).count()};
  if (run.first == 0 || run.first > allocated_mark || run.count == 0 ||
      run.count > kSpareHandlesMax || run.end() - 1 > allocated_mark) {
    return false;
  }
  for (uint64_t sequence = run.first; sequence < run.end(); ++sequence) {
    if (Owns(sequence) || table.GetChunk(sequence).has_value()) return false;
  }
  InsertSpare(id, run, proto.renewed_ms(), proto.expiry_ms());
  return ToProto(*FindSpare(id)).ByteSizeLong() == proto.ByteSizeLong();  // no other field is set
}

mlog::Draft DraftTable::ToProto(const Draft& draft) {
  mlog::Draft proto;
  proto.set_draft_id(draft.id.value());
  proto.set_key(draft.key);
  proto.set_wanted_replicas(draft.wanted_replicas);
  proto.set_replica_source(draft.replica_source);
  proto.set_storage_class(ClassNumber(draft.storage_class));
  proto.set_required_replicas(draft.required_replicas);
  proto.set_renewed_ms(draft.renewed_ms);
  proto.set_expiry_ms(draft.expiry_ms);
  for (const Run& run : draft.allocated_) *proto.add_allocated() = ToLogged(run);
  for (const Draft::PositionedRun& part : draft.SealedRuns()) {
    mlog::Draft::Sealed& out = *proto.add_sealed();
    out.set_position(part.position);
    out.set_sequence(part.run.first);
    out.set_count(part.run.count);
  }
  proto.set_upload_id(draft.upload.value());
  proto.set_part_number(draft.part_number);
  proto.set_finished(draft.finished());
  proto.set_spare(draft.spare());
  ToProtos(draft.metadata, *proto.mutable_metadata());
  proto.set_modified_unix_ms(draft.modified_unix_ms);
  return proto;
}

bool DraftTable::IsUploadSound(const mlog::Draft& proto) const {
  const DraftId upload_id(proto.upload_id());
  if (!CheckedMetadata(proto.metadata()).ok()) return false;
  if (upload_id.value() == 0 || proto.upload_id() == proto.draft_id()) {
    const bool has_chunks = proto.allocated_size() > 0 || proto.sealed_size() > 0;
    return proto.part_number() == 0 && !proto.finished() && !(upload_id.value() != 0 && has_chunks);
  }
  const Draft* const upload = Find(upload_id);
  return upload != nullptr && upload->is_upload() && upload->key == proto.key() &&
         proto.part_number() > 0 && proto.part_number() <= kUploadPartsMax &&
         (!proto.finished() ||
          (proto.allocated_size() == 0 && FinishedPart(upload_id, proto.part_number()) == nullptr));
}

bool DraftTable::Import(const mlog::Draft& proto, uint64_t allocated_mark, ChunkTable& table) {
  if (proto.spare()) return ImportSpare(proto, allocated_mark, table);
  if (!spares_.empty()) return false;
  const DraftId id(proto.draft_id());
  if (!drafts_.empty() && drafts_.rbegin()->first >= id) return false;
  if (drafts_.size() >= kDraftsPerShardMax || !ValidateKey(proto.key()).ok() ||
      proto.required_replicas() == 0 || proto.required_replicas() > proto.wanted_replicas() ||
      proto.wanted_replicas() > kReplicasMax || !IsUploadSound(proto) ||
      !mlog::ReplicaSource_IsValid(proto.replica_source()) ||
      proto.storage_class() >= kStorageClasses) {
    return false;
  }
  Draft fresh = NewDraft(id, proto, proto.renewed_ms());
  fresh.upload = DraftId(proto.upload_id());
  fresh.part_number = proto.part_number();
  fresh.metadata = *CheckedMetadata(proto.metadata());
  fresh.modified_unix_ms = proto.modified_unix_ms();
  Draft& draft = Insert(std::move(fresh));
  uint64_t last = 0;  // highest sequence so far
  for (const mlog::Run& run : proto.allocated()) {
    if (run.count() == 0 || run.count() > kCodedDraftHandlesMax || run.first_sequence() <= last ||
        run.first_sequence() > allocated_mark ||
        run.count() - 1 > allocated_mark - run.first_sequence()) {
      return false;
    }
    last = run.first_sequence() + run.count() - 1;
    draft.allocated_count_ += run.count();
    if (draft.allocated_count_ > kCodedDraftHandlesMax) return false;
    // Another draft's run that overlaps this one.
    const auto after = owned_.upper_bound(last);
    if (after != owned_.begin() && std::prev(after)->second.end > run.first_sequence())
      return false;
    draft.allocated_.push_back({run.first_sequence(), run.count()});
    owned_[run.first_sequence()] = OwnedRun{last + 1, id};
  }
  uint64_t next_position = 0;
  for (const mlog::Draft::Sealed& part : proto.sealed()) {
    if (part.count() == 0 || part.count() > kChunksPerObjectMax ||
        part.position() < next_position || part.position() > kChunksPerObjectMax - part.count()) {
      return false;
    }
    next_position = part.position() + part.count();
    for (uint64_t i = 0; i < part.count(); ++i) {
      const uint64_t sequence = part.sequence() + i;
      if ((!proto.finished() && !draft.Owns(sequence)) || !table.Mark(sequence)) return false;
      Seal(draft, part.position() + i, sequence, table);
    }
  }
  if (!proto.finished()) return true;
  if (draft.prefix_count() != draft.sealed_count()) return false;
  Finish(draft);
  return Find(draft.upload)->part_chunks_ <= kChunksPerObjectMax;
}

}  // namespace ballast::master
