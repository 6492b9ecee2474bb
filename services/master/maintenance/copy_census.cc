// SPDX-License-Identifier: Apache-2.0
#include "services/master/maintenance/copy_census.h"

#include <algorithm>

#include "absl/algorithm/container.h"
#include "absl/container/inlined_vector.h"

namespace ballast::master {
namespace {

void AddToHistogram(google::protobuf::RepeatedField<uint64_t>& histogram, int bucket) {
  if (histogram.size() <= bucket) histogram.Resize(bucket + 1, 0);
  ++histogram[bucket];
}

}  // namespace

bool CopyCensus::Step(const MasterMachine& machine, Fleet& fleet, size_t visits_max) {
  size_t visits = 0;
  for (; shard_.value() < machine.shard_count();
       shard_ = shard_.Next(), after_.clear(), in_versions_ = false) {
    const Shard* const shard = machine.FindShard(shard_);
    if (shard == nullptr || !shard->owned() || !IsReported(fleet)) continue;
    const ShardReports reports{&fleet.replicas.KnownServers(shard_), &shard->trims()};
    const auto visit = [&](const ObjectRecord& object) {
      if (!object.chunks().empty()) Count(*shard, reports, object, fleet);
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
                       Fleet& fleet) {
  const ClusterView& view = fleet.Servers();
  int copies_min = ChunkRecord::kSlots;
  int devices_min = ChunkRecord::kSlots;
  int zones_min = ChunkRecord::kSlots;
  ForEachInRuns(object.chunks(), 0, object.chunk_count(), [&](uint64_t, uint64_t sequence) {
    const ChunkStatus chunk = DiscountMissing(StatusOfChunk(
        view, reports, ChunkHandle(shard_, sequence), *shard.chunks().Find(sequence)));
    int copies = 0;
    absl::InlinedVector<uint64_t, ChunkRecord::kSlots> devices;
    absl::InlinedVector<uint32_t, ChunkRecord::kSlots> zones;
    for (const ReplicaStatus& replica : chunk.replicas) {
      if (!replica.at_hand() || failed_.contains(replica.server)) continue;
      ++copies;
      const ServerReport* const report = fleet.FindReport(replica.server);
      const uint64_t device = report == nullptr ? 0 : report->device_id;
      if (!absl::c_linear_search(devices, device)) devices.push_back(device);
      const uint32_t zone = view.ZoneAt(static_cast<size_t>(replica.position));
      if (!absl::c_linear_search(zones, zone)) zones.push_back(zone);
    }
    copies_min = std::min(copies_min, copies);
    devices_min = std::min(devices_min, static_cast<int>(devices.size()));
    zones_min = std::min(zones_min, static_cast<int>(zones.size()));
  });
  AddToHistogram(*result_.mutable_objects_by_copies(), copies_min);
  AddToHistogram(*result_.mutable_objects_by_devices(), devices_min);
  AddToHistogram(*result_.mutable_objects_by_zones(), zones_min);
  // A changed setting counts at once, before it has been logged for this object.
  const ServerDirectory& directory = fleet.directory();
  const DefaultReplicas setting =
      shard.DefaultOf(directory.settings().default_replicas(), directory.registry().version());
  if (copies_min <
      static_cast<int>(setting.For(object.replica_source(), object.wanted_replicas()))) {
    result_.set_objects_below_wanted(result_.objects_below_wanted() + 1);
  }
}

}  // namespace ballast::master
