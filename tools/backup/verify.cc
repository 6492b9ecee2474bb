// SPDX-License-Identifier: Apache-2.0
#include "tools/backup/verify.h"

#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "protos/cluster_service.pb.h"
#include "services/master/metadata/master_machine.h"
#include "services/shardctl/core/config_machine.h"
#include "services/shardctl/core/rotation_rules.h"

namespace ballast::backup {
namespace {

absl::Status Incomplete(absl::string_view reason) {
  return absl::DataLossError(absl::StrCat("the backup is inconsistent: ", reason));
}

absl::Status VerifyController(BackupReader& reader, BackupContents& contents) {
  shardctl::ConfigMachine machine(reader.header().shard_count());
  RETURN_IF_ERROR(reader.ReadImages([&](const std::string& name, absl::string_view image) {
    return machine.RestoreImage(name, image);
  }));
  const ShardConfig* const configuration = machine.FindConfig(machine.current_version());
  if (configuration == nullptr) return Incomplete("it has no configuration");
  contents.owners = configuration->owners;
  contents.registry = machine.RegistryProto();
  contents.has_layout = machine.cluster().has_layout();
  contents.secured = machine.cluster().mode() != v1::SECURITY_MODE_OPEN;
  contents.authority = machine.cluster().authority();
  contents.sealed_authority_key = machine.cluster().sealed_authority_key();
  contents.rotating = shardctl::IsRotating(machine.cluster());
  for (const auto& principal : machine.cluster().principals()) {
    contents.principals[principal.id()] = principal.public_key();
    if (principal.revoked()) contents.revoked.insert(principal.id());
  }
  for (const auto& node : machine.cluster().nodes()) {
    if (node.state() == v1::NODE_STATE_ACTIVE) contents.nodes[node.node_id()] = node.name();
    contents.node_ids[node.principal_id()] = node.node_id();
    for (const std::string& id : node.server_ids()) contents.machines[id] = node.name();
  }
  return absl::OkStatus();
}

absl::Status VerifyMasters(BackupReader& reader, GroupId group, const std::vector<GroupId>& owners,
                           absl::FunctionRef<void(const master::Shard&)> visit) {
  bool has_group_image = false;
  master::MasterMachine machine(group, reader.header().shard_count());
  RETURN_IF_ERROR(reader.ReadImages([&](const std::string& name, absl::string_view image) {
    machine.DropShards();
    has_group_image |= name == machine.ImageNames().front();
    absl::Status status = machine.RestoreImage(name, image);
    machine.ForEachShard([&](const master::Shard& shard) {
      if (shard.owned() && owners[shard.id().value()] == group) {
        visit(shard);
      } else if (shard.serving()) {
        status = Incomplete(absl::StrCat("group ", group.value(), " does not own ", name));
      }
    });
    return status;
  }));
  return has_group_image ? absl::OkStatus() : Incomplete("a group image is missing");
}

}  // namespace

absl::StatusOr<BackupContents> VerifyBackup(File& file,
                                            absl::FunctionRef<void(const master::Shard&)> visit) {
  ASSIGN_OR_RETURN(BackupReader reader, BackupReader::Open(file));
  BackupContents contents;
  contents.header = reader.header();
  uint32_t shards = 0;
  const auto count = [&](const master::Shard& shard) {
    ++shards;
    visit(shard);
  };
  while (true) {
    ASSIGN_OR_RETURN(const std::optional<format::Group> group, reader.NextGroup());
    if (!group.has_value()) break;
    contents.groups.push_back(*group);
    RETURN_IF_ERROR(group->group_id() == 0 ? VerifyController(reader, contents)
                                           : VerifyMasters(reader, GroupId(group->group_id()),
                                                           contents.owners, count));
  }
  if (shards != contents.header.shard_count()) {
    return Incomplete(
        absl::StrCat("it holds ", shards, " of ", contents.header.shard_count(), " shards"));
  }
  return contents;
}

}  // namespace ballast::backup
