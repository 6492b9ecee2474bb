// SPDX-License-Identifier: Apache-2.0
#include "node/server_retirement.h"

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"

namespace ballast::standalone {
namespace {

constexpr int kUndoTriesMax = 5;

// With the id 0 if there is none.
v1::Node OwnerOfServer(const v1::ListNodesResponse& cluster, const std::string& server_id) {
  for (const v1::Node& node : cluster.nodes()) {
    if (absl::c_linear_search(node.server_ids(), server_id)) return node;
  }
  return {};
}

}  // namespace

absl::Status RetireServer(
    uint32_t node_id, const std::string& server_id, v1::ServerState state,
    absl::FunctionRef<absl::Status(const v1::SetServerStateRequest&)> set_state,
    absl::FunctionRef<absl::StatusOr<v1::ListNodesResponse>()> list_nodes) {
  v1::SetServerStateRequest request;
  request.set_server_id(server_id);
  request.set_state(state);
  request.set_expected_node_id(node_id);
  absl::Status status = set_state(request);
  if (ReasonOf(status) == v1::REASON_VERSION_MISMATCH) return status;
  request.clear_expected_node_id();
  if (ReasonOf(status) == v1::REASON_NOT_SUPPORTED_YET) {
    ASSIGN_OR_RETURN(const v1::ListNodesResponse before, list_nodes());
    if (OwnerOfServer(before, server_id).node_id() != node_id) {
      return MakeError(v1::REASON_VERSION_MISMATCH,
                       absl::StrCat("server ", server_id, " was taken over by another node"));
    }
    status = set_state(request);
  }
  // Also after a timeout, and after a success: a leader of an older release ignores the condition.
  request.set_state(v1::SERVER_STATE_ACTIVE);
  absl::Status undone;
  for (int i = 0; i < kUndoTriesMax; ++i) {  // no later step returns to this server
    const absl::StatusOr<v1::ListNodesResponse> after = list_nodes();
    if (after.ok() && OwnerOfServer(*after, server_id).state() != v1::NODE_STATE_ACTIVE) {
      return status;
    }
    undone = after.ok() ? set_state(request) : after.status();
    if (!absl::IsUnavailable(undone) && !absl::IsDeadlineExceeded(undone)) break;
  }
  return undone;
}

}  // namespace ballast::standalone
