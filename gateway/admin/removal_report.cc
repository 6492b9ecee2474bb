// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/removal_report.h"

#include <cstdint>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/admin/cluster_nodes.h"
#include "client/admin/findings.h"
#include "common/base/byte_units.h"

namespace ballast::admin {
namespace {

// Empty if it waits for no data.
std::string AwaitedData(const v1::Node& node, const RemovalEvidence& evidence) {
  uint64_t bytes_left = 0;
  std::string blocked;
  for (const v1::ServerStatus& disk : client::ServersOfNode(node, evidence.servers)) {
    const auto cost = evidence.costs.find(disk.server_id());
    if (cost != evidence.costs.end() && cost->second.chunks_lost() > 0) {
      return absl::StrCat("its disk ", disk.name(),
                          ", which is down and has the last copy of some data; bring it back, or "
                          "use --force to accept the loss of ",
                          LostObjectsText(evidence.forced_cost));
    }
    if (disk.liveness() == v1::LIVENESS_DEAD) continue;
    for (const v1::DrainState& drain : evidence.drains) {
      if (drain.server_id() != disk.server_id()) continue;
      bytes_left += drain.bytes_left();
      if (drain.blocked().empty()) continue;
      blocked = absl::StrCat("the data on ", disk.name(), ", which cannot move: ", drain.blocked());
    }
  }
  if (!blocked.empty() || bytes_left == 0) return blocked;
  return absl::StrCat(FormatBytes(bytes_left), " to move to other machines");
}

std::string AwaitedStep(const v1::Node& node, const RemovalEvidence& evidence) {
  if (std::string data = AwaitedData(node, evidence); !data.empty() && !node.forced()) return data;
  if (evidence.has_seat) return "other machines to take over its votes and metadata";
  if (evidence.shards_migrate && !node.forced()) return "metadata to move between groups";
  return client::ServersOfNode(node, evidence.servers).empty()
             ? "its running requests to finish"
             : "the other machines to confirm that they have its data and keys";
}

}  // namespace

std::string LostObjectsText(const v1::CheckRemovalResponse& cost) {
  return absl::StrCat(cost.shards_unsettled() > 0 ? "at least " : "",
                      client::Quantity(cost.objects_lost(), "object", "objects"));
}

absl::Status CheckOthersSuffice(const std::vector<v1::Node>& active, const v1::Node& node,
                                const std::set<uint32_t>& down) {
  size_t running = 0;
  std::vector<std::string> absent;
  for (const v1::Node& other : active) {
    if (other.node_id() == node.node_id()) continue;
    if (down.contains(other.node_id())) {
      absent.push_back(other.name());
    } else {
      ++running;
    }
  }
  const size_t majority = client::VotersFor(running + absent.size()) / 2 + 1;
  if (down.contains(node.node_id()) || absent.empty() || running > majority) {
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(
      absl::StrCat(node.name(), " is needed while ", absl::StrJoin(absent, ", "),
                   absent.size() == 1 ? " is down: first start or remove that machine"
                                      : " are down: first start or remove those machines"));
}

std::string RemovalWaitsFor(const v1::Node& node, const RemovalEvidence& evidence) {
  constexpr size_t kNamedDisksMax = 3;
  std::vector<std::string> down;
  for (const v1::ServerStatus& disk : evidence.servers.servers()) {
    if (disk.admin_state() == v1::SERVER_STATE_ACTIVE && disk.liveness() == v1::LIVENESS_DEAD &&
        !absl::c_linear_search(node.server_ids(), disk.server_id())) {
      down.push_back(absl::StrCat(disk.name(), " on ", HostOfAddress(disk.address())));
    }
  }
  if (down.size() > kNamedDisksMax) {
    down.resize(kNamedDisksMax);
    down.emplace_back("and more");
  }
  std::string text = AwaitedStep(node, evidence);
  if (!down.empty()) {
    absl::StrAppend(
        &text, "; disks that are down can hold it up until you repair, replace or remove them: ",
        absl::StrJoin(down, ", "));
  }
  return text;
}

}  // namespace ballast::admin
