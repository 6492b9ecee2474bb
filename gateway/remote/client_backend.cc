// SPDX-License-Identifier: Apache-2.0
#include "gateway/remote/client_backend.h"

#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/master/metadata_client.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/types/error.h"
#include "common/types/objects/key.h"
#include "gateway/remote/cluster_views.h"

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

namespace {

constexpr uint32_t kAllServers = 10'000;  // a pool has no more
// The longest message, and so the longest value that one can carry.
constexpr uint64_t kReadBytesMax = MiB(16);

std::vector<std::string> NamesOf(const v1::Pool& pool) {
  std::vector<std::string> names;
  for (const v1::PoolServer& server : pool.servers()) {
    names.push_back(server.id());
  }
  return names;
}

}  // namespace

absl::StatusOr<std::vector<std::string>> ClientBackend::AddServer(const std::string& server,
                                                                  std::optional<double> weight) {
  ASSIGN_OR_RETURN(Connection* const cluster, Connect());
  ShardctlClient& controller = cluster->client->controller();
  v1::PutPoolServerRequest put;
  put.set_pool(pool_);
  put.set_id(server);
  if (weight.has_value()) {
    put.set_weight(*weight);
  }
  auto answer = controller.PutPoolServer(put);
  if (ReasonOf(answer.status()) == v1::REASON_POOL_NOT_FOUND) {
    v1::CreatePoolRequest create;
    create.set_name(pool_);
    RETURN_IF_ERROR(controller.CreatePool(create).status());
    answer = controller.PutPoolServer(put);
  }
  RETURN_IF_ERROR(answer.status());
  return NamesOf(answer->pool());
}

absl::StatusOr<std::vector<std::string>> ClientBackend::RemoveServer(const std::string& server) {
  ASSIGN_OR_RETURN(Connection* const cluster, Connect());
  v1::RemovePoolServerRequest remove;
  remove.set_pool(pool_);
  remove.set_id(server);
  ASSIGN_OR_RETURN(const auto answer, cluster->client->controller().RemovePoolServer(remove));
  return NamesOf(answer.pool());
}

absl::StatusOr<std::vector<std::string>> ClientBackend::Route(const std::string& key) {
  ASSIGN_OR_RETURN(Connection* const cluster, Connect());
  v1::RouteRequest route;
  route.set_pool(pool_);
  route.set_key(key);
  route.set_count(kAllServers);
  const auto answer = cluster->client->controller().Route(route);
  if (ReasonOf(answer.status()) == v1::REASON_POOL_NOT_FOUND) {
    return std::vector<std::string>();
  }
  RETURN_IF_ERROR(answer.status());
  return std::vector<std::string>(answer->servers().begin(), answer->servers().end());
}

absl::Status ClientBackend::CheckKey(const std::string& key) const {
  return !values_.reserved_prefix.empty() && absl::StartsWith(key, values_.reserved_prefix)
             ? InvalidArgument("keys that begin with U+10FFFF are reserved")
             : absl::OkStatus();
}

absl::StatusOr<ClientBackend::VersionedValue> ClientBackend::Get(const std::string& key) {
  ASSIGN_OR_RETURN(Connection* const cluster, Connect());
  RETURN_IF_ERROR(CheckKey(key));
  VersionedValue found;
  const std::unique_ptr<client::Sink> sink = client::MakeStringSink(&found.value, kReadBytesMax);
  const auto result = cluster->client->Get(key, *sink, client::GetOptions());
  if (absl::IsResourceExhausted(result.status()) &&
      ReasonOf(result.status()) == v1::REASON_UNSPECIFIED) {
    return InvalidArgument(absl::StrCat("the object is longer than ", FormatBytes(kReadBytesMax)));
  }
  RETURN_IF_ERROR(result.status());
  if (!IsValidUtf8(found.value)) {
    return InvalidArgument("the object is not UTF-8 text");
  }
  found.generation = result->object.generation();
  return found;
}

absl::Status ClientBackend::Put(const std::string& key, const std::string& value,
                                std::optional<uint64_t> generation) {
  ASSIGN_OR_RETURN(Connection* const cluster, Connect());
  RETURN_IF_ERROR(CheckKey(key));
  if (values_.value_bytes_max.has_value() && value.size() > *values_.value_bytes_max) {
    return InvalidArgument(absl::StrCat("the value has ", value.size(), " bytes; at most ",
                                        *values_.value_bytes_max, " are allowed"));
  }
  client::PutOptions put;
  put.if_generation_match = generation;
  const std::unique_ptr<client::Source> source = client::MakeStringSource(value);
  return cluster->client->Put(key, *source, put).status();
}

absl::StatusOr<std::string> ClientBackend::Read(const std::string& key) {
  ASSIGN_OR_RETURN(VersionedValue found, Get(key));
  return std::move(found.value);
}

absl::Status ClientBackend::Write(const std::string& key, const std::string& value) {
  return Put(key, value, std::nullopt);
}

absl::Status ClientBackend::CompareAndSet(const std::string& key, const std::string& from,
                                          const std::string& to) {
  while (true) {
    ASSIGN_OR_RETURN(const VersionedValue found, Get(key));
    if (found.value != from) {
      return absl::FailedPreconditionError("the current value does not match");
    }
    const absl::Status status = Put(key, to, found.generation);
    if (ReasonOf(status) != v1::REASON_GENERATION_MISMATCH) {
      return status;
    }
    // Another client has written in between: compare again.
  }
}

}  // namespace ballast::gateway
