// SPDX-License-Identifier: Apache-2.0
#include "common/types/chunks/stripe.h"

#include <algorithm>

#include "absl/algorithm/container.h"
#include "common/base/crc.h"
#include "common/types/chunks/bundle.h"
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

uint32_t DecodeSets::ParityOf(absl::Span<const uint32_t> inputs) const {
  uint32_t parity = 0;
  for (const uint32_t index : inputs) parity |= index >= data_fragments_ ? 1U << index : 0;
  return parity;
}

std::vector<uint32_t> DecodeSets::Next(absl::Span<const uint32_t> candidates) const {
  if (candidates.size() < data_fragments_) return {};
  std::vector<uint8_t> chosen(candidates.size());
  std::fill_n(chosen.begin(), data_fragments_, 1);
  do {
    std::vector<uint32_t> inputs;
    for (size_t i = 0; i < candidates.size(); ++i) {
      if (chosen[i] != 0) inputs.push_back(candidates[i]);
    }
    const uint32_t parity = ParityOf(inputs);
    if (absl::c_none_of(wrong_, [&](uint32_t wrong) { return (parity & wrong) == wrong; })) {
      return inputs;
    }
  } while (std::prev_permutation(chosen.begin(), chosen.end()));
  return {};
}

}  // namespace ballast
