// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <list>
#include <memory>
#include <thread>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "common/env/steady_condition.h"
#include "common/rpc/bulk/bulk_frame.h"
#include "common/rpc/server/port_listener.h"

namespace ballast {

// Serves the bulk connections of one RPC port, each on its own thread: the greeting, TLS, and then one
// request after another. Callers are admitted by the rules for gRPC, and the port's limits and
// lock-outs apply. At the limit a new client is told to try again, and another connection is closed
// between two requests.
// Thread-safe. `port` must outlive it.
class BulkListener {
 public:
  BulkListener(PortListener& port, BulkHandler handler)
      : port_(port), handler_(std::move(handler)) {}
  ~BulkListener() { Stop(absl::ZeroDuration()); }
  BulkListener(const BulkListener&) = delete;
  BulkListener& operator=(const BulkListener&) = delete;

  // Takes the socket if its first byte, which has arrived, begins a bulk connection.
  bool TryAdopt(Transport transport, int socket);

  // Waits up to `grace` for running requests, closes all connections, and waits for their handlers.
  // Idempotent. Requires: no further TryAdopt.
  void Stop(absl::Duration grace);

 private:
  class Connection;
  struct Served {
    std::shared_ptr<Connection> connection;  // null when its thread is about to end
    std::thread thread;
  };
  void MakeRoom() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Serve(const std::shared_ptr<Connection>& connection);

  PortListener& port_;
  const BulkHandler handler_;
  absl::Mutex mu_;
  SteadyCondition connection_ended_;
  std::list<Served> served_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast
