// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <grpcpp/server_context.h>
#include <grpcpp/support/server_callback.h>

#include <memory>
#include <optional>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "common/env/semaphore.h"
#include "common/rpc/status_bridge.h"
#include "google/protobuf/message.h"

namespace ballast {

// A unary call of a service by its own process: a method of the service is called as gRPC would call it, and its answer
// waited for. Of a small call gRPC's threads and connections are most of the cost.
//
// The method must answer by a UnaryAnswer, as all do that LogRpcs starts. The messages are the call's own, so that its caller
// may leave before it ends. Thread-safe.
class DirectCall : public grpc::CallbackServerContext {
 public:
  // The outcome, as it would be by gRPC; `response` is filled if it is OK. Once.
  //   DEADLINE_EXCEEDED, CANCELLED   the call goes on, and nobody learns how it ends
  absl::Status Wait(absl::Duration timeout, google::protobuf::Message* response);
  void Cancel();

  void Finish(const absl::Status& status);  // UnaryAnswer's, once

 protected:
  // Keeps `self`, this very call, until it is finished.
  void Begin(std::shared_ptr<DirectCall> self);

 private:
  virtual google::protobuf::Message& response() = 0;

  absl::Mutex mu_;
  Semaphore ended_;  // finished or cancelled
  std::optional<absl::Status> outcome_ ABSL_GUARDED_BY(mu_);
  std::shared_ptr<DirectCall> self_ ABSL_GUARDED_BY(mu_);
};

template <typename Request, typename Response>
class DirectCallOf final : public DirectCall {
 public:
  // Calls method(context, request, response).
  template <typename Method>
  static std::shared_ptr<DirectCall> Start(const google::protobuf::Message& request,
                                           const Method& method) {
    const auto call = std::make_shared<DirectCallOf>();
    call->request_.CopyFrom(request);
    call->Begin(call);
    method(call.get(), &call->request_, &call->response_);
    return call;
  }

 private:
  google::protobuf::Message& response() override { return response_; }
  Request request_;
  Response response_;
};

// The answer to one unary call: finishes it exactly once, with what it is told or, if it is dropped
// unanswered (with a callback that never ran), with `if_dropped`. Movable, so that it travels with
// the work. Request and response of the call live until then.
class UnaryAnswer {
 public:
  UnaryAnswer(grpc::ServerUnaryReactor* reactor, absl::Status if_dropped)
      : reactor_(reactor), if_dropped_(std::move(if_dropped)) {}
  // Of a call within the process (direct_call.h), too.
  UnaryAnswer(grpc::CallbackServerContext* context, absl::Status if_dropped)
      : direct_(dynamic_cast<DirectCall*>(context)),
        reactor_(direct_ == nullptr ? context->DefaultReactor() : nullptr),
        if_dropped_(std::move(if_dropped)) {}
  UnaryAnswer(UnaryAnswer&& other) noexcept
      : direct_(std::exchange(other.direct_, nullptr)),
        reactor_(std::exchange(other.reactor_, nullptr)),
        if_dropped_(std::move(other.if_dropped_)) {}
  UnaryAnswer& operator=(UnaryAnswer&&) = delete;
  ~UnaryAnswer() {
    if (direct_ != nullptr || reactor_ != nullptr) Finish(if_dropped_);
  }
  // Once.
  void Finish(const absl::Status& status) {
    if (direct_ != nullptr) {
      std::exchange(direct_, nullptr)->Finish(status);
    } else {
      std::exchange(reactor_, nullptr)->Finish(ToGrpc(status));
    }
  }
  // What the method returns to gRPC; null for a call within the process.
  grpc::ServerUnaryReactor* reactor() const { return reactor_; }

 private:
  DirectCall* direct_ = nullptr;
  grpc::ServerUnaryReactor* reactor_;
  absl::Status if_dropped_;
};

// For calls that are answered without leaving gRPC's thread.
inline grpc::ServerUnaryReactor* FinishNow(grpc::CallbackServerContext* context,
                                           const absl::Status& status) {
  UnaryAnswer answer(context, status);
  return answer.reactor();
}

}  // namespace ballast
