// SPDX-License-Identifier: Apache-2.0
#include "admin/reports/cluster_reports.h"

#include <algorithm>
#include <tuple>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/admin/disk_states.h"
#include "client/health/capacity.h"
#include "client/health/cluster_nodes.h"
#include "client/health/findings.h"
#include "common/base/byte_units.h"
#include "common/types/cluster/nodes.h"

namespace ballast::admin {
namespace {

using GroupsReport = v1::admin::MasterGroups;

std::string NameOfNode(const v1::ListNodesResponse& cluster, uint32_t node_id) {
  const v1::Node* const node = client::FindNode(cluster, node_id);
  return node != nullptr ? node->name() : absl::StrCat("member ", node_id);
}

// Empty if the group's voters are its seats, and all of those stay.
std::string ReplacementText(const v1::ListNodesResponse& cluster,
                            const v1::GroupLayout::Group& group,
                            const v1::GetMembersResponse& leader) {
  std::vector<std::string> coming;
  std::vector<std::string> going;
  for (const uint32_t node_id : group.seats()) {
    const v1::Node* const node = client::FindNode(cluster, node_id);
    const v1::GroupMember* const member = client::FindMember(leader, node_id);
    if (node == nullptr || node->state() != v1::NODE_STATE_ACTIVE) {
      going.push_back(NameOfNode(cluster, node_id));
    } else if (member == nullptr || !member->voter()) {
      coming.push_back(node->name());
    }
  }
  for (const v1::GroupMember& member : leader.members()) {
    if (!absl::c_linear_search(group.seats(), member.node_id())) {
      going.push_back(NameOfNode(cluster, member.node_id()));
    }
  }
  std::vector<std::string> parts;
  if (!coming.empty()) parts.push_back("adds " + absl::StrJoin(coming, ", "));
  if (!going.empty()) parts.push_back("releases " + absl::StrJoin(going, ", "));
  if (static_cast<size_t>(group.seats_size()) < kSeatsPerGroup) {
    parts.emplace_back("waits for a spare machine");
  }
  return absl::StrJoin(parts, " and ");
}

// Empty if it waits for no data.
std::string AwaitedData(const v1::Node& node, const RemovalEvidence& evidence) {
  uint64_t bytes_left = 0;
  std::string blocked;
  for (const v1::ServerStatus& disk : client::ServersOfNode(node, evidence.servers)) {
    const auto cost = evidence.costs.find(disk.server_id());
    if (cost != evidence.costs.end() && cost->second.chunks_lost() > 0) {
      return absl::StrCat("its disk ", disk.name(),
                          ", which is down and has the last copy of some data; bring it back, or "
                          "use --force to accept the loss of ",
                          LostObjectsText(evidence.forced_cost));
    }
    if (disk.liveness() == v1::LIVENESS_DEAD) continue;
    for (const v1::DrainState& drain : evidence.drains) {
      if (drain.server_id() != disk.server_id()) continue;
      bytes_left += drain.bytes_left();
      if (drain.blocked().empty()) continue;
      blocked = absl::StrCat("the data on ", disk.name(), ", which cannot move: ", drain.blocked());
    }
  }
  if (!blocked.empty() || bytes_left == 0) return blocked;
  return absl::StrCat(FormatBytes(bytes_left), " to move to other machines");
}

std::string AwaitedStep(const v1::Node& node, const RemovalEvidence& evidence) {
  if (std::string data = AwaitedData(node, evidence); !data.empty() && !node.forced()) return data;
  if (evidence.has_seat) return "other machines to take over its votes and metadata";
  if (evidence.shards_migrate && !node.forced()) return "metadata to move between groups";
  return client::ServersOfNode(node, evidence.servers).empty()
             ? "its running requests to finish"
             : "the other machines to confirm that they have its data and keys";
}

}  // namespace

GroupsReport ReportMasterGroups(const v1::ListNodesResponse& cluster,
                                const v1::QueryResponse& shards, uint32_t fixed,
                                const std::map<uint32_t, v1::GetMembersResponse>& leaders) {
  const client::GroupCount count = client::CountGroups(cluster, shards, fixed);
  GroupsReport report;
  report.set_wanted(count.wanted);
  report.set_fixed(fixed);
  report.set_limit(count.limit);
  bool all_led = true;
  for (const uint32_t id : client::NodeGroups(cluster.layout())) {
    GroupsReport::Group& group = *report.add_groups();
    group.set_id(id);
    const v1::GroupLayout::Group* const seats = client::FindGroup(cluster.layout(), id);
    const auto found = leaders.find(id);
    const v1::GetMembersResponse* const leader = found == leaders.end() ? nullptr : &found->second;
    all_led &= leader != nullptr;
    if (seats != nullptr) {
      for (const uint32_t node_id : seats->seats())
        group.add_machines(NameOfNode(cluster, node_id));
    }
    if (leader != nullptr) {
      group.set_leader(NameOfNode(cluster, leader->node_id()));
      for (const v1::GroupMember& member : leader->members()) {
        if (member.voter() && member.responds()) group.set_voters(group.voters() + 1);
        if (member.voter() && seats == nullptr) {
          group.add_machines(NameOfNode(cluster, member.node_id()));
        }
      }
    }
    group.set_shards(
        static_cast<uint32_t>(absl::c_count(shards.configuration().shard_owner(), id)));
    for (const v1::MovingShard& shard : shards.moving()) {
      if (shard.to_group() == id) group.set_shards_coming(group.shards_coming() + 1);
      if (shard.from_group() == id) group.set_shards_going(group.shards_going() + 1);
    }

    const auto add_step = [&](const char* kind, const std::string& text) {
      GroupsReport::Step& step = *report.add_steps();
      step.set_kind(kind);
      step.set_group(id);
      step.set_text(absl::StrCat("group ", id, " ", text));
    };
    const bool configured = client::FindGroup(shards, id) != nullptr;
    if (!configured && seats != nullptr && seats->state() != v1::GroupLayout::STATE_SERVING) {
      group.set_state("forming");
      add_step("form", absl::StrCat("is forming, with ", group.voters(), " of ", kSeatsPerGroup,
                                    " voters"));
      continue;
    }
    if (client::IsLeaving(shards, id) || (!configured && seats != nullptr)) {
      group.set_state("merging");
      add_step("merge",
               absl::StrCat("is merging into the others; shards left: ", group.shards_going()));
      continue;
    }
    const bool joins = group.shards_coming() > 0 && shards.leaving_groups().empty();
    group.set_state(joins ? "joining" : "active");
    if (joins) {
      add_step("split", absl::StrCat("has received ", group.shards() - group.shards_coming(),
                                     " of its ", group.shards(), " shards"));
    }
    if (seats == nullptr || leader == nullptr) continue;
    const std::string replacement = ReplacementText(cluster, *seats, *leader);
    if (!replacement.empty()) add_step("replace", replacement);
  }
  report.set_settled(all_led && report.steps().empty() && count.present == count.wanted);
  return report;
}

std::string LostObjectsText(const v1::CheckRemovalResponse& cost) {
  return absl::StrCat(cost.shards_unsettled() > 0 ? "at least " : "",
                      client::Quantity(cost.objects_lost(), "object", "objects"));
}

absl::Status CheckOthersSuffice(const std::vector<v1::Node>& active, const v1::Node& node,
                                const std::set<uint32_t>& down) {
  size_t running = 0;
  std::vector<std::string> absent;
  for (const v1::Node& other : active) {
    if (other.node_id() == node.node_id()) continue;
    if (down.contains(other.node_id())) {
      absent.push_back(other.name());
    } else {
      ++running;
    }
  }
  const size_t majority = client::VotersFor(running + absent.size()) / 2 + 1;
  if (down.contains(node.node_id()) || absent.empty() || running > majority) {
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(
      absl::StrCat(node.name(), " is needed while ", absl::StrJoin(absent, ", "),
                   absent.size() == 1 ? " is down: first start or remove that machine"
                                      : " are down: first start or remove those machines"));
}

std::string RemovalWaitsFor(const v1::Node& node, const RemovalEvidence& evidence) {
  constexpr size_t kNamedDisksMax = 3;
  std::vector<std::string> down;
  for (const v1::ServerStatus& disk : evidence.servers.servers()) {
    if (disk.admin_state() == v1::SERVER_STATE_ACTIVE && disk.liveness() == v1::LIVENESS_DEAD &&
        !absl::c_linear_search(node.server_ids(), disk.server_id())) {
      down.push_back(absl::StrCat(disk.name(), " on ", HostOfAddress(disk.address())));
    }
  }
  if (down.size() > kNamedDisksMax) {
    down.resize(kNamedDisksMax);
    down.emplace_back("and more");
  }
  std::string text = AwaitedStep(node, evidence);
  if (!down.empty()) {
    absl::StrAppend(
        &text, "; disks that are down can hold it up until you repair, replace or remove them: ",
        absl::StrJoin(down, ", "));
  }
  return text;
}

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
