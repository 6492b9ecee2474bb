// SPDX-License-Identifier: Apache-2.0
#include "services/master/migrations/replicated_steps.h"

#include <cstddef>

namespace ballast::master {
namespace {

// Each moves up to 256 events, so a step takes some milliseconds to apply.
constexpr size_t kStepCommandsMax = 8;

std::vector<mlog::Command> PlanStoredEvents(const MasterMachine& machine) {
  std::vector<mlog::Command> commands;
  machine.ForEachServedShard([&](const Shard& shard) {
    if (shard.events().queues().empty() || commands.size() == kStepCommandsMax) return;
    commands.emplace_back(CommandFor(shard.id())).mutable_maintain_events();
  });
  return commands;
}

std::vector<mlog::Command> PlanSharedRules(const MasterMachine& machine) {
  std::vector<mlog::Command> commands;
  if (machine.RepeatsRules()) commands.emplace_back().mutable_set_group_rules();
  return commands;
}

}  // namespace

std::vector<mlog::Command> PlanMigrationStep(MigrationId id, const MasterMachine& machine) {
  switch (id) {
    case MigrationId::kStoredEvents:
      return PlanStoredEvents(machine);
    case MigrationId::kSharedRules:
      return PlanSharedRules(machine);
    default:  // kUnlabelledStripes needs what chunk servers report, so it is a part of StripeAdoption
      return {};
  }
}

}  // namespace ballast::master
