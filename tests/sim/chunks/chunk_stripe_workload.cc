// SPDX-License-Identifier: Apache-2.0
// The part of a simulated client that writes and reads erasure-coded chunks.
#include <utility>

#include "tests/sim/chunks/chunk_workload.h"

namespace ballast::testing {

uint64_t SimClient::SomeCodedLength() {
  Rng& rng = world_.rng();
  // Multiples of 48 KiB fill the last data fragment of 2, 3, 4 and 6 exactly.
  const uint64_t edge = rng.OneIn(2) ? kCodedChunkBytesMin : 22 * KiB(48);
  return rng.OneIn(3) ? edge - 1 + rng.Below(3) : kCodedChunkBytesMin + rng.Below(KiB(70));
}

void SimClient::WriteStripe(v1::ChunkPlacement placement, const ChunkChecker::Bytes& bytes,
                            std::function<void(const v1::ChunkPlacement&)> done) {
  const auto written = std::make_shared<v1::ChunkPlacement>(std::move(placement));
  v1::Stripe& stripe = *written->mutable_stripe();
  stripe.set_length_bytes(static_cast<uint32_t>(bytes->size()));
  stripe.set_crc32c(ComputeCrc32c(*bytes).value);
  const std::vector<ChunkChecker::Bytes> fragments = world_.checker.OnStripeMade(
      ChunkHandle(written->handle()), ChunkHandle(stripe.fragments(0).handle()),
      ErasureProfile::Of(stripe), bytes);
  const auto left = std::make_shared<size_t>(fragments.size());
  const auto answered = [this, written, left, done = std::move(done)](const MasterAnswer& answer) {
    if (!answer.status.ok()) written->clear_stripe();
    if (--*left > 0) return;
    for (const v1::Stripe::Fragment& fragment : written->stripe().fragments()) {
      world_.checker.OnChunkAcked(ChunkHandle(fragment.handle()));
    }
    done(*written);
  };
  for (size_t i = 0; i < fragments.size(); ++i) {
    v1::Stripe::Fragment& fragment = *stripe.mutable_fragments(static_cast<int>(i));
    fragment.set_crc32c(ComputeCrc32c(*fragments[i]).value);
    WriteToChain(ChunkHandle(fragment.handle()), fragments[i], fragment.replicas(), answered);
  }
}

void SimClient::ReadStripe(const v1::Stripe& stripe, std::function<void(std::string)> done) {
  struct Reads {
    int left = 0;
    uint32_t failed = 0;
    std::string why;
  };
  const auto reads = std::make_shared<Reads>(Reads{stripe.fragments_size(), 0, ""});
  const auto answered = [reads, spare = stripe.parity_fragments(),
                         done = std::move(done)](const std::string& problem) {
    reads->failed += problem.empty() ? 0 : 1;
    reads->why += problem;
    if (--reads->left == 0) done(reads->failed > spare ? reads->why : "");
  };
  for (const v1::Stripe::Fragment& fragment : stripe.fragments()) {
    const auto alone = std::make_shared<v1::GetObjectResponse>();
    v1::ChunkInfo& info = *alone->add_chunks();
    info.set_handle(fragment.handle());
    *info.mutable_replicas() = fragment.replicas();
    ReadChunk(alone, 0, 0, "", answered);
  }
}

}  // namespace ballast::testing
