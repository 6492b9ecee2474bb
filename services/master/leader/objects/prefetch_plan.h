// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include "protos/master_service.pb.h"
#include "services/master/metadata/history/as_of_reads.h"
#include "services/master/metadata/history/fork_reads.h"
#include "services/master/metadata/master_machine.h"
#include "services/master/metadata/objects/version_commands.h"

// Adds to `plan` the loading of the records that an operation will need (MasterMachine::PlanPrefetch).

namespace ballast::master {

inline void PlanPrefetch(const MasterMachine& machine, const mlog::Command& command,
                         std::vector<Prefetch>& plan) {
  const std::string& key = ChangedKey(command);
  if (key.empty()) return;
  machine.PlanPrefetch(key, command.version().version_id(), plan);
  machine.PlanPendingPrefetch(key, plan);
}

// For a GetObjectRequest or a StatObjectRequest.
template <typename Request>
void PlanReadPrefetch(const MasterMachine& machine, const Request& request,
                      std::vector<Prefetch>& plan) {
  if (request.has_as_of()) return PlanPrefetchAsOf(machine, request.key(), request.as_of(), plan);
  machine.PlanPrefetch(request.key(), request.version_id(), plan);
  PlanInheritedPrefetch(machine, request.key(), plan);
}

// Only of its reads.
inline void PlanPrefetch(const MasterMachine& machine, const v1::BatchRequest& request,
                         std::vector<Prefetch>& plan) {
  for (const v1::BatchRequest::Operation& one : request.operations()) {
    if (one.has_get_object()) {
      PlanReadPrefetch(machine, one.get_object(), plan);
    } else if (one.has_stat_object()) {
      PlanReadPrefetch(machine, one.stat_object(), plan);
    }
  }
}

}  // namespace ballast::master
