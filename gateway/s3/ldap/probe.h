// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/client.h"
#include "gateway/s3/ldap/settings.h"

namespace ballast::s3::ldap {

// What was verified. The error names the setting to change. `cancel` may be null.
absl::StatusOr<std::vector<std::string>> Probe(const Settings& settings,
                                               client::Cancellation* cancel);

}  // namespace ballast::s3::ldap
