// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/string_view.h"
#include "common/base/crc.h"
#include "common/types/ids.h"
#include "services/master/metadata/chunks/chunk_table.h"
#include "services/master/metadata/chunks/runs.h"
#include "services/master/metadata/objects/object_record.h"
#include "services/master/metadata/objects/object_table.h"
#include "services/master/metadata/results.h"

namespace ballast::master {

// Part of what the log means: never to be changed.
inline constexpr size_t kSparesPerShardMax = 1024;
inline constexpr uint32_t kSpareHandlesMax = 208;

// A large write that has begun: the chunk handles it owns and the chunks sealed so far. Also an upload,
// which has no chunks, and each part of one, which once it is finished stays as it is until the upload ends.
//
// The *prefix* is the sealed positions 0, 1, 2, ... without a gap. Its size and checksum are kept
// up to date chunk by chunk, so that a commit of 64 Ki chunks computes nothing.
class Draft {
 public:
  struct PositionedRun {
    uint64_t position = 0;
    Run run;
  };

  DraftId id;
  std::string key;
  uint32_t wanted_replicas = 0;
  uint32_t required_replicas = 0;
  ReplicaSource replica_source = {};
  StorageClass storage_class = StorageClass::kStandard;
  uint64_t renewed_ms = 0;  // group time
  uint64_t expiry_ms = 0;   // unrenewed for so long: may be ended

  DraftId upload;                 // 0: an object; its own id: an upload; else a part of that upload
  uint32_t part_number = 0;       // of a part: 1..10000
  MetadataList metadata;          // of an upload: the object's; of a finished part: its own
  uint64_t modified_unix_ms = 0;  // when the upload was begun, or the part finished

  ReplicaRule rule() const { return {replica_source, wanted_replicas, storage_class}; }

  // Reserved for a write that the log does not know yet. It has no key, replicas or sealed chunks.
  bool spare() const { return spare_; }
  // What a spare becomes.
  Draft BoundTo(const mlog::Command::BeginWrite& binding) const;

  bool is_upload() const { return upload == id; }
  bool is_part() const { return upload != DraftId() && upload != id; }
  // A part that is whole: it has no due time, and owns no handles but those in the chunk table.
  bool finished() const { return finished_; }
  // Chunks of an upload's finished parts.
  uint64_t part_chunks() const { return part_chunks_; }
  uint64_t part_bytes() const { return part_bytes_; }

  // renewed_ms + expiry_ms, not beyond the largest number; finished parts: that.
  // A spare has twice its expiry, so that a write that takes it in the first half has all of it.
  uint64_t due_ms() const;
  const Runs& allocated() const { return allocated_; }
  uint64_t allocated_count() const { return allocated_count_; }
  bool Owns(uint64_t sequence) const;

  // Sealed chunks in and behind the prefix.
  uint64_t sealed_count() const { return prefix_count_ + pending_.size(); }
  // The chunk sealed at a position; 0 = none.
  uint64_t SequenceAt(uint64_t position) const;

  // Places a chunk that `table` holds at a free position.
  void Seal(uint64_t position, uint64_t sequence, const ChunkTable& table);

  uint64_t prefix_count() const { return prefix_count_; }
  uint64_t prefix_bytes() const { return prefix_bytes_; }
  Crc32c prefix_crc32c() const { return prefix_crc32c_; }
  // The prefix in object order.
  Runs PrefixRuns() const;

  // All sealed chunks, by position, in as few runs as possible.
  std::vector<PositionedRun> SealedRuns() const;

 private:
  friend class DraftTable;
  void ExtendPrefix(uint64_t sequence, const ChunkTable& table);

  Runs allocated_;  // ascending
  uint64_t allocated_count_ = 0;
  std::vector<PositionedRun> prefix_;
  uint64_t prefix_count_ = 0;
  uint64_t prefix_bytes_ = 0;
  Crc32c prefix_crc32c_;
  std::map<uint32_t, uint64_t> pending_;  // position -> sequence, beyond the prefix
  bool finished_ = false;
  bool spare_ = false;
  uint64_t part_chunks_ = 0;
  uint64_t part_bytes_ = 0;
};

// `op` is a BeginWrite, a BeginUpload, or the draft of an image.
template <typename Op>
Draft NewDraft(DraftId id, const Op& op, uint64_t renewed_ms) {
  Draft draft;
  draft.id = id;
  draft.key = op.key();
  draft.wanted_replicas = op.wanted_replicas();
  draft.replica_source = op.replica_source();
  draft.storage_class = StorageClassNumbered(op.storage_class());
  draft.required_replicas = op.required_replicas();
  draft.renewed_ms = renewed_ms;
  draft.expiry_ms = op.expiry_ms();
  return draft;
}

// The drafts of one shard. Concurrency: none. Pointers stay valid until that draft is erased.
// Spares own handles and expire like other drafts, but size, Find, ForEach and After omit them.
class DraftTable {
 public:
  size_t size() const { return drafts_.size(); }
  size_t upload_count() const { return uploads_.size(); }
  // The sum of all drafts' prefix_bytes.
  uint64_t prefix_bytes() const { return prefix_bytes_; }

  struct UploadUsage {
    uint64_t uploads = 0;
    uint64_t part_bytes = 0;
  };
  UploadUsage UploadsOf(const std::string& bucket) const;

  // Null if it has ended or never was.
  const Draft* Find(DraftId id) const;
  Draft* Find(DraftId id);

  // Requires: a new id. `draft` owns no handles yet. Its upload, if it is a part, is there.
  Draft& Insert(Draft draft);
  // Requires: an upload has no parts any more.
  void Erase(DraftId id);
  void Renew(Draft& draft, uint64_t now_ms);
  // Gives the draft a run of handles above all that any draft has. Requires: count > 0.
  void Allocate(Draft& draft, Run run);
  // Draft::Seal for a draft of this table.
  void Seal(Draft& draft, uint64_t position, uint64_t sequence, const ChunkTable& table);

  // Requires: a part that is being written, all that is sealed in its prefix, and no finished part of its
  // number.
  void Finish(Draft& part);

  // fn(const Draft&) -> bool for the parts of an upload with numbers >= `first`, finished or not, by number,
  // until it returns false.
  template <typename Fn>
  void ForEachPart(DraftId upload, uint32_t first, Fn&& fn) const {
    for (auto it = parts_.lower_bound({upload, first, DraftId()});
         it != parts_.end() && std::get<0>(*it) == upload; ++it) {
      if (!fn(*Find(std::get<2>(*it)))) return;
    }
  }
  // Null if that part is not finished.
  const Draft* FinishedPart(DraftId upload, uint32_t number) const;
  // fn(const Draft&) -> bool for the uploads behind (key, id), by key, then id, until it returns false.
  template <typename Fn>
  void ForEachUpload(const std::string& key, DraftId id, Fn&& fn) const {
    for (auto it = uploads_.upper_bound({key, id}); it != uploads_.end(); ++it) {
      if (!fn(*Find(it->second))) return;
    }
  }

  // True if some draft owns this handle, sealed or not; those of finished parts are in the chunk table.
  bool Owns(uint64_t sequence) const { return OwnerOf(sequence) != nullptr; }
  const Draft* OwnerOf(uint64_t sequence) const;

  // Up to `limit` drafts whose due time has come, earliest first.
  std::vector<DraftId> Due(uint64_t now_ms, size_t limit) const;

  // fn(const Draft&) for each, by id.
  template <typename Fn>
  void ForEach(Fn&& fn) const {
    for (const auto& [id, draft] : drafts_) fn(static_cast<const Draft&>(*draft));
  }
  // The draft with the next higher id; null if there is none.
  const Draft* After(DraftId id) const {
    const auto next = drafts_.upper_bound(id);
    return next == drafts_.end() ? nullptr : next->second.get();
  }

  // --- spares ---
  const std::map<DraftId, Draft>& spares() const { return spares_; }
  // Null unless it is a spare.
  const Draft* FindSpare(DraftId id) const;
  const Draft* FindDraftOrSpare(DraftId id) const;
  // Requires: a new id, and handles that no draft owns.
  void InsertSpare(DraftId id, Run handles, uint64_t now_ms, uint64_t expiry_ms);
  // Replaces a spare with the result of its BoundTo.
  Draft& Bind(Draft bound);
  // False if it is no spare.
  bool EraseSpare(DraftId id);

  // --- image ---
  template <typename Fn>
  void Export(Fn&& fn) const {
    for (const auto& [id, draft] : drafts_) fn(ToProto(*draft));
    for (const auto& [id, spare] : spares_) fn(ToProto(spare));
  }
  // False if it breaks a rule, comes out of order, or seals what `table` does not hold or has
  // marked already; its chunks are then marked.
  bool Import(const mlog::Draft& proto, uint64_t allocated_mark, ChunkTable& table);

 private:
  struct OwnedRun {
    uint64_t end = 0;
    DraftId draft;
  };
  static mlog::Draft ToProto(const Draft& draft);
  // The rules on what only uploads and their parts have.
  bool IsUploadSound(const mlog::Draft& proto) const;
  bool ImportSpare(const mlog::Draft& proto, uint64_t allocated_mark, const ChunkTable& table);

  std::map<DraftId, std::unique_ptr<Draft>> drafts_;
  std::map<DraftId, Draft> spares_;
  std::set<std::pair<uint64_t, DraftId>> by_due_;
  std::map<uint64_t, OwnedRun> owned_;                      // by first sequence; disjoint
  std::set<std::pair<std::string, DraftId>> uploads_;       // by key
  std::set<std::tuple<DraftId, uint32_t, DraftId>> parts_;  // (upload, number, part)
  std::map<std::string, UploadUsage> by_bucket_;            // of the buckets with uploads
  uint64_t prefix_bytes_ = 0;
};

// How unfinished writes and uploads follow a changed number of replicas. Part of the log's meaning.

// Generation 0 in FollowDefaultReplicas.versions names the drafts of a key. This follows the key in such a
// position.
inline constexpr absl::string_view kDraftsPositionSuffix("\0\xff\xff\xff\xff\xff\xff\xff\xff", 9);

// The rule of a write or upload that is to follow `source`. A client that is still writing rejects
// placements with fewer servers than were required when it began, so that is the lower limit.
inline ReplicaRule RebindDraft(const DraftTable& drafts, const Draft& whole,
                               const DefaultReplicas& setting, ReplicaSource source) {
  const ReplicaRule now = whole.rule();
  if (now.source != mlog::REPLICA_SOURCE_DEFAULT && now.source != mlog::REPLICA_SOURCE_BUCKET) {
    return now;
  }
  ReplicaRule next = setting.Rebind(now, source);
  if (next.wanted >= now.wanted) return next;
  if (!whole.is_upload()) next.wanted = std::max(next.wanted, whole.required_replicas);
  drafts.ForEachPart(whole.id, 0, [&next](const Draft& part) {
    if (!part.finished()) next.wanted = std::max(next.wanted, part.required_replicas);
    return true;
  });
  return next;
}

}  // namespace ballast::master
