// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "client/chunk/chunk_io.h"
#include "client/chunk/chunk_transport.h"
#include "client/master/metadata_client.h"
#include "client/object/transfer_memory.h"
#include "client/public/options.h"
#include "protos/master_service.pb.h"

namespace ballast::client {

inline uint64_t StoredBytesOf(const v1::ChunkInfo& chunk) {
  return chunk.has_stored() ? chunk.stored().length_bytes() : chunk.length_bytes();
}

// The chunks of one generation of one object, fetched a page at a time as a reader gets to them.
//
// Guarantees: what it returns fits the object's facts (position, offset, length, no gap), whatever
// the master sent. Chunks may have any lengths. Never mixes generations. Holds one page.
// Concurrency: thread-safe; at most one page fetch at a time.
// Failure: ABORTED / GENERATION_GONE when the generation is no longer readable (also where the
// master says NOT_FOUND: it was there when the reader began); INTERNAL for a list that does not add
// up; otherwise MetadataClient's.
class ChunkPages {
 public:
  // `object` as GetObject gave it, with chunks from any byte on. Further pages stop at byte `end`, if given.
  ChunkPages(MetadataClient& metadata, const v1::GetObjectResponse& object, CallControl control,
             uint64_t end = 0);

  // OK if the first page fits the object's facts. Must be OK before the rest is used.
  absl::Status Check() const;

  // Into how many pieces the chunks at hand cut a range of the object, where pieces end at multiples of
  // `piece_bytes` in their chunk; more than 1 if they do not hold all of it.
  uint64_t CountPieces(uint64_t begin, uint64_t end, uint64_t piece_bytes) const;

  // The chunks at hand that hold some of a range of the object.
  std::vector<v1::ChunkInfo> AtHand(uint64_t begin, uint64_t end) const;

  // The chunk that holds this byte of the object, from the page at hand or a new one.
  absl::StatusOr<v1::ChunkInfo> Holding(uint64_t offset);

  // The same, asked anew: for its replicas as they are now.
  absl::StatusOr<v1::ChunkInfo> Refetch(const v1::ChunkInfo& old);

 private:
  using Page = std::vector<v1::ChunkInfo>;

  // Completes the request; at least one chunk.
  absl::StatusOr<Page> Fetch(v1::GetChunksRequest request);
  absl::Status CheckPage(const Page& page) const;
  // The chunk of the page that holds this byte; null if none does.
  static const v1::ChunkInfo* Find(const Page& page, uint64_t offset);

  MetadataClient& metadata_;
  const v1::ObjectInfo object_;
  const CallControl control_;
  const uint64_t end_;

  absl::Mutex fetch_mu_;  // held over a page's fetch, so that others wait for it; before mu_
  mutable absl::Mutex mu_;
  Page page_ ABSL_GUARDED_BY(mu_);
};

// The ranges of fragments that a Get will read soon. A Get reads one fragment after the other, and would
// otherwise keep only one disk of a stripe busy.
//
// Concurrency: thread-safe; nothing blocks. `pages` outlives it.
class ReadAhead {
 public:
  // Two stripes of the S3 endpoint.
  static constexpr uint64_t kWindowBytes = MiB(16);

  // The Get ends at this offset of the object.
  ReadAhead(const ChunkPages& pages, uint64_t end) : pages_(pages), end_(end) {}

  // The Get has reached this offset.
  void MoveTo(uint64_t offset) { position_ = offset; }
  // What the window from there on needs, except what earlier calls have returned.
  std::vector<UpcomingRead> Take();

 private:
  const ChunkPages& pages_;
  const uint64_t end_;
  std::atomic<uint64_t> position_{0};
  std::atomic<uint64_t> taken_{0};  // the end of the last window
};

// How a Get cuts its range into pieces, and how many it reads at once.
struct ReadShape {
  uint64_t piece_bytes = 0;  // whole blocks
  uint64_t in_flight = 1;
};

// For `range_bytes` of an object and an ordered sink, judged by the chunks that `object` lists. `memory` gets
// what a wider shape than that of the options needs (ClientOptions::widen_pieces).
ReadShape ChooseOrderedShape(const ClientOptions& options, ChunkTransport& transport,
                             const v1::GetObjectResponse& object, uint64_t range_bytes,
                             StreamMemory& memory);

}  // namespace ballast::client
