// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "services/chunkserver/control/copies/chunk_copier.h"

// How the kinds of CopyOrder differ: replicas, fragments of stripes and pieces of bundles.
namespace ballast::chunkserver {

inline bool IsBundlePiece(const CopyOrder& order) {
  return order.derivation.has_value() && order.derivation->has_bundle();
}

// Whether a small result is stored by the CopyBatcher. A client's copy does not wait behind repairs.
inline bool MayBatch(const CopyOrder& order) {
  return order.derivation.has_value() ? IsBundlePiece(order) : !order.source_handle.has_value();
}

// Of its sources, for messages.
std::vector<std::string> NamesOf(const CopyOrder& order);

// The bytes that count against the limit for each byte stored.
uint64_t GateWeight(const CopyOrder& order, const ChunkSources& sources);

// The result of the order's derivation, as the source of a copy.
std::shared_ptr<SourceStream> StreamDerivation(ChunkCopier& copier, const CopyOrder& order,
                                               bool verifies_inputs, uint64_t message_bytes,
                                               const PostBlocking& post_blocking,
                                               SourceEvents events);

}  // namespace ballast::chunkserver
