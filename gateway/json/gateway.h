// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "common/env/clock.h"
#include "gateway/json/backend_starter.h"
#include "gateway/json/protocol/message_queue.h"
#include "gateway/json/protocol/standard_streams.h"

namespace ballast::gateway {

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
