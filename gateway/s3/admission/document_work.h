// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>

#include "common/base/byte_units.h"
#include "gateway/s3/admission/admission.h"

// The memory that documents are charged with: whatever is parsed or built whole. The figures are
// upper bounds for the worst shapes, and request_memory_test compares them with what is allocated.

namespace ballast::s3 {

// A body up to this size needs no more memory than any small request may take.
inline constexpr uint64_t kSmallBodyBytesMax = KiB(4);

// Reading and parsing a body, acting on it, and responding. Absent: of unknown length.
Work XmlWork(std::optional<uint64_t> body_bytes);
Work JsonWork(std::optional<uint64_t> body_bytes);

// What nearly all listings stay below.
inline constexpr uint64_t kListingBytesUsual = MiB(1);

// Reading pages from the masters, and making a response of up to `text_bytes` of them.
Work ListingWork(uint64_t text_bytes = kListingBytesUsual);

}  // namespace ballast::s3
