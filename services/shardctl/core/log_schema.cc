// SPDX-License-Identifier: Apache-2.0
#include "services/shardctl/core/log_schema.h"

#include "common/types/feature_level.h"
#include "common/types/master_groups.h"
#include "common/types/profile_choice.h"
#include "protos/shardctl_log.pb.h"

namespace ballast::shardctl {
namespace {

// One line for each command or field added after level 0, such as {"Command.new_command", 2}.
// See "Adding a command or field" in docs/internals/code_paths.md.
std::vector<GatedField> GatedFields() {
  return {
      {"ClusterRecord.rotation", 10},
      {"Command.SetState.expected_node_id", 10},
      {"Command.UpdateSettings.compact", kCompactModeLevel},
      {"Command.UpdateSettings.compression", kSpaceSavingLevel},
      {"Command.UpdateSettings.master_groups", kMasterGroupsLevel},
      {"Command.UpdateSettings.remove_protection", 5},
      {"Command.UpdateSettings.set_protection", 5},
      {"Command.claim_key", 10},
      {"Command.put_cluster", 2},
      {"ClusterRecord.layout", kMasterGroupsLevel},
  };
}

}  // namespace

const CommandSchema& LogSchema() {
  static const auto* const kSchema =
      new CommandSchema(*v1::shardctl_log::Command::descriptor(), GatedFields());
  return *kSchema;
}

}  // namespace ballast::shardctl
