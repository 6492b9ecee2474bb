// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>

namespace ballast {

// How many voters each group of a cluster of ballastd should have.
inline size_t VotersFor(size_t machines) {
  if (machines >= 5) return 5;
  return machines >= 3 ? 3 : 1;
}

}  // namespace ballast
