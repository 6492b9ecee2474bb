// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/control/copy_order.h"

#include <utility>

#include "services/chunkserver/control/bundle_assembler.h"
#include "services/chunkserver/control/fragment_stream.h"

namespace ballast::chunkserver {
namespace {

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
