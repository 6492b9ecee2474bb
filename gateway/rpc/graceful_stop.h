// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>

#include "gateway/rpc/services.h"
#include "gateway/s3/endpoint.h"
#include "gateway/s3/endpoint_flags.h"

namespace ballast::gateway_rpc {

// Drains everything that a process serves to S3 and object clients. The arguments outlive it.
class GracefulStop {
 public:
  // `console` may be null.
  GracefulStop(const s3::EndpointFlags& flags, s3::Endpoint& endpoint, Services& services,
               s3::Drainable* console);

  // Begins or continues the drain, and returns whether it has ended. Thread-safe; does not block.
  bool Poll();

  struct Outcome {
    SteadyTime deadline;   // for any other transfers
    absl::Duration grace;  // for the Stop methods, in which last responses are sent
  };
  // Blocks until the drain has ended, or a failure has requested the stop (RequestStop). If it has
  // to wait, it first calls `before_waiting`.
  Outcome Await(const std::function<void()>& before_waiting);

 private:
  s3::Drain drain_;
};

}  // namespace ballast::gateway_rpc
