// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "common/types/decode_sets.h"
#include "services/chunkserver/control/stripe_assembler.h"

namespace ballast::chunkserver {

// Computes one piece of a bundle, in memory, from k others. It checks each input and the result against their
// checksums, and tries other inputs until the result is right. Thread-safe; it keeps itself alive while it runs.
class BundleAssembler final : public std::enable_shared_from_this<BundleAssembler> {
 public:
  //   UNAVAILABLE / CHUNK_UNAVAILABLE   fewer than k pieces can be read
  //   DATA_LOSS / CHECKSUM_MISMATCH     the parity is wrong
  using Done = absl::AnyInvocable<void(absl::StatusOr<std::string>)>;

  // Requires: a valid bundle that has `piece`. The references stay valid until `done` runs, which happens
  // once, on the blocking pool.
  BundleAssembler(const v1::Bundle& bundle, ChunkHandle piece,
                  const StripeAssembler::Options& options, ChunkSources& sources,
                  const PostBlocking& post_blocking, Done done);

  // Call it on the blocking pool.
  void Start() { Advance(); }
  void Cancel() ABSL_LOCKS_EXCLUDED(mu_);

 private:
  struct Input {
    int replica = 0;  // the earlier ones have failed
    std::shared_ptr<const char> data;
  };

  const v1::Bundle::Piece& PieceAt(uint32_t index) const {
    return bundle_.pieces(static_cast<int>(index));
  }
  void Advance() ABSL_LOCKS_EXCLUDED(mu_);
  absl::StatusOr<std::vector<uint32_t>> ChooseInputs() ABSL_LOCKS_EXCLUDED(mu_);
  void Fetch(const std::vector<uint32_t>& indexes) ABSL_LOCKS_EXCLUDED(mu_);
  void OnFetched(uint32_t index, absl::Status status) ABSL_LOCKS_EXCLUDED(mu_);
  void Finish(absl::StatusOr<std::string> result);

  const v1::Bundle& bundle_;
  const StripeAssembler::Options options_;
  ChunkSources& sources_;
  const PostBlocking& post_blocking_;
  Done done_;
  uint32_t index_ = 0;
  // Advance runs only while no fetch does, and each fetch uses only its own input.
  std::vector<uint32_t> candidates_;
  std::vector<Input> inputs_;
  DecodeSets sets_;

  absl::Mutex mu_;
  bool cancelled_ ABSL_GUARDED_BY(mu_) = false;
  std::vector<std::weak_ptr<RangeFetch>> fetches_ ABSL_GUARDED_BY(mu_);
  size_t in_flight_ ABSL_GUARDED_BY(mu_) = 0;
  absl::Status last_failure_ ABSL_GUARDED_BY(mu_);
};

// Piece `index` as a chunk without replicas, which a StripeAssembler then computes from the bundle.
v1::Stripe DescribeMissingPiece(const v1::Bundle& bundle, uint32_t index);

}  // namespace ballast::chunkserver
