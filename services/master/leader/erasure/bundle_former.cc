// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/erasure/bundle_loop.h"

#include <algorithm>

#include "absl/algorithm/container.h"
#include "common/base/status_macros.h"
#include "common/types/chunks/stripe.h"
#include "common/types/error.h"
#include "services/master/fleet/placement.h"
#include "services/master/leader/erasure/stripe_scrub.h"
#include "services/master/leader/leader.h"
#include "services/master/metadata/results.h"

namespace ballast::master {
namespace {

constexpr absl::Duration kFormingTimeout = absl::Minutes(10);

absl::Status FormingFailed(absl::string_view why) { return MakeError(v1::REASON_COPY_FAILED, why); }

}  // namespace

// --- beginning -----------------------------------------------------------------------------------

void BundleFormer::Begin(BundleGroup group, v1::TrafficClass traffic) {
  Attempt& attempt = attempts_.emplace_back();
  attempt.outcome.group = std::move(group);
  attempt.traffic = traffic;
  attempt.deadline = leader_.Now() + kFormingTimeout;
  attempt.outcome.status = Place(attempt);
  if (!attempt.outcome.status.ok()) return wake_();
  mlog::Command reserve;
  // The last handle names the trial decode, and is never stored.
  reserve.mutable_reserve_handles()->set_count(static_cast<uint32_t>(attempt.orders.size()));
  Propose(attempt, std::move(reserve));
}

absl::Status BundleFormer::Place(Attempt& attempt) {
  Fleet& fleet = leader_.fleet;
  const BundleGroup& group = attempt.outcome.group;
  group.profile.CopyTo(attempt.bundle);
  std::vector<ServerList> holders;
  for (const ChunkHandle member : group.members) {
    const ChunkStatus chunk = *fleet.FindChunk(member);
    v1::Bundle::Piece& piece = *attempt.bundle.add_pieces();
    piece.set_handle(member.value());
    piece.set_length_bytes(chunk.length_bytes);
    piece.set_crc32c(chunk.crc32c.value);
    attempt.outcome.member_bytes += chunk.length_bytes;
    holders.push_back(PossibleKeepers(chunk));
  }
  attempt.parity_bytes =
      BundleParityBytes(group.profile.data, attempt.bundle.pieces(0).length_bytes());

  const StripesToPlace wish{
      1, group.profile.fragments(),
      leader_.conversions.policy().FragmentsPerDomain(group.profile, group.storage_class),
      attempt.parity_bytes};
  const std::vector<PlacementCandidate> candidates = fleet.StripeCandidates(
      {{}, group.wanted_replicas, group.storage_class}, wish.fragments, attempt.parity_bytes, {});
  std::vector<PlacementCandidate> disks = candidates;
  for (PlacementCandidate& disk : disks) {
    uint64_t room = fleet.AvailableBytes(disk.server);
    // Compaction leaves crowded disks the same free space, however much live data each has.
    if (room >= attempt.parity_bytes) room += fleet.FindReport(disk.server)->compacting_bytes;
    disk.free_bytes = std::min(disk.free_bytes, room);
  }
  attempt.servers = PlaceBundle(fleet.copysets(), disks, holders, wish, leader_.rng());
  if (attempt.servers.empty()) {  // with the space that servers keep from clients
    attempt.servers = PlaceBundle(fleet.copysets(), candidates, holders, wish, leader_.rng());
  }
  if (attempt.servers.empty()) {
    return MakeError(v1::REASON_NO_SPACE, leader_.conversions.policy().DescribePlacement(
                                              group.profile, group.storage_class));
  }
  for (size_t i = 0; i < attempt.servers.size(); ++i) {
    const ServerIndex server = attempt.servers[i];
    if (i >= holders.size()) {
      fleet.Promise(server, attempt.parity_bytes, leader_.Now());
      attempt.orders.push_back({server});
      continue;
    }
    *attempt.bundle.mutable_pieces(static_cast<int>(i))->add_replicas() =
        fleet.LocationOf(*fleet.directory().Find(server));
    if (!absl::c_linear_search(holders[i], server)) MoveToKeeper(attempt, i, holders[i]);
  }
  attempt.orders.push_back({attempt.servers.back()});
  return absl::OkStatus();
}

ServerList BundleFormer::PossibleKeepers(const ChunkStatus& chunk) {
  ServerList servers;
  for (const ReplicaStatus& replica : chunk.replicas) {
    if (replica.counts && replica.logged && replica.alive) servers.push_back(replica.server);
  }
  return servers;
}

void BundleFormer::MoveToKeeper(Attempt& attempt, size_t member, const ServerList& holders) {
  const BundleGroup& group = attempt.outcome.group;
  const ServerIndex keeper = attempt.servers[member];
  const ClusterView& view = leader_.fleet.Servers();
  // The replicas stay in as many domains as before.
  ServerIndex source = holders.front();
  for (const ServerIndex holder : holders) {
    if (view.Find(holder)->domain == view.Find(keeper)->domain) source = holder;
  }
  if (holders.size() < group.wanted_replicas) source = ServerIndex(0);
  ++attempt.callbacks;
  leader_.copies.Offer({group.members[member], keeper, source, CopyPurpose::kSpread},
                       life_.Guard([this, &attempt](const absl::StatusOr<CopyOutcome>& moved) {
                         --attempt.callbacks;
                         attempt.outcome.status.Update(moved.ok() ? moved->status : moved.status());
                         wake_();
                       }));
}

void BundleFormer::Propose(Attempt& attempt, mlog::Command command) {
  command.set_shard(attempt.shard().value());
  ++attempt.callbacks;
  leader_.proposer().Propose(
      std::move(command), life_.Guard([this, &attempt](const absl::StatusOr<mlog::Result>& result) {
        --attempt.callbacks;
        attempt.outcome.status.Update(StatusOfProposal(result));
        if (result.ok() && result->has_allocated()) {
          attempt.first_parity = result->allocated().first_sequence();
        }
        wake_();
      }));
}

// --- events --------------------------------------------------------------------------------------

void BundleFormer::OnCommandResult(ServerIndex server, uint64_t command_id,
                                   const absl::Status& status) {
  for (Attempt& attempt : attempts_) {
    for (Order& order : attempt.orders) {
      if (command_id == 0 || order.command_id != command_id || order.server != server) continue;
      order.done = true;
      attempt.outcome.status.Update(status);
      return;
    }
  }
}

void BundleFormer::OnSessionEnded(ServerIndex server) {
  for (Attempt& attempt : attempts_) {
    if (!attempt.proposed && absl::c_linear_search(attempt.servers, server)) {
      attempt.outcome.status.Update(FormingFailed("a server of the new bundle has disconnected"));
    }
  }
}

void BundleFormer::Cancel(ShardId shard) {
  for (Attempt& attempt : attempts_) {
    if (attempt.shard() == shard) attempt.outcome.status = absl::CancelledError();
  }
}

// --- steps ---------------------------------------------------------------------------------------

std::vector<BundleFormer::Outcome> BundleFormer::Step() {
  std::vector<Outcome> ended;
  for (auto it = attempts_.begin(); it != attempts_.end();) {
    absl::Status& status = it->outcome.status;
    if (it->callbacks == 0 && status.ok() && !it->proposed) status = Advance(*it);
    if (it->callbacks > 0 || (status.ok() && !it->proposed)) {
      ++it;
      continue;
    }
    ended.push_back(std::move(it->outcome));
    it = attempts_.erase(it);
  }
  return ended;
}

absl::Status BundleFormer::Advance(Attempt& attempt) {
  if (leader_.Now() > attempt.deadline) return FormingFailed("timed out");
  for (const ServerIndex server : attempt.servers) {
    const ServerView* const view = leader_.fleet.Servers().Find(server);
    if (view == nullptr || !view->accepts)
      return FormingFailed("a server of the new bundle no longer accepts data");
  }
  ASSIGN_OR_RETURN(const bool stored, StoreParity(attempt));
  if (!stored) return absl::OkStatus();
  Order& decode = attempt.orders.back();
  if (decode.command_id == 0) {
    Send(attempt, decode, attempt.outcome.group.profile.parity,
         ParityCheck(attempt.bundle, attempt.traffic));
  }
  if (!decode.done) return absl::OkStatus();
  ASSIGN_OR_RETURN(attempt.proposed, AreKeepersReady(attempt));
  if (attempt.proposed) Propose(attempt, FormCommand(attempt));
  return absl::OkStatus();
}

// A server reads new parity back from its device before it responds.
absl::StatusOr<bool> BundleFormer::StoreParity(Attempt& attempt) {
  const ErasureProfile profile = attempt.outcome.group.profile;
  const Fleet& fleet = leader_.fleet;
  for (auto i = static_cast<uint32_t>(attempt.bundle.pieces_size()); i < profile.fragments(); ++i) {
    v1::Bundle::Piece& piece = *attempt.bundle.add_pieces();
    piece.set_handle(ChunkHandle(attempt.shard(), attempt.first_parity + i - profile.data).value());
    piece.set_length_bytes(attempt.parity_bytes);
  }
  bool stored = true;
  for (uint32_t i = 0; i < profile.parity; ++i) {
    Order& order = attempt.orders[i];
    if (order.command_id == 0) {
      v1::Command::Replicate derive;
      derive.set_length_bytes(attempt.parity_bytes);
      derive.set_uses_reserve(true);
      *derive.mutable_derivation()->mutable_bundle() = attempt.bundle;
      derive.mutable_derivation()->set_index(profile.data + i);
      derive.mutable_derivation()->set_is_new(true);
      Send(attempt, order, i, std::move(derive));
    }
    v1::Bundle::Piece& piece = *attempt.bundle.mutable_pieces(static_cast<int>(profile.data + i));
    const std::optional<ReplicaFacts> held =
        fleet.replicas.HeldFacts(order.server, ChunkHandle(piece.handle()));
    if (piece.replicas().empty() && order.done && held.has_value()) {
      piece.set_crc32c(held->crc32c);
      *piece.add_replicas() = fleet.LocationOf(*fleet.directory().Find(order.server));
    }
    if (piece.replicas().empty()) {
      stored = false;
    } else if (!held.has_value() || held->corrupt || held->crc32c != piece.crc32c() ||
               held->length_bytes != piece.length_bytes()) {
      return FormingFailed("new parity is damaged or gone");
    }
  }
  return stored;
}

// The trims that follow verify each keeper before they delete anything.
absl::StatusOr<bool> BundleFormer::AreKeepersReady(const Attempt& attempt) const {
  const std::vector<ChunkHandle>& members = attempt.outcome.group.members;
  for (size_t i = 0; i < members.size(); ++i) {
    const std::optional<ChunkStatus> chunk = leader_.fleet.FindChunk(members[i]);
    if (!chunk.has_value() || !absl::c_linear_search(PossibleKeepers(*chunk), attempt.servers[i])) {
      return absl::CancelledError();
    }
    // A copy or trim in progress counts on the present replicas.
    if (leader_.copies.scheduler.HasChunk(members[i]) || leader_.copies.IsLoggingTrim(members[i]) ||
        chunk->Count([](const ReplicaStatus& r) { return r.trimmed && r.alive; }) > 0) {
      return false;
    }
  }
  return true;
}

void BundleFormer::Send(const Attempt& attempt, Order& order, uint32_t offset,
                        v1::Command::Replicate replicate) {
  replicate.set_traffic(attempt.traffic);
  replicate.set_total_share_ppm(
      static_cast<uint32_t>(1'000'000 / (attempts_.size() * attempt.outcome.group.profile.parity)));
  order.command_id = leader_.commands.Replicate(
      order.server, ChunkHandle(attempt.shard(), attempt.first_parity + offset),
      std::move(replicate));
}

mlog::Command BundleFormer::FormCommand(const Attempt& attempt) {
  const BundleGroup& group = attempt.outcome.group;
  mlog::Command command;
  mlog::Command::FormBundle& op = *command.mutable_form_bundle();
  op.mutable_bundle()->set_first_parity(attempt.first_parity);
  op.mutable_bundle()->set_parity_fragments(group.profile.parity);
  for (const ChunkHandle member : group.members)
    op.mutable_bundle()->add_members(member.sequence());
  for (const v1::Bundle::Piece& piece : attempt.bundle.pieces()) {
    op.add_length_bytes(piece.length_bytes());
    op.add_crc32c(piece.crc32c());
  }
  for (const ServerIndex server : attempt.servers) op.add_server_indexes(server.value());
  op.set_if_wanted_replicas(group.wanted_replicas);
  return command;
}

// --- queries -------------------------------------------------------------------------------------

uint64_t BundleFormer::parity_bytes() const {
  uint64_t bytes = 0;
  for (const Attempt& attempt : attempts_)
    bytes += uint64_t{attempt.parity_bytes} * attempt.outcome.group.profile.parity;
  return bytes;
}

bool BundleFormer::UsesReservation(ChunkHandle first) const {
  return absl::c_any_of(attempts_, [&](const Attempt& attempt) {
    return attempt.shard() == first.shard() &&
           (attempt.first_parity == 0 || attempt.first_parity == first.sequence());
  });
}

bool BundleFormer::IsForming(ChunkHandle chunk) const {
  return absl::c_any_of(attempts_, [&](const Attempt& attempt) {
    return absl::c_linear_search(attempt.outcome.group.members, chunk);
  });
}

}  // namespace ballast::master
