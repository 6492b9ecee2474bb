// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <utility>

#include "services/master/metadata/chunks/bundle_table.h"
#include "services/master/metadata/chunks/chunk_table.h"

namespace ballast::master {

// The stored records that protect each other: the fragments of a stripe, the members and parity of a
// bundle, or a replicated chunk alone as 1+0. Any layout.profile.data of them restore the others.
struct PieceSet {
  uint64_t name = 0;    // the sequence of the chunk, or of a bundle's first parity
  StripeLayout layout;  // of a bundle, only the profile applies
  std::optional<Bundle> bundle;

  uint64_t piece(uint32_t index) const {
    return bundle.has_value() ? bundle->piece(index) : layout.first + index;
  }
  // Requires: it is a piece.
  uint32_t IndexOf(uint64_t sequence) const {
    return bundle.has_value() ? bundle->IndexOf(sequence)
                              : static_cast<uint32_t>(sequence - layout.first);
  }
  // fn(uint32_t index, const ChunkRecord&) for each piece, in order.
  template <typename Fn>
  void ForEach(const ChunkTable& table, const Fn& fn) const {
    if (bundle.has_value()) {
      for (uint32_t i = 0; i < bundle->piece_count(); ++i) fn(i, *table.Get(piece(i)));
      return;
    }
    table.ForEach(layout.first, layout.end(), [&](uint64_t sequence, const ChunkRecord& record) {
      fn(IndexOf(sequence), record);
    });
  }
};

// The set of any record of `table`, including a coded chunk.
inline PieceSet PiecesOf(const ChunkTable& table, uint64_t sequence, const ChunkRecord& record) {
  if (const auto stripe = record.stripe()) return {sequence, *stripe, std::nullopt};
  if (record.wanted_replicas() == 1) {
    const std::optional<CodedChunk> owner = table.StripeOfFragment(sequence);
    if (owner.has_value()) return {owner->sequence, owner->layout, std::nullopt};
  }
  std::optional<Bundle> bundle =
      table.bundles().empty() ? std::nullopt : table.bundles().Of(sequence);
  if (!bundle.has_value()) return {sequence, {sequence, {}}, std::nullopt};
  const StripeLayout layout{bundle->first_parity, bundle->profile};
  return {layout.first, layout, std::move(bundle)};
}

}  // namespace ballast::master
