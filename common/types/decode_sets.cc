// SPDX-License-Identifier: Apache-2.0
#include "common/types/decode_sets.h"

#include <algorithm>

#include "absl/algorithm/container.h"

namespace ballast {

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
