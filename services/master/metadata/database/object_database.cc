// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/database/object_database.h"

#include <limits>

#include "common/base/byte_units.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/types/limits.h"
#include "common/types/objects/buckets.h"
#include "services/master/metadata/database/database_salvage.h"
#include "services/master/metadata/objects/version_commands.h"

namespace ballast::master {
namespace {

using Access = store::OrderedStore::Access;

constexpr uint64_t kDatabaseImageFormat = 1;
constexpr uint32_t kClassShift = 2;  // above a ReplicaSource, in the image
constexpr size_t kRecordCacheBytes = MiB(2);
constexpr size_t kCacheEntryBytes = 96;
// About 2,000 events. A checkpoint writes them all in one turn of the executor.
constexpr size_t kHeldBytesMax = MiB(2);

void (*unreadable_handler)(const absl::Status&) = nullptr;

std::string EndOfEntries(TableId table, absl::string_view key) {
  return RecordKey(table, key) + '\1';
}

bool IsEventRecord(TableId table, absl::string_view position) {
  return KindOf(table) == TableKind::kAuxiliary && absl::StartsWith(position, "/n");
}

size_t HeldBytesOf(const ObjectRecord& record) { return kCacheEntryBytes + record.memory_bytes(); }

// The least RecordKey of a scan.
std::string StartOfScan(TableId table, absl::string_view prefix, absl::string_view after) {
  const bool from_prefix = after.empty() || after < prefix;
  return from_prefix ? RecordKey(table, prefix) : RecordKey(table, after) + '\0';
}

// The newer entries are not decoded.
absl::Status SeekEntryAt(store::Cursor& cursor, TableId table, absl::string_view key,
                         const Moment& moment) {
  for (cursor.Seek(RecordKey(table, VersionPosition(key, moment.last_generation))); cursor.valid();
       cursor.Next()) {
    const ObjectCodec::Origin origin = ObjectCodec::OriginOf(cursor.value());
    if (moment.Existed(origin.generation, origin.modified_unix_ms)) break;
  }
  return cursor.status();
}

}  // namespace

void SetUnreadableHandler(void (*handler)(const absl::Status&)) { unreadable_handler = handler; }

void CheckReadable(const absl::Status& status) {
  if (absl::IsDataLoss(status) && unreadable_handler != nullptr) unreadable_handler(status);
  CHECK(status.ok()) << " " << status.message()
                     << "; see docs/operations/disks.md#damaged-metadata";
}

absl::StatusOr<std::shared_ptr<ObjectDatabase>> ObjectDatabase::Open(
    const store::StoreOpener& opener, const std::shared_ptr<store::TableDirectory>& directory,
    std::optional<absl::string_view> image) {
  std::shared_ptr<ObjectDatabase> database(new ObjectDatabase());
  absl::string_view catalog;
  if (image.has_value()) {
    ASSIGN_OR_RETURN(catalog, database->Restore(*image));
  }
  ASSIGN_OR_RETURN(database->store_, opener(directory, catalog));
  return database;
}

absl::StatusOr<absl::string_view> ObjectDatabase::Restore(absl::string_view image) {
  VarintReader in(image);
  if (in.Number() != kDatabaseImageFormat) {
    return absl::DataLossError("database image of unknown format");
  }
  tables_created_ = static_cast<uint32_t>(in.Number());
  bool valid = true;
  const auto read_id = [&] {
    const uint64_t id = in.Number();
    const auto table = static_cast<TableId>(id);
    valid &= id == table && NumberOf(table) > 0 && NumberOf(table) <= tables_created_ &&
             KindOf(table) <= TableKind::kAuxiliary && tables_.insert(table).second;
    return table;
  };
  for (uint64_t left = in.Number(); left > 0 && in.ok(); --left) {
    StoredTable& table = unclaimed_[ShardId(static_cast<uint32_t>(in.Number()))].emplace_back();
    table.id = read_id();
    table.counts = TableCounts::Read(in);
  }
  for (uint64_t left = in.Number(); left > 0 && in.ok(); --left) dropped_.push_back(read_id());
  const absl::string_view catalog = in.Bytes();
  while (in.ok() && !in.AtEnd()) {
    const std::string key(in.Bytes());
    valid &= key.size() > RecordKey(0, "").size();
    lost_values_[key] = in.Number();
  }
  if (!valid || !in.AtEnd() || catalog.empty()) {
    return absl::DataLossError("database image: malformed");
  }
  return catalog;
}

store::CheckpointWriter ObjectDatabase::BeginCheckpoint(const std::vector<OwnedTable>& owned) {
  changes_ = held_changes_ = 0;
  EndSearches();
  ReleaseAllHeld();
  VarintWriter head;
  head.Number(kDatabaseImageFormat).Number(tables_created_).Number(owned.size());
  std::set<TableId> others = tables_;
  for (const OwnedTable& table : owned) {
    CHECK_EQ(others.erase(table.id), 1u);
    head.Number(table.shard.value()).Number(table.id);
    table.counts->Write(head);
  }
  head.Number(others.size());
  for (const TableId table : others) head.Number(table);
  VarintWriter lost;
  for (const auto& [key, version_id] : lost_values_) lost.Bytes(key).Number(version_id);
  salvage_unsaved_ = false;
  return [head = std::move(head), tail = lost.Take(), write = store_->BeginCheckpoint()](
             bool reclaim) mutable -> absl::StatusOr<store::Checkpoint> {
    ASSIGN_OR_RETURN(store::Checkpoint checkpoint, write(reclaim));
    checkpoint.catalog = head.Bytes(checkpoint.catalog).Take() + tail;
    return checkpoint;
  };
}

absl::Status ObjectDatabase::Salvage(const std::vector<OwnedTable>& owned, uint64_t unix_ms) {
  std::set<TableId> in_use = tables_;
  for (const OwnedTable& table : owned) in_use.erase(table.id);
  for (const TableId table : dropped_) in_use.erase(table);
  for (const TableId table : unswept_) in_use.erase(table);
  if (!in_use.empty()) return absl::UnavailableError("a shard is being imported or exported");
  ReleaseAllHeld();
  ASSIGN_OR_RETURN(const store::Salvaged salvaged, store_->Salvage());
  if (salvaged.store == nullptr) {
    ++recoveries_;
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(SalvageLosses losses, FillGaps(*store_, salvaged, owned));
  EndSearches();
  store_ = salvaged.store;
  lost_values_.merge(losses.values);
  for (const TableId table : losses.auxiliary_tables) loss_unix_ms_[table] = unix_ms;
  for (const OwnedTable& table : owned) {
    if (losses.entries.contains(table.shard)) loss_unix_ms_[table.id] = unix_ms;
  }
  for (const store::Gap& gap : salvaged.gaps) gaps_.push_back({gap.first, gap.last, ""});
  for (auto& [shard, entries] : losses.entries) {
    EntryLosses& all = entry_losses_[shard];
    all.may_be_outdated |= entries.may_be_outdated;
    for (ObjectRecord& entry : entries.withheld) all.withheld.push_back(std::move(entry));
  }
  unsettled_.merge(losses.auxiliary_tables);
  ++salvages_;
  ++recoveries_;
  salvage_unsaved_ = true;
  return absl::OkStatus();
}

std::set<TableId> ObjectDatabase::Settle() {
  cache_bytes_ = kRecordCacheBytes;
  TrimCache();
  settled_salvages_ = salvages_;
  return std::exchange(unsettled_, {});
}

bool ObjectDatabase::PrecedesLoss(TableId auxiliary, uint64_t unix_ms) {
  const auto loss = loss_unix_ms_.find(auxiliary);
  const bool precedes =
      loss != loss_unix_ms_.end() && unix_ms < loss->second && store_->IsSoleCopy();
  salvage_unsaved_ |= precedes;
  return precedes;
}

bool ObjectDatabase::PrecedesLoss(TableId objects, absl::string_view key, uint64_t unix_ms) {
  return !gaps_.empty() && IsInGap(gaps_, RecordKey(objects, key)) &&
         IsInGap(gaps_, ListingKey(objects, key)) && PrecedesLoss(objects, unix_ms);
}

absl::Status ObjectDatabase::ReadStore(absl::FunctionRef<absl::Status(store::OrderedStore&)> read) {
  const std::shared_ptr<store::OrderedStore> store = store_;
  absl::Status status = read(*store);
  if (!absl::IsDataLoss(status)) return status;
  const uint64_t recoveries = recoveries_;
  if (on_damage_) on_damage_();
  return recoveries == recoveries_ ? status : read(*std::shared_ptr(store_));
}

TableId ObjectDatabase::CreateTable(TableKind kind) {
  CHECK_LT(tables_created_, NumberOf(std::numeric_limits<TableId>::max()));
  return *tables_.insert(MakeTableId(++tables_created_, kind)).first;
}

void ObjectDatabase::DropTable(TableId table) {
  dropped_.push_back(table);
  ReleaseHeld(table);
  const std::string prefix = RecordKey(table, "");
  lost_values_.erase(lost_values_.lower_bound(prefix),
                     lost_values_.lower_bound(EndOfPrefix(prefix)));
}

std::vector<StoredTable> ObjectDatabase::ClaimTables(ShardId shard) {
  auto node = unclaimed_.extract(shard);
  return node ? std::move(node.mapped()) : std::vector<StoredTable>();
}

store::BlockingRead ObjectDatabase::PlanSweep(size_t records) {
  if (dropped_.empty()) return nullptr;
  const TableId table = dropped_.front();
  return [store = store_, table, records, target = sweep_batch_,
          batch = SweepBatch{RecordKey(table, swept_),
                             salvages_}]() mutable -> absl::AnyInvocable<void()> {
    const auto cursor = store->NewCursor(EndOfPrefix(RecordKey(table, "")), Access::kBulk);
    for (cursor->Seek(batch.from); cursor->valid() && batch.positions.size() < records;
         cursor->Next()) {
      batch.positions.emplace_back(PositionOfRecordKey(cursor->key()));
    }
    batch.more = batch.positions.size() == records;
    batch.failed = !cursor->status().ok();
    return [target, batch = std::move(batch)]() mutable { *target = std::move(batch); };
  };
}

bool ObjectDatabase::Sweep(size_t records) {
  EndSearches();  // a cursor keeps files and write buffers
  if (dropped_.empty()) return false;
  const TableId table = dropped_.front();
  if (sweep_batch_->from != RecordKey(table, swept_) || sweep_batch_->salvages != salvages_) {
    auto hand_over = PlanSweep(records)();
    hand_over();
  }
  const SweepBatch batch = std::exchange(*sweep_batch_, {});
  for (const std::string& position : batch.positions) Erase(table, position);
  if (batch.more) {
    swept_ = batch.positions.back();
    return true;
  }
  // After an error the table stays in checkpoints, and the next start sweeps it again.
  if (!batch.failed) tables_.erase(table);
  if (batch.failed) unswept_.push_back(table);
  dropped_.pop_front();
  swept_.clear();
  return !dropped_.empty();
}

std::optional<ObjectRecord>& ObjectDatabase::Cache(TableId table, const std::string& key,
                                                   std::optional<absl::string_view> value) {
  std::optional<ObjectRecord> record;
  if (value.has_value()) {
    absl::StatusOr<ObjectRecord> decoded =
        codec_.Decode(PositionOfRecordKey(key), KindOf(table) == TableKind::kVersions,
                      /*is_listing=*/false, *value);
    CheckReadable(decoded.status());
    record = *std::move(decoded);
  }
  cache_bytes_ += kCacheEntryBytes + key.size() + (record ? record->memory_bytes() : 0);
  return cache_[key] = std::move(record);
}

std::optional<ObjectRecord>& ObjectDatabase::Load(TableId table, absl::string_view position) {
  const std::string key = RecordKey(table, position);
  if (const auto cached = cache_.find(key); cached != cache_.end()) return cached->second;
  if (written_.has_value() && written_->first == table && written_->second.position() == position) {
    cache_bytes_ += kCacheEntryBytes + key.size() + written_->second.memory_bytes();
    return cache_[key] = std::move(std::exchange(written_, std::nullopt)->second);
  }
  std::optional<std::string> value;
  CheckReadable(ReadStore([&](store::OrderedStore& store) -> absl::Status {
    ASSIGN_OR_RETURN(value, store.Get(key, Access::kNormal));
    return absl::OkStatus();
  }));
  return Cache(table, key, value);
}

const ObjectRecord* ObjectDatabase::Find(TableId table, absl::string_view position) {
  if (const ObjectRecord* const held = FindHeld(table, position)) return held;
  const std::optional<ObjectRecord>& record = Load(table, position);
  return record.has_value() ? &*record : nullptr;
}

Prefetch ObjectDatabase::PlanPrefetch(TableId table, absl::string_view position) {
  std::string key = RecordKey(table, position);
  if (cache_.contains(key) || FindHeld(table, position) != nullptr) return nullptr;
  if (const auto value = store_->Get(key, Access::kCachedOnly); value.ok()) {
    Cache(table, key, *value);
    return nullptr;
  }
  return
      [store = store_, key = std::move(key)] { return store->Get(key, Access::kNormal).status(); };
}

std::optional<ObjectRecord> ObjectDatabase::Take(TableId table, absl::string_view position) {
  EndSearches();
  if (const ObjectRecord* const held = FindHeld(table, position)) return held->Copy();
  return std::exchange(Load(table, position), std::nullopt);
}

void ObjectDatabase::Write(TableId table, ObjectRecord record) {
  EndSearches();
  if (FindHeld(table, record.position()) != nullptr) return Hold(table, std::move(record));
  const std::string key = RecordKey(table, record.position());
  const ObjectCodec::Values& values = codec_.Encode(record, IsListed(KindOf(table)));
  ++changes_;
  store_->Put(key, values.record);
  if (IsListed(KindOf(table))) store_->Put(ListingKey(table, record.position()), values.listing);
  lost_values_.erase(key);
  if (record.value_lost()) lost_values_[key] = PublicIdOf(record);
  cache_.erase(key);
  written_.emplace(table, std::move(record));
}

void ObjectDatabase::Insert(TableId table, ObjectRecord record) {
  // Until a salvage is settled, the store may have a record that the caller does not know of.
  if (!IsEventRecord(table, record.position()) || held_bytes_ >= kHeldBytesMax ||
      salvages_ != settled_salvages_) {
    return Write(table, std::move(record));
  }
  Hold(table, std::move(record));
}

void ObjectDatabase::Hold(TableId table, ObjectRecord record) {
  EraseHeld(table, record.position());
  Held& held = held_[table];
  const auto added = held.records.insert(std::move(record)).first;
  ++held.counts[std::string(added->position().substr(0, kTargetKindBytes))];
  held_bytes_ += HeldBytesOf(*added);
  ++held_changes_;
}

bool ObjectDatabase::EraseHeld(TableId table, absl::string_view position) {
  const auto held = held_.find(table);
  if (held == held_.end()) return false;
  const auto record = held->second.records.find(position);
  if (record == held->second.records.end()) return false;
  --held->second.counts.find(position.substr(0, kTargetKindBytes))->second;
  held_bytes_ -= HeldBytesOf(*record);
  held->second.records.erase(record);
  return true;
}

const ObjectRecord* ObjectDatabase::FindHeld(TableId table, absl::string_view position) const {
  const auto held = held_.find(table);
  if (held == held_.end()) return nullptr;
  const auto record = held->second.records.find(position);
  return record == held->second.records.end() ? nullptr : &*record;
}

uint64_t ObjectDatabase::CountHeld(TableId table, absl::string_view prefix) const {
  CHECK_EQ(prefix.size(), kTargetKindBytes);
  const auto held = held_.find(table);
  if (held == held_.end()) return 0;
  const auto count = held->second.counts.find(prefix);
  return count == held->second.counts.end() ? 0 : count->second;
}

void ObjectDatabase::ReleaseHeld(TableId table) {
  auto held = held_.extract(table);
  if (held.empty()) return;
  for (const ObjectRecord& record : released_.emplace_back(std::move(held.mapped())).records) {
    const std::string key = RecordKey(table, record.position());
    store_->Put(key, codec_.Encode(record, /*with_listing=*/false).record);
    cache_.erase(key);
    held_bytes_ -= HeldBytesOf(record);
  }
}

void ObjectDatabase::ReleaseAllHeld() {
  while (!held_.empty()) ReleaseHeld(held_.begin()->first);
}

// Each step searches again, because a read by `fn` may cause a salvage.
bool ObjectDatabase::VisitHeld(TableId table, std::string& from, absl::string_view end,
                               absl::FunctionRef<bool(const ObjectRecord&)> fn) {
  for (auto held = held_.find(table); held != held_.end(); held = held_.find(table)) {
    const auto record = held->second.records.lower_bound(PositionOfRecordKey(from));
    if (record == held->second.records.end() || record->position() >= PositionOfRecordKey(end))
      break;
    from = RecordKey(table, record->position()) + '\0';
    if (!fn(*record)) return false;
  }
  return true;
}

void ObjectDatabase::ScanHeld(TableId table, absl::string_view prefix, absl::string_view after,
                              absl::FunctionRef<bool(const ObjectRecord&)> fn) {
  std::string from = StartOfScan(table, prefix, after);
  VisitHeld(table, from, EndOfPrefix(RecordKey(table, prefix)), fn);
}

void ObjectDatabase::Erase(TableId table, absl::string_view position) {
  EndSearches();
  if (EraseHeld(table, position)) return;
  const std::string key = RecordKey(table, position);
  cache_.erase(key);
  written_.reset();
  constexpr uint64_t kEraseWeight = 6;  // its replay reads a table, and causes compactions
  // The records of a queue lie together, so the replay of their erasure reads few blocks.
  changes_ += IsEventRecord(table, position) ? 1 : kEraseWeight;
  store_->Erase(key);
  lost_values_.erase(key);
  if (IsListed(KindOf(table))) store_->Erase(ListingKey(table, position));
}

const ObjectRecord* ObjectDatabase::CacheAt(TableId table, const store::Cursor& cursor) {
  if (!cursor.valid()) return nullptr;
  const std::string key(cursor.key());
  // A record that is cached may be in use.
  if (const auto cached = cache_.find(key); cached != cache_.end() && cached->second.has_value()) {
    return &*cached->second;
  }
  return &*Cache(table, key, cursor.value());
}

bool ObjectDatabase::SearchCached(TableId table, absl::string_view key, const Moment& moment) {
  if (found_.table == table && found_.key == key && found_.moment == moment) return true;
  std::string end = EndOfEntries(table, key);
  if (search_ == nullptr || !search_->SetEnd(end)) {
    search_ = store_->NewCursor(std::move(end), Access::kCachedOnly);
  }
  if (!SeekEntryAt(*search_, table, key, moment).ok()) return false;
  found_ = {table, std::string(key), moment, CacheAt(table, *search_)};
  return true;
}

const ObjectRecord* ObjectDatabase::FindAt(TableId table, absl::string_view key,
                                           const Moment& moment) {
  if (SearchCached(table, key, moment)) return found_.entry;
  const ObjectRecord* entry = nullptr;
  CheckReadable(ReadStore([&](store::OrderedStore& store) -> absl::Status {
    const auto cursor = store.NewCursor(EndOfEntries(table, key), Access::kNormal);
    RETURN_IF_ERROR(SeekEntryAt(*cursor, table, key, moment));
    entry = CacheAt(table, *cursor);
    return absl::OkStatus();
  }));
  return entry;
}

Prefetch ObjectDatabase::PlanPrefetchAt(TableId table, absl::string_view key,
                                        const Moment& moment) {
  if (SearchCached(table, key, moment)) return nullptr;
  return [store = store_, table, key = std::string(key), moment] {
    return SeekEntryAt(*store->NewCursor(EndOfEntries(table, key), Access::kNormal), table, key,
                       moment);
  };
}

void ObjectDatabase::EndSearches() {
  found_.table = 0;
  search_.reset();
}

ObjectDatabase::Snapshot ObjectDatabase::TakeSnapshot(TableId table, const Snapshot* earlier) {
  if (earlier != nullptr && earlier->store == store_) return {store_, earlier->cursor->Fork()};
  ReleaseHeld(table);
  return {store_, store_->NewCursor(EndOfPrefix(RecordKey(table, "")), Access::kBulk)};
}

absl::Status ObjectDatabase::Scan(TableId table, absl::string_view prefix, absl::string_view after,
                                  absl::FunctionRef<bool(const ObjectRecord&)> fn,
                                  const Snapshot* earlier) {
  std::string from = StartOfScan(table, prefix, after);
  const std::string end = EndOfPrefix(RecordKey(table, prefix));
  const bool merges = !prefix.empty() && KindOf(table) == TableKind::kAuxiliary;
  return ReadStore([&](store::OrderedStore& store) -> absl::Status {
    const auto cursor = prefix.empty() ? TakeSnapshot(table, earlier).cursor
                                       : store.NewCursor(end, Access::kNormal);
    for (cursor->Seek(from); cursor->valid(); cursor->Next()) {
      if (merges && !VisitHeld(table, from, cursor->key(), fn)) return absl::OkStatus();
      ASSIGN_OR_RETURN(
          const ObjectRecord record,
          codec_.Decode(PositionOfRecordKey(cursor->key()), KindOf(table) == TableKind::kVersions,
                        /*is_listing=*/false, cursor->value()));
      if (!fn(record)) return absl::OkStatus();
      from.assign(cursor->key().data(), cursor->key().size()).push_back('\0');
    }
    if (merges && cursor->status().ok()) VisitHeld(table, from, end, fn);
    return cursor->status();
  });
}

void ObjectDatabase::TrimCache() {
  written_.reset();
  released_.clear();
  if (cache_bytes_ < kRecordCacheBytes) return;
  found_.table = 0;
  cache_.clear();
  cache_bytes_ = 0;
}

void TableCounts::Add(const ObjectRecord& record, int change) {
  records += change;
  const absl::string_view bucket = BucketOfKey(record.key());
  if (!bucket.empty() && bucket.size() <= kBucketNameBytesMax) {
    const auto sum = usage.try_emplace(bucket).first;
    for (TableUsage* const counted : {&sum->second, &bucketed}) {
      counted->records += change;
      counted->markers += record.is_delete_marker() ? change : 0;
      counted->bytes += record.size_bytes() * change;
    }
    if (sum->second.records == 0) usage.erase(sum);
    if (record.storage_class() != StorageClass::kStandard) {
      const auto part =
          class_bytes.try_emplace({std::string(bucket), record.storage_class()}).first;
      part->second += record.size_bytes() * change;
      if (part->second == 0) class_bytes.erase(part);
    }
  }
  if (record.is_inline()) return;
  const auto it = chunked.try_emplace(record.rule()).first;
  it->second += change;
  if (it->second == 0) chunked.erase(it);
}

void TableCounts::Write(VarintWriter& out) const {
  out.Number(records).Number(chunked.size());
  for (const auto& [rule, count] : chunked) {
    out.Number(rule.source | ClassNumber(rule.storage_class) << kClassShift);
    out.Number(rule.wanted).Number(count);
  }
  out.Number(usage.size() + class_bytes.size());
  const std::map<absl::string_view, TableUsage> sorted(usage.begin(), usage.end());
  for (const auto& [bucket, sum] : sorted) {
    out.Bytes(bucket).Number(sum.records).Number(sum.markers).Number(sum.bytes);
  }
  // No bucket has 0 records, so that marks these.
  for (const auto& [part, bytes] : class_bytes) {
    out.Bytes(part.first).Number(0).Number(ClassNumber(part.second)).Number(bytes);
  }
}

TableCounts TableCounts::Read(VarintReader& in) {
  TableCounts counts;
  counts.records = in.Number();
  for (uint64_t left = in.Number(); left > 0 && in.ok(); --left) {
    const uint64_t kind = in.Number();
    const ReplicaRule rule{static_cast<ReplicaSource>(kind % (1 << kClassShift)),
                           static_cast<uint32_t>(in.Number()),
                           StorageClassNumbered(kind >> kClassShift)};
    counts.chunked[rule] = in.Number();
  }
  for (uint64_t left = in.Number(); left > 0 && in.ok(); --left) {
    const std::string bucket(in.Bytes());
    const TableUsage sum{in.Number(), in.Number(), in.Number()};
    if (sum.records == 0) {
      counts.class_bytes[{bucket, StorageClassNumbered(sum.markers)}] = sum.bytes;
      continue;
    }
    counts.usage[bucket] = sum;
    counts.bucketed.records += sum.records;
    counts.bucketed.markers += sum.markers;
    counts.bucketed.bytes += sum.bytes;
  }
  return counts;
}

}  // namespace ballast::master
