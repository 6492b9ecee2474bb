// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "common/cli/command_line.h"

namespace ballast {

// The flag whose value goes to metrics::StartExporter.
inline void AddMetricsAddressFlag(FlagSet& flags, std::string* address) {
  flags.Address("--metrics-address", address,
                "HOST:PORT at which to serve Prometheus metrics, without authentication; port 0 "
                "picks one (default: off)");
}

}  // namespace ballast
