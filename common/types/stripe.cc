// SPDX-License-Identifier: Apache-2.0
#include "common/types/stripe.h"

#include "absl/algorithm/container.h"
#include "common/base/crc32c.h"
#include "common/types/bundle.h"
#include "common/types/error.h"

namespace ballast {

absl::Status ValidateStripe(const v1::Stripe& stripe) {
  const StripeGeometry geometry = GeometryOf(stripe);
  if (!geometry.valid() ||
      static_cast<uint32_t>(stripe.fragments_size()) != geometry.profile.fragments()) {
    return InvalidArgument("stripe: its profile, length and fragments do not match");
  }
  if (!stripe.has_bundle()) return absl::OkStatus();
  const auto is_chunk = [&](const v1::Bundle::Piece& piece) {
    return piece.handle() == stripe.fragments(0).handle() &&
           piece.length_bytes() == stripe.length_bytes();
  };
  if (geometry.profile.coded() || absl::c_none_of(stripe.bundle().pieces(), is_chunk)) {
    return InvalidArgument("stripe: the chunk is not a piece of its bundle");
  }
  return ValidateBundle(stripe.bundle());
}

uint32_t CombineFragments(const StripeGeometry& geometry, absl::Span<const uint32_t> crc32c) {
  Crc32c whole;
  for (uint32_t i = 0; i < geometry.profile.data; ++i) {
    whole = ConcatCrc32c(whole, Crc32c{crc32c[i]}, geometry.FragmentBytes(i));
  }
  return whole.value;
}

}  // namespace ballast
