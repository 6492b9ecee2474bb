// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/copy_census.h"

#include <algorithm>

#include "absl/algorithm/container.h"
#include "absl/container/inlined_vector.h"
#include "services/master/fleet/write_replicas.h"

namespace ballast::master {
namespace {

void AddToHistogram(google::protobuf::RepeatedField<uint64_t>& histogram, int bucket) {
  if (histogram.size() <= bucket) histogram.Resize(bucket + 1, 0);
  ++histogram[bucket];
}

// The server, device or zone of each replica or fragment of a chunk.
using Places = absl::InlinedVector<uint64_t, kFragmentsMax>;

// The fewest places whose loss leaves fewer than `needed` replicas or fragments.
int FatalLosses(Places places, size_t needed) {
  int losses = 0;
  for (; places.size() >= needed; ++losses) {
    const uint64_t fullest = *absl::c_max_element(places, [&](uint64_t a, uint64_t b) {
      return absl::c_count(places, a) < absl::c_count(places, b);
    });
    places.erase(std::remove(places.begin(), places.end(), fullest), places.end());
  }
  return losses;
}

// A changed setting counts at once, before it has been logged for an object.
uint32_t WantedNow(const Shard& shard, const ServerDirectory& directory, ReplicaSource source,
                   uint32_t logged) {
  return shard.DefaultOf(directory.settings().default_replicas(), directory.registry().version())
      .For(source, logged);
}

}  // namespace

bool CopyCensus::Step(const MasterMachine& machine, Fleet& fleet, size_t visits_max,
                      const ProtectionPolicy& policy) {
  size_t visits = 0;
  for (; shard_.value() < machine.shard_count();
       shard_ = shard_.Next(), after_.clear(), in_versions_ = false, after_draft_ = DraftId()) {
    const Shard* const shard = machine.FindShard(shard_);
    if (shard == nullptr || !shard->owned() || !IsReported(fleet)) continue;
    const ShardReports reports{&fleet.replicas.KnownServers(shard_), &shard->trims(),
                               &shard->chunks()};
    // Before the objects, so that a draft that is committed meanwhile is not missed.
    while (const Draft* draft = after_draft_ ? shard->drafts().After(*after_draft_) : nullptr) {
      CountDraft(*shard, reports, *draft, fleet, policy);
      after_draft_ = draft->id;
      visits += 1 + draft->sealed_count();
      if (visits >= visits_max) return true;
    }
    after_draft_.reset();
    const auto visit = [&](const ObjectRecord& object) {
      if (!object.chunks().empty()) Count(*shard, reports, object, fleet, policy);
      visits += 1 + object.chunk_count();
      if (visits >= visits_max) after_ = std::string(object.position());
      return visits < visits_max;
    };
    const auto scan = [&](const ObjectTable& table) {
      if (table.all_inline()) return true;
      const absl::Status status = table.TryScan("", std::string(after_), visit);
      damage_.Update(status);
      return status.ok();
    };
    if (!in_versions_) {
      if (!scan(shard->objects())) continue;
      if (visits > 0 && visits >= visits_max) return true;
      in_versions_ = true;
      after_.clear();
    }
    if (!scan(shard->versions().records())) continue;
    if (visits > 0 && visits >= visits_max) return true;
    result_.set_shards_counted(result_.shards_counted() + 1);
  }
  return false;
}

bool CopyCensus::IsReported(Fleet& fleet) const {
  if (fleet.IsSettled(shard_)) return true;
  return fleet.directory().known() &&
         absl::c_all_of(fleet.Servers().servers(), [&](const ServerView& view) {
           return !view.managed || failed_.contains(view.server) ||
                  fleet.liveness.state(view.server) == LivenessState::kDead ||
                  fleet.replicas.IsKnown(view.server, shard_);
         });
}

void CopyCensus::Count(const Shard& shard, const ShardReports& reports, const ObjectRecord& object,
                       Fleet& fleet, const ProtectionPolicy& policy) {
  const uint32_t wanted =
      WantedNow(shard, fleet.directory(), object.replica_source(), object.wanted_replicas());
  const ErasureProfile profile = policy.ProfileFor(object.key(), {object.replica_source(), wanted});
  Weakest weakest;
  ForEachInRuns(object.chunks(), 0, object.chunk_count(), [&](uint64_t, uint64_t own) {
    Examine(reports, own, wanted, profile, fleet, weakest);
  });
  Add(weakest);
}

void CopyCensus::CountDraft(const Shard& shard, const ShardReports& reports, const Draft& draft,
                            Fleet& fleet, const ProtectionPolicy& policy) {
  // Until the commit, repair maintains only the number of replicas that the write began with.
  const uint32_t wanted = draft.wanted_replicas;
  const bool outdated =
      wanted < WantedNow(shard, fleet.directory(), draft.replica_source, wanted) ||
      wanted < ReplicasOfNextChunk(shard.drafts(), draft, policy).wanted;
  Weakest weakest;
  if (outdated) weakest.copies = weakest.devices = weakest.zones = static_cast<int>(wanted);
  draft.ForEachSealedRun([&](const Draft::PositionedRun& part) {
    shard.chunks().ForEachChunk(part.run.first, part.run.end(),
                                [&](uint64_t own, const ChunkRecord&) {
                                  Examine(reports, own, wanted, std::nullopt, fleet, weakest);
                                });
  });
  // Every crash leaves empty drafts behind, and one that has lost a chunk cannot be committed.
  const bool counts = draft.sealed_count() > 0 || (outdated && draft.is_upload());
  if (counts && weakest.copies > 0) Add(weakest);
}

void CopyCensus::Examine(const ShardReports& reports, uint64_t own, uint32_t wanted,
                         std::optional<ErasureProfile> profile, Fleet& fleet,
                         Weakest& weakest) const {
  const ClusterView& view = fleet.Servers();
  const uint64_t sequence = FirstStored(*reports.chunks, own);
  const ChunkStatus chunk = DiscountMissing(
      StatusOfChunk(view, reports, ChunkHandle(shard_, sequence), *reports.chunks->Find(sequence)));
  Places servers;
  Places devices;
  Places zones;
  const auto add = [&](const ReplicaStatus& replica) {
    if (!replica.at_hand() || failed_.contains(replica.server)) return false;
    const ServerReport* const report = fleet.FindReport(replica.server);
    servers.push_back(replica.server.value());
    devices.push_back(report == nullptr ? 0 : report->device_id);
    zones.push_back(view.ZoneAt(static_cast<size_t>(replica.position)));
    return true;
  };
  if (chunk.stripe.has_value()) {
    uint32_t next = 0;  // each fragment counts once
    for (const StripeStatus::Holder& holder : chunk.stripe->holders) {
      if (holder.index >= next && add(holder.replica)) next = holder.index + 1;
    }
  } else {
    for (const ReplicaStatus& replica : chunk.replicas) add(replica);
  }
  const size_t needed = chunk.stripe.has_value() ? chunk.stripe->layout.profile.data : 1;
  const int copies = FatalLosses(servers, needed);
  const ErasureProfile goal =
      chunk.stripe.has_value() ? profile.value_or(chunk.stripe->layout.profile) : ErasureProfile();
  const uint32_t enough = goal.coded() ? std::min(wanted, goal.parity + 1) : wanted;
  weakest.below_wanted |= copies < static_cast<int>(enough);
  weakest.copies = std::min(weakest.copies, copies);
  weakest.devices = std::min(weakest.devices, FatalLosses(devices, needed));
  weakest.zones = std::min(weakest.zones, FatalLosses(zones, needed));
}

void CopyCensus::Add(const Weakest& weakest) {
  AddToHistogram(*result_.mutable_objects_by_copies(), weakest.copies);
  AddToHistogram(*result_.mutable_objects_by_devices(), weakest.devices);
  AddToHistogram(*result_.mutable_objects_by_zones(), weakest.zones);
  if (weakest.below_wanted) result_.set_objects_below_wanted(result_.objects_below_wanted() + 1);
}

}  // namespace ballast::master
