// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>
#include <grpcpp/grpcpp.h>
#include <grpcpp/impl/service_type.h>

#include <deque>
#include <functional>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "client/public/cancellation.h"
#include "common/env/steady_condition.h"
#include "s3/http/drain.h"

namespace ballast::gateway_rpc {

// One call, as its handler sees it. Read and Write may run on any thread, one of each at a time.
class BlockingCall {
 public:
  virtual ~BlockingCall() = default;

  virtual const google::protobuf::MethodDescriptor& method() const = 0;
  virtual grpc::CallbackServerContext& context() = 0;
  // Is cancelled when the caller leaves or the service stops.
  virtual client::Cancellation& cancel() = 0;

  // False at the end of the requests, which a broken connection is too. INVALID_ARGUMENT for a message
  // that is malformed, above `bytes_max` or has unknown fields; CANCELLED after `stop`, which may be null.
  virtual absl::StatusOr<bool> Read(google::protobuf::Message& message, size_t bytes_max,
                                    const client::Cancellation* stop) = 0;
  // Waits for the previous message to be sent. Unless `data` is empty, it is sent without a copy as the
  // bytes field with the number `data_field`.
  virtual absl::Status WriteWithData(const google::protobuf::Message& message, int data_field,
                                     std::string data) = 0;
  absl::Status Write(const google::protobuf::Message& message) {
    return WriteWithData(message, 0, "");
  }

  // Read, for a method that takes one request.
  absl::Status ReadOnly(google::protobuf::Message& message, size_t bytes_max);
  // The value of a metadata entry; empty if there is none.
  std::string Header(const char* name);
};

// A gRPC service, made from its descriptor, that runs each call on a thread of its own. A call holds at
// most one received and one unsent message, and ends if its caller is silent for ten minutes.
// Thread-safe; must outlive its server.
class BlockingService final : public grpc::Service, public s3::Drainable {
 public:
  using Handler = std::function<absl::Status(BlockingCall&)>;

  // Beyond `calls_max`, calls fail with OVERLOADED.
  BlockingService(const google::protobuf::ServiceDescriptor& descriptor, size_t calls_max);

  // Before Start and after Stop, calls fail with NOT_READY.
  void Start(Handler handler);
  // Cancels the running calls after `grace`, and waits for their handlers.
  void Stop(absl::Duration grace);

  void AnnounceStop() override {}  // callers turn to another server when they are refused
  bool StopAccepting() override;
  size_t CountInFlight() override;

 private:
  class Reactor;

  Reactor* Begin(const google::protobuf::MethodDescriptor& method,
                 grpc::CallbackServerContext& context);
  bool IsIdle() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) { return running_.empty(); }

  const size_t calls_max_;
  std::deque<std::string> paths_;  // gRPC keeps pointers to them
  absl::Mutex mu_;
  SteadyCondition ended_;  // a call has left `running_`
  Handler handler_ ABSL_GUARDED_BY(mu_);
  std::set<Reactor*> running_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::gateway_rpc
