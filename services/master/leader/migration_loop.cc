// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/migration_loop.h"

#include <string>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "services/master/migrations/replicated_steps.h"

namespace ballast::master {

void MigrationLoop::Tick() {
  if (proposing_) return;
  const std::string group = absl::StrCat("group ", machine_.group().value());
  for (const MigrationId id : MigrationsOf(MigrationRunner::kLeader)) {
    std::vector<mlog::Command> commands = PlanMigrationStep(id, machine_);
    if (commands.empty()) {
      if (running_ == id) {
        LogMigrationFinished(id, group);
        running_.reset();
      }
      continue;
    }
    if (std::exchange(running_, id) != id) LogMigrationRunning(id, group);
    proposing_ = true;
    ProposeAll(proposer_, std::move(commands), life_.Guard([this](const ProposedResults& results) {
      proposing_ = false;
      if (absl::c_all_of(results, WasExecuted)) Tick();
    }));
    return;
  }
}

}  // namespace ballast::master
