// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include "gateway/s3/endpoint.h"
#include "gateway/s3/http/server.h"

namespace ballast::s3 {

// Stands in for the endpoint of a node that waits for its cluster. The liveness check passes, so that nobody
// restarts the node; every other request gets 503. Not thread-safe.
class WaitingEndpoint {
 public:
  explicit WaitingEndpoint(const EndpointOptions& options) : options_(options.http) {}

  // Listens from the first call on, if the port is free.
  void Show();

 private:
  const ServerOptions options_;
  std::unique_ptr<Server> server_;
};

}  // namespace ballast::s3
