// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/status.h"

namespace ballast::metrics {

// Adds the metrics that every program has: build, process and node certificate. Unless `address`
// is empty, it also serves GET /metrics there and logs the URL as "metrics.serving". Both last until
// the process exits, so a server that is still starting or already stopping can be observed.
//
// Call it once, after BlockStopSignals: it starts threads.
//   INVALID_ARGUMENT   `address` is not HOST:PORT or :PORT
//   UNAVAILABLE        the port is taken, or the host is not this machine
absl::Status StartExporter(const std::string& program, const std::string& address);

// Makes that address serve the metrics named ballast_bucket*, which it otherwise leaves out.
void ExportBucketMetrics();

}  // namespace ballast::metrics
