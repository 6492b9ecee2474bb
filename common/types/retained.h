// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "common/types/feature_level.h"

namespace ballast {

// Of deleted entries without a window (docs/internals/protocols/history.md#retained-entries).
inline constexpr FeatureLevel kRetainedLevel = 13;

}  // namespace ballast
