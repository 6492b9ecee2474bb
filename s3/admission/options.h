// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "absl/time/time.h"

namespace ballast::s3 {

struct AdmissionOptions {
  // How long a request may wait. Most SDKs give up after 60 s of silence.
  absl::Duration deadline = absl::Seconds(50);
  uint32_t requests_max = 0;  // in flight in each lane; 0: only the adaptive limit
  uint32_t queued_max = 0;    // waiting and paused requests; 0: from the memory budget
};

}  // namespace ballast::s3
