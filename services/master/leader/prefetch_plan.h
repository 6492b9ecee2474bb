// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <vector>

#include "protos/master_service.pb.h"
#include "services/master/metadata/master_machine.h"

// Adds to `plan` the loading of the records that an operation will need (MasterMachine::PlanPrefetch).

namespace ballast::master {

inline void PlanPrefetch(const MasterMachine& machine, const mlog::Command& command,
                         std::vector<Prefetch>& plan) {
  for (const std::string* key :
       {&command.put_inline().key(), &command.commit().key(), &command.delete_object().key(),
        &command.update_metadata().key(), &command.set_object_lock().key(),
        &command.set_replication().key(), &command.restore_deleted().key()}) {
    if (key->empty()) continue;
    machine.PlanPrefetch(*key, command.version().version_id(), plan);
    machine.PlanPendingPrefetch(*key, plan);
  }
}

// Only of its reads.
inline void PlanPrefetch(const MasterMachine& machine, const v1::BatchRequest& request,
                         std::vector<Prefetch>& plan) {
  for (const v1::BatchRequest::Operation& one : request.operations()) {
    if (one.has_get_object()) {
      machine.PlanPrefetch(one.get_object().key(), one.get_object().version_id(), plan);
    } else if (one.has_stat_object()) {
      machine.PlanPrefetch(one.stat_object().key(), one.stat_object().version_id(), plan);
    }
  }
}

}  // namespace ballast::master
