// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/public/cluster_status.h"
#include "gtest/gtest.h"

namespace ballast::client {

// The status of a healthy cluster of ballastd, which tests then change.
class JoinedStatusTest : public ::testing::Test {
 protected:
  // One ballastd with the disk /d per letter, named n1, n2, ...: a voter, a learner or a spare.
  void Start(const std::string& roles, uint32_t replicas) {
    status_.cluster_id = "ID";
    status_.shard_count = 1;
    status_.servers = std::vector<v1::ServerStatus>();
    status_.registry.mutable_settings()->set_default_replicas(replicas);
    status_.registry.mutable_settings()->set_min_replicas(replicas - 1);
    for (uint32_t id = 1; id <= roles.size(); ++id) {
      const char role = roles[id - 1];
      AddNode(id, role == 'v'   ? MemberRole::kVoter
                  : role == 'l' ? MemberRole::kLearner
                                : MemberRole::kSpare);
    }
    SetObjects(replicas, replicas);
  }
  void AddNode(uint32_t id, MemberRole role) {
    const std::string host = absl::StrCat("host", id);
    v1::Node& node = status_.nodes.emplace_back();
    node.set_name(absl::StrCat("n", id));
    node.set_zone(node.name());
    node.set_address(host + ":7400");
    node.add_server_ids(absl::StrCat("id", id));
    v1::RegisteredServer& entry = *status_.registry.add_servers();
    entry.set_server_id(node.server_ids(0));
    entry.set_name("/d");
    entry.set_zone(node.zone());
    entry.set_address(host + ":7402");
    v1::ServerStatus& server = status_.servers->emplace_back();
    server.set_server_id(entry.server_id());
    server.set_liveness(v1::LIVENESS_ALIVE);
    server.set_device_id(id);
    server.set_capacity_bytes(1000);
    const auto fill = [&](auto member) {
      member.set_is_leader(id == 1);
      member.set_leader_address(role == MemberRole::kSpare ? "" : "host1:7400");
      member.set_process_id(id);
      return member;
    };
    v1::GetGroupStatusResponse master = fill(v1::GetGroupStatusResponse());
    master.mutable_node_storage()->set_metadata_copies_wanted(
        status_.registry.settings().default_replicas());
    v1::NodeStorageStatus::Disk& disk = *master.mutable_node_storage()->add_disks();
    disk.set_path("/d");
    disk.set_server_id(entry.server_id());
    disk.set_device_id(id);
    disk.set_metadata(v1::NodeStorageStatus::Disk::METADATA_CURRENT);
    status_.members.push_back({1, host + ":7401", master, role});
    status_.controllers.push_back({node.address(), fill(v1::GetControllerStatusResponse()), role});
  }
  // A working disk of machine n<id>, without metadata.
  v1::NodeStorageStatus::Disk& AddDisk(uint32_t id, const std::string& path) {
    const std::string server_id = absl::StrCat("id", id, path);
    const uint64_t device = 100 + status_.servers->size();
    status_.nodes[id - 1].add_server_ids(server_id);
    v1::RegisteredServer& entry = *status_.registry.add_servers();
    entry = status_.registry.servers(static_cast<int>(id) - 1);
    entry.set_server_id(server_id);
    entry.set_name(path);
    v1::ServerStatus server = (*status_.servers)[id - 1];
    server.set_server_id(server_id);
    server.set_device_id(device);
    status_.servers->push_back(server);
    auto& disk = *status_.members[id - 1].status->mutable_node_storage()->add_disks();
    disk.set_path(path);
    disk.set_server_id(server_id);
    disk.set_device_id(device);
    disk.set_metadata(v1::NodeStorageStatus::Disk::METADATA_NONE);
    return disk;
  }
  // Seven objects.
  void SetObjects(uint32_t copies, uint32_t zones) {
    const auto fill = [](auto* histogram, uint32_t bucket) {
      histogram->Resize(static_cast<int>(bucket), 0);
      histogram->Add(7);
    };
    counts_.Clear();
    fill(counts_.mutable_objects_by_copies(), copies);
    fill(counts_.mutable_objects_by_devices(), copies);
    fill(counts_.mutable_objects_by_zones(), zones);
    counts_.set_shards_counted(1);
  }

  ClusterStatus status_;
  v1::CountCopiesResponse counts_;
};

}  // namespace ballast::client
