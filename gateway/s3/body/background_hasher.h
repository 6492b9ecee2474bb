// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <memory>

#include "gateway/s3/body/checksum.h"

namespace ballast::s3 {

// Runs `hasher` on a thread of its own, so that hashing overlaps with receiving and storing.
//
// Add copies its bytes and waits only when 4 MiB are queued. Short inputs are hashed in place, and so
// are all inputs while the process has as many hashing threads as processors, or 8.
std::unique_ptr<Hasher> InBackground(std::unique_ptr<Hasher> hasher);

}  // namespace ballast::s3
