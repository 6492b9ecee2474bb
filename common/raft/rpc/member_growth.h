// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "common/env/files/file_system.h"
#include "common/raft/state_machine.h"
#include "common/raft/storage/member_folder.h"
#include "common/raft/transport.h"

namespace ballast {

// Makes the only member of a group, which must not be running, one of 3 or 5 voters ("1=HOST:PORT",
// ...; itself among them), with all its data. The others are formatted with the same voters; when all
// run, this one founds the group, and the others take over its data before they count. Blocks for as
// long as a start and a snapshot take. Durable on return; after a crash in between: again.
//   INVALID_ARGUMENT      the voters are no 3 or 5, or this node is none of them
//   FAILED_PRECONDITION   the group has other voters already; codes of MemberFolder::Open
//   any other             the disk is full or fails; the text says what to do, then: again
absl::Status GrowMember(
    FileSystem& fs, const std::string& folder, absl::string_view service,
    const std::vector<std::string>& voters,
    const std::function<std::unique_ptr<StateMachine>(const MemberIdentity&)>& make_machine);

// The transport of a group of one voter: there is nobody to talk to.
class LoopbackTransport final : public RaftTransport {
 public:
  void Send(NodeId, std::string) override {}
  void SetReceiver(Receiver) override {}
};

}  // namespace ballast
