// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "client/chunk/chunk_transport.h"
#include "client/master/metadata_client.h"
#include "client/object/chunk_reader.h"
#include "client/object/object_writer.h"
#include "client/public/options.h"
#include "client/public/sink.h"
#include "client/public/source.h"

namespace ballast::client {

// Reads objects: ranges of several chunks at once, verified, from whichever replica works.
//
// Guarantees: a sink gets bytes of one generation only, each verified by its block's checksum;
// whole chunks are checked as a whole too, and an inline value always. A replica that fails, is
// slow or is wrong costs time, not correctness: the next one goes on where it stopped; bad ones are
// reported to the masters. OK: all bytes of the range were given and are right. Memory: unordered
// sinks need none here (one message a piece in transport); ordered ones at most ordered_piece_bytes
// * (gets_in_flight + 1). Concurrency: thread-safe; each Get runs up to options.gets_in_flight
// threads of its own. Ownership: everything given must outlive it. Failure, besides
// MetadataClient's: OUT_OF_RANGE (begins at or past the end), ABORTED / GENERATION_GONE (replaced
// and its grace is over; start anew), UNAVAILABLE / CHUNK_UNAVAILABLE (no replica could be read for
// chunk_read_retry), DATA_LOSS (every replica is wrong), CANCELLED, the sink's errors. The sink may
// have been given a part of the bytes then.
class ObjectReader {
 public:
  ObjectReader(MetadataClient& metadata, ChunkTransport& transport, ServerHealth& health,
               const ClientOptions& options)
      : metadata_(metadata), transport_(transport), health_(health), options_(options) {}

  absl::StatusOr<GetResult> Get(const std::string& key, Sink& sink, const GetOptions& get);

  // This generation of an object, to be put elsewhere; see ObjectSource. GENERATION_GONE: it is no longer stored.
  absl::StatusOr<std::unique_ptr<Source>> OpenSource(const v1::ObjectInfo& object, ByteRange range,
                                                     Cancellation* cancel);

 private:
  MetadataClient& metadata_;
  ChunkTransport& transport_;
  ServerHealth& health_;
  const ClientOptions& options_;
};

// Copies an object within the cluster: bytes and user metadata. Chunk servers fetch the bytes
// from each other (ObjectSource).
//
// Guarantees: the target is one generation of the source, bytes and metadata alike, or nothing
// changed. A source that is replaced meanwhile is read to the end within its grace period; one that
// was replaced just before the reading began is begun anew, three times at most. Concurrency:
// thread-safe. Ownership:
// reader and writer outlive it. Failure: INVALID_ARGUMENT (source and target are the same), the
// reader's and the writer's errors.
class ObjectCopier {
 public:
  ObjectCopier(MetadataClient& metadata, ObjectReader& reader, ObjectWriter& writer)
      : metadata_(metadata), reader_(reader), writer_(writer) {}

  absl::StatusOr<CopyResult> Copy(const std::string& source, const std::string& target,
                                  const CopyOptions& copy, uint64_t inline_bytes);

 private:
  // ABORTED / GENERATION_GONE if the source was replaced after `object` was learned.
  absl::StatusOr<CopyResult> TryCopy(const v1::ObjectInfo& object, const std::string& target,
                                     const CopyOptions& copy, uint64_t inline_bytes);

  MetadataClient& metadata_;
  ObjectReader& reader_;
  ObjectWriter& writer_;
};

// A range of one generation of a stored object, as what a Put to the same cluster reads. Such a Put has chunk
// servers link or copy it; ReadAt is for what they cannot: inline values, parts of blocks, compressed chunks, and whatever they failed at.
//
// Thread-safe. Lifetime: all that it is given by reference or pointer outlives it. Failure: as ObjectReader::Get.
class ObjectSource final : public Source {
 public:
  // Requires: begin <= end <= the object's size.
  ObjectSource(MetadataClient& metadata, ChunkTransport& transport, ServerHealth& health,
               const ClientOptions& options, v1::GetObjectResponse object, uint64_t begin,
               uint64_t end, Cancellation* cancel);

  // Must be OK before the rest is used.
  absl::Status Check() const { return pages_.Check(); }

  bool rereadable() const override { return true; }
  std::optional<uint64_t> size_bytes() const override { return end_ - begin_; }
  absl::StatusOr<size_t> ReadAt(uint64_t offset, char* out, size_t bytes,
                                const Cancellation& stop) override;
  ObjectSource* in_chunks() override { return object_.object().is_inline() ? nullptr : this; }

  // How long its chunks are, going by the first ones.
  uint64_t chunk_bytes() const;
  // What one new chunk is to hold from this offset of the range on. Without sources: servers cannot copy it.
  absl::StatusOr<v1::CopyChunkRequest> PlanCopy(uint64_t offset);
  // The chunk that holds this offset of the range.
  absl::StatusOr<v1::ChunkInfo> ChunkAt(uint64_t offset) { return pages_.Holding(begin_ + offset); }

 private:
  // From this offset of the range to the end of its chunk, of the range, or of `bytes_max`.
  absl::StatusOr<Piece> PieceAt(uint64_t offset, uint64_t bytes_max);

  const v1::GetObjectResponse object_;
  const uint64_t begin_;
  const uint64_t end_;
  Cancellation stop_;
  const Cancellation::Hook hook_;
  ChunkPages pages_;
  ChunkReader reader_;
};

}  // namespace ballast::client
