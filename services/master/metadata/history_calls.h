// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "protos/history.pb.h"
#include "services/master/metadata/master_machine.h"

// The reads of protos/history.proto, over all served shards, without the responses' `shards`. Pure.

namespace ballast::master {

void ReadHistory(const MasterMachine& machine, const v1::GetHistoryRequest& request,
                 uint64_t unix_ms, uint64_t default_window_ms, v1::GetHistoryResponse& response);

// Returns the work that fills the response; DATA_LOSS if the database is damaged. With HasStoredTables it may run
// on any thread, and otherwise before the next Apply. Request and response outlive it.
absl::AnyInvocable<absl::Status()> PlanDeletedPage(const MasterMachine& machine,
                                                   const v1::ListDeletedRequest& request,
                                                   v1::ListDeletedResponse& response);

}  // namespace ballast::master
