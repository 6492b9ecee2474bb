// SPDX-License-Identifier: Apache-2.0
#include "absl/status/status.h"
#include "gateway/admin/methods/call.h"
#include "gateway/admin/switchover/coordinator.h"
#include "gateway/admin/switchover/state.h"
#include "gateway/admin/switchover/steps.h"
#include "gateway/admin/switchover/takeover.h"
#include "protos/admin_switch.pb.h"

// The methods that move the writes between a store and its copy.

namespace ballast::admin {
namespace {

absl::Status SwitchToCopy(Call& call, const api::SwitchToCopyRequest& request,
                          switchover::Report report) {
  return switchover::Coordinate(call, switchover::kSwitch, request.options(), report);
}

absl::Status ReturnFromCopy(Call& call, const api::ReturnFromCopyRequest& request,
                            switchover::Report report) {
  return switchover::Coordinate(call, switchover::kReturn, request.options(), report);
}

}  // namespace

void AddSwitchMethods(Handlers& handlers) {
  handlers.Add(SwitchToCopy);
  handlers.Add(ReturnFromCopy);
  handlers.Add(switchover::TakeOver);
  handlers.Add(switchover::ReadState);
  handlers.Add(switchover::RunStep);
}

}  // namespace ballast::admin
