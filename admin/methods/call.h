// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "admin/contract.h"
#include "catalog/protocol/request.h"
#include "catalog/protocol/response.h"
#include "client/admin/maintenance_client.h"
#include "client/master/metadata_client.h"
#include "client/public/cancellation.h"
#include "client/public/client.h"
#include "client/public/options.h"
#include "common/base/status_macros.h"
#include "common/rpc/peers/shardctl_client.h"
#include "s3/observe/tracer.h"

namespace ballast::s3 {
struct EndpointOptions;
class KeyRingStore;
class Tracer;
namespace config {
class Watcher;
}  // namespace config
}  // namespace ballast::s3

namespace ballast::admin {

// One call of a method, which has been authorized.
struct Call {
  client::Client& client;
  client::Cancellation& cancel;
  absl::Duration timeout;                // for waiting and retrying, except in Watch methods
  std::vector<std::string> controllers;  // as in ClientOptions::cluster
  decltype(client::ClientOptions::dial) dial = nullptr;  // of `client`
  bool may_change_reserved_keys = true;
  s3::Tracer* tracer = nullptr;  // null outside an S3 endpoint
  // Called by Secure once certificates can be issued. Null in a server, which gets its own.
  std::function<absl::Status()> obtain_credentials = nullptr;
  // Shortens the time for which `client` retries a call of AskController.
  absl::Duration controller_timeout = absl::InfiniteDuration();
  Reach reach = Reach::kStore;
  // Of the caller; used only with Reach::kOwnKeys.
  std::string account = "";
  std::string access_key_id = "";
  std::string region = "";  // of the S3 endpoint; empty outside one
  Grant grant = {};         // without a principal, the caller acts as the store
  s3::KeyRingStore* key_ring =
      nullptr;  // with the master keys of the S3 endpoint; null outside one
  s3::config::Watcher* configuration = nullptr;   // of the S3 endpoint; may be null
  const s3::EndpointOptions* endpoint = nullptr;  // null outside an S3 endpoint
  int s3_port = 0;
  // The caller is MinIO's admin API. A method may leave out the fields that this API does not show.
  bool is_brief = false;

  client::CallControl control() const { return {&cancel, std::nullopt}; }
  const std::string& cluster_id() const { return client.cluster().cluster_id(); }

  template <typename Response, typename Request>
  absl::StatusOr<Response> AskController(const Request& request) const {
    return client.controller().Call<Response>(request, controller_timeout);
  }

  absl::StatusOr<v1::QueryResponse> QueryShards() const {
    return AskController<v1::QueryResponse>(v1::QueryRequest());
  }
  absl::StatusOr<v1::ListNodesResponse> ReadNodes() const {
    return AskController<v1::ListNodesResponse>(v1::ListNodesRequest());
  }

  // Repeats `check` while it is UNAVAILABLE or DEADLINE_EXCEEDED. After `limit`, or when the call is
  // cancelled, returns the last error.
  absl::Status Await(absl::Duration limit, absl::FunctionRef<absl::Status()> check) const;
};

// Runs `run` with a call that is cancelled after `timeout`; not at all if no thread can be started.
void RunBriefly(Call& call, absl::Duration timeout, absl::FunctionRef<void(Call&)> run);

template <typename Response>
using Stream = absl::FunctionRef<absl::Status(const Response&)>;

// The code of each method, by the type of its request.
class Handlers {
 public:
  template <typename... Functions>
  void Add(Functions... functions) {
    (AddOne(functions), ...);
  }

 private:
  template <typename Request, typename Response>
  void AddOne(absl::StatusOr<Response> (*run)(Call&, const Request&)) {
    Insert(Request::default_instance(), Response::default_instance(), /*streams=*/false,
           [run](Call& call, const Message& request, Emit emit) {
             const absl::StatusOr<Response> response =
                 run(call, static_cast<const Request&>(request));
             return response.ok() ? emit(*response) : response.status();
           });
  }

  template <typename Request, typename Response>
  void AddOne(absl::Status (*run)(Call&, const Request&, Stream<Response>)) {
    Insert(Request::default_instance(), Response::default_instance(), /*streams=*/true,
           [run](Call& call, const Message& request, Emit emit) {
             return run(call, static_cast<const Request&>(request), emit);
           });
  }

  using Handler = std::function<absl::Status(Call&, const Message&, Emit)>;
  friend absl::Status RunMethod(Call& call, const Message& request, Emit emit);

  void Insert(const Message& request, const Message& response, bool streams, Handler handler);

  std::map<const google::protobuf::Descriptor*, Handler> by_request_;
};

void AddStatusMethods(Handlers& handlers);
void AddServerMethods(Handlers& handlers);
void AddProtectionMethods(Handlers& handlers);
void AddClassMethods(Handlers& handlers);
void AddCheckMethods(Handlers& handlers);
void AddNodeMethods(Handlers& handlers);
void AddMemberMethods(Handlers& handlers);
void AddSecurityMethods(Handlers& handlers);
void AddIdentityMethods(Handlers& handlers);
void AddKeyMethods(Handlers& handlers);
void AddNamedPolicyMethods(Handlers& handlers);
void AddIdentityTransferMethods(Handlers& handlers);
void AddStandbyMethods(Handlers& handlers);
void AddExplainAccessMethod(Handlers& handlers);
void AddBucketMethods(Handlers& handlers);
void AddSnapshotMethods(Handlers& handlers);
void AddUndoMethods(Handlers& handlers);
void AddUsageMethod(Handlers& handlers);
void AddLdapMethods(Handlers& handlers);
void AddConfigMethods(Handlers& handlers);
void AddIntegrationMethods(Handlers& handlers);
void AddWebhookMethods(Handlers& handlers);
void AddDestinationMethods(Handlers& handlers);
void AddReplicationMethods(Handlers& handlers);
void AddReplicationProgressMethods(Handlers& handlers);
void AddEncryptionMethods(Handlers& handlers);

// Runs the method that takes `request`, on this thread. It checks no rights of its own: the cluster
// checks those of `call.client`.
absl::Status RunMethod(Call& call, const Message& request, Emit emit);

// Run another method of this store.
template <typename Response>
absl::Status FollowHere(Call& call, const Message& request, Stream<Response> each) {
  return RunMethod(call, request,
                   [each](const Message& one) { return each(static_cast<const Response&>(one)); });
}

template <typename Response>
absl::StatusOr<Response> CallHere(Call& call, const Message& request) {
  Response response;
  RETURN_IF_ERROR(RunMethod(call, request, [&response](const Message& one) {
    response.CopyFrom(one);
    return absl::OkStatus();
  }));
  return response;
}

}  // namespace ballast::admin
