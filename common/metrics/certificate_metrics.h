// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/time/time.h"
#include "common/metrics/samples.h"

namespace ballast::metrics {

// `certificate` says which one it is: "node" or "s3".
inline void AddCertificateExpiry(Samples& samples, const std::string& certificate,
                                 absl::Time expires) {
  samples.Gauge("ballast_certificate_expiry_timestamp_seconds",
                "When the certificate in use expires, in Unix time.", absl::ToUnixSeconds(expires),
                {{"certificate", certificate}});
}

}  // namespace ballast::metrics
