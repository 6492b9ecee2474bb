// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/control/copies/copy_order.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "common/types/chunks/blocks.h"
#include "services/chunkserver/control/copies/stripe_assembler.h"

namespace ballast::chunkserver {
namespace {

// Its events run on the blocking pool. One piece of work is active at a time.
class FragmentStream final : public SourceStream,
                             public std::enable_shared_from_this<FragmentStream> {
 public:
  FragmentStream(std::shared_ptr<StripeAssembler> assembler, ErasureProfile profile, uint32_t index,
                 uint64_t message_bytes, PostBlocking post_blocking, SourceEvents events)
      : assembler_(std::move(assembler)),
        profile_(profile),
        index_(index),
        length_bytes_(StripeGeometry{profile, assembler_->chunk_bytes()}.FragmentBytes(index)),
        message_bytes_(message_bytes),
        post_blocking_(std::move(post_blocking)),
        events_(std::move(events)) {}

  void Next() override {
    absl::MutexLock lock(&mu_);
    wanted_ = true;
    Schedule();
  }

  void Cancel() override {
    absl::MutexLock lock(&mu_);
    if (!failure_.ok() || ended_) return;
    failure_ = absl::CancelledError("cancelled");
    assembler_->Cancel();
    Schedule();
  }

  bool on_idle_connection() const override { return false; }

 private:
  void Schedule() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    if (busy_ || ended_ || (!wanted_ && failure_.ok())) return;
    busy_ = true;
    wanted_ = false;
    ended_ = !failure_.ok() || offset_ == length_bytes_;
    post_blocking_([self = shared_from_this(), ends = ended_, status = failure_] {
      ends ? std::exchange(self->events_, {}).on_end(status) : self->Produce();
    });
  }

  void Produce() {
    const uint64_t bytes = std::min(message_bytes_, length_bytes_ - offset_);
    const std::shared_ptr<char[]> data(new char[bytes]);
    assembler_->Read(profile_, index_, offset_, bytes, data.get(),
                     [self = shared_from_this(), data, bytes](const absl::Status& status) {
                       if (status.ok()) self->Deliver(data, bytes);
                       absl::MutexLock lock(&self->mu_);
                       self->failure_.Update(status);
                       self->busy_ = false;
                       self->Schedule();
                     });
  }

  void Deliver(const std::shared_ptr<char[]>& data, uint64_t bytes) {
    SourceMessage message{offset_, {}, {absl::string_view(data.get(), bytes)}, data};
    for (uint64_t at = 0; at < bytes; at += kBlockBytes) {
      message.blocks.push_back(ComputeCrc32c(message.pieces.front().substr(at, kBlockBytes)));
    }
    offset_ += bytes;
    events_.on_message(std::move(message));
  }

  const std::shared_ptr<StripeAssembler> assembler_;
  const ErasureProfile profile_;
  const uint32_t index_;
  const uint64_t length_bytes_;
  const uint64_t message_bytes_;
  const PostBlocking post_blocking_;
  SourceEvents events_;  // these two belong to the active work
  uint64_t offset_ = 0;

  absl::Mutex mu_;
  bool wanted_ ABSL_GUARDED_BY(mu_) = false;
  bool busy_ ABSL_GUARDED_BY(mu_) = false;
  bool ended_ ABSL_GUARDED_BY(mu_) = false;
  absl::Status failure_ ABSL_GUARDED_BY(mu_);
};

// The output of an assembler as a source for a copy: fragment `index` of `profile`, from its start.
std::shared_ptr<SourceStream> StreamFragment(std::shared_ptr<StripeAssembler> assembler,
                                             ErasureProfile profile, uint32_t index,
                                             uint64_t message_bytes, PostBlocking post_blocking,
                                             SourceEvents events) {
  return std::make_shared<FragmentStream>(std::move(assembler), profile, index, message_bytes,
                                          std::move(post_blocking), std::move(events));
}

template <typename Parts>
bool HasRemoteReplica(const Parts& parts, const ChunkSources& sources) {
  for (const auto& part : parts) {
    for (const v1::ReplicaLocation& replica : part.replicas()) {
      if (!sources.IsNeighbor(replica)) return true;
    }
  }
  return false;
}

}  // namespace

std::vector<std::string> NamesOf(const CopyOrder& order) {
  if (order.derivation.has_value()) return {IsBundlePiece(order) ? "the bundle" : "the stripe"};
  std::vector<std::string> names;
  names.reserve(order.sources.size());
  for (const v1::ReplicaLocation& source : order.sources) names.push_back(source.address());
  return names;
}

uint64_t GateWeight(const CopyOrder& order, const ChunkSources& sources) {
  if (!order.derivation.has_value()) return 1;
  const v1::Command::Derivation& derivation = *order.derivation;
  if (derivation.has_bundle()) {
    const v1::Bundle& bundle = derivation.bundle();
    return HasRemoteReplica(bundle.pieces(), sources) ? bundle.data_fragments() : 1;
  }
  const bool combines = derivation.index() >= derivation.data_fragments() ||
                        ErasureProfile::Of(derivation) == ErasureProfile::Of(derivation.source());
  return combines && HasRemoteReplica(derivation.source().fragments(), sources)
             ? derivation.data_fragments()
             : 1;
}

std::shared_ptr<SourceStream> StreamDerivation(ChunkCopier& copier, const CopyOrder& order,
                                               bool verifies_inputs, uint64_t message_bytes,
                                               const PostBlocking& post_blocking,
                                               SourceEvents events) {
  const v1::Command::Derivation& derivation = *order.derivation;
  // The timeout is shorter than the copy's, so that one silent server leaves time for another.
  const StripeAssembler::Options options = {.traffic = order.traffic,
                                            .timeout = copier.options().stall_timeout / 2,
                                            .verifies = derivation.is_new() || verifies_inputs,
                                            .recomputes_parity = derivation.is_new(),
                                            .checks_parity = derivation.check_only()};
  if (derivation.has_bundle()) {
    return StreamFragment(
        copier.Assemble(DescribeMissingPiece(derivation.bundle(), derivation.index()), options), {},
        0, message_bytes, post_blocking, std::move(events));
  }
  return StreamFragment(copier.Assemble(derivation.source(), options),
                        ErasureProfile::Of(derivation), derivation.index(), message_bytes,
                        post_blocking, std::move(events));
}

}  // namespace ballast::chunkserver
