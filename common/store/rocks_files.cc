// SPDX-License-Identifier: Apache-2.0
#include "common/store/rocks_files.h"

#include <rocksdb/env.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/flush_block_policy.h>
#include <rocksdb/slice_transform.h>
#include <rocksdb/table.h>
#include <rocksdb/utilities/table_properties_collectors.h>
#include <xxhash.h>

#include <algorithm>
#include <array>
#include <numeric>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/base/varint_codec.h"
#include "common/env/memory_budget.h"

namespace ballast::store {
namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

constexpr uint64_t kCatalogFormat = 1;

thread_local bool is_flush_thread = false;

bool IsSortedTable(absl::string_view path) { return absl::EndsWith(path, ".sst"); }

std::string BaseName(absl::string_view path) {
  return std::string(path.substr(path.rfind('/') + 1));
}

IOStatus ToRocks(const absl::Status& status) {
  if (status.ok()) return IOStatus::OK();
  const std::string text(status.message());
  if (absl::IsUnavailable(status)) return IOStatus::Busy(text);  // out of descriptors
  return absl::IsResourceExhausted(status) ? IOStatus::NoSpace(text) : IOStatus::IOError(text);
}

class TableReader final : public rocksdb::FSRandomAccessFile {
 public:
  TableReader(std::shared_ptr<Table> table, std::unique_ptr<File> file)
      : table_(std::move(table)), file_(std::move(file)) {}

  IOStatus Read(uint64_t offset, size_t bytes, const IOOptions&, rocksdb::Slice* result,
                char* buffer, IODebugContext*) const override {
    const absl::StatusOr<size_t> read = file_->ReadAt(offset, bytes, buffer);
    *result = rocksdb::Slice(buffer, read.value_or(0));
    return ToRocks(read.status());
  }

 private:
  const std::shared_ptr<Table> table_;
  const std::unique_ptr<File> file_;
};

}  // namespace

class RocksFiles::Writer final : public rocksdb::FSWritableFile {
 public:
  Writer(RocksFiles& files, std::string path)
      : files_(files), path_(std::move(path)), table_(files.directory_->Create()) {}

  using FSWritableFile::Append;
  IOStatus Append(const rocksdb::Slice& data, const IOOptions&, IODebugContext*) override {
    if (finished_) return IOStatus::IOError("a table was written after its sync");
    if (status_.ok()) status_ = table_->Append({data.data(), data.size()});
    return ToRocks(status_);
  }
  IOStatus Flush(const IOOptions&, IODebugContext*) override { return ToRocks(status_); }
  // RocksDB syncs a table once, after its last write. One that it abandons is only closed.
  IOStatus Sync(const IOOptions&, IODebugContext*) override {
    if (finished_ || !status_.ok()) return ToRocks(status_);
    status_ = table_->Finish();
    if (!status_.ok()) return ToRocks(status_);
    files_.Add(path_, table_);
    finished_ = true;
    return IOStatus::OK();
  }
  IOStatus Close(const IOOptions&, IODebugContext*) override { return IOStatus::OK(); }
  uint64_t GetFileSize(const IOOptions&, IODebugContext*) override { return table_->file().bytes; }

 private:
  RocksFiles& files_;
  const std::string path_;
  const std::shared_ptr<Table> table_;
  absl::Status status_;
  bool finished_ = false;
};

absl::Status FromRocks(const rocksdb::Status& status) {
  if (status.ok()) return absl::OkStatus();
  const std::string text = absl::StrCat("the metadata database: ", status.ToString());
  if (status.IsNoSpace()) return absl::ResourceExhaustedError(text);
  return status.IsIncomplete() || status.IsBusy() ? absl::UnavailableError(text)
                                                  : absl::DataLossError(text);
}

absl::Status RocksFiles::Restore(absl::string_view catalog) {
  VarintReader in(catalog);
  if (in.Number() != kCatalogFormat) {
    return absl::DataLossError("the database's catalog has an unknown format");
  }
  const std::string manifest_name = BaseName(in.Bytes());
  const std::string manifest(in.Bytes());
  for (uint64_t count = in.Number(); count > 0 && in.ok(); --count) {
    const absl::string_view path = in.Bytes();
    TableFile file;
    file.name = std::string(in.Bytes());
    file.bytes = in.Number();
    file.crc.value = static_cast<uint32_t>(in.Number());
    ASSIGN_OR_RETURN(std::shared_ptr<Table> table, directory_->Adopt(std::move(file)));
    Add(path, std::move(table));
  }
  if (!in.AtEnd()) return absl::DataLossError("the database's catalog is malformed");
  RETURN_IF_ERROR(FromRocks(
      rocksdb::WriteStringToFile(&memory_, manifest, JoinPath(kRocksDirectory, manifest_name))));
  return FromRocks(rocksdb::WriteStringToFile(&memory_, manifest_name + "\n",
                                              JoinPath(kRocksDirectory, "CURRENT")));
}

absl::StatusOr<Checkpoint> RocksFiles::Capture(const std::vector<std::string>& files,
                                               uint64_t manifest_bytes) {
  Checkpoint checkpoint;
  std::vector<std::shared_ptr<Table>> tables;
  std::string manifest_name;
  VarintWriter entries;
  for (const std::string& path : files) {
    if (absl::StartsWith(BaseName(path), "MANIFEST-")) manifest_name = BaseName(path);
    if (!IsSortedTable(path)) continue;
    const std::shared_ptr<Table> table = Find(path);
    if (table == nullptr) return absl::InternalError(absl::StrCat("unknown table ", path));
    table->Publish();
    tables.push_back(table);
    const TableFile& file = checkpoint.tables.emplace_back(table->file());
    entries.Bytes(BaseName(path)).Bytes(file.name).Number(file.bytes).Number(file.crc.value);
  }
  std::string manifest;
  RETURN_IF_ERROR(FromRocks(
      rocksdb::ReadFileToString(&memory_, JoinPath(kRocksDirectory, manifest_name), &manifest)));
  if (manifest.size() < manifest_bytes) return absl::InternalError("the manifest is incomplete");
  manifest.resize(manifest_bytes);
  VarintWriter head;
  head.Number(kCatalogFormat).Bytes(manifest_name).Bytes(manifest).Number(tables.size());
  checkpoint.catalog = head.Take() + entries.Take();
  checkpoint.pin = std::make_shared<decltype(tables)>(std::move(tables));
  obsolete_bytes_ = 0;
  return checkpoint;
}

absl::Status RocksFiles::Repair(const rocksdb::Status& error) {
  const std::string text = error.ToString();
  std::vector<std::shared_ptr<Table>> named;
  std::vector<std::shared_ptr<Table>> all;
  {
    absl::MutexLock lock(&mu_);
    for (const auto& [name, table] : tables_) {
      all.push_back(table);
      if (absl::StrContains(text, "/" + name) || absl::StrContains(text, table->file().name)) {
        named.push_back(table);
      }
    }
  }
  for (const std::shared_ptr<Table>& table : named.empty() ? all : named) {
    if (const absl::Status status = table->Repair(); !status.ok()) {
      damaged_ = true;
      return absl::DataLossError(absl::StrCat("the metadata database is damaged",
                                              named.empty() ? "" : " in " + table->file().name,
                                              " (", text, "; ", status.message(), ")"));
    }
  }
  return absl::OkStatus();
}

void RocksFiles::PauseCompactions(SteadyTime time) {
  absl::MutexLock lock(&mu_);
  paused_until_ = time;
}

void RocksFiles::MarkFlushThread() { is_flush_thread = true; }

std::shared_ptr<Table> RocksFiles::Find(absl::string_view path) const {
  absl::MutexLock lock(&mu_);
  const auto found = tables_.find(BaseName(path));
  return found == tables_.end() ? nullptr : found->second;
}

void RocksFiles::Add(absl::string_view path, std::shared_ptr<Table> table) {
  live_bytes_ += table->file().bytes;
  absl::MutexLock lock(&mu_);
  tables_.emplace(BaseName(path), std::move(table));
}

IOStatus RocksFiles::NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                     std::unique_ptr<rocksdb::FSWritableFile>* file,
                                     IODebugContext* debug) {
  if (!IsSortedTable(path)) return target()->NewWritableFile(path, options, file, debug);
  if (!is_flush_thread) {
    absl::MutexLock lock(&mu_);
    if (RealClock().SteadyNow() < paused_until_) return IOStatus::Busy("compactions are paused");
  }
  *file = std::make_unique<Writer>(*this, path);
  return IOStatus::OK();
}

IOStatus RocksFiles::NewRandomAccessFile(const std::string& path,
                                         const rocksdb::FileOptions& options,
                                         std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                         IODebugContext* debug) {
  std::shared_ptr<Table> table = Find(path);
  if (table == nullptr) return target()->NewRandomAccessFile(path, options, file, debug);
  absl::StatusOr<std::unique_ptr<File>> opened = table->OpenForReading();
  if (!opened.ok()) return ToRocks(opened.status());
  *file = std::make_unique<TableReader>(std::move(table), *std::move(opened));
  return IOStatus::OK();
}

IOStatus RocksFiles::FileExists(const std::string& path, const IOOptions& options,
                                IODebugContext* debug) {
  return Find(path) != nullptr ? IOStatus::OK() : target()->FileExists(path, options, debug);
}

IOStatus RocksFiles::GetFileSize(const std::string& path, const IOOptions& options, uint64_t* bytes,
                                 IODebugContext* debug) {
  const std::shared_ptr<Table> table = Find(path);
  if (table == nullptr) return target()->GetFileSize(path, options, bytes, debug);
  *bytes = table->file().bytes;
  return IOStatus::OK();
}

IOStatus RocksFiles::GetChildren(const std::string& path, const IOOptions& options,
                                 std::vector<std::string>* names, IODebugContext* debug) {
  IOStatus status = target()->GetChildren(path, options, names, debug);
  if (path != kRocksDirectory) return status;
  absl::MutexLock lock(&mu_);
  for (const auto& [name, table] : tables_) names->push_back(name);
  return status;
}

IOStatus RocksFiles::DeleteFile(const std::string& path, const IOOptions& options,
                                IODebugContext* debug) {
  if (!IsSortedTable(path)) return target()->DeleteFile(path, options, debug);
  const std::shared_ptr<Table> table = Find(path);  // removes the file after the lock is released
  absl::MutexLock lock(&mu_);
  if (table != nullptr && tables_.erase(BaseName(path)) > 0) {
    live_bytes_ -= table->file().bytes;
    if (table->published()) obsolete_bytes_ += table->file().bytes;
  }
  return IOStatus::OK();
}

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

namespace {

constexpr size_t kSectorBytes = 4096;
constexpr int kUnreadableSectorsMax = 64;  // more is a failure of the disk, which may pass
constexpr size_t kKeySuffixBytes = 8;      // the type of the entry, and its sequence number
constexpr size_t kRestartInterval = 16;
constexpr size_t kCorrectedBlockBytesMax = 16384;

struct DataBlock {
  // The value is absent for an erasure.
  std::vector<std::pair<std::string, std::optional<absl::string_view>>> entries;
  size_t bytes = 0;
};

uint32_t ReadFixed32(VarintReader& in) {
  uint32_t number = 0;
  int shift = 0;
  for (const char byte : in.Bytes(4)) {
    number |= uint32_t{static_cast<uint8_t>(byte)} << shift;
    shift += 8;
  }
  return number;
}

// The intact block at the start of `data`, if there is one:
//   block = entry+ restart:4+ restart_count:4 compression:1 checksum:4
//   entry = shared_bytes unshared_bytes value_bytes unshared_key value
// The first restart is 0, which no entry starts with.
std::optional<DataBlock> ParseDataBlock(absl::string_view data) {
  DataBlock block;
  VarintReader in(data);
  std::string key;
  for (VarintReader ahead = in; ReadFixed32(ahead) != 0; ahead = in) {
    const uint64_t shared = in.Number();
    if (shared > key.size()) return std::nullopt;
    const uint64_t unshared = in.Number();
    const uint64_t value_bytes = in.Number();
    if (unshared > UINT16_MAX) return std::nullopt;
    key.resize(shared);
    absl::StrAppend(&key, in.Bytes(unshared));
    const absl::string_view value = in.Bytes(value_bytes);
    if (!in.ok() || key.size() < kKeySuffixBytes) return std::nullopt;
    const size_t key_bytes = key.size() - kKeySuffixBytes;
    const char type = key[key_bytes];
    if (type != 0 && type != 1) return std::nullopt;
    block.entries.emplace_back(key.substr(0, key_bytes),
                               type == 1 ? std::optional(value) : std::nullopt);
  }
  const size_t restarts = (block.entries.size() + kRestartInterval - 1) / kRestartInterval;
  in.Bytes(4 * restarts);
  if (restarts == 0 || ReadFixed32(in) != restarts) return std::nullopt;
  const auto covered = static_cast<size_t>(in.Bytes(1).data() - data.data());
  if (ReadFixed32(in) != static_cast<uint32_t>(XXH3_64bits(data.data(), covered)) || !in.ok()) {
    return std::nullopt;
  }
  block.bytes = covered + 1 + 4;
  return block;
}

// Corrects the block at `begin` if all damage of the table is within four adjacent bytes of it. For each
// position, one change of four bytes restores the table's CRC; the block's own checksum selects among them.
void CorrectBlock(std::string& content, size_t begin, Crc32c wanted) {
  constexpr uint32_t kPolynomial = 0x82F63B78;
  uint32_t change = ComputeCrc32c(content).value ^ wanted.value;
  const auto toggle = [&](size_t at) {
    for (size_t i = 0; i < 4; ++i) {
      content[at + i] =
          static_cast<char>(static_cast<uint8_t>(content[at + i]) ^ (change >> (8 * i)));
    }
  };
  for (size_t at = content.size(); at-- > begin;) {
    for (int bit = 0; bit < 8; ++bit)
      change = (change << 1) ^ ((change >> 31) * (kPolynomial << 1 | 1));
    if (at + 4 > std::min(content.size(), begin + kCorrectedBlockBytesMax)) continue;
    toggle(at);
    if (ParseDataBlock(absl::string_view(content).substr(begin)).has_value()) return;
    toggle(at);
  }
}

// Sectors that the disk cannot read are zeros.
absl::StatusOr<std::string> ReadWholeTable(const Table& table) {
  const auto unusable = [&table](absl::string_view why) {
    return absl::FailedPreconditionError(absl::StrCat(table.file().name, ": ", why));
  };
  const auto file = table.OpenForReading();
  if (!file.ok()) return unusable(file.status().message());
  if ((*file)->Size().value_or(0) != table.file().bytes) return unusable("wrong length");
  std::string content(table.file().bytes, '\0');
  if ((*file)->ReadAt(0, content.size(), content.data()).value_or(0) == content.size()) {
    return content;
  }
  int unreadable = 0;
  for (size_t at = 0; at < content.size(); at += kSectorBytes) {
    const auto read =
        (*file)->ReadAt(at, std::min(kSectorBytes, content.size() - at), &content[at]);
    if (!read.ok() && ++unreadable > kUnreadableSectorsMax) {
      return unusable(read.status().message());
    }
  }
  return content;
}

}  // namespace

absl::StatusOr<bool> IsIntactOrRepaired(const Table& table) {
  const absl::StatusOr<std::string> content = ReadWholeTable(table);
  if (content.ok() && ComputeCrc32c(*content) == table.file().crc) return true;
  const absl::Status repaired = table.Repair();
  if (repaired.ok()) return true;
  RETURN_IF_ERROR(absl::IsDataLoss(repaired) ? content.status() : repaired);
  return false;
}

absl::Status CopyIntactBlocks(const LiveTable& source, OrderedStore& target,
                              std::vector<Gap>& gaps) {
  ASSIGN_OR_RETURN(std::string content, ReadWholeTable(*source.table));
  const auto unknown_layout = [&source] {
    return absl::DataLossError(source.table->file().name + " has an unknown layout");
  };
  const size_t earlier_gaps = gaps.size();
  std::optional<std::string> last;  // the key
  size_t end = 0;                   // of the last intact block
  const auto add_gap = [&](size_t until, const std::string& next_key) {
    gaps.push_back({last.value_or(source.first_key), next_key, content.substr(end, until - end)});
  };
  for (size_t at = 0; at < content.size() && last != source.last_key;) {
    std::optional<DataBlock> block = ParseDataBlock(absl::string_view(content).substr(at));
    if (!block.has_value() && at == end && gaps.size() == earlier_gaps) {
      CorrectBlock(content, at, source.table->file().crc);
      block = ParseDataBlock(absl::string_view(content).substr(at));
    }
    if (!block.has_value()) {
      ++at;
      continue;
    }
    if (at > end) add_gap(at, block->entries.front().first);
    for (auto& [key, value] : block->entries) {
      if (last == key) continue;  // an older entry
      if (last > key || key > source.last_key) return unknown_layout();
      value.has_value() ? target.Put(key, *value) : target.Erase(key);
      last = std::move(key);
    }
    at += block->bytes;
    end = at;
  }
  if (last != source.last_key) add_gap(content.size(), source.last_key);
  const bool misread =
      gaps.size() > earlier_gaps && ComputeCrc32c(content) == source.table->file().crc;
  return misread ? unknown_layout() : absl::OkStatus();
}

}  // namespace ballast::store
