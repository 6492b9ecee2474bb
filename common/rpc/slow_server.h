// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"

// Tells a slow server from a wrong address. Both functions block for seconds for each address.

namespace ballast {

// True also if the process that listens at HOST:PORT gets no CPU time.
bool AcceptsConnections(const std::string& address);

// Whether waiting may cure `failure`, the result of connecting to the controllers at `addresses`.
bool IsClusterSlow(const absl::Status& failure, const std::vector<std::string>& addresses);

}  // namespace ballast
