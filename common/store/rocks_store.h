// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "common/store/ordered_store.h"

namespace ballast::store {

// Opens OrderedStores on RocksDB. They share one block cache. That cache and the write buffers of one
// store take about `memory_bytes`, unless the disk refuses writes.
// `run_of` only affects speed.
// Each character of `spacers` is a key that every flush writes with 8 KiB of padding, so that one damaged
// sector cannot hold keys from both sides of it. A small sole copy that lacks them is rewritten.
StoreOpener RocksOpener(uint64_t memory_bytes, RunOfKey run_of = nullptr,
                        absl::string_view spacers = "");

}  // namespace ballast::store
