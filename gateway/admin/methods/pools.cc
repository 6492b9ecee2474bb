// SPDX-License-Identifier: Apache-2.0
#include <string>
#include "absl/algorithm/container.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "gateway/admin/methods/call.h"
#include "protos/admin_machines.pb.h"
#include "protos/pool_service.pb.h"

namespace ballast::admin {
namespace {

using ServerList = google::protobuf::RepeatedPtrField<std::string>;

absl::StatusOr<v1::Pool> ReadPool(Call& call, const std::string& name) {
  v1::GetPoolRequest request;
  request.set_name(name);
  ASSIGN_OR_RETURN(const auto response, call.AskController<v1::GetPoolResponse>(request));
  return response.pool();
}

// The same change for each server; returns the pool as it is then.
absl::StatusOr<v1::Pool> PutEach(Call& call, v1::PutPoolServerRequest request,
                                 const ServerList& servers) {
  if (servers.empty()) return InvalidArgument("'servers' is empty");
  v1::PutPoolServerResponse response;
  for (const std::string& server : servers) {
    request.set_id(server);
    ASSIGN_OR_RETURN(response, call.client.controller().PutPoolServer(request));
  }
  return response.pool();
}

// A misspelled name must not add a server.
absl::StatusOr<v1::Pool> SetDraining(Call& call, const std::string& name, const ServerList& servers,
                                     bool draining) {
  ASSIGN_OR_RETURN(const v1::Pool pool, ReadPool(call, name));
  for (const std::string& id : servers) {
    if (absl::c_none_of(pool.servers(),
                        [&](const v1::PoolServer& server) { return server.id() == id; })) {
      return absl::NotFoundError(absl::StrCat("pool '", name, "' has no server '", id, "'"));
    }
  }
  v1::PutPoolServerRequest request;
  request.set_pool(name);
  request.set_draining(draining);
  return PutEach(call, request, servers);
}

absl::StatusOr<v1::Pool> CreatePool(Call& call, const api::CreatePoolRequest& wanted) {
  v1::CreatePoolRequest request;
  request.set_name(wanted.pool());
  request.set_points_per_weight(wanted.points_per_weight());
  ASSIGN_OR_RETURN(const auto response, call.client.controller().CreatePool(request));
  return response.pool();
}

absl::StatusOr<v1::DeletePoolResponse> DeletePool(Call& call,
                                                  const api::DeletePoolRequest& wanted) {
  v1::DeletePoolRequest request;
  request.set_name(wanted.pool());
  return call.client.controller().DeletePool(request);
}

absl::StatusOr<v1::ListPoolsResponse> ListPools(Call& call, const api::ListPoolsRequest&) {
  return call.AskController<v1::ListPoolsResponse>(v1::ListPoolsRequest());
}

absl::StatusOr<v1::Pool> GetPool(Call& call, const api::GetPoolRequest& request) {
  return ReadPool(call, request.pool());
}

absl::StatusOr<v1::Pool> AddPoolServers(Call& call, const api::AddPoolServersRequest& wanted) {
  v1::PutPoolServerRequest request;
  request.set_pool(wanted.pool());
  if (wanted.has_weight()) request.set_weight(wanted.weight());
  return PutEach(call, request, wanted.servers());
}

absl::StatusOr<v1::Pool> RemovePoolServers(Call& call,
                                           const api::RemovePoolServersRequest& wanted) {
  if (wanted.servers().empty()) return InvalidArgument("'servers' is empty");
  v1::RemovePoolServerRequest request;
  request.set_pool(wanted.pool());
  v1::RemovePoolServerResponse response;
  for (const std::string& server : wanted.servers()) {
    request.set_id(server);
    ASSIGN_OR_RETURN(response, call.client.controller().RemovePoolServer(request));
  }
  return response.pool();
}

absl::StatusOr<v1::Pool> DrainPoolServers(Call& call, const api::DrainPoolServersRequest& request) {
  return SetDraining(call, request.pool(), request.servers(), true);
}

absl::StatusOr<v1::Pool> UndrainPoolServers(Call& call,
                                            const api::UndrainPoolServersRequest& request) {
  return SetDraining(call, request.pool(), request.servers(), false);
}

absl::StatusOr<api::RouteKeysResponse> RouteKeys(Call& call, const api::RouteKeysRequest& wanted) {
  constexpr int kKeysMax = 1000;
  if (wanted.keys_size() > kKeysMax)
    return InvalidArgument("at most 1000 keys can be routed at once");
  v1::RouteRequest request;
  request.set_pool(wanted.pool());
  request.set_count(wanted.count());
  api::RouteKeysResponse response;
  for (const std::string& key : wanted.keys()) {
    request.set_key(key);
    ASSIGN_OR_RETURN(*response.add_routes(), call.AskController<v1::RouteResponse>(request));
  }
  return response;
}

}  // namespace

void AddPoolMethods(Handlers& handlers) {
  handlers.Add(CreatePool);
  handlers.Add(DeletePool);
  handlers.Add(ListPools);
  handlers.Add(GetPool);
  handlers.Add(AddPoolServers);
  handlers.Add(RemovePoolServers);
  handlers.Add(DrainPoolServers);
  handlers.Add(UndrainPoolServers);
  handlers.Add(RouteKeys);
}

}  // namespace ballast::admin
