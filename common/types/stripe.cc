// SPDX-License-Identifier: Apache-2.0
#include "common/types/stripe.h"

#include "common/base/crc32c.h"
#include "common/types/error.h"

namespace ballast {

absl::Status ValidateStripe(const v1::Stripe& stripe) {
  const StripeGeometry geometry = GeometryOf(stripe);
  if (!geometry.valid() ||
      static_cast<uint32_t>(stripe.fragments_size()) != geometry.profile.fragments()) {
    return InvalidArgument("stripe: its profile, length and fragments do not match");
  }
  return absl::OkStatus();
}

uint32_t CombineFragments(const StripeGeometry& geometry, absl::Span<const uint32_t> crc32c) {
  Crc32c whole;
  for (uint32_t i = 0; i < geometry.profile.data; ++i) {
    whole = ConcatCrc32c(whole, Crc32c{crc32c[i]}, geometry.FragmentBytes(i));
  }
  return whole.value;
}

}  // namespace ballast
