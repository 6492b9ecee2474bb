// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "client/chunk/chunk_transport.h"
#include "client/master/metadata_client.h"
#include "client/object/object_writer.h"
#include "client/public/options.h"
#include "client/public/sink.h"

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
// from each other (object_source.h).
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

}  // namespace ballast::client
