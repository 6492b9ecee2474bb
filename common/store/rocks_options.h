// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <rocksdb/cache.h>
#include <rocksdb/options.h>

#include <cstdint>
#include <memory>

#include "common/store/ordered_store.h"

namespace ballast::store {

// The database never flushes by itself and never delays a write: its owner decides both.
rocksdb::Options RocksOptions(std::shared_ptr<rocksdb::Cache> cache);

// Speeds up write buffers of about `buffer_bytes`. `run_of` may be null.
void TuneWriteBuffers(uint64_t buffer_bytes, RunOfKey run_of, rocksdb::Options& options);

}  // namespace ballast::store
