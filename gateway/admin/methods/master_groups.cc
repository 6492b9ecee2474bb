// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/methods/master_groups.h"

#include <utility>

#include "absl/time/time.h"
#include "client/admin/cluster_nodes.h"
#include "client/master/group_leader.h"
#include "common/base/status_macros.h"
#include "common/rpc/channel_pool.h"
#include "common/rpc/shardctl_client.h"
#include "gateway/admin/group_report.h"

namespace ballast::admin {
namespace {

constexpr absl::Duration kLayoutReadLimit = absl::Seconds(2);

}  // namespace

std::map<uint32_t, v1::GetMembersResponse> AskGroupLeaders(Call& call,
                                                           const v1::ListNodesResponse& cluster,
                                                           const v1::QueryResponse& shards) {
  ChannelPool channels;
  std::map<uint32_t, v1::GetMembersResponse> leaders;
  for (const uint32_t id : client::NodeGroups(cluster.layout())) {
    auto members = client::GroupLeader(channels, call.cluster_id(), id)
                       .Members(client::MasterAddresses(cluster, shards, id));
    if (members.ok()) leaders[id] = *std::move(members);
  }
  return leaders;
}

absl::Status AddMasterGroups(Call& call, api::GetStatusResponse& response) {
  ShardctlClient& controller = call.client.controller();
  ASSIGN_OR_RETURN(const auto cluster, controller.Call<v1::ListNodesResponse>(
                                           v1::ListNodesRequest(), kLayoutReadLimit));
  ASSIGN_OR_RETURN(const auto shards, controller.Query(v1::QueryRequest(), kLayoutReadLimit));
  *response.mutable_master_groups() = ReportMasterGroups(
      cluster, shards, response.settings().master_groups(), AskGroupLeaders(call, cluster, shards));
  return absl::OkStatus();
}

}  // namespace ballast::admin
