// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "catalog/config/webhooks.h"
#include "client/public/cancellation.h"
#include "s3/events/delivery_round.h"

namespace ballast::s3 {

class CurlConnections;

// "scheme://host:port" of an http or https URL. INVALID_ARGUMENT, which does not quote the URL.
absl::StatusOr<std::string> WebhookOrigin(const std::string& url);

// Posts events to a webhook, and keeps its connections between rounds. It follows no redirect, uses no
// proxy and discards the bodies of responses.
//
// Concurrency: none.
class WebhookSender {
 public:
  WebhookSender();
  ~WebhookSender();

  // Runs the round to its end, or until `stop`. Returns the first failure, which names no secret.
  absl::Status Send(const Webhook& webhook,
                    absl::FunctionRef<std::string(const v1::Event&)> body_of, DeliveryRound& round,
                    client::Cancellation& stop);

 private:
  std::unique_ptr<CurlConnections> connections_;
};

// Connects to a configured webhook, and returns what was verified. It sends no request, because a
// receiver could take that for an event. UNAVAILABLE names the cause.
absl::StatusOr<std::vector<std::string>> ProbeWebhook(const Webhook& webhook,
                                                      client::Cancellation& cancel);

}  // namespace ballast::s3
