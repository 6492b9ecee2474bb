// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <rocksdb/cache.h>
#include <rocksdb/options.h>

#include <memory>

namespace ballast::store {

// The database never flushes by itself and never delays a write: its owner decides both.
rocksdb::Options RocksOptions(std::shared_ptr<rocksdb::Cache> cache);

}  // namespace ballast::store
