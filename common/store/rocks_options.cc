// SPDX-License-Identifier: Apache-2.0
#include "common/store/rocks_options.h"

#include <rocksdb/env.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/flush_block_policy.h>
#include <rocksdb/slice_transform.h>
#include <rocksdb/table.h>
#include <rocksdb/utilities/table_properties_collectors.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <memory>
#include <numeric>
#include <optional>
#include <utility>

#include "common/base/byte_units.h"
#include "common/env/memory_budget.h"

namespace ballast::store {
namespace {

// Errors are logged where they are handled.
class SilentLogger final : public rocksdb::Logger {
 public:
  SilentLogger() : Logger(rocksdb::InfoLogLevel::FATAL_LEVEL) {}
  void Logv(const char*, va_list) override {}
  void Logv(rocksdb::InfoLogLevel, const char*, va_list) override {}
};

// A write buffer keeps a position, of about 300 bytes, for each name. Runs share names to bound that.
class RunNames final : public rocksdb::SliceTransform {
 public:
  explicit RunNames(RunOfKey run_of) : run_of_(run_of) {
    std::iota(names_.begin(), names_.end(), 0);
  }

  const char* Name() const override { return "ballast.RunNames"; }
  bool InDomain(const rocksdb::Slice& key) const override {
    return run_of_({key.data(), key.size()}).has_value();
  }
  rocksdb::Slice Transform(const rocksdb::Slice& key) const override {
    const uint16_t& name = names_[run_of_({key.data(), key.size()}).value_or(0) % names_.size()];
    return {reinterpret_cast<const char*>(&name), sizeof(name)};
  }

 private:
  const RunOfKey run_of_;
  std::array<uint16_t, 8191> names_{};
};

// Keys with different first bytes never share a block, so that one kind can be rebuilt from another.
class BlocksByKind final : public rocksdb::FlushBlockPolicyFactory {
 public:
  const char* Name() const override { return "ballast.BlocksByKind"; }
  rocksdb::FlushBlockPolicy* NewFlushBlockPolicy(
      const rocksdb::BlockBasedTableOptions& options,
      const rocksdb::BlockBuilder& builder) const override {
    return new Policy(by_size_.NewFlushBlockPolicy(options, builder));
  }

 private:
  class Policy final : public rocksdb::FlushBlockPolicy {
   public:
    explicit Policy(rocksdb::FlushBlockPolicy* by_size) : by_size_(by_size) {}
    bool Update(const rocksdb::Slice& key, const rocksdb::Slice& value) override {
      return std::exchange(kind_, key[0]).value_or(key[0]) != key[0] ||
             by_size_->Update(key, value);
    }

   private:
    const std::unique_ptr<rocksdb::FlushBlockPolicy> by_size_;
    std::optional<char> kind_;
  };

  rocksdb::FlushBlockBySizePolicyFactory by_size_;
};

// Indexes and filters are read in parts, so the cache also bounds them.
rocksdb::BlockBasedTableOptions TableOptions(std::shared_ptr<rocksdb::Cache> cache) {
  rocksdb::BlockBasedTableOptions table;
  // table_salvage.cc depends on the version, the checksum and the lack of compression.
  table.format_version = 5;
  table.checksum = rocksdb::kXXH3;
  table.block_size = KiB(8);
  table.flush_block_policy_factory = std::make_shared<BlocksByKind>();
  table.block_cache = std::move(cache);
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  table.optimize_filters_for_memory = true;
  table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
  table.partition_filters = true;
  table.cache_index_and_filter_blocks = true;
  table.pin_l0_filter_and_index_blocks_in_cache = true;
  return table;
}

}  // namespace

rocksdb::Options RocksOptions(std::shared_ptr<rocksdb::Cache> cache) {
  constexpr int kNever = 1 << 20;
  rocksdb::Options options;
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(TableOptions(std::move(cache))));
  options.compression = rocksdb::kNoCompression;  // most values do not compress
  options.info_log = std::make_shared<SilentLogger>();
  options.stats_dump_period_sec = 0;
  options.stats_persist_period_sec = 0;

  options.write_buffer_size = GiB(64);
  options.arena_block_size = KiB(256);
  options.max_write_buffer_number = kNever;
  options.level0_slowdown_writes_trigger = kNever;
  options.level0_stop_writes_trigger = kNever;
  options.soft_pending_compaction_bytes_limit = 0;
  options.hard_pending_compaction_bytes_limit = 0;
  options.avoid_flush_during_shutdown = true;
  options.max_bgerror_resume_count = 0;
  options.allow_concurrent_memtable_write = false;

  options.max_background_jobs = 2;  // one flush and one compaction
  options.max_file_opening_threads = std::min(16, 4 * ProcessCpuCount());
  options.level_compaction_dynamic_level_bytes = true;
  // A repair holds a table's copies in memory.
  options.target_file_size_base = std::min(MiB(32), ProcessMemoryBudget().metadata_cache_bytes / 4);
  options.max_compaction_bytes = MiB(512);
  options.compaction_readahead_size = KiB(512);
  // Runs of tombstones, which a listing would have to skip, are compacted early.
  options.table_properties_collector_factories.push_back(
      rocksdb::NewCompactOnDeletionCollectorFactory(/*sliding_window_size=*/2048,
                                                    /*deletion_trigger=*/1536));

  options.max_open_files = 1024;
  options.max_manifest_file_size = KiB(256);  // it is part of every catalog
  options.skip_stats_update_on_db_open = true;
  options.avoid_unnecessary_blocking_io = true;
  return options;
}

void TuneWriteBuffers(uint64_t buffer_bytes, RunOfKey run_of, rocksdb::Options& options) {
  constexpr double kFilterShare = 1.0 / 64;  // ten bits for an entry of 80 bytes
  options.memtable_whole_key_filtering = true;
  options.memtable_prefix_bloom_size_ratio = kFilterShare * static_cast<double>(buffer_bytes) /
                                             static_cast<double>(options.write_buffer_size);
  if (run_of != nullptr) {
    options.memtable_insert_with_hint_prefix_extractor = std::make_shared<RunNames>(run_of);
  }
}

}  // namespace ballast::store
