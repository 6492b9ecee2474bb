// SPDX-License-Identifier: Apache-2.0
#include "gateway/json/remote/client_backend.h"

#include "client/master/metadata_client.h"
#include "common/base/status_macros.h"
#include "gateway/json/remote/cluster_views.h"

namespace ballast::gateway {

absl::StatusOr<v1::ListServersResponse> ListServers(client::Client& client) {
  return client.metadata().AskAnyGroup<v1::ListServersResponse>(v1::ListServersRequest(),
                                                                client::CallControl());
}

absl::Duration MovesTimeout(size_t moves) {
  return absl::Minutes(1) + absl::Seconds(20) * static_cast<int64_t>(moves);
}

absl::StatusOr<std::vector<ServerRow>> ClientBackend::Servers() {
  ASSIGN_OR_RETURN(Connection* const cluster, Connect());
  ASSIGN_OR_RETURN(const v1::ListServersResponse response, ListServers(*cluster->client));
  return RowsOf(response);
}

absl::StatusOr<BalanceReport> ClientBackend::CheckBalance() {
  ASSIGN_OR_RETURN(Connection* const cluster, Connect());
  ASSIGN_OR_RETURN(const v1::CheckBalanceResponse response, cluster->client->CheckBalance());
  return BalanceOf(response);
}

absl::StatusOr<std::string> ClientBackend::Read(const std::string& key) {
  ASSIGN_OR_RETURN(Connection* const cluster, Connect());
  return cluster->values->Read(key);
}

absl::Status ClientBackend::Write(const std::string& key, const std::string& value) {
  ASSIGN_OR_RETURN(Connection* const cluster, Connect());
  return cluster->values->Write(key, value);
}

absl::Status ClientBackend::CompareAndSet(const std::string& key, const std::string& from,
                                          const std::string& to) {
  ASSIGN_OR_RETURN(Connection* const cluster, Connect());
  return cluster->values->CompareAndSet(key, from, to);
}

absl::StatusOr<std::vector<std::string>> ClientBackend::AddServer(const std::string& server,
                                                                  std::optional<double> weight) {
  ASSIGN_OR_RETURN(Connection* const cluster, Connect());
  return cluster->pool->AddServer(server, weight);
}

absl::StatusOr<std::vector<std::string>> ClientBackend::RemoveServer(const std::string& server) {
  ASSIGN_OR_RETURN(Connection* const cluster, Connect());
  return cluster->pool->RemoveServer(server);
}

absl::StatusOr<std::vector<std::string>> ClientBackend::Route(const std::string& key) {
  ASSIGN_OR_RETURN(Connection* const cluster, Connect());
  return cluster->pool->Route(key);
}

}  // namespace ballast::gateway
