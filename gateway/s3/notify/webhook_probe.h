// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/public/cancellation.h"
#include "gateway/s3/model/webhooks.h"

namespace ballast::s3 {

// Connects to a configured webhook, and returns what was verified. It sends no request, because a
// receiver could take that for an event. UNAVAILABLE names the cause.
absl::StatusOr<std::vector<std::string>> ProbeWebhook(const Webhook& webhook,
                                                      client::Cancellation& cancel);

}  // namespace ballast::s3
