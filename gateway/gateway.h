// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <memory>
#include <thread>

#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "common/env/clock.h"
#include "gateway/cluster_backend.h"
#include "gateway/protocol/dispatcher.h"
#include "gateway/protocol/standard_streams.h"

namespace ballast::gateway {

// Starts the backend on a thread of its own, so that messages which need no cluster are answered
// meanwhile. Owns the backend. Thread-safe.
class BackendStarter {
 public:
  using Factory = std::function<absl::StatusOr<std::unique_ptr<ClusterBackend>>()>;

  explicit BackendStarter(Factory factory);
  // Waits for the factory, then destroys what it made.
  ~BackendStarter();

  // Waits for it. An error: it could not be started, and never will.
  absl::StatusOr<ClusterBackend*> Wait();
  // Null if it is not ready. Never blocks.
  ClusterBackend* IfReady();

 private:
  absl::Mutex mutex_;
  bool ended_ ABSL_GUARDED_BY(mutex_) = false;
  absl::StatusOr<std::unique_ptr<ClusterBackend>> backend_ ABSL_GUARDED_BY(mutex_);
  std::thread thread_;
};

// Reads messages and writes replies, in the order of the input, until it ends.
//
// Two threads: one reads ahead into a bounded queue and logs what is no message, the caller's handles
// the messages. Replies are written before work on the next message that needs the cluster begins,
// and whenever no message waits.
struct GatewayOptions {
  int input_fd = 0;
  int output_fd = 1;
  QueueLimits queue;
};

// Returns the exit code: 0 when the input has ended and all replies are written, or after `stop` when
// the current message was answered (those that wait are dropped); 1 when input or output broke.
// SIGPIPE must be ignored.
int RunGateway(const GatewayOptions& options, BackendStarter& backend, Clock& clock,
               StopEvent& stop);

}  // namespace ballast::gateway
