// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "client/public/cancellation.h"
#include "common/types/rpc_method.h"
#include "protos/master_service.pb.h"

namespace ballast::client {

struct CallContext {
  absl::Duration timeout = absl::Seconds(5);
  Cancellation* cancel = nullptr;  // ends the call with CANCELLED
  bool leave_if_silent = false;    // there is another member to ask (common/rpc/peer_watch.h)
};

// A call of the service Master: FooRequest and FooResponse are those of its method Foo.
template <typename Request, typename Response>
MethodCall MasterCall(const Request& request, Response* response) {
  return MakeCall<v1::GetObjectRequest>(request, response);
}

// One try of one metadata call to one master: the seam between the client's logic and gRPC. Which
// call it is follows from the request's type; master_service.proto says what each does. Run also takes a
// call to one shard controller (MakeCall).
//
// Concurrency: thread-safe; a call blocks its thread until the answer or the deadline.
// Failure: the server's status with its ErrorDetail, or the transport's. The response is then
// unspecified.
class MasterApi {
 public:
  virtual ~MasterApi() = default;

  template <typename Request, typename Response>
  absl::Status Call(const std::string& address, const CallContext& context, const Request& request,
                    Response* response) {
    return Run(address, context, MasterCall(request, response));
  }
  virtual absl::Status Run(const std::string& address, const CallContext& context,
                           const MethodCall& call) = 0;
};

}  // namespace ballast::client
