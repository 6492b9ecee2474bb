// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/client.h"
#include "gateway/s3/vault/settings.h"

namespace ballast::s3::vault {

// Logs in and uses each key. Returns what was verified. Fails as Transit.
absl::StatusOr<std::vector<std::string>> Probe(const Settings& settings,
                                               client::Cancellation* cancel);

// FAILED_PRECONDITION if a stored key would be unreadable under `after`. Both settings include the
// nodes' variables. It calls nothing if their entries of kms_vault are equal.
absl::Status CheckChange(client::Client& client, const config::Settings& before,
                         const config::Settings& after, const std::string& authorities,
                         client::Cancellation* cancel);

}  // namespace ballast::s3::vault
