// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "client/chunk/chunk_transport.h"
#include "client/master/metadata_client.h"
#include "client/object/chunk_pages.h"
#include "client/public/options.h"
#include "common/base/crc.h"
#include "common/base/rng.h"

namespace ballast::client {

// A range of one chunk, and where it belongs in what the caller wants.
struct Piece {
  v1::ChunkInfo chunk;
  uint64_t begin = 0;  // in the chunk, half-open
  uint64_t end = 0;
  uint64_t out_offset = 0;      // of `begin` in the range being read
  char* destination = nullptr;  // as in ChunkReadRequest

  uint64_t length() const { return end - begin; }
  bool IsWholeChunk() const { return begin == 0 && end == chunk.length_bytes(); }
};

// A ChunkReader::Deliver that puts a piece at `out`, unless it was read to there.
inline auto DeliverTo(char* out) {
  return [out](uint64_t offset, absl::string_view bytes) {
    if (bytes.data() != out + offset) bytes.copy(out + offset, bytes.size());
    return absl::OkStatus();
  };
}

// Gets the bytes of single pieces from whichever replica has them.
//
// Guarantees: `deliver` gets the piece's bytes in order, verified; after a replica failed, the next
// goes on where it stopped. Only a whole chunk that fails its own checksum is delivered anew from
// its start. Replicas are tried as the master ordered them, by `choice` one drawn by lot before the
// others, those that failed lately last; after all failed, their list is fetched anew, with growing
// waits. Bad ones are reported once a piece. Of a stripe it reads the data fragments, and decodes the
// range of one that fails from k others, with at most 5 MiB of memory. Nothing decoded is delivered before
// the whole fragment has been decoded from the same k and has its checksum.
// Pieces are ranges of the content: of a compressed chunk it reads the frames that cover them. If the holder of
// a bundle's member fails, it continues with the member's view on the assemblers.
// Concurrency: thread-safe. Ownership: everything given must outlive it.
class ChunkReader {
 public:
  // `offset` is from the piece's begin. An error ends the piece.
  using Deliver = absl::FunctionRef<absl::Status(uint64_t offset, absl::string_view bytes)>;

  ChunkReader(MetadataClient& metadata, ChunkTransport& transport, ServerHealth& health,
              const ClientOptions& options, ReplicaChoice choice, ChunkPages& pages,
              Cancellation& stop, ReadAhead* read_ahead = nullptr)
      : metadata_(metadata),
        transport_(transport),
        health_(health),
        options_(options),
        choice_(choice),
        pages_(pages),
        stop_(stop),
        read_ahead_(read_ahead) {}

  // Returns the checksum of the piece's bytes. Blocks. Errors of `deliver` are returned as they
  // are.
  absl::StatusOr<Crc32c> Read(Piece piece, Deliver deliver);

 private:
  // What is known after each replica's try.
  struct Attempt {
    uint64_t delivered = 0;  // bytes of the piece, from its begin
    Crc32c crc32c;           // of these
    bool complete = false;
    bool has_alternative = false;   // to the replica that is being tried
    bool maybe_bundled = false;     // a listed replica of a small chunk is gone
    absl::Status fatal;             // not the replica's fault: ends the piece
    absl::Status last;              // why the last replica failed
    bool all_wrong = true;          // in this round every failure was wrong bytes
    std::set<std::string> sources;  // servers that delivered some of it
    std::set<std::string> reported;
  };
  // Which silent servers are left for another source.
  enum class Leave { kNone, kAllButLast, kAll };
  class CompressedRead;
  class StripeRead;

  // One round over a member of a bundle: its holders and its view.
  void TryMember(const Piece& piece, Leave leave, Rng& rng, Deliver deliver, Attempt& attempt);
  // One round over the stored bytes, which it decompresses if need be (chunk_reader_compression.cc).
  void TryContent(const Piece& piece, Leave leave, Rng& rng, Deliver deliver, Attempt& attempt);
  // One round over a range of the stored bytes.
  void TryStored(const Piece& piece, Leave leave, Rng& rng, Deliver deliver, Attempt& attempt);
  // One round over the replicas of a chunk, or of a fragment.
  void TryReplicas(const Piece& piece, Leave leave, Rng& rng, Deliver deliver, Attempt& attempt);
  // One round over a stripe (chunk_reader_stripes.cc).
  void TryStripe(const Piece& piece, Leave leave, Rng& rng, Deliver deliver, Attempt& attempt);

  bool AllFailedLately(
      const google::protobuf::RepeatedPtrField<v1::ReplicaLocation>& servers) const;
  std::vector<v1::ReplicaLocation> InOrder(const v1::ChunkInfo& chunk, Rng& rng) const;
  // One replica; adds what it delivered to `attempt`.
  void TryReplica(const Piece& piece, const v1::ReplicaLocation& replica, Deliver deliver,
                  Attempt& attempt);
  void Report(const Piece& piece, const std::string& server_id, const absl::Status& why,
              Attempt& attempt);

  MetadataClient& metadata_;
  ChunkTransport& transport_;
  ServerHealth& health_;
  const ClientOptions& options_;
  const ReplicaChoice choice_;
  ChunkPages& pages_;
  Cancellation& stop_;
  ReadAhead* const read_ahead_;  // may be null
};

}  // namespace ballast::client
