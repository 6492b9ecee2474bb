// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/stripe_info.h"

#include <utility>

namespace ballast::master {

v1::Stripe DescribeStripe(const ChunkTable& table, ChunkHandle chunk, ReadableReplicasOf readable) {
  const ChunkRecord record = *table.GetChunk(chunk.sequence());
  const StripeLayout layout = record.stripe().value_or(StripeLayout{chunk.sequence(), {}});
  v1::Stripe stripe;
  layout.profile.CopyTo(stripe);
  stripe.set_length_bytes(record.length_bytes());
  stripe.set_crc32c(record.crc32c().value);
  table.ForEach(layout.first, layout.end(), [&](uint64_t sequence, const ChunkRecord& stored) {
    const ChunkHandle handle(chunk.shard(), sequence);
    v1::Stripe::Fragment& fragment = *stripe.add_fragments();
    fragment.set_handle(handle.value());
    fragment.set_crc32c(stored.crc32c().value);
    for (v1::ReplicaLocation& replica : readable(handle, stored)) {
      *fragment.add_replicas() = std::move(replica);
    }
  });
  return stripe;
}

v1::Bundle DescribeBundle(const ChunkTable& table, ShardId shard, const Bundle& bundle,
                          ReadableReplicasOf readable) {
  v1::Bundle described;
  bundle.profile.CopyTo(described);
  for (uint32_t i = 0; i < bundle.piece_count(); ++i) {
    const ChunkHandle handle(shard, bundle.piece(i));
    const ChunkRecord record = *table.Get(handle.sequence());
    v1::Bundle::Piece& piece = *described.add_pieces();
    piece.set_handle(handle.value());
    piece.set_length_bytes(record.length_bytes());
    piece.set_crc32c(record.crc32c().value);
    for (v1::ReplicaLocation& replica : readable(handle, record)) {
      *piece.add_replicas() = std::move(replica);
    }
  }
  return described;
}

uint32_t CountReadableFragments(const v1::Stripe& stripe) {
  uint32_t count = 0;
  for (const v1::Stripe::Fragment& fragment : stripe.fragments()) {
    count += fragment.replicas().empty() ? 0 : 1;
  }
  return count;
}

v1::StripeLabel LabelOf(ChunkHandle chunk, const v1::Stripe& stripe) {
  v1::StripeLabel label;
  label.set_chunk_handle(chunk.value());
  label.set_length_bytes(stripe.length_bytes());
  label.set_first_fragment(stripe.fragments(0).handle());
  ErasureProfile::Of(stripe).CopyTo(label);
  for (const v1::Stripe::Fragment& fragment : stripe.fragments()) {
    label.add_crc32c(fragment.crc32c());
  }
  return label;
}

v1::Command::Replicate ParityCheck(v1::Stripe stripe, v1::TrafficClass traffic) {
  for (int i = 0; i < static_cast<int>(stripe.parity_fragments()); ++i) {
    stripe.mutable_fragments(i)->clear_replicas();
  }
  v1::Command::Replicate check;
  check.set_length_bytes(stripe.length_bytes());
  check.set_crc32c(stripe.crc32c());
  check.set_traffic(traffic);
  v1::Command::Derivation& derivation = *check.mutable_derivation();
  *derivation.mutable_source() = std::move(stripe);
  ErasureProfile().CopyTo(derivation);
  derivation.set_check_only(true);
  return check;
}

v1::Command::Replicate ParityCheck(v1::Bundle bundle, v1::TrafficClass traffic) {
  const auto members = static_cast<int>(bundle.data_fragments());
  int longest = 0;
  for (int i = 1; i < members; ++i) {
    if (bundle.pieces(i).length_bytes() > bundle.pieces(longest).length_bytes()) longest = i;
  }
  for (int i = 0; i < static_cast<int>(bundle.parity_fragments()); ++i) {
    bundle.mutable_pieces((longest + i) % members)->clear_replicas();
  }
  v1::Command::Replicate check;
  check.set_length_bytes(bundle.pieces(longest).length_bytes());
  check.set_crc32c(bundle.pieces(longest).crc32c());
  check.set_traffic(traffic);
  v1::Command::Derivation& derivation = *check.mutable_derivation();
  *derivation.mutable_bundle() = std::move(bundle);
  derivation.set_index(static_cast<uint32_t>(longest));
  derivation.set_check_only(true);
  return check;
}

}  // namespace ballast::master
