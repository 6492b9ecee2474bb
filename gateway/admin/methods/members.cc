// SPDX-License-Identifier: Apache-2.0
#include <algorithm>
#include <string>
#include <vector>
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "client/admin/cluster_nodes.h"
#include "client/master/group_leader.h"
#include "common/rpc/channel_pool.h"
#include "common/rpc/server_call.h"
#include "common/types/error.h"
#include "common/types/shard_config.h"
#include "gateway/admin/methods/call.h"
#include "gateway/s3/http/request.h"
#include "gateway/s3/http/response.h"
#include "protos/admin_machines.pb.h"
#include "protos/membership_service.pb.h"
#include "protos/shardctl_service.pb.h"

namespace ballast::admin {
namespace {

using MemberChange = v1::ChangeMembersRequest;

// A group without a leader, or a process that is starting, responds within seconds.
constexpr absl::Duration kMemberWait = absl::Seconds(10);
constexpr absl::Duration kSpareCallTimeout = absl::Seconds(2);

// Calls to the leader of one group, repeated while the errors are transient.
class MemberCalls {
 public:
  MemberCalls(Call& call, uint32_t group)
      : call_(call), group_(group), leader_(channels_, cluster_id()) {}

  absl::Status Change(MemberChange::Change change, const api::ChangeMemberRequest& member) {
    MemberChange request;
    request.set_change(change);
    request.set_node_id(member.node_id());
    request.set_address(member.address());
    return call_.Await(call_.timeout, [&] {
      const absl::Status found = Members().status();
      return found.ok() ? leader_.Change(request) : found;
    });
  }

  // Whether the process at the address is the node that is to be added.
  absl::Status CheckSpare(const api::ChangeMemberRequest& member) {
    return call_.Await(std::min(call_.timeout, kMemberWait), [&]() -> absl::Status {
      const auto spare = Ask<v1::GetMembersResponse>(member.address(), v1::GetMembersRequest());
      if (!spare.ok()) {
        return absl::Status(spare.status().code(), absl::StrCat("cannot add ", member.address(),
                                                                ": ", spare.status().message()));
      }
      if (spare->node_id() != member.node_id() || spare->group_id() != group_) {
        return InvalidArgument(absl::StrCat(member.address(), " is node ", spare->node_id(), " of ",
                                            spare->group_id() == 0
                                                ? std::string("the shard controllers")
                                                : absl::StrCat("group ", spare->group_id())));
      }
      return CheckShardCount(member.address());
    });
  }

  absl::StatusOr<v1::GetMembersResponse> List() {
    v1::GetMembersResponse group;
    RETURN_IF_ERROR(call_.Await(std::min(call_.timeout, kMemberWait), [&] {
      const auto members = Members();
      if (members.ok()) group = *members;
      return members.status();
    }));
    return group;
  }

 private:
  const std::string& cluster_id() const { return call_.client.cluster().cluster_id(); }

  template <typename Response, typename Request>
  absl::StatusOr<Response> Ask(const std::string& address, const Request& request) {
    return CallServer<Response>(*channels_.Get(address), cluster_id(), request, kSpareCallTimeout);
  }

  // A controller with another count would compute other configurations from the same log.
  absl::Status CheckShardCount(const std::string& address) {
    if (group_ != 0) return absl::OkStatus();
    ASSIGN_OR_RETURN(const auto spare,
                     Ask<v1::GetClusterResponse>(address, v1::GetClusterRequest()));
    const uint32_t shards = call_.client.cluster().shard_count();
    if (spare.shard_count() == shards) return absl::OkStatus();
    return InvalidArgument(absl::StrCat(address, " must be formatted with --shards ", shards));
  }

  absl::StatusOr<v1::GetMembersResponse> Members() {
    ASSIGN_OR_RETURN(const auto cluster,
                     call_.AskController<v1::QueryResponse>(v1::QueryRequest()));
    std::vector<std::string> addresses;
    if (group_ == 0) {
      addresses = call_.controllers;
      addresses.insert(addresses.end(), cluster.controllers().begin(), cluster.controllers().end());
    } else {
      addresses = client::GroupAddresses(cluster.configuration(), group_);
    }
    if (addresses.empty()) return absl::NotFoundError(absl::StrCat("there is no group ", group_));
    return leader_.Members(addresses);
  }

  Call& call_;
  const uint32_t group_;
  ChannelPool channels_;
  client::GroupLeader leader_;
};

absl::StatusOr<v1::GetMembersResponse> ListMembers(Call& call,
                                                   const api::ListMembersRequest& request) {
  return MemberCalls(call, request.group()).List();
}

absl::StatusOr<v1::GetMembersResponse> ChangeMember(Call& call,
                                                    const api::ChangeMemberRequest& request) {
  if (request.change() == MemberChange::CHANGE_UNSPECIFIED || request.node_id() == 0)
    return InvalidArgument("'change' and 'node_id' are required");
  MemberCalls calls(call, request.group());
  const bool adds = request.change() == MemberChange::CHANGE_ADD_LEARNER;
  if (adds) {
    RETURN_IF_ERROR(ValidateAddress(request.address()));
    RETURN_IF_ERROR(calls.CheckSpare(request));
  }
  RETURN_IF_ERROR(calls.Change(request.change(), request));
  if (adds && !request.learner())
    RETURN_IF_ERROR(calls.Change(MemberChange::CHANGE_PROMOTE, request));
  return calls.List();
}

}  // namespace

void AddMemberMethods(Handlers& handlers) {
  handlers.Add(ListMembers);
  handlers.Add(ChangeMember);
}

}  // namespace ballast::admin
