// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>
#include <grpcpp/impl/codegen/proto_utils.h>

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "common/rpc/channel_pool.h"
#include "common/rpc/status_bridge.h"

namespace ballast::bench {

using Channel = std::shared_ptr<grpc::Channel>;
using Done = std::function<void(const absl::Status&)>;

// One call, ready to be made at any member, several times if need be: a write still counts once.
// `done` runs on a thread of gRPC.
using Call = std::function<void(const Channel& member, Done done)>;

inline constexpr absl::Duration kStoreCallTimeout = absl::Seconds(10);

// `check` says whether the answer is the one that is due.
template <typename Response, typename Request>
Call MakeStoreCall(std::string method, std::string cluster_id, Request request,
                   std::function<absl::Status(const Response&)> check) {
  struct Attempt {
    grpc::ClientContext context;
    Response response;
  };
  auto shared = std::make_shared<const Request>(std::move(request));
  return [method = std::move(method), cluster_id = std::move(cluster_id),
          request = std::move(shared), check = std::move(check)](const Channel& member, Done done) {
    auto attempt = std::make_shared<Attempt>();
    PrepareContext(attempt->context, cluster_id, kStoreCallTimeout);
    grpc::ClientContext* const context = &attempt->context;
    Response* const response = &attempt->response;
    grpc::TemplatedGenericStub<Request, Response>(member).UnaryCall(
        context, method, grpc::StubOptions(), request.get(), response,
        [attempt = std::move(attempt), request, check,
         done = std::move(done)](const grpc::Status& status) {
          done(status.ok() ? check(attempt->response) : FromGrpc(status));
        });
  };
}

// Makes the call and returns when it is answered.
inline absl::Status CallAndWait(const Call& call, const Channel& member) {
  absl::Notification answered;
  absl::Status result;
  call(member, [&](const absl::Status& status) {
    result = status;
    answered.Notify();
  });
  answered.WaitForNotification();
  return result;
}

struct MemberState {
  bool leads = false;
  uint64_t term = 0;
  uint64_t syncs = 0;      // of its log since it started; 0 if it does not say
  uint64_t committed = 0;  // entries of the log, as far as it knows
  uint64_t applied = 0;    // of those
};

struct KeyValue {
  std::string key;
  std::string value;
};

// Whoever has one write under way at a time. Not thread-safe but for Get.
class StoreUser {
 public:
  virtual ~StoreUser() = default;
  virtual Call Put(const KeyValue& one) = 0;
  // All in one call.
  virtual Call PutAll(const std::vector<KeyValue>& some) = 0;
  // Linearizable. DATA_LOSS unless there is the value.
  virtual Call Get(const KeyValue& expected) const = 0;
};

// A replicated key-value store as meta_bench puts load on it. Thread-safe.
class Store {
 public:
  virtual ~Store() = default;
  // host:port of each.
  virtual const std::vector<std::string>& members() const = 0;
  // Blocks, as does NewUser, which asks the leader for what writing needs; null: for reads only.
  virtual absl::StatusOr<MemberState> Ask(const Channel& member) const = 0;
  virtual absl::StatusOr<std::unique_ptr<StoreUser>> NewUser(const Channel& leader) const = 0;
};

// By any of its shard controllers.
absl::StatusOr<std::unique_ptr<Store>> OpenBallast(const std::vector<std::string>& shardctl);
std::unique_ptr<Store> OpenEtcd(std::vector<std::string> members);

}  // namespace ballast::bench
