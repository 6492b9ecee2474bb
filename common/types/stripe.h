// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "absl/types/span.h"
#include "common/types/erasure_profile.h"
#include "protos/common.pb.h"

namespace ballast {

inline StripeGeometry GeometryOf(const v1::Stripe& stripe) {
  return {ErasureProfile::Of(stripe), stripe.length_bytes()};
}

// INVALID_ARGUMENT unless the geometry is valid and every fragment is listed.
absl::Status ValidateStripe(const v1::Stripe& stripe);

// The checksum of a chunk from those of its fragments, of which the data fragments must be given.
uint32_t CombineFragments(const StripeGeometry& geometry, absl::Span<const uint32_t> crc32c);

}  // namespace ballast
