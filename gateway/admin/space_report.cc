// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/space_report.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <tuple>

#include "client/admin/capacity.h"
#include "client/admin/disk_states.h"

namespace ballast::admin {
namespace {

uint64_t ExcessOver(uint64_t bytes, uint64_t limit) { return bytes - std::min(bytes, limit); }

// What the disks that respond have measured.
struct MeasuredSpace {
  uint64_t chunks = 0;
  uint64_t garbage = 0;  // of `chunks`
  uint64_t metadata = 0;
  uint64_t other = 0;
  uint64_t free = 0;
  uint32_t missing_disks = 0;
};

// The sums of the fields of UsageTotals that Space does not have.
struct CountedSpace {
  uint64_t shards = 0;
  uint64_t records = 0;
  uint64_t expiring = 0;
  uint64_t chunk_content = 0;
  uint64_t saved = 0;
  uint64_t dead_members = 0;
};

void AddMeasuredMetadata(const client::ClusterStatus& status, const std::set<uint64_t>& devices,
                         MeasuredSpace& measured) {
  std::set<std::string> nodes;  // one that changes groups is listed in both
  for (const client::MemberStatus& member : status.members) {
    if (!member.status.ok() || !nodes.insert(member.address).second) continue;
    for (const v1::NodeStorageStatus::Disk& disk : member.status->node_storage().disks()) {
      measured.metadata += disk.metadata_bytes();
      if (devices.contains(disk.device_id())) {
        measured.other = ExcessOver(measured.other, disk.metadata_bytes());
      }
    }
  }
}

std::optional<MeasuredSpace> MeasureSpace(const client::ClusterStatus& status) {
  using Kind = client::DiskState::Kind;
  if (!status.servers.ok()) return std::nullopt;
  std::map<std::string, const v1::ServerStatus*> reported;
  for (const v1::ServerStatus& server : *status.servers) reported[server.server_id()] = &server;
  const std::set<std::string> of_nodes = client::ServersOfNodes(status);
  MeasuredSpace measured;
  std::set<uint64_t> devices;
  // By device, capacity and, unless it is shared, server.
  std::map<std::tuple<uint64_t, uint64_t, std::string>, uint64_t> used_by_file_system;
  for (const client::DiskState& disk : client::DiskStates(status)) {
    const v1::ServerStatus* const server = reported[disk.server_id];
    const bool known = server != nullptr && !server->loading() && server->has_chunk_bytes();
    if (disk.lost() || (!known && disk.kind == Kind::kUnhealthy)) {
      if (disk.kind != Kind::kReplaced && disk.kind != Kind::kRetired) ++measured.missing_disks;
      continue;
    }
    if (!known) return std::nullopt;
    measured.chunks += server->chunk_bytes();
    measured.garbage += server->garbage_bytes();
    devices.insert(server->device_id());
    // A separate server may have a capacity of its own, and then reports only its chunks as used.
    const bool shares = server->device_id() != 0 && (of_nodes.contains(disk.server_id) ||
                                                     server->used_bytes() > server->chunk_bytes());
    uint64_t& used = used_by_file_system[{server->device_id(), server->capacity_bytes(),
                                          shares ? "" : disk.server_id}];
    used = std::max(used, server->used_bytes());
  }
  for (const auto& [file_system, used] : used_by_file_system) {
    measured.other += used;
    measured.free += ExcessOver(std::get<1>(file_system), used);
  }
  measured.other = ExcessOver(measured.other, measured.chunks);
  AddMeasuredMetadata(status, devices, measured);
  return measured;
}

void AddGroupSpace(const v1::UsageTotals& group, v1::admin::Space& space, CountedSpace& counted) {
  const v1::BucketUsage& usage = group.usage();
  space.set_objects(space.objects() + usage.objects());
  space.set_object_bytes(space.object_bytes() + usage.object_bytes());
  space.set_noncurrent_versions(space.noncurrent_versions() + usage.noncurrent_versions());
  space.set_noncurrent_bytes(space.noncurrent_bytes() + usage.noncurrent_bytes());
  space.set_undo_objects(space.undo_objects() + group.undo_objects());
  space.set_undo_bytes(space.undo_bytes() + group.undo_bytes());
  space.set_uploads(space.uploads() + usage.uploads());
  space.set_upload_bytes(space.upload_bytes() + usage.upload_bytes());
  space.set_unsized_objects(space.unsized_objects() + group.unsized_objects());
  counted.shards += group.shards();
  counted.records += group.record_bytes();
  counted.expiring += group.expiring_bytes();
  counted.chunk_content += group.chunk_content_bytes();
  counted.saved += group.compression_saved_bytes();
  counted.dead_members += group.dead_member_bytes();
}

uint64_t KeptDataBytes(const v1::admin::Space& space) {
  return space.object_bytes() + space.noncurrent_bytes() + space.undo_bytes() +
         space.upload_bytes();
}

v1::admin::DiskUse DivideDiskUse(uint64_t data, const CountedSpace& counted,
                                 const MeasuredSpace& measured, uint64_t quarantined) {
  // Data that is in no chunk is inline. Chunks that nothing owns are being removed.
  const uint64_t owned = data + counted.expiring;
  const uint64_t inlined = ExcessOver(owned, counted.chunk_content);
  const uint64_t unowned = ExcessOver(counted.chunk_content, owned);
  const uint64_t records = std::min(unowned, counted.records);
  const uint64_t saved = std::min(counted.saved, counted.chunk_content);
  const uint64_t dead = counted.dead_members + measured.garbage;
  const uint64_t one_copy = counted.chunk_content - saved + dead;
  // While all disks respond, a shortfall was written after their last heartbeats.
  const uint64_t shortfall = ExcessOver(one_copy, measured.chunks);
  const uint64_t unreported = measured.missing_disks == 0 ? shortfall : 0;
  const uint64_t unmeasured = ExcessOver(inlined, measured.metadata);

  v1::admin::DiskUse use;
  use.set_freeing_bytes(counted.expiring + unowned - records + dead);
  use.set_quarantined_bytes(std::min(quarantined, ExcessOver(measured.chunks, one_copy)));
  use.set_redundancy_bytes(ExcessOver(measured.chunks, one_copy + use.quarantined_bytes()));
  use.set_metadata_bytes(ExcessOver(measured.metadata, inlined) + records);
  use.set_compression_saved_bytes(saved);
  use.set_missing_bytes(shortfall - unreported);
  use.set_missing_disks(measured.missing_disks);
  use.set_store_bytes(measured.chunks + unreported + measured.metadata + unmeasured);
  use.set_other_bytes(ExcessOver(measured.other, unmeasured));
  use.set_free_bytes(ExcessOver(measured.free, unreported));
  use.set_total_bytes(use.store_bytes() + use.other_bytes() + use.free_bytes());
  return use;
}

}  // namespace

std::optional<v1::admin::Space> AccountSpace(const client::ClusterStatus& status,
                                             absl::Span<const v1::UsageTotals> groups,
                                             uint64_t quarantined_bytes) {
  v1::admin::Space space;
  CountedSpace counted;
  for (const v1::UsageTotals& group : groups) AddGroupSpace(group, space, counted);
  if (groups.empty() || counted.shards != status.shard_count) return std::nullopt;
  if (space.unsized_objects() > 0) {
    const uint64_t sized = KeptDataBytes(space) + counted.expiring;
    space.set_object_bytes(space.object_bytes() + ExcessOver(counted.chunk_content, sized));
  }
  if (const std::optional<MeasuredSpace> measured = MeasureSpace(status)) {
    *space.mutable_disks() =
        DivideDiskUse(KeptDataBytes(space), counted, *measured, quarantined_bytes);
  }
  return space;
}

}  // namespace ballast::admin
