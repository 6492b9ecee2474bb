// SPDX-License-Identifier: Apache-2.0
// How a MetadataClient opens and closes its sessions.
#include <algorithm>
#include <map>
#include <vector>

#include "client/master/metadata_client.h"
#include "common/base/status_macros.h"
#include "common/types/limits.h"

namespace ballast::client {
namespace {

// Opening a session costs a write of the log. A client that has so many will probably need more, and
// doubles them with each call.
constexpr size_t kSessionsBeforeDoubling = 8;

v1::OpenSessionsRequest RequestFor(absl::Span<const ShardId> shards) {
  v1::OpenSessionsRequest request;
  for (const ShardId shard : shards) request.add_shards(shard.value());
  return request;
}

absl::Status AdoptAll(absl::Span<const ShardId> shards, const v1::OpenSessionsResponse& response,
                      RequestIdentity& identity) {
  if (!std::ranges::equal(shards, response.session_ids(), [](ShardId shard, uint64_t id) {
        return ShardOf(SessionId(id)) == shard;
      })) {
    return absl::InternalError("the master opened a session for another shard");
  }
  for (const uint64_t id : response.session_ids()) {
    identity.Adopt(ShardOf(SessionId(id)), SessionId(id));
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<v1::RequestId> MetadataClient::BeginRequest(ShardId shard,
                                                           const CallControl& control) {
  while (true) {
    if (auto request = identity_.Begin(shard); request.has_value()) {
      return *request;
    }
    const std::vector<ShardId> shards = ClaimShards(shard);
    if (shards.empty()) continue;
    const bool together = shards.size() > 1 && TryOpenSessions(shards, control);
    ReleaseShards(absl::MakeSpan(shards).subspan(1));
    const absl::Status opened = together ? absl::OkStatus() : OpenSession(shard, control);
    ReleaseShards({shard});
    RETURN_IF_ERROR(opened);
  }
}

std::vector<ShardId> MetadataClient::ClaimShards(ShardId shard) {
  const std::vector<GroupId> groups = routing_.ServingGroups();
  absl::MutexLock lock(&open_mu_);
  const auto free = [this, shard]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(open_mu_) {
    return !opening_.contains(shard);
  };
  open_mu_.Await(absl::Condition(&free));
  const std::set<ShardId> held = identity_.Shards();
  if (held.contains(shard)) return {};
  std::vector<ShardId> shards = {shard};
  size_t count = held.size() >= kSessionsBeforeDoubling ? held.size() : 1;
  if (writes_often_ || count > kOpenSessionsMax) count = kOpenSessionsMax;
  if (shard.value() >= groups.size()) count = 1;
  for (size_t step = 1; step < groups.size() && shards.size() < count; ++step) {
    const ShardId other((shard.value() + step) % groups.size());
    if (groups[other.value()] == groups[shard.value()] && !held.contains(other) &&
        !opening_.contains(other)) {
      shards.push_back(other);
    }
  }
  opening_.insert(shards.begin(), shards.end());
  return shards;
}

void MetadataClient::ReleaseShards(absl::Span<const ShardId> shards) {
  absl::MutexLock lock(&open_mu_);
  for (const ShardId shard : shards) opening_.erase(shard);
}

bool MetadataClient::TryOpenSessions(absl::Span<const ShardId> shards, const CallControl& control) {
  absl::StatusOr<Route> route = routing_.Find(Target(shards.front()));
  if (!route.ok()) return false;
  const absl::Duration timeout = std::min(control.rpc_timeout.value_or(Patience(*route, 0)),
                                          control.limits.value_or(limits_).total);
  v1::OpenSessionsResponse response;
  const absl::Status status = api_.Call(route->address, {timeout, control.cancel, !route->alone},
                                        RequestFor(shards), &response);
  if (status.ok()) return AdoptAll(shards, response, identity_).ok();
  route->shard.reset();  // a refusal may concern any of them
  LearnFrom(*route, status);
  return false;
}

absl::Status MetadataClient::OpenSession(ShardId shard, const CallControl& control) {
  ASSIGN_OR_RETURN(const auto response,
                   Ask<v1::OpenSessionsResponse>(Target(shard), RequestFor({shard}), control));
  return AdoptAll({shard}, response, identity_);
}

void MetadataClient::CloseSessions() {
  std::map<std::string, v1::CloseSessionsRequest> by_address;
  const auto close = [this](const std::string& address, v1::CloseSessionsRequest& request) {
    v1::CloseSessionsResponse response;
    // An idle session ends by itself; a dying client must not wait for a dead master.
    api_.Call(address, CallContext{kBestEffortTimeout, nullptr}, request, &response).IgnoreError();
    request.Clear();
  };
  for (const SessionId id : identity_.TakeAll()) {
    const auto route = routing_.Find(Target(ShardOf(id)));
    if (!route.ok()) {
      continue;
    }
    v1::CloseSessionsRequest& request = by_address[route->address];
    request.add_session_ids(id.value());
    if (request.session_ids_size() == static_cast<int>(kOpenSessionsMax)) {
      close(route->address, request);
    }
  }
  for (auto& [address, request] : by_address) {
    if (request.session_ids_size() > 0) {
      close(address, request);
    }
  }
}

}  // namespace ballast::client
