// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "client/public/cancellation.h"
#include "gateway/s3/model/webhooks.h"
#include "gateway/s3/notify/delivery_round.h"

namespace ballast::s3 {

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
  absl::Status Send(const Webhook& webhook, absl::string_view region, DeliveryRound& round,
                    client::Cancellation& stop);
  // The same with other bodies than the events' records.
  absl::Status SendBodies(const Webhook& webhook,
                          absl::FunctionRef<std::string(const v1::Event&)> body_of,
                          DeliveryRound& round, client::Cancellation& stop);

 private:
  struct Connections;
  std::unique_ptr<Connections> connections_;
};

}  // namespace ballast::s3
