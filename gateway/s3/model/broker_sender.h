// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "client/public/cancellation.h"

namespace ballast::s3 {

struct BrokerMessage {
  std::string key;         // "BUCKET/KEY", not URL-encoded
  std::string event_name;  // such as "s3:ObjectCreated:Put"
  std::string body;        // JSON
};

// Publishes events to one broker. It connects when it needs to, and keeps the connection between calls,
// which may be a minute apart.
//
// Concurrency: none.
class BrokerSender {
 public:
  virtual ~BrokerSender() = default;

  // Publishes all messages at once, and returns a status for each: OK only if the broker confirmed it.
  // INVALID_ARGUMENT and ABORTED mean that the broker works but refuses this message. No error names a secret.
  // It returns within `timeout`, and soon after `stop`. After that it sends none of them.
  // Requires: their order does not matter.
  virtual std::vector<absl::Status> Send(absl::Span<const BrokerMessage> messages,
                                         absl::Duration timeout, client::Cancellation& stop) = 0;
};

}  // namespace ballast::s3
