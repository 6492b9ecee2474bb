// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include "common/types/migrations.h"
#include "services/master/metadata/master_machine.h"

namespace ballast::master {

// The next few commands of a migration of the leader; none if `machine` has nothing left to convert.
// Each checks again at apply, so a late or repeated one does no harm.
std::vector<mlog::Command> PlanMigrationStep(MigrationId id, const MasterMachine& machine);

}  // namespace ballast::master
