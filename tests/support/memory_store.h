// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "common/store/ordered_store.h"

namespace ballast::testing {

// Opens the twin of the real OrderedStore: a map, with no threads. A checkpoint divides it into a few
// tables by key and writes those that changed, so snapshots share tables as real ones do.
// While `*damaged` is true, new cursors fail with DATA_LOSS. `*gets` counts the calls of Get.
store::StoreOpener MemoryOpener(const bool* damaged = nullptr, int* gets = nullptr);

}  // namespace ballast::testing
