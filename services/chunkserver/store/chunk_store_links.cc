// SPDX-License-Identifier: Apache-2.0
// How the store gives the bytes of its chunks further handles.
#include <map>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "services/chunkserver/store/chunk_store.h"
#include "services/chunkserver/store/container_set.h"
#include "services/chunkserver/store/stored_index.h"

namespace ballast::chunkserver {
namespace {

// Packed chunks are copied in groups, each of which is in memory and has one sync.
constexpr uint64_t kCopiedGroupBytes = MiB(4);

absl::Status CannotLink(ChunkHandle source, absl::string_view why) {
  return MakeError(v1::REASON_COPY_FAILED,
                   absl::StrCat("chunk ", source.ToString(), " cannot be linked: ", why));
}

}  // namespace

struct ChunkStore::PendingLink {
  NewLink wanted;
  absl::Status* outcome = nullptr;
  ChunkIndex::Chunk source;
  ChunkHandle origin;
  uint64_t corrupt_marks = 0;  // of the store, while the source was sound
  bool claimed = false;        // its handle is in writing_
  uint64_t reserved_bytes = 0;
};

std::string ChunkStore::FileOf(ChunkHandle handle) {
  absl::ReleasableMutexLock lock(&mu_);
  const bool is_link = index_.OriginOf(handle).has_value();
  lock.Release();
  return is_link ? layout_.LinkFile(handle) : layout_.ChunkFile(handle);
}

std::vector<absl::Status> ChunkStore::Link(absl::Span<const NewLink> links) {
  std::vector<absl::Status> outcomes(links.size());
  std::vector<PendingLink> files;
  std::vector<PendingLink> records;
  for (size_t i = 0; i < links.size(); ++i) {
    const absl::StatusOr<PendingLink> link = FindLinkSource(links[i], outcomes[i]);
    outcomes[i] = link.status();
    if (link.ok()) (link->source.place.packed() ? records : files).push_back(*link);
  }
  if (!files.empty()) LinkFiles(absl::MakeSpan(files));
  CopyRecords(absl::MakeSpan(records));
  return outcomes;
}

absl::StatusOr<ChunkStore::PendingLink> ChunkStore::FindLinkSource(const NewLink& link,
                                                                   absl::Status& outcome) {
  RETURN_IF_ERROR(Stat(link.source).status());
  PendingLink pending{.wanted = link, .outcome = &outcome};
  absl::MutexLock lock(&mu_);
  index_.VisitChunks(ChunkHandle(link.source.value() - 1), [&](const ChunkIndex::Chunk& chunk) {
    pending.source = chunk;
    return false;
  });
  const ReplicaFacts& facts = pending.source.facts;
  if (facts.state == ReplicaState::kCorrupt || suspects_.contains(link.source)) {
    return CannotLink(link.source, "it may be damaged");
  }
  if (pending.source.handle != link.source || facts.length_bytes != link.length_bytes ||
      facts.crc32c != link.crc32c) {
    return CannotLink(link.source, "it has another length or checksum");
  }
  pending.origin = index_.OriginOf(link.source).value_or(link.source);
  pending.corrupt_marks = corrupt_marks_;
  return pending;
}

absl::Status ChunkStore::AddName(PendingLink& link) {
  const auto [handle, source, length_bytes, crc32c] = link.wanted;
  RETURN_IF_ERROR(ClaimHandle(handle, length_bytes));
  link.claimed = true;
  RETURN_IF_ERROR(Reserve(ChunkFileBytesOnDisk(length_bytes), Backing::kDisk));
  link.reserved_bytes = ChunkFileBytesOnDisk(length_bytes);
  if (!has_link_format_) {
    RETURN_IF_ERROR(DiskError(containers_->RaiseFormat(DirectoryFormat::kLinks)));
    has_link_format_ = true;
  }
  if (!HasDurableFolder(handle)) {
    RETURN_IF_ERROR(DiskError(fs_.CreateDir(layout_.ChunkFolder(handle))));
  }
  RETURN_IF_ERROR(DiskError(markers_->Mark({.id = handle.value()})));
  // A refusal says nothing of the disk's health. The write that replaces the link finds that out.
  const absl::Status linked =
      fs_.Link(link.origin == source ? layout_.ChunkFile(source) : layout_.LinkFile(source),
               layout_.LinkFile(handle));
  return linked.ok() ? linked : CannotLink(source, linked.message());
}

void ChunkStore::LinkFiles(absl::Span<PendingLink> links) {
  const ChangeMarkers::Change change(*markers_);
  std::map<std::string, std::vector<PendingLink*>> by_directory;
  for (PendingLink& link : links) {
    *link.outcome = AddName(link);
    if (link.outcome->ok()) by_directory[layout_.ChunkFolder(link.wanted.handle)].push_back(&link);
  }
  // The first sync commits the file system's journal, which leaves the others nothing to write. The files need
  // none: a journal records a name together with the count of names, and without one fsck corrects that count.
  const absl::Status announced = DiskError(markers_->Sync());
  for (const auto& [directory, named] : by_directory) {
    absl::Status synced = announced.ok() ? EnsureFolder(named.front()->wanted.handle) : announced;
    if (synced.ok()) synced = DiskError(fs_.SyncDir(directory));
    for (PendingLink* const link : named) {
      *link->outcome = synced;
      if (!synced.ok()) fs_.Remove(layout_.LinkFile(link->wanted.handle)).IgnoreError();
    }
  }
  for (const PendingLink& link : links) {
    const ChunkHandle handle = link.wanted.handle;
    if (!link.outcome->ok()) {
      if (link.claimed) ReleaseWrite(handle, link.reserved_bytes);
      continue;
    }
    absl::MutexLock lock(&mu_);
    PublishLocked(handle, {link.wanted.length_bytes, link.wanted.crc32c}, link.reserved_bytes, {});
    index_.SetOrigin(handle, link.origin);
    // Otherwise an object that is renamed now and then would never be scrubbed.
    index_.SetTime(handle, link.source.verified_s);
    if (corrupt_marks_ != link.corrupt_marks) suspects_.insert(handle);
  }
}

void ChunkStore::CopyRecords(absl::Span<PendingLink> links) {
  const auto read = [this](const NewLink& link, std::string& data) -> absl::Status {
    if (link.length_bytes > packed_bytes_max()) return CannotLink(link.source, "it is packed");
    ASSIGN_OR_RETURN(const std::shared_ptr<const OpenChunk> chunk, Open(link.source));
    data.resize(link.length_bytes);
    return ReadBlocks(*chunk, 0, chunk->header.blocks.size(), data.data()).status();
  };
  std::vector<std::string> contents(links.size());
  for (size_t next = 0; next < links.size();) {
    const size_t first = next;
    std::vector<SmallChunk> chunks;
    std::vector<absl::Status*> outcomes;
    for (uint64_t bytes = 0; next < links.size() && bytes < kCopiedGroupBytes; ++next) {
      const PendingLink& link = links[next];
      *link.outcome = read(link.wanted, contents[next]);
      bytes += contents[next].size();
      if (!link.outcome->ok()) continue;
      chunks.push_back({.handle = link.wanted.handle,
                        .data = contents[next],
                        .crc32c = link.wanted.crc32c,
                        .rarely_read = true});
      outcomes.push_back(link.outcome);
    }
    const std::vector<absl::Status> written = WritePacked(chunks);
    for (size_t i = 0; i < written.size(); ++i) *outcomes[i] = written[i];
    for (size_t i = first; i < next; ++i) std::string().swap(contents[i]);
  }
}

bool ChunkStore::VerifySuspect() {
  absl::ReleasableMutexLock lock(&mu_);
  if (suspects_.empty() || !serving()) return false;
  const ChunkHandle handle = *suspects_.begin();
  lock.Release();
  Verify(handle).status().IgnoreError();  // it marks and logs the damage
  absl::MutexLock relock(&mu_);
  suspects_.erase(handle);
  return true;
}

}  // namespace ballast::chunkserver
