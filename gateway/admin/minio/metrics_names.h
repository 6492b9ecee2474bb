// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>

#include "absl/strings/string_view.h"
#include "common/metrics/samples.h"

// Ballast's metrics under MinIO's names (docs/operations/minio_metrics.md). Pure.

namespace ballast::admin::minio {

struct MetricsPage {
  unsigned v2 = 0;      // a bit for one page of version 2; 0: version 3
  std::string v3 = "";  // "/cluster/health", with all groups below it; empty: all
};

// Absent if MinIO has no such page.
std::optional<MetricsPage> FindMetricsPage(absl::string_view path);

// `own` has the metrics of the process and of metrics_sources.h. A series without a source is left
// out. `server` is the value of that label.
metrics::Samples TranslateMetrics(const metrics::Samples& own, const MetricsPage& page,
                                  const std::string& server);

}  // namespace ballast::admin::minio
