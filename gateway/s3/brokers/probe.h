// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/public/cancellation.h"
#include "gateway/s3/brokers/settings.h"

namespace ballast::s3::brokers {

// Connects and logs in as a sender does, looks up the topic or declares the exchange, and returns
// what was verified. It publishes nothing. The error names the cause and the key to change, but no
// secret. `cancel` may be null. A dry run only looks up the exchange.
absl::StatusOr<std::vector<std::string>> Probe(const Broker& broker, client::Cancellation* cancel,
                                               bool dry_run);

}  // namespace ballast::s3::brokers
