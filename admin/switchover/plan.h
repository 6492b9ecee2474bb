// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "admin/contract.h"
#include "protos/admin_replication.pb.h"
#include "protos/admin_switch.pb.h"

// The decisions of a switch (docs/design/replication.md#switching-stores). Pure.

namespace ballast::admin::switchover {

using Record = api::SwitchRecord;
using StepRequest = api::RunSwitchStepRequest;

inline constexpr char kSwitch[] = "switch";
inline constexpr char kReturn[] = "return";
inline constexpr char kTakeover[] = "takeover";

struct Stores {
  std::string command;    // kSwitch moves the writes from `here` to `there`, and kReturn back
  api::SwitchState here;  // where the command runs
  api::SwitchState there;

  bool outward() const { return command == kSwitch; }
  const api::SwitchState& from() const { return outward() ? here : there; }
  const api::SwitchState& to() const { return outward() ? there : here; }
};

struct Action {
  StepRequest::Step step = StepRequest::STEP_UNSPECIFIED;
  bool here = true;
};

// Whether the store accepts writes, or may do so again without its peer.
bool HoldsWrites(const Record& record);
bool HasReplaced(const api::SwitchState& store, const std::string& cluster_id);

// Absent if nothing is left to do. FAILED_PRECONDITION says what to run instead.
absl::StatusOr<std::optional<Action>> PlanNext(const Stores& stores, bool cancel);
// All remaining steps, provided that each succeeds.
absl::StatusOr<std::vector<Action>> PlanAll(Stores stores, bool cancel);
StepRequest RequestOf(const Stores& stores, const Action& action);
// What a successful step does to the record, and to the states.
void ApplyStep(const StepRequest& request, Record& record);
void ApplyAction(const Action& action, Stores& stores);
// `other` names the store where the command does not run.
std::string ActionText(const Action& action, const std::string& other);

// Why waiting may not complete the copy; empty if nothing is wrong.
std::string ObstacleOf(const api::ReplicationStatus& status);
std::vector<std::string> PlanWarnings(const Stores& stores);

// The name of the key and of the destination that a switch creates for the peer.
std::string LinkName(const std::string& peer);

}  // namespace ballast::admin::switchover
