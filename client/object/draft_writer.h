// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/types/span.h"
#include "client/chunk/chunk_transport.h"
#include "client/master/metadata_client.h"
#include "client/object/chunk_buffer.h"
#include "client/object/object_writer.h"
#include "client/public/options.h"
#include "client/public/source.h"
#include "common/env/steady_condition.h"

namespace ballast::client {

// A part of an upload that is written instead of an object.
struct UploadPart {
  uint64_t upload_id = 0;  // 0: an object
  uint32_t number = 0;
};

// With those that are known only now that the source was read.
template <typename Request>
void AddMetadata(const PutOptions& put, Request& request) {
  AddMetadata(put.metadata, request);
  if (put.metadata_at_end != nullptr) {
    AddMetadata(put.metadata_at_end(), request);
  }
}

// One large Put: the threads that fill the chunks of one draft, and the draft's life around them.
//
//   begin -> [workers: take a chunk of the source, write it along a chain, seal it] -> check the
//   source -> commit; on any error -> abort.
//
// An object of one chunk, the usual one, takes no thread of its own, and one call seals and commits.
// Whole chunks of another object are linked first, in batches. The workers get those that are left.
// A write that gets a spare draft begins without a log entry, and commits with its last seal.
//
// A chunk is sealed while its worker still has its bytes: from then on the masters keep its
// replicas up, however long the rest takes; and if its servers died before, it is written again.
//
// Concurrency: one Run, on one thread; its workers are its own and joined before it returns.
// Lock order: source_mu_, then mu_. No call is made under mu_.
class DraftWriter {
 public:
  // `head` are bytes that were read off the front of a source that cannot be reread.
  DraftWriter(MetadataClient& metadata, ChunkTransport& transport, ServerHealth& health,
              const ClientOptions& options, const std::string& key, Source& source,
              std::string head, const PutOptions& put, UploadPart part = {});

  absl::StatusOr<PutResult> Run();

  // After Run: what the masters call this write.
  uint64_t draft_id() const { return draft_id_; }

 private:
  // One chunk of the object and where its bytes are.
  struct Job {
    uint64_t position = 0;
    uint64_t offset_bytes = 0;  // in the source
    uint64_t length_bytes = 0;
    std::optional<Crc32c> crc32c;         // that the bytes must have
    v1::CopyChunkRequest copy;            // if it has sources, servers fetch the bytes
    const ChunkBuffer* buffer = nullptr;  // null: reread from the source
    bool is_last = false;                 // known to end the object
    std::optional<v1::ByteFacts>
        content;  // if compressed; the rest then describes the stored bytes
  };
  // A chunk's stream is ended by its stall timeout; this only bounds a server that trickles.
  static constexpr absl::Duration kChunkTimeout = absl::Minutes(10);

  struct Done {
    uint32_t length_bytes = 0;  // 0: not yet
    Crc32c crc32c;
  };

  // A chunk that is durable, and not sealed yet.
  struct Written {
    const Job& job;
    const v1::ChunkPlacement& placement;
    std::vector<v1::ReplicaLocation> chain;
    ChunkWriteResult result;
  };
  // A whole chunk of the source whose stored bytes its servers could link.
  struct Link {
    Job job;  // describes the stored bytes
    // Coded: each fragment has one server. Otherwise the only fragment has the replicas.
    v1::Stripe source;
  };
  // So many links share their calls and syncs: a GiB, with the usual chunks.
  static constexpr size_t kLinkBatchMax = 128;

  absl::Status Begin();
  absl::Status RunWorkers();
  void RenewUntilWorkersEnd();
  absl::StatusOr<PutResult> Commit();
  v1::CommitObjectRequest MakeCommit(const PutResult& sum) const;
  // Of a CommitObject or a FinishPart.
  template <typename Request>
  void Describe(const PutResult& result, Request& request) const;
  void Abort();

  // An extra worker ends when the process has no memory to spare for its next chunk.
  void WorkerMain(bool extra = false);
  absl::Status StoreChunks(bool extra);
  uint64_t MemoryForExtraWorkers() const;
  // For the ChunkBuffer of so many bytes; 0 if it belongs in a file.
  uint64_t MemoryLimitFor(uint64_t bytes) const;
  uint64_t ChunkBytes() const;
  // The next chunk, or nothing at the end or after a failure. `buffer` is this worker's.
  absl::StatusOr<std::unique_ptr<Job>> NextJob(std::optional<ChunkBuffer>& buffer, bool extra);
  // Says where the bytes at the job's offset are, and how many; none at the end.
  absl::Status Locate(Job& job);
  absl::Status ReadStream(std::optional<ChunkBuffer>& buffer, bool extra, Job& job)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(source_mu_);

  // Fetches a chunk of another object into `buffer`, to spare it many small reads. Leaves other jobs.
  absl::Status FetchCopy(Job& job, std::optional<ChunkBuffer>& buffer);
  // If that is wanted and saves space, the job's bytes become compressed ones in the worker's `buffer`.
  absl::Status Compress(Job& job, std::optional<ChunkBuffer>& buffer);

  // Writes one chunk and seals it, on other servers again and again if need be.
  absl::Status StoreChunk(Job& job);
  absl::StatusOr<ChunkWriteResult> TryChunk(const Job& job, const v1::ChunkPlacement& placement,
                                            const std::vector<v1::ReplicaLocation>& chain,
                                            bool leave_if_silent, absl::Status* source_status);
  // Exactly `bytes` at this offset of the job. Thread-safe.
  absl::Status ReadJob(const Job& job, uint64_t offset, char* out, size_t bytes);

  // --- draft_writer_stripes.cc ---
  // The servers of the placement's fragments, in order. If the chunk is to be replicated instead, those of its
  // replicas, and the placement loses its stripe.
  static std::vector<v1::ReplicaLocation> ChooseChain(const Job& job,
                                                      v1::ChunkPlacement& placement);
  // As TryChunk. Completes the stripe for Seal; an error names the server that failed.
  absl::StatusOr<ChunkWriteResult> TryStripe(const Job& job, v1::Stripe& stripe,
                                             bool leave_if_silent, absl::Status* source_status);

  // --- draft_writer_links.cc ---
  // Fills links_ with the next batch; none at the end.
  absl::Status PlanLinks();
  // For the chunks of links_.
  google::protobuf::RepeatedPtrField<v1::PreferredServers> PreferredServers() const;
  uint32_t LinkedChunkBytes() const;
  // Links and seals what it can. Fails only as the whole write would.
  absl::Status LinkChunks();
  // Of links_, with a placement for each. False: a server does not respond, or cannot link.
  absl::StatusOr<bool> LinkBatch(std::vector<v1::ChunkPlacement> placements);
  // Whether it is stored as this write would store it.
  absl::StatusOr<bool> HasWantedCompression(const Job& job);

  // CHUNK_UNAVAILABLE: write them again.
  absl::Status Seal(absl::Span<const Written> chunks);
  // The same of the last chunk, and in the same call the commit, whose outcome is kept for Commit.
  absl::Status SealAndCommit(v1::SealChunksRequest seal);
  // Records chunks that are sealed together. True, for one seal at most, if it is to carry the commit.
  bool OnWritten(absl::Span<const Written> chunks);
  // Requires: all chunks are written.
  PutResult Sum();
  // Without chunks.
  v1::SealChunksRequest MakeSeal() const;
  // Binds a spare draft, unless a seal has done so.
  absl::Status Bind();

  // --- draft_writer_placement.cc ---
  static bool NamesAny(const v1::ChunkPlacement& placement, const std::vector<std::string>& ids);
  // A handle nobody used, on servers other than `avoid` as far as there are others.
  // `culprit`: the server on which the chunk has just failed, if any.
  absl::StatusOr<v1::ChunkPlacement> TakePlacement(uint64_t length_bytes,
                                                   const std::vector<std::string>& avoid,
                                                   const std::string& culprit);
  // The first chunks are those of links_.
  absl::StatusOr<std::vector<v1::ChunkPlacement>> Allocate(uint32_t count, uint64_t length_bytes,
                                                           const std::vector<std::string>& avoid,
                                                           const std::string& culprit = "");
  // Remembers the failure of a write to `chain`; returns the id of the server that caused it.
  std::string Blame(const std::vector<v1::ReplicaLocation>& chain, const absl::Status& status);

  void Fail(const absl::Status& status);
  void TouchDraft();
  // Wraps on purpose, to take bytes back.
  void Progressed(uint64_t bytes) const {
    if (put_.progress != nullptr) put_.progress->bytes_done += bytes;
  }
  CallControl Control() { return {&stop_, {}}; }
  // How many chunks one call allocates at most.
  uint64_t ChunksAhead() const;
  uint64_t ChunksLeftAtMost() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  MetadataClient& metadata_;
  ChunkTransport& transport_;
  ServerHealth& health_;
  const ClientOptions& options_;
  const std::string key_;
  Source& source_;
  const PutOptions& put_;
  const UploadPart part_;
  const uint64_t chunk_bytes_;
  TransferMemory* const transfer_ = TransferMemory::Current();  // may be null

  Cancellation stop_;  // the caller's cancellation, or the first failure
  uint64_t draft_id_ = 0;
  uint32_t required_replicas_ = 1;
  uint32_t wanted_replicas_ = 0;
  bool compress_ = false;
  bool may_link_ = false;
  bool began_with_spare_ = false;
  std::atomic<bool> unbound_{false};  // it is a spare, and no seal has succeeded
  absl::Duration renew_every_;
  std::optional<absl::StatusOr<v1::CommitObjectResponse>> committed_;

  // These change only before the workers start.
  std::vector<Link> links_;
  Job next_link_;                   // its position and offset: where PlanLinks continues
  bool is_incompressible_ = false;  // by a sample of the source
  std::set<uint64_t> linked_;       // the positions that are sealed

  absl::Mutex source_mu_;  // held while the next chunk is found; before mu_
  std::string head_ ABSL_GUARDED_BY(source_mu_);
  uint64_t next_offset_ ABSL_GUARDED_BY(source_mu_) = 0;
  bool stream_ended_ ABSL_GUARDED_BY(source_mu_) = false;

  absl::Mutex mu_;
  SteadyCondition worker_ended_;  // workers_ has become less
  absl::Status failure_ ABSL_GUARDED_BY(mu_);
  int workers_ ABSL_GUARDED_BY(mu_) = 0;
  uint64_t next_position_ ABSL_GUARDED_BY(mu_) = 0;
  std::deque<v1::ChunkPlacement> placements_ ABSL_GUARDED_BY(mu_);
  std::vector<std::string> placed_without_ ABSL_GUARDED_BY(mu_);  // avoided by the first placements
  std::vector<Done> done_ ABSL_GUARDED_BY(mu_);                   // by position
  uint64_t written_count_ ABSL_GUARDED_BY(mu_) = 0;               // of done_
  uint64_t chunk_count_ ABSL_GUARDED_BY(mu_) = 0;                 // 0: not known yet
  uint32_t least_replicas_ ABSL_GUARDED_BY(mu_) = 0;
  SteadyTime draft_touched_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::client
