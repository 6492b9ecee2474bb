// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "absl/strings/string_view.h"

namespace ballast::s3 {

// The CRC-64 of NVMe (polynomial 0xAD93D23594C93659, reflected, initial and final inversion) of
// A+B, given that of A and the bytes of B. The value of the empty string is 0.
uint64_t ExtendCrc64Nvme(uint64_t crc_of_a, absl::string_view b);

}  // namespace ballast::s3
