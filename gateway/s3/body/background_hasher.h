// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>

#include "gateway/s3/body/checksum.h"

namespace ballast::s3 {

// Runs `hasher` on threads that the process shares, so that hashing overlaps with receiving and storing,
// and the MD5s of concurrent requests are computed together (md5.h). Requires: it has no input yet.
//
// Add copies its bytes, and waits while 4 MiB of this input are queued. Short inputs are hashed in place,
// and so is what exceeds 32 MiB for all inputs. `expected_bytes` is a hint; 0: unknown.
std::unique_ptr<Hasher> InBackground(std::unique_ptr<Hasher> hasher, uint64_t expected_bytes = 0);

}  // namespace ballast::s3
