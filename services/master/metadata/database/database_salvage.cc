// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/database/database_salvage.h"

#include <optional>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/status_macros.h"
#include "common/base/varint_codec.h"
#include "services/master/metadata/objects/version_commands.h"

namespace ballast::master {
namespace {

bool Covers(const store::Gap& gap, absl::string_view key) {
  return gap.first <= key && key <= gap.last;
}

class GapFiller {
 public:
  GapFiller(store::OrderedStore& damaged, const store::Salvaged& salvaged)
      : damaged_(damaged), store_(*salvaged.store), gaps_(salvaged.gaps) {}

  absl::StatusOr<SalvageLosses> Run(const std::vector<ObjectDatabase::OwnedTable>& tables) {
    if (gaps_.empty()) return SalvageLosses();
    std::map<ShardId, TableId> versions;
    for (const auto& table : tables) {
      shards_[table.id] = table.shard;
      if (KindOf(table.id) == TableKind::kVersions) versions[table.shard] = table.id;
    }
    for (const char* prefix : {"l", "m", "r"}) {
      RETURN_IF_ERROR(ForEach(prefix, [&](absl::string_view key, absl::string_view) {
        const bool is_record = key.front() == 'r';
        const TableId table = is_record ? ReadTableId(key.substr(1)) : TableOfListingKey(key);
        if (!shards_.contains(table)) return Set(key, std::nullopt);
        if (IsListed(KindOf(table))) {
          return RebuildPair(table,
                             is_record ? PositionOfRecordKey(key) : PositionOfListingKey(key));
        }
        return InGap(key) ? Set(key, ReadCurrent(key).value_or(Value())) : absl::OkStatus();
      }));
    }
    for (const auto& table : tables) {
      if (KindOf(table.id) == TableKind::kNullVersions) {
        RETURN_IF_ERROR(RebuildNullVersions(versions[table.shard], table.id));
      }
      RETURN_IF_ERROR(CheckCount(table));
    }
    return std::move(losses_);
  }

 private:
  using StoreAccess = store::OrderedStore::Access;
  using Value = std::optional<std::string>;

  absl::Status ForEach(
      const std::string& prefix,
      absl::FunctionRef<absl::Status(absl::string_view key, absl::string_view value)> visit) {
    const auto cursor = store_.NewCursor(EndOfPrefix(prefix), StoreAccess::kBulk);
    for (cursor->Seek(prefix); cursor->valid(); cursor->Next()) {
      RETURN_IF_ERROR(visit(cursor->key(), cursor->value()));
    }
    return cursor->status();
  }

  absl::Status Set(absl::string_view key, const Value& value) {
    ASSIGN_OR_RETURN(const Value present, store_.Get(key, StoreAccess::kNormal));
    if (present != value) value.has_value() ? store_.Put(key, *value) : store_.Erase(key);
    return absl::OkStatus();
  }

  bool InGap(absl::string_view key) const { return IsInGap(gaps_, key); }

  // Never an older value. Most keys within a gap are in other tables, which the filters prove.
  absl::StatusOr<Value> ReadCurrent(absl::string_view key) {
    return (InGap(key) ? damaged_ : store_).Get(key, StoreAccess::kUnrepaired);
  }

  // Looks in damaged or outdated bytes for a value with the object's length and checksum.
  static void FindValue(absl::string_view bytes, v1::master_log::Object& object) {
    const std::string field = VarintWriter()
                                  .Number(v1::master_log::Object::kInlineDataFieldNumber << 3 | 2)
                                  .Number(object.size_bytes())
                                  .Take();
    for (size_t at = bytes.find(field); at != absl::string_view::npos && LacksValue(object);
         at = bytes.find(field, at + 1)) {
      const absl::string_view value = bytes.substr(at + field.size(), object.size_bytes());
      if (value.size() == object.size_bytes() && ComputeCrc32c(value).value == object.crc32c()) {
        object.set_inline_data(std::string(value));
      }
    }
  }

  absl::StatusOr<Value> RecordFromListing(const std::string& key, const std::string& listing_key) {
    ASSIGN_OR_RETURN(const Value entry, ReadCurrent(listing_key));
    if (!entry.has_value()) return Value();
    v1::master_log::Object object;
    if (!object.ParseFromString(*entry)) return absl::DataLossError("malformed listing entry");
    ASSIGN_OR_RETURN(const Value older, store_.Get(key, StoreAccess::kNormal));
    if (older.has_value() &&
        ObjectCodec::OriginOf(*older).generation.value() == object.generation()) {
      FindValue(*older, object);
    }
    for (const store::Gap& gap : gaps_) {
      if (Covers(gap, key)) FindValue(gap.bytes, object);
    }
    return Value(object.SerializeAsString());
  }

  // Whether an unreadable key was in a damaged block. If the table's filter is damaged too, keys that
  // never existed are unreadable as well.
  bool IsConfirmedByFilter(const std::string& key) {
    return absl::c_any_of(absl::string_view("abcd"), [&](char probe) {
      return damaged_.Get(key + '\0' + probe, StoreAccess::kUnrepaired).ok();
    });
  }

  // For a position of which neither entry is readable, but which another table has.
  absl::StatusOr<Value> RecordFromOtherTable(TableId table, absl::string_view position) {
    const std::string key = RecordKey(table, position);
    const std::string listing_key = ListingKey(table, position);
    EntryLosses& losses = losses_.entries[shards_.at(table)];
    ASSIGN_OR_RETURN(Value value, store_.Get(key, StoreAccess::kNormal));
    if (!value.has_value()) {
      ASSIGN_OR_RETURN(value, store_.Get(listing_key, StoreAccess::kNormal));
    }
    if (!value.has_value()) return Value();
    ASSIGN_OR_RETURN(ObjectRecord older,
                     codec_.Decode(position, KindOf(table) == TableKind::kVersions,
                                   /*is_listing=*/false, *value));
    if (IsConfirmedByFilter(key) && IsConfirmedByFilter(listing_key)) {
      if (older.in_history()) return Value();
      return Value(
          codec_.Encode(ObjectRecord(PlaceholderFor(older)), /*with_listing=*/false).record);
    }
    // The range of one small table may span most of the database.
    losses.may_be_outdated = true;
    if (older.chunks().empty()) return value;
    losses.withheld.push_back(std::move(older));
    return Value();
  }

  absl::Status RebuildPair(TableId table, absl::string_view position) {
    const std::string key = RecordKey(table, position);
    const std::string listing_key = ListingKey(table, position);
    if (!InGap(key) && !InGap(listing_key)) return absl::OkStatus();
    absl::StatusOr<Value> current = ReadCurrent(key);
    if (absl::IsDataLoss(current.status())) current = RecordFromListing(key, listing_key);
    if (absl::IsDataLoss(current.status())) current = RecordFromOtherTable(table, position);
    ASSIGN_OR_RETURN(const Value value, std::move(current));
    RETURN_IF_ERROR(Set(key, value));
    if (!value.has_value()) return Set(listing_key, std::nullopt);
    ASSIGN_OR_RETURN(const ObjectRecord record,
                     codec_.Decode(position, KindOf(table) == TableKind::kVersions,
                                   /*is_listing=*/false, *value));
    if (record.value_lost()) losses_.values[key] = PublicIdOf(record);
    return Set(listing_key, codec_.Encode(record, /*with_listing=*/true).listing);
  }

  absl::Status RebuildNullVersions(TableId versions, TableId nulls) {
    const auto visit = [&](absl::string_view key, absl::string_view value) -> absl::Status {
      const absl::string_view position = PositionOfRecordKey(key);
      ASSIGN_OR_RETURN(const ObjectRecord version,
                       codec_.Decode(position, /*in_history=*/true, /*is_listing=*/true, value));
      const uint64_t id = PublicIdOf(version);
      const std::string null_key =
          RecordKey(nulls, IndexPosition(version.key(), IsKeptId(id) ? id : 0));
      if (!InGap(null_key)) return absl::OkStatus();
      if (const auto known = ReadCurrent(null_key); known.ok()) return Set(null_key, *known);
      if (!IsIndexedId(id)) return absl::OkStatus();
      ObjectFacts entry;
      entry.generation = version.generation();
      entry.is_inline = true;
      return Set(null_key, codec_.Encode(ObjectRecord(entry), /*with_listing=*/false).record);
    };
    return ForEach(RecordKey(versions, ""), visit);
  }

  // Unless losses are known, all records are current, so the right number means that none is missing.
  absl::Status CheckCount(const ObjectDatabase::OwnedTable& table) {
    uint64_t count = 0;
    RETURN_IF_ERROR(ForEach(RecordKey(table.id, ""), [&](absl::string_view, absl::string_view) {
      ++count;
      return absl::OkStatus();
    }));
    if (count == table.counts->records) return absl::OkStatus();
    if (KindOf(table.id) == TableKind::kReceived) {
      return absl::DataLossError("a shard that is being received is in damaged blocks");
    }
    if (KindOf(table.id) == TableKind::kAuxiliary) {
      losses_.auxiliary_tables.insert(table.id);
    } else {
      losses_.entries.try_emplace(table.shard);
    }
    return absl::OkStatus();
  }

  store::OrderedStore& damaged_;
  store::OrderedStore& store_;
  const std::vector<store::Gap>& gaps_;
  std::map<TableId, ShardId> shards_;
  ObjectCodec codec_;
  SalvageLosses losses_;
};

constexpr absl::string_view kUnnamedPrefix = ".ballast/lost/unnamed.";

}  // namespace

bool IsInGap(const std::vector<store::Gap>& gaps, absl::string_view key) {
  return absl::c_any_of(gaps, [key](const store::Gap& gap) { return Covers(gap, key); });
}

absl::StatusOr<SalvageLosses> FillGaps(store::OrderedStore& damaged,
                                       const store::Salvaged& salvaged,
                                       const std::vector<ObjectDatabase::OwnedTable>& tables) {
  return GapFiller(damaged, salvaged).Run(tables);
}

ObjectFacts Placeholder(absl::string_view key, Generation generation, uint64_t unix_ms) {
  ObjectFacts facts;
  facts.key = std::string(key);
  facts.generation = generation;
  facts.modified_unix_ms = unix_ms;
  facts.size_bytes = 1;
  facts.is_inline = facts.omits_value = true;
  return facts;
}

ObjectFacts PlaceholderFor(const ObjectRecord& older) {
  ObjectFacts facts = Placeholder(older.key(), older.generation(), older.modified_unix_ms());
  facts.has_version_id = older.version_id() != 0;
  return facts;
}

// No single byte has this checksum.
bool IsPlaceholder(const ObjectRecord& entry) {
  return entry.value_lost() && entry.size_bytes() == 1 && entry.crc32c().value == 0;
}

std::string UnnamedPrefix(absl::string_view bucket, uint64_t entries) {
  return absl::StrCat(kUnnamedPrefix, entries, ".", bucket, ".");
}

bool LossSummary::Add(absl::string_view key) {
  if (absl::StartsWith(key, kOutdatedPrefix)) {
    outdated_ = true;
    return true;
  }
  uint64_t entries = 0;
  if (!absl::ConsumePrefix(&key, kUnnamedPrefix) ||
      !absl::SimpleAtoi(key.substr(0, key.find('.')), &entries)) {
    return false;
  }
  key.remove_prefix(key.find('.') + 1);
  unnamed_[std::string(key.substr(0, key.rfind('.')))] += entries;
  return true;
}

uint64_t LossSummary::count() const {
  uint64_t sum = 0;
  for (const auto& [bucket, entries] : unnamed_) sum += entries;
  return sum == 0 && outdated_ ? 1 : sum;
}

std::vector<std::string> LossSummary::Describe() const {
  std::vector<std::string> lines;
  lines.reserve(unnamed_.size() + 1);
  for (const auto& [bucket, entries] : unnamed_) {
    lines.push_back(absl::StrCat(entries, " of unknown name ",
                                 bucket.empty() ? "outside buckets" : "in " + bucket + "/"));
  }
  if (outdated_) lines.emplace_back("possibly the latest changes of other keys");
  if (!lines.empty()) lines.back() += " (recorded in .ballast/lost/)";
  return lines;
}

}  // namespace ballast::master
