// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "common/types/chunks/erasure_profile.h"

namespace ballast::testing {

// Fragment `index` of `chunk`, computed from the definition of the stored format. It uses neither ISA-L
// nor StripeGeometry, so that it does not share their mistakes.
std::string ReferenceFragment(absl::string_view chunk, ErasureProfile profile, uint32_t index);

// Likewise row `index` of the code, which is parity, over data that is padded with zeros to `bytes`.
std::string ReferenceParity(const std::vector<absl::string_view>& data, size_t bytes,
                            uint32_t index);

}  // namespace ballast::testing
