// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/chunk_import.h"

#include "services/master/metadata/bundle_codec.h"
#include "services/master/metadata/stripe_codec.h"

namespace ballast::master {

bool ChunkImport::ImportPage(const mlog::ChunkPage& page) {
  const int count = page.length_bytes_size();
  const uint64_t first = page.first_sequence();
  if (count == 0 || static_cast<size_t>(count) > kChunkPageMax || first < next_sequence_ ||
      first > shard_.allocated_mark_ ||
      static_cast<uint64_t>(count) - 1 > shard_.allocated_mark_ - first ||
      page.crc32c_size() != count || page.wanted_replicas_size() != count ||
      page.server_count_size() != count) {
    return false;
  }
  int at = 0;  // in server_indexes
  for (int i = 0; i < count; ++i) {
    const ChunkFacts facts{page.length_bytes(i), Crc32c{page.crc32c(i)}, page.wanted_replicas(i)};
    const uint32_t server_count = page.server_count(i);
    if (server_count > kReplicasMax ||
        server_count > static_cast<uint32_t>(page.server_indexes_size() - at)) {
      return false;
    }
    if (facts.length_bytes == 0) {
      if (server_count != 0) return false;
      continue;
    }
    if (facts.length_bytes > kChunkBytesMax || facts.wanted_replicas == 0 ||
        facts.wanted_replicas > kReplicasMax) {
      return false;
    }
    ServerList servers;
    for (uint32_t k = 0; k < server_count; ++k) {
      const ServerIndex server(page.server_indexes(at++));
      if (server.value() == 0 || server.value() > kServerIndexMax ||
          (!servers.empty() && servers.back() >= server)) {
        return false;
      }
      servers.push_back(server);
    }
    if (shard_.IsReserved(first + i)) return false;
    shard_.chunks_.Insert(first + i, facts, servers);
  }
  next_sequence_ = first + count;
  uint64_t next_coded = first;
  for (const mlog::ChunkPage::Coded& coded : page.coded()) {
    const auto chunk = shard_.chunks_.Get(coded.sequence());
    if (!chunk || coded.sequence() < next_coded || chunk->CountWith(0) > 0) return false;
    next_coded = coded.sequence() + 1;
    const std::optional<StripeLayout> stripe = ParseLayout(coded.layout(), chunk->length_bytes());
    if (!stripe.has_value()) return false;
    stripes_.push({coded.sequence(), *stripe});
  }
  return at == page.server_indexes_size() && ImportContents(page) && LinkStripes(next_sequence_);
}

bool ChunkImport::LinkStripes(uint64_t end) {
  ChunkTable& table = shard_.chunks_;
  for (; !stripes_.empty() && stripes_.top().layout.end() <= end; stripes_.pop()) {
    const auto [sequence, stripe] = stripes_.top();
    const ChunkRecord chunk = *table.Get(sequence);
    if (table.ChunkOfFragment(sequence).has_value()) return false;
    const StripeGeometry geometry{stripe.profile, chunk.length_bytes()};
    for (uint32_t i = 0; i < stripe.profile.fragments(); ++i) {
      const auto fragment = table.Get(stripe.first + i);
      if (!fragment || stripe.first + i == sequence || table.ChunkOfFragment(stripe.first + i) ||
          table.ContentOf(stripe.first + i) ||
          fragment->length_bytes() != geometry.FragmentBytes(i) ||
          fragment->wanted_replicas() != (stripe.profile.coded() ? 1 : chunk.wanted_replicas())) {
        return false;
      }
    }
    table.SetStripe(sequence, stripe);
  }
  table.Shrink();
  return true;
}

bool ChunkImport::ImportContents(const mlog::ChunkPage& page) {
  const int count = page.content_bytes_size();
  if (page.content_crc32c_size() != count || (count != 0 && count != page.length_bytes_size()))
    return false;
  for (int i = 0; i < count; ++i) {
    const ChunkContent content{page.content_bytes(i), Crc32c{page.content_crc32c(i)}};
    if (content == ChunkContent()) continue;
    if (!content.IsValidFor(page.length_bytes(i))) return false;
    shard_.chunks_.SetContent(page.first_sequence() + i, content);
  }
  return true;
}

bool ChunkImport::ImportBundle(const mlog::Bundle& logged) {
  ChunkTable& table = shard_.chunks_;
  const std::optional<Bundle> bundle = ParseBundle(logged);
  if (!bundle.has_value() || table.bundles().FirstFrom(bundle->first_parity).has_value())
    return false;
  absl::InlinedVector<uint32_t, kFragmentsMax> lengths;
  for (uint32_t i = 0; i < bundle->piece_count(); ++i) {
    const uint64_t piece = bundle->piece(i);
    const auto record = table.Get(piece);
    if (!record || table.ChunkOfFragment(piece) || table.bundles().Of(piece) ||
        (i >= bundle->profile.data && (record->wanted_replicas() != 1 || table.ContentOf(piece)))) {
      return false;
    }
    lengths.push_back(record->length_bytes());
  }
  if (!HasValidLengths(*bundle, lengths)) return false;
  table.SetBundle(*bundle);
  return true;
}

}  // namespace ballast::master
