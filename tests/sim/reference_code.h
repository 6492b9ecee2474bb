// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "absl/strings/string_view.h"
#include "common/types/erasure_profile.h"

namespace ballast::testing {

// Fragment `index` of `chunk`, computed from the definition of the stored format. It uses neither ISA-L
// nor StripeGeometry, so that it does not share their mistakes.
std::string ReferenceFragment(absl::string_view chunk, ErasureProfile profile, uint32_t index);

}  // namespace ballast::testing
