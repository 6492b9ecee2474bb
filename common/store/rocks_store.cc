// SPDX-License-Identifier: Apache-2.0
#include "common/store/rocks_store.h"

#include <rocksdb/db.h>
#include <rocksdb/listener.h>
#include <rocksdb/perf_context.h>
#include <rocksdb/perf_level.h>
#include <rocksdb/snapshot.h>
#include <rocksdb/version.h>
#if ROCKSDB_MAJOR >= 8
#include <rocksdb/advanced_cache.h>
#endif

#include <algorithm>
#include <atomic>
#include <ranges>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "common/base/byte_units.h"
#include "common/base/check.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/steady_condition.h"
#include "common/store/empty_ranges.h"
#include "common/store/rocks_files.h"

namespace ballast::store {
namespace {

// Cursors skip the tombstones of a write buffer one by one, and only tables are compacted.
constexpr uint64_t kBufferedErasesMax = 50'000;
// A buffer with fewer is flushed once cursors have skipped this many, if that starts a compaction.
constexpr uint64_t kSkippedErasesMax = 100'000;
constexpr uint64_t kFlushedErasesMin = 2048;
constexpr uint64_t kEmptyRangeErasesMin = 256;
constexpr uint64_t kEntryOverheadBytes = 40;      // in a write buffer
constexpr int kRepairsMax = 16;                   // for one read
constexpr uint64_t kTableBytesPerIndexByte = 64;  // with filters, for small records
constexpr size_t kSpacerBytes = KiB(8);
constexpr uint64_t kObsoleteBytesMin = MiB(64);
constexpr uint64_t kFullCompactionBytesMax = MiB(256);
constexpr absl::Duration kCompactionPause = absl::Seconds(30);
constexpr absl::Duration kReclaimTimeout = absl::Seconds(10);
// RocksDB updates its counters shortly after it reports an event.
constexpr absl::Duration kBackgroundPoll = absl::Milliseconds(5);

rocksdb::Slice ToSlice(absl::string_view text) { return {text.data(), text.size()}; }

rocksdb::ReadOptions ReadOptionsFor(OrderedStore::Access access) {
  rocksdb::ReadOptions options;
  // There are none. Looking for them, RocksDB 7.7 to 8.5 end a level without an error if the first block
  // of its next table is damaged or not cached.
  options.ignore_range_deletions = true;
  options.fill_cache = access != OrderedStore::Access::kBulk;
  if (access == OrderedStore::Access::kCachedOnly) options.read_tier = rocksdb::kBlockCacheTier;
  return options;
}

// RocksDB counts each comparison of keys in thread-local storage, unless the thread turns that off.
// Only cursors need a counter.
void SetCounting(bool on) {
  rocksdb::SetPerfLevel(on ? rocksdb::PerfLevel::kEnableCount : rocksdb::PerfLevel::kDisable);
}

// OK if the error was damage that has been repaired, so the operation may be repeated.
absl::Status Recover(RocksFiles& files, const rocksdb::Status& error) {
  const absl::Status status = FromRocks(error);
  return absl::IsDataLoss(status) ? files.Repair(error) : status;
}

// Keeps a failed flush or compaction from making the database read-only. Neither has changed anything.
class ErrorListener final : public rocksdb::EventListener {
 public:
  explicit ErrorListener(RocksFiles& files) : files_(files) {}

  void OnFlushBegin(rocksdb::DB*, const rocksdb::FlushJobInfo&) override {
    RocksFiles::MarkFlushThread();
    SetCounting(false);
  }

  void OnFlushCompleted(rocksdb::DB*, const rocksdb::FlushJobInfo&) override {
    absl::MutexLock lock(&mu_);
    ++flushes_;
    flushed_.NotifyAll();
  }

  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* error) override {
    const rocksdb::Status cause = std::exchange(*error, rocksdb::Status::OK());
    if (reason != rocksdb::BackgroundErrorReason::kCompaction) {
      LogWarning("database.flush_failed", {{"error", cause.ToString()}});
      absl::MutexLock lock(&mu_);
      flush_error_ = FromRocks(cause);
      return;
    }
    ++compaction_errors_;
    if (cause.IsBusy()) return;
    const absl::Status status = cause.IsCorruption() ? files_.Repair(cause) : FromRocks(cause);
    if (status.ok()) return;
    LogWarning("database.compaction_failed", {{"error", status.message()}});
    files_.PauseCompactions(RealClock().SteadyNow() + kCompactionPause);
  }

  // Returns when a flush has ended, or it is time to look at the counters again.
  void AwaitEvent() {
    absl::MutexLock lock(&mu_);
    const uint64_t seen = flushes_;
    flushed_.WaitFor(mu_, kBackgroundPoll, [&] { return flushes_ != seen; });
  }

  absl::Status flush_error() const {
    absl::MutexLock lock(&mu_);
    return flush_error_;
  }
  void ClearFlushError() {
    absl::MutexLock lock(&mu_);
    flush_error_ = absl::OkStatus();
  }
  uint64_t compaction_errors() const { return compaction_errors_; }

 private:
  RocksFiles& files_;
  std::atomic<uint64_t> compaction_errors_{0};
  mutable absl::Mutex mu_;
  SteadyCondition flushed_;
  std::atomic<uint64_t> flushes_{0};
  absl::Status flush_error_ ABSL_GUARDED_BY(mu_);
};

// What cursors have learned about erased keys.
struct Erases {
  std::atomic<uint64_t> skipped{0};  // since the last flush began
  absl::Mutex mu;                    // also held while a key is put, or a cursor is created
  EmptyRanges ranges ABSL_GUARDED_BY(mu);
};

class RocksCursor final : public Cursor {
 public:
  RocksCursor(rocksdb::DB& db, RocksFiles& files, Erases& erases, EmptyRanges empty,
              std::string end, rocksdb::ReadOptions options,
              std::shared_ptr<rocksdb::ManagedSnapshot> snapshot)
      : db_(db),
        files_(files),
        erases_(erases),
        empty_(std::move(empty)),
        end_(std::move(end)),
        bound_(end_),
        snapshot_(std::move(snapshot)),
        options_(std::move(options)) {
    options_.iterate_upper_bound = &bound_;
    options_.snapshot = snapshot_->snapshot();
  }

  void Seek(absl::string_view key) override {
    if (iterator_ == nullptr) iterator_.reset(db_.NewIterator(options_));
    const std::string from(empty_.Skip(key));
    MoveTo(from, [&] { iterator_->Seek(from); });
  }
  void Next() override {
    successor_.assign(key().data(), key().size()).push_back('\0');
    if (empty_.Skip(successor_).data() != successor_.data()) return Seek(successor_);
    MoveTo(successor_, [&] { iterator_->Next(); });
  }
  absl::string_view key() const override { return key_; }
  absl::string_view value() const override {
    const rocksdb::Slice value = iterator_->value();
    return {value.data(), value.size()};
  }
  bool valid() const override { return valid_; }
  bool SetEnd(absl::string_view end) override {
    end_.assign(end.data(), end.size());
    bound_ = end_;
    valid_ = false;
    return status_.ok();
  }
  absl::Status status() const override { return status_; }
  std::unique_ptr<Cursor> Fork() const override {
    return std::make_unique<RocksCursor>(db_, files_, erases_, empty_, end_, options_, snapshot_);
  }

 private:
  // `move` goes to the first key that is not less than `from`.
  template <typename Move>
  void MoveTo(absl::string_view from, const Move& move) {
    const uint64_t& counter = rocksdb::get_perf_context()->internal_delete_skipped_count;
    const uint64_t before = counter;
    SetCounting(true);
    move();
    const uint64_t skipped = counter - before;
    valid_ = status_.ok() && iterator_->Valid();
    if (!valid_) {
      RetryIfDamaged(from);
      valid_ = status_.ok() && iterator_->Valid();
    }
    if (valid_) {
      const rocksdb::Slice key = iterator_->key();
      key_ = {key.data(), key.size()};
    }
    if (skipped == 0) return;
    erases_.skipped += skipped;
    if (skipped < kEmptyRangeErasesMin || !status_.ok()) return;
    absl::MutexLock lock(&erases_.mu);
    erases_.ranges.OnEmpty(from, valid() ? key() : end_, empty_);
  }

  // An iterator remembers a bad block, so each attempt needs a new one. One seek may meet several tables.
  void RetryIfDamaged(absl::string_view from) {
    for (int repairs = 0; status_.ok() && !iterator_->Valid() && !iterator_->status().ok();
         ++repairs) {
      status_ = repairs < kRepairsMax ? Recover(files_, iterator_->status())
                                      : FromRocks(iterator_->status());
      if (!status_.ok()) return;
      iterator_.reset(db_.NewIterator(options_));
      iterator_->Seek(ToSlice(from));
    }
  }

  rocksdb::DB& db_;
  RocksFiles& files_;
  Erases& erases_;
  const EmptyRanges empty_;  // as of the snapshot
  std::string end_;
  rocksdb::Slice bound_;
  const std::shared_ptr<rocksdb::ManagedSnapshot> snapshot_;
  rocksdb::ReadOptions options_;
  std::unique_ptr<rocksdb::Iterator> iterator_;
  bool valid_ = false;
  absl::string_view key_;
  std::string successor_;  // of the previous key
  absl::Status status_;
};

// A checkpoint is exact because only this class starts flushes, and it starts none between
// BeginCheckpoint and the capture: the tables then hold the writes before that call and no others.
rocksdb::Status OpenDatabase(const rocksdb::Options& options, std::unique_ptr<rocksdb::DB>& db) {
#if ROCKSDB_MAJOR >= 10
  return rocksdb::DB::Open(options, kRocksDirectory, &db);
#else
  rocksdb::DB* opened = nullptr;
  rocksdb::Status status = rocksdb::DB::Open(options, kRocksDirectory, &opened);
  db.reset(opened);
  return status;
#endif
}

rocksdb::Status EnableFileDeletions(rocksdb::DB& db) {
#if ROCKSDB_MAJOR >= 9
  return db.EnableFileDeletions();
#else
  return db.EnableFileDeletions(/*force=*/false);
#endif
}

class RocksStore final : public OrderedStore, public std::enable_shared_from_this<RocksStore> {
 public:
  RocksStore(const std::shared_ptr<TableDirectory>& directory, uint64_t buffer_bytes,
             uint64_t cache_bytes, std::string spacers)
      : buffer_bytes_(buffer_bytes),
        cache_bytes_(cache_bytes),
        spacers_(std::move(spacers)),
        memory_(rocksdb::NewMemEnv(rocksdb::Env::Default())),
        files_(std::make_shared<RocksFiles>(*memory_, directory)),
        env_(rocksdb::NewCompositeEnv(files_)),
        listener_(std::make_shared<ErrorListener>(*files_)) {
    write_options_.disableWAL = true;
  }

  absl::Status Open(absl::string_view catalog, std::shared_ptr<rocksdb::Cache> cache,
                    RunOfKey run_of) {
    if (!catalog.empty()) RETURN_IF_ERROR(files_->Restore(catalog));
    files_->set_damaged(files_->directory()->TakeDamageReport());
    cache_ = std::move(cache);
    run_of_ = run_of;
    rocksdb::Options options = RocksOptions(cache_);
    TuneWriteBuffers(buffer_bytes_, run_of, options);
    options.env = env_.get();
    options.create_if_missing = catalog.empty();
    options.listeners.push_back(listener_);
    rocksdb::Status status = OpenDatabase(options, db_);
    for (int repairs = 0; !status.ok() && repairs < kRepairsMax; ++repairs) {
      if (absl::Status repaired = Recover(*files_, status); !repaired.ok()) {
        if (!status.IsCorruption() || !IsSoleCopy() || !options.paranoid_checks) return repaired;
        options.paranoid_checks = false;  // a table that cannot be opened only fails its reads
      }
      status = OpenDatabase(options, db_);
    }
    if (status.ok() && !spacers_.empty() && IsSoleCopy() && files_->live_bytes() > 0) {
      const auto spacer = Get(spacers_.substr(0, 1), Access::kUnrepaired);
      lacks_spacers_ = spacer.ok() && !spacer->has_value();
    }
    return FromRocks(status);
  }

  absl::StatusOr<std::optional<std::string>> Get(absl::string_view key, Access access) override {
    const rocksdb::ReadOptions options = ReadOptionsFor(access);
    std::string value;
    SetCounting(false);
    rocksdb::Status status = db_->Get(options, ToSlice(key), &value);
    // For a block that is not cached, RocksDB may also report success without a value.
    if (access == Access::kCachedOnly && !status.IsNotFound() && (!status.ok() || value.empty())) {
      return absl::UnavailableError("");
    }
    const int repairs_max = access == Access::kUnrepaired ? 0 : kRepairsMax;
    for (int repairs = 0; !status.ok() && !status.IsNotFound() && repairs < repairs_max;
         ++repairs) {
      RETURN_IF_ERROR(Recover(*files_, status));
      status = db_->Get(options, ToSlice(key), &value);
    }
    if (status.IsNotFound()) return std::optional<std::string>();
    RETURN_IF_ERROR(FromRocks(status));
    return std::optional(std::move(value));
  }

  std::unique_ptr<Cursor> NewCursor(std::string end, Access access) override {
    absl::MutexLock lock(&erases_.mu);
    return std::make_unique<RocksCursor>(*db_, *files_, erases_, erases_.ranges, std::move(end),
                                         ReadOptionsFor(access),
                                         std::make_shared<rocksdb::ManagedSnapshot>(db_.get()));
  }

  void Put(absl::string_view key, absl::string_view value) override {
    SetCounting(false);
    absl::ReleasableMutexLock lock(&erases_.mu);
    erases_.ranges.OnPut(key);
    const rocksdb::Status status = db_->Put(write_options_, ToSlice(key), ToSlice(value));
    lock.Release();
    Wrote(status, key.size() + value.size());
  }

  void Erase(absl::string_view key) override {
    SetCounting(false);
    ++buffered_erases_;
    Wrote(db_->Delete(write_options_, ToSlice(key)), key.size());
  }

  CheckpointWriter BeginCheckpoint() override {
    if (capturing_++ == 0) flushed_early_ = false;
    StartFlush();
    std::shared_ptr<RocksStore> hold(
        this, [self = shared_from_this()](RocksStore*) { --self->capturing_; });
    return [hold = std::move(hold)](bool reclaim) mutable {
      return std::exchange(hold, nullptr)->Capture(reclaim);
    };
  }

  bool Maintain() override {
    const bool due = erases_.skipped >= kSkippedErasesMax &&
                     buffered_erases_ >= kFlushedErasesMin && capturing_ == 0;
    if (due) StartFlush();
    return due;
  }

  void LimitCache(bool limited) override {
    const uint64_t index_bytes = files_->live_bytes() / kTableBytesPerIndexByte;
    cache_->SetCapacity(limited ? std::min(cache_bytes_, cache_bytes_ / 32 + index_bytes)
                                : cache_bytes_);
  }

  bool WantsCheckpoint() const override {
    return lacks_spacers_ ||
           files_->obsolete_bytes() > std::max(kObsoleteBytesMin, files_->live_bytes() / 4);
  }

  bool IsSoleCopy() const override { return files_->directory()->sole_copy(); }
  bool IsDamaged() const override { return files_->damaged(); }
  void SuspectDamage() override { files_->set_damaged(true); }

  absl::StatusOr<Salvaged> Salvage() override {
    flushed_early_ = true;
    StartFlush();
    RETURN_IF_ERROR(AwaitFlushes());
    ASSIGN_OR_RETURN(const std::vector<LiveTable> tables, TablesOldestFirst());
    bool all_intact = true;
    for (const LiveTable& live : tables) {
      ASSIGN_OR_RETURN(const bool intact, IsIntactOrRepaired(*live.table));
      if (!intact) LogError("database.table_damaged", {{"table", live.table->file().name}});
      all_intact &= intact;
    }
    files_->set_damaged(!all_intact);
    Salvaged salvaged;
    if (all_intact) return salvaged;
    const auto copy =
        std::make_shared<RocksStore>(files_->directory(), buffer_bytes_, cache_bytes_, spacers_);
    RETURN_IF_ERROR(copy->Open("", cache_, run_of_));
    for (const LiveTable& live : tables) {
      RETURN_IF_ERROR(CopyIntactBlocks(live, *copy, salvaged.gaps));
      RETURN_IF_ERROR(copy->AwaitFlushes());
    }
    salvaged.store = copy;
    return salvaged;
  }

 private:
  absl::StatusOr<std::vector<LiveTable>> TablesOldestFirst() {
    RETURN_IF_ERROR(FromRocks(db_->DisableFileDeletions()));
    const absl::Cleanup enable = [this] { EnableFileDeletions(*db_).PermitUncheckedError(); };
    rocksdb::ColumnFamilyMetaData all;
    db_->GetColumnFamilyMetaData(&all);
    std::vector<LiveTable> tables;
    for (const rocksdb::LevelMetaData& level : all.levels) {
      for (const rocksdb::SstFileMetaData& file : level.files) {
        tables.push_back({files_->Find(file.name), file.smallestkey, file.largestkey});
        CHECK(tables.back().table != nullptr) << " " << file.name;
      }
    }
    std::reverse(tables.begin(), tables.end());
    return tables;
  }

  uint64_t Property(const std::string& name) {
    uint64_t value = 0;
    CHECK(db_->GetIntProperty(name, &value)) << " " << name;
    return value;
  }

  void Wrote(const rocksdb::Status& status, uint64_t bytes) {
    CHECK(status.ok()) << " " << status.ToString();
    buffered_bytes_ += bytes + kEntryOverheadBytes;
    if ((buffered_bytes_ < buffer_bytes_ && buffered_erases_ < kBufferedErasesMax) ||
        capturing_ > 0) {
      return;
    }
    // Waiting bounds the memory. After an error the writes stay in memory instead.
    if (buffered_bytes_ >= buffer_bytes_) AwaitFlushes().IgnoreError();
    StartFlush();
  }

  void PutSpacers() {
    for (const char& key : spacers_) {
      const rocksdb::Status status =
          db_->Put(write_options_, {&key, 1}, std::string(kSpacerBytes, '.'));
      CHECK(status.ok()) << " " << status.ToString();
    }
  }

  // Also repeats flushes that have failed.
  void StartFlush() {
    if (buffered_bytes_ > 0 || lacks_spacers_) PutSpacers();
    buffered_bytes_ = buffered_erases_ = 0;
    erases_.skipped = 0;
    listener_->ClearFlushError();
    rocksdb::FlushOptions options;
    options.wait = false;
    options.allow_write_stall = true;
    const rocksdb::Status status = db_->Flush(options);
    CHECK(status.ok()) << " " << status.ToString();
  }

  absl::Status AwaitFlushes() {
    while (Property(rocksdb::DB::Properties::kNumImmutableMemTable) > 0) {
      RETURN_IF_ERROR(listener_->flush_error());
      listener_->AwaitEvent();
    }
    return absl::OkStatus();
  }

  void AwaitCompactions(SteadyTime deadline) {
    const uint64_t errors = listener_->compaction_errors();
    while ((Property(rocksdb::DB::Properties::kNumRunningCompactions) > 0 ||
            Property(rocksdb::DB::Properties::kCompactionPending) > 0) &&
           errors == listener_->compaction_errors() && RealClock().SteadyNow() < deadline) {
      listener_->AwaitEvent();
    }
  }

  // Not by CompactRange, which would flush later writes. A failure only leaves the space in use.
  void Reclaim() {
    files_->PauseCompactions(SteadyTime());
    AwaitCompactions(RealClock().SteadyNow() + kReclaimTimeout);
    std::vector<rocksdb::LiveFileMetaData> tables;
    db_->GetLiveFilesMetaData(&tables);
    if (tables.size() < 2 || files_->live_bytes() > kFullCompactionBytesMax) return;
    const auto names = tables | std::views::transform(&rocksdb::LiveFileMetaData::name) |
                       std::ranges::to<std::vector>();
    rocksdb::CompactionOptions options;
    options.compression = rocksdb::kDisableCompressionOption;  // as configured
    options.output_file_size_limit = db_->GetOptions().target_file_size_base;
    db_->CompactFiles(options, names, db_->NumberLevels() - 1).PermitUncheckedError();
  }

  absl::StatusOr<Checkpoint> Capture(bool reclaim) {
    const bool rewrite = lacks_spacers_.exchange(false);
    RETURN_IF_ERROR(AwaitFlushes());
    if (reclaim || rewrite) Reclaim();
    RETURN_IF_ERROR(FromRocks(db_->DisableFileDeletions()));
    const absl::Cleanup enable = [this] { EnableFileDeletions(*db_).PermitUncheckedError(); };
    std::vector<std::string> names;
    uint64_t manifest_bytes = 0;
    RETURN_IF_ERROR(FromRocks(db_->GetLiveFiles(names, &manifest_bytes, /*flush_memtable=*/false)));
    if (flushed_early_) return absl::AbortedError("the database is being salvaged");
    return files_->Capture(names, manifest_bytes);
  }

  const uint64_t buffer_bytes_;
  const uint64_t cache_bytes_;
  const std::string spacers_;
  const std::unique_ptr<rocksdb::Env> memory_;
  const std::shared_ptr<RocksFiles> files_;
  const std::unique_ptr<rocksdb::Env> env_;
  const std::shared_ptr<ErrorListener> listener_;
  std::shared_ptr<rocksdb::Cache> cache_;
  RunOfKey run_of_ = nullptr;
  std::unique_ptr<rocksdb::DB> db_;
  rocksdb::WriteOptions write_options_;
  uint64_t buffered_bytes_ = 0;  // since the last flush began
  uint64_t buffered_erases_ = 0;
  Erases erases_;
  std::atomic<int> capturing_{0};
  std::atomic<bool> lacks_spacers_{false};
  std::atomic<bool> flushed_early_{false};  // the tables have writes from after BeginCheckpoint
};

}  // namespace

StoreOpener RocksOpener(uint64_t memory_bytes, RunOfKey run_of, absl::string_view spacers) {
  // One buffer fills while another is flushed.
  const uint64_t buffer_bytes = std::min(memory_bytes / 6, MiB(64));
  const uint64_t cache_bytes = memory_bytes - 2 * buffer_bytes;
  return [buffer_bytes, cache_bytes, run_of, keys = std::string(spacers),
          cache = rocksdb::NewLRUCache(cache_bytes, 3)](
             const std::shared_ptr<TableDirectory>& directory,
             absl::string_view catalog) -> absl::StatusOr<std::shared_ptr<OrderedStore>> {
    auto store = std::make_shared<RocksStore>(directory, buffer_bytes, cache_bytes, keys);
    RETURN_IF_ERROR(store->Open(catalog, cache, run_of));
    return store;
  };
}

}  // namespace ballast::store
