// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/objects/chunk_locations.h"

#include <optional>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "common/types/chunks/view_handle.h"
#include "common/types/error.h"
#include "services/master/leader/erasure/stripe_scrub.h"
#include "services/master/metadata/chunks/bundle_table.h"

namespace ballast::master {
namespace {

using ServerLocations = std::vector<v1::ReplicaLocation>;

auto ReadableIn(const PlacementView& view) {
  return [&view](ChunkHandle handle, const ChunkRecord& record) {
    return view.ReadableReplicas(handle, record);
  };
}

auto TrustedIn(const PlacementView& view) {
  return [&view](const v1::ReplicaLocation& server) {
    return !view.IsDoubted(ServerIndex(server.server_index()));
  };
}

void AppendLocations(ServerLocations servers,
                     google::protobuf::RepeatedPtrField<v1::ReplicaLocation>& out) {
  for (v1::ReplicaLocation& server : servers) {
    const bool is_listed = absl::c_any_of(out, [&](const v1::ReplicaLocation& listed) {
      return listed.server_index() == server.server_index();
    });
    if (!is_listed && static_cast<uint32_t>(out.size()) < kReplicasMax) out.Add(std::move(server));
  }
}

// None if the chunk cannot be decoded.
ServerLocations HoldersOfFragments(const v1::Stripe& stripe) {
  ServerLocations holders;
  if (CountReadableFragments(stripe) < stripe.data_fragments()) return holders;
  for (const v1::Stripe::Fragment& fragment : stripe.fragments()) {
    holders.insert(holders.end(), fragment.replicas().begin(), fragment.replicas().end());
  }
  return holders;
}

// None if the member is lost. While it is readable, m are named: one of them survives what the bundle does.
ServerLocations HoldersOfOtherPieces(const ChunkTable& table, const Bundle& bundle,
                                     ChunkHandle member, bool is_readable,
                                     const PlacementView& view) {
  ServerLocations holders;
  uint32_t trusted = 0;
  const uint32_t own = bundle.IndexOf(member.sequence());
  for (uint32_t step = 1; step < bundle.piece_count(); ++step) {
    const ChunkHandle piece(member.shard(), bundle.piece((own + step) % bundle.piece_count()));
    ServerLocations replicas = view.ReadableReplicas(piece, *table.Get(piece.sequence()));
    if (replicas.empty()) continue;
    holders.push_back(std::move(replicas.front()));
    // A further replica, as in a draining bundle, may be on the server of another piece.
    if (replicas.size() == 1 && TrustedIn(view)(holders.back())) ++trusted;
    if (is_readable && trusted == bundle.profile.parity) break;
  }
  if (!is_readable && holders.size() < bundle.profile.data) holders.clear();
  return holders;
}

ServerLocations AssemblersAmong(ServerLocations servers, const PlacementView& view) {
  absl::c_stable_partition(servers, TrustedIn(view));
  return servers;
}

template <typename Parts>
void NameDoubted(const Parts& parts, const PlacementView& view, v1::Stripe& stripe) {
  for (const auto& part : parts) {
    for (const v1::ReplicaLocation& server : part.replicas()) {
      if (!TrustedIn(view)(server)) stripe.add_doubted_servers(server.server_index());
    }
  }
}

}  // namespace

void LocateChunk(const ChunkTable& table, ChunkHandle chunk, const PlacementView& view,
                 ReaderAbilities reader, v1::ChunkInfo& info) {
  const ChunkRecord record = *table.GetChunk(chunk.sequence());
  const std::optional<ChunkContent> content = table.ContentOf(chunk.sequence());
  const bool needs_view = content.has_value() && !reader.with_content;
  info.set_handle((needs_view ? ViewOf(chunk) : chunk).value());
  info.set_length_bytes(content.has_value() ? content->length_bytes : record.length_bytes());
  info.set_crc32c((content.has_value() ? content->crc32c : record.crc32c()).value);
  if (content.has_value() && reader.with_content) {
    info.mutable_stored()->set_length_bytes(record.length_bytes());
    info.mutable_stored()->set_crc32c(record.crc32c().value);
  }
  if (record.stripe().has_value()) {
    v1::Stripe stripe = DescribeStripe(table, chunk, ReadableIn(view));
    if (needs_view) {
      AppendLocations(AssemblersAmong(HoldersOfFragments(stripe), view), *info.mutable_replicas());
    } else if (reader.with_stripes) {
      *info.mutable_stripe() = std::move(stripe);
    } else {
      AppendLocations(HoldersOfFragments(stripe), *info.mutable_replicas());
    }
    return;
  }
  ServerLocations holders = view.ReadableReplicas(chunk, record);
  ServerLocations others;
  if (const std::optional<Bundle> bundle = table.bundles().Of(chunk.sequence())) {
    others = HoldersOfOtherPieces(table, *bundle, chunk, !holders.empty(), view);
  }
  const bool avoids_holders =
      !reader.with_content && !others.empty() && absl::c_none_of(holders, TrustedIn(view));
  if (needs_view || avoids_holders) {
    holders.insert(holders.end(), others.begin(), others.end());
    return AppendLocations(AssemblersAmong(std::move(holders), view), *info.mutable_replicas());
  }
  for (v1::ReplicaLocation& holder : holders) *info.add_replicas() = std::move(holder);
  if (!others.empty() && (reader.with_content || !reader.with_stripes)) {
    AppendLocations(AssemblersAmong(std::move(others), view),
                    reader.with_content ? *info.mutable_assemblers() : *info.mutable_replicas());
  }
}

absl::StatusOr<v1::Stripe> DescribeForAssembler(const ChunkTable& table, ChunkHandle chunk,
                                                bool for_view, const PlacementView& view) {
  const auto record = table.GetChunk(chunk.sequence());
  const std::optional<Bundle> bundle = table.bundles().Of(chunk.sequence());
  if (!record.has_value() || !(for_view || record->stripe().has_value() || bundle.has_value())) {
    return MakeError(v1::REASON_CHUNK_NOT_FOUND, "this group has no such stripe");
  }
  v1::Stripe stripe = DescribeStripe(table, chunk, ReadableIn(view));
  if (const std::optional<ChunkContent> content = table.ContentOf(chunk.sequence())) {
    stripe.mutable_content()->set_length_bytes(content->length_bytes);
    stripe.mutable_content()->set_crc32c(content->crc32c.value);
  }
  if (bundle.has_value()) {
    *stripe.mutable_bundle() = DescribeBundle(table, chunk.shard(), *bundle, ReadableIn(view));
    NameDoubted(stripe.bundle().pieces(), view, stripe);
  } else if (for_view) {
    NameDoubted(stripe.fragments(), view, stripe);
  }
  return stripe;
}

}  // namespace ballast::master
