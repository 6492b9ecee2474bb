// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <memory>

#include "absl/status/statusor.h"
#include "s3/endpoint.h"
#include "s3/http/server.h"

namespace ballast::s3 {

// Stands in for the endpoint of a node that is not ready to serve. The liveness check passes, so that nobody
// restarts the node; every other request gets 503. Not thread-safe.
class WaitingEndpoint {
 public:
  explicit WaitingEndpoint(const EndpointOptions& options) : options_(options.http) {}

  // Listens from the first call on, if the port is free.
  void Show();
  // The same with another message than that the node waits for its cluster: a constant without XML's
  // special characters. Returns the port, or why it does not listen.
  absl::StatusOr<int> Show(const char* message);

 private:
  const ServerOptions options_;
  std::atomic<const char*> message_ = "";
  std::unique_ptr<Server> server_;  // last: its threads read the message
};

}  // namespace ballast::s3
