// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "common/base/crc.h"
#include "common/types/chunks/stripe.h"
#include "services/chunkserver/control/copies/chunk_source.h"
#include "services/chunkserver/control/post_gate.h"

namespace ballast::chunkserver {

// Reads a short range of a chunk from one server into memory, and verifies every block.
//
// `out` belongs to it until `done` runs, which happens once, on the blocking pool, and only after the
// stream has ended: also after a timeout or Cancel. Thread-safe. It keeps itself alive until then.
class RangeFetch final : public std::enable_shared_from_this<RangeFetch> {
 public:
  using Done = absl::AnyInvocable<void(absl::Status)>;
  // Memory to fill, or a pointer to set. The latter saves a copy if the range arrives in one piece.
  using Output = std::variant<char*, std::shared_ptr<const char>*>;

  // `request` has a length. `sources` and `post_blocking` outlive the fetch.
  RangeFetch(ChunkSources& sources, const PostBlocking& post_blocking, SourceRequest request,
             Output out, Done done);

  void Start() ABSL_LOCKS_EXCLUDED(mu_);
  void Cancel() ABSL_LOCKS_EXCLUDED(mu_);

 private:
  void OnMessage(SourceMessage message) ABSL_LOCKS_EXCLUDED(mu_);
  void OnEnd(const absl::Status& status) ABSL_LOCKS_EXCLUDED(mu_);
  void Finish(const absl::Status& end) ABSL_LOCKS_EXCLUDED(mu_);
  absl::Status Check(const std::vector<SourceMessage>& messages, const absl::Status& end) const;
  // These two require that Check has passed.
  std::shared_ptr<const char> Share(const std::vector<SourceMessage>& messages) const;
  void CopyOut(const std::vector<SourceMessage>& messages, char* out) const;

  ChunkSources& sources_;
  const PostBlocking& post_blocking_;
  SourceRequest request_;
  const Output out_;
  Done done_;

  absl::Mutex mu_;
  std::shared_ptr<SourceStream> stream_ ABSL_GUARDED_BY(mu_);  // null once it has ended
  bool on_idle_connection_ ABSL_GUARDED_BY(mu_) = false;
  bool cancelled_ ABSL_GUARDED_BY(mu_) = false;
  std::vector<SourceMessage> messages_ ABSL_GUARDED_BY(mu_);
};

class BundleAssembler;

// Produces ranges of a chunk, or of any fragment of any profile, from the fragments that the chunk has
// now. A fragment that cannot be read or fails a checksum is decoded from k others. A replica that has
// failed is not asked again. Before any range of a fragment is decoded, the whole fragment is, and other sets
// of k are tried until it has its checksum; if none gives that, the read fails with CHECKSUM_MISMATCH.
// A piece of a bundle that cannot be read is computed whole, and kept for later reads.
//
// One read may run at a time, of at most 1 MiB, and takes up to k times that in memory, or k * k times
// for parity from a degraded stripe. Its `done` runs once, on the blocking pool, when nothing uses `out`
// any more. It fails with CHUNK_UNAVAILABLE if fewer than k fragments are readable.
// Thread-safe. `sources` outlives it; it keeps itself alive during a read.
class StripeAssembler final : public std::enable_shared_from_this<StripeAssembler> {
 public:
  using Done = RangeFetch::Done;

  struct Options {
    v1::TrafficClass traffic = v1::TRAFFIC_CLASS_UNSPECIFIED;
    absl::Duration timeout;          // of one range from one replica
    bool verifies = true;            // false: the caller checks the checksum of the whole result
    bool recomputes_parity = false;  // also where the chunk has that very fragment
    bool checks_parity = false;      // of a bundle: no other input replaces one of the first k
  };

  // Requires: a valid stripe.
  StripeAssembler(v1::Stripe stripe, const Options& options, ChunkSources& sources,
                  PostBlocking post_blocking);

  // Requires: the range is within fragment `index` of the chunk as coded by `profile`, which for 1+0 is
  // the chunk itself.
  void Read(ErasureProfile profile, uint32_t index, uint64_t offset, uint64_t bytes, char* out,
            Done done);
  // The running read and all later ones end soon.
  void Cancel() ABSL_LOCKS_EXCLUDED(mu_);

  uint64_t chunk_bytes() const { return geometry_.chunk_bytes; }
  // The computed piece of a bundle. Only between reads.
  size_t kept_bytes() const { return piece_.size(); }
  void DropKept() { std::string().swap(piece_); }

 private:
  using Extent = StripeGeometry::Extent;
  using Inputs = std::vector<uint32_t>;  // indexes of k fragments
  struct Trial;

  // These treat what lies beyond the end as zeros.
  void ReadChunk(uint64_t offset, uint64_t bytes, char* out, Done done);
  void ReadFragment(const Extent& extent, char* out, Done done);
  // Requires: `out` is memory if the extent goes beyond the end.
  void Fetch(const Extent& extent, RangeFetch::Output out, Done done) ABSL_LOCKS_EXCLUDED(mu_);

  // Decodes from the best inputs, and from others for as long as these fail.
  void Decode(const Extent& extent, char* out, Done done) ABSL_LOCKS_EXCLUDED(mu_);
  void DecodeFrom(const Inputs& inputs, const Extent& extent, char* out, Done done);
  void DecodeFromBundle(const Extent& extent, char* out, Done done) ABSL_LOCKS_EXCLUDED(mu_);
  // Decodes the rest of a whole fragment, and records whether its inputs are right.
  void Continue(const std::shared_ptr<Trial>& trial) ABSL_LOCKS_EXCLUDED(mu_);
  absl::StatusOr<Inputs> ChooseInputs(uint32_t missing) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Encode(const StripeGeometry& target, const Extent& parity, char* out, Done done);
  void Complete(Done done, const absl::Status& status);

  const v1::Stripe stripe_;
  const StripeGeometry geometry_;
  const Options options_;
  ChunkSources& sources_;
  const PostBlocking post_blocking_;
  std::string piece_;  // belongs to the running read

  absl::Mutex mu_;
  bool cancelled_ ABSL_GUARDED_BY(mu_) = false;
  std::set<std::pair<uint32_t, int>> failed_ ABSL_GUARDED_BY(mu_);  // fragment and replica
  DecodeSets sets_ ABSL_GUARDED_BY(mu_);
  std::map<uint32_t, Inputs> verified_ ABSL_GUARDED_BY(mu_);  // by the decoded fragment
  absl::Status last_failure_ ABSL_GUARDED_BY(mu_);
  std::vector<std::weak_ptr<RangeFetch>> fetches_ ABSL_GUARDED_BY(mu_);
  std::weak_ptr<BundleAssembler> bundle_ ABSL_GUARDED_BY(mu_);
};

// Piece `index` as a chunk without replicas, which a StripeAssembler then computes from the bundle.
v1::Stripe DescribeMissingPiece(const v1::Bundle& bundle, uint32_t index);

}  // namespace ballast::chunkserver
