// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>

#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "common/metrics/samples.h"

namespace ballast::admin::minio {

// Ballast's metrics under MinIO's names (docs/operations/monitoring.md#minios-metrics). Pure.

struct MetricsPage {
  unsigned v2 = 0;          // a bit for one page of version 2; 0: version 3
  std::string v3 = "";      // "/cluster/health", with all groups below it; empty: all
  std::string bucket = "";  // of "/bucket/api/BUCKET"; empty: all
};

// Absent if MinIO has no such page.
std::optional<MetricsPage> FindMetricsPage(absl::string_view path);

// `own` has the metrics of the process and of metrics_sources.h. A series without a source is left
// out. `server` is the value of that label.
metrics::Samples TranslateMetrics(const metrics::Samples& own, const MetricsPage& page,
                                  const std::string& server);

// The bearer token of `mc admin prometheus generate`: a JWT with the issuer "prometheus", which the
// secret of an access key signs. Pure.
class MetricsToken {
 public:
  // Takes an Authorization header. Absent unless it has such a token that is valid at `now`; the
  // signature is not verified yet.
  static std::optional<MetricsToken> Parse(absl::string_view authorization, absl::Time now);

  const std::string& access_key_id() const { return access_key_id_; }
  bool IsSignedWith(absl::string_view secret) const;

 private:
  std::string access_key_id_;
  std::string algorithm_;
  std::string signed_text_;
  std::string signature_;
};

}  // namespace ballast::admin::minio
