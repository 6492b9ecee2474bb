// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/objects/object_table.h"

#include <algorithm>
#include <string_view>

#include "absl/container/flat_hash_set.h"
#include "absl/strings/match.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "services/master/metadata/database/stored_listing.h"
#include "services/master/metadata/objects/version_commands.h"

namespace ballast::master {

ObjectTable::ObjectTable(std::shared_ptr<ObjectDatabase> database, TableKind kind) {
  state_->database = std::move(database);
  state_->kind = kind;
}

ObjectTable::State::~State() {
  if (id != 0) database->DropTable(id);
}

void ObjectTable::Adopt(StoredTable table) {
  CHECK(database() != nullptr && id() == 0 && KindOf(table.id) == state_->kind);
  state_->id = table.id;
  state_->counts = std::move(table.counts);
}

void ObjectTable::Recount() {
  if (id() == 0) return;
  TableCounts counts;
  CheckReadable(database()->Scan(id(), "", "", [&counts](const ObjectRecord& record) {
    counts.Add(record, 1);
    return true;
  }));
  state_->counts = std::move(counts);
}

const ObjectRecord* ObjectTable::Find(absl::string_view key) const {
  if (size() == 0) return nullptr;
  if (database() != nullptr) return database()->Find(id(), key);
  const auto it = state_->objects.find(key);
  return it == End() ? nullptr : &*it;
}

Prefetch ObjectTable::PlanPrefetch(absl::string_view key) const {
  return database() == nullptr || size() == 0 ? nullptr : database()->PlanPrefetch(id(), key);
}

std::optional<ObjectRecord> ObjectTable::Take(absl::string_view key) {
  Keep(key);
  if (size() == 0) return std::nullopt;
  std::optional<ObjectRecord> record;
  if (database() != nullptr) {
    record = database()->Take(id(), key);
  } else if (auto node = state_->objects.extract(key)) {
    record = std::move(node.value());
  }
  if (record.has_value()) state_->counts.Add(*record, -1);
  return record;
}

void ObjectTable::Insert(ObjectRecord record, bool is_last) {
  state_->counts.Add(record, 1);
  if (database() != nullptr) {
    if (id() == 0) state_->id = database()->CreateTable(state_->kind);
    is_last ? database()->Insert(id(), std::move(record))
            : database()->Write(id(), std::move(record));
  } else if (is_last) {
    state_->objects.insert(End(), std::move(record));
  } else {
    state_->objects.insert(std::move(record));
  }
}

std::optional<ObjectRecord> ObjectTable::Put(ObjectRecord record) {
  std::optional<ObjectRecord> replaced = Take(record.position());
  Insert(std::move(record), /*is_last=*/false);
  return replaced;
}

void ObjectTable::Append(ObjectRecord record) {
  Keep(record.position());
  Insert(std::move(record), /*is_last=*/true);
}

bool ObjectTable::Erase(absl::string_view key) {
  const std::optional<ObjectRecord> erased = Take(key);  // `key` may be a view of it
  if (erased.has_value() && database() != nullptr) database()->Erase(id(), key);
  return erased.has_value();
}

bool ObjectTable::SetRule(absl::string_view key, const ReplicaRule& rule) {
  Keep(key);
  const ObjectRecord* const record = Find(key);
  if (record == nullptr) return false;
  CHECK(!record->is_inline());
  state_->counts.Add(*record, -1);
  // The order is by key, so what else a record says may change in its place.
  auto& header = *reinterpret_cast<ObjectRecord::Header*>(record->block_);
  header.wanted_replicas = static_cast<uint8_t>(rule.wanted);
  header.replica_source = static_cast<uint8_t>(rule.source);
  header.storage_class = static_cast<uint8_t>(rule.storage_class);
  state_->counts.Add(*record, 1);
  if (database() != nullptr) database()->Write(id(), record->Copy());
  return true;
}

TableUsage ObjectTable::UsageOf(absl::string_view bucket) const {
  const auto it = state_->counts.usage.find(bucket);
  return it == state_->counts.usage.end() ? TableUsage{} : it->second;
}

uint64_t ObjectTable::CountChangedBy(const DefaultReplicas& setting) const {
  uint64_t changed = 0;
  for (const auto& [rule, count] : state_->counts.chunked) {
    if (setting.For(rule.source, rule.wanted) != rule.wanted) changed += count;
  }
  return changed;
}

absl::Status ObjectTable::State::Scan(absl::string_view prefix, absl::string_view after,
                                      Visitor fn) const {
  if (counts.records == 0) return absl::OkStatus();
  if (database != nullptr) return database->Scan(id, prefix, after, fn);
  for (auto it = Start(prefix, after); it != objects.end(); ++it) {
    if (!absl::StartsWith(it->position(), prefix) || !fn(*it)) break;
  }
  return absl::OkStatus();
}

ObjectTable::Set::const_iterator ObjectTable::State::Start(absl::string_view prefix,
                                                           absl::string_view after) const {
  CHECK(database == nullptr);
  return after.empty() || after < prefix ? objects.lower_bound(prefix) : objects.upper_bound(after);
}

ObjectTable::Set::const_iterator ObjectTable::Start(absl::string_view prefix,
                                                    absl::string_view after) const {
  return state_->Start(prefix, after);
}

ObjectTable::Set::const_iterator ObjectTable::From(absl::string_view key) const {
  return state_->Start(key, "");
}

void ObjectTable::Keep(absl::string_view key) {
  for (ObjectCut* const cut : state_->cuts) {
    if (cut->snapshot_ == nullptr) cut->Keep(key, Find(key));
  }
}

ObjectCut::ObjectCut(const ObjectTable& table) : state_(table.state_) {
  state_->cuts.push_back(this);
  if (state_->database != nullptr) salvages_ = state_->database->settled_salvages();
}

bool ObjectCut::outdated() const {
  return state_->database != nullptr && state_->database->salvages() != salvages_;
}

ObjectCut::~ObjectCut() { std::erase(state_->cuts, this); }

void ObjectCut::Keep(absl::string_view key, const ObjectRecord* record) {
  if (key <= read_ || kept_.contains(key)) return;
  constexpr size_t kNodeBytes = 96;
  kept_bytes_ += kNodeBytes + key.size() + (record == nullptr ? 0 : record->memory_bytes());
  if (kept_bytes_ > kKeptBytesMax && state_->id != 0) {
    ObjectDatabase::Snapshot snapshot = state_->database->TakeSnapshot(state_->id);
    if (snapshot.cursor->Fork() != nullptr) {
      snapshot_ = std::make_unique<ObjectDatabase::Snapshot>(std::move(snapshot));
      return;
    }
  }
  kept_.emplace(std::string(key),
                record == nullptr ? std::nullopt : std::optional<ObjectRecord>(record->Copy()));
}

bool ObjectCut::VisitFirstKept(ObjectTable::Visitor fn) {
  const auto node = kept_.extract(kept_.begin());
  read_ = node.key();
  return !node.mapped().has_value() || fn(*node.mapped());
}

bool ObjectCut::VisitUpTo(const ObjectRecord& stored, ObjectTable::Visitor fn) {
  while (!kept_.empty() && kept_.begin()->first <= stored.position()) {
    if (!VisitFirstKept(fn)) return false;
  }
  if (stored.position() <= read_) return true;
  read_.assign(stored.position().data(), stored.position().size());
  return fn(stored);
}

absl::StatusOr<bool> ObjectCut::TryRead(ObjectTable::Visitor fn) {
  bool more = true;
  const auto visit = [&](const ObjectRecord& stored) {
    more = VisitUpTo(stored, fn);
    return more;
  };
  const std::string after = read_;
  RETURN_IF_ERROR(snapshot_ == nullptr
                      ? state_->Scan("", after, visit)
                      : state_->database->Scan(state_->id, "", after, visit, snapshot_.get()));
  while (more && !kept_.empty()) more = VisitFirstKept(fn);
  return more;
}

bool ObjectCut::UsesLoads() const {
  return state_->database != nullptr && (snapshot_ != nullptr || state_->counts.records > 0) &&
         !loaded_->failed;
}

store::BlockingRead ObjectCut::PlanLoad(size_t bytes, const Encoder& encode) const {
  if (!UsesLoads() || loaded_->last || loaded_->next < loaded_->records.size()) return nullptr;
  // Its moment is fixed here, since changes that follow may no longer be kept.
  return [snapshot = state_->database->TakeSnapshot(state_->id, snapshot_.get()),
          table = state_->id, after = read_, target = loaded_, bytes,
          encode]() -> absl::AnyInvocable<void()> {
    Loaded loaded;
    ObjectCodec codec;
    const auto& cursor = snapshot.cursor;
    cursor->Seek(RecordKey(table, after) + '\0');
    for (size_t sum = 0; cursor->valid() && sum <= bytes; cursor->Next()) {
      absl::StatusOr<ObjectRecord> record =
          codec.Decode(PositionOfRecordKey(cursor->key()), KindOf(table) == TableKind::kVersions,
                       /*is_listing=*/false, cursor->value());
      loaded.failed = !record.ok();
      if (loaded.failed) break;
      sum += record->memory_bytes();
      auto& added = loaded.records.emplace_back(*std::move(record), ImageWriter());
      if (encode) encode(added.first, added.second);
    }
    loaded.failed |= !cursor->status().ok();
    loaded.last = !cursor->valid();
    return [target, loaded = std::move(loaded)]() mutable { *target = std::move(loaded); };
  };
}

absl::StatusOr<bool> ObjectCut::ReadLoaded(
    absl::FunctionRef<bool(const ObjectRecord&, const ImageWriter*)> fn) {
  const auto plain = [&](const ObjectRecord& record) { return fn(record, nullptr); };
  if (!UsesLoads()) return TryRead(plain);
  for (; loaded_->next < loaded_->records.size(); ++loaded_->next) {
    const auto& stored = loaded_->records[loaded_->next];
    const auto visit = [&](const ObjectRecord& record) {
      const bool encoded = &record == &stored.first && stored.second.size() > 0;
      return fn(record, encoded ? &stored.second : nullptr);
    };
    if (!VisitUpTo(stored.first, visit)) return false;
  }
  bool more = loaded_->last;
  while (more && !kept_.empty()) more = VisitFirstKept(plain);
  return more;
}

// A kept id may stand for the generation. Those ids share the index of the null entries.
const ObjectRecord* VersionTable::Find(absl::string_view key, Generation generation) const {
  if (IsKeptId(generation.value())) {
    const ObjectRecord* const indexed = null_entries_.Find(IndexPosition(key, generation.value()));
    if (indexed == nullptr) return nullptr;
    generation = indexed->generation();
  }
  return records_.Find(VersionPosition(key, generation));
}

const ObjectRecord* VersionTable::FindNull(absl::string_view key) const {
  const ObjectRecord* const entry = null_entries_.Find(key);
  return entry == nullptr ? nullptr : Find(key, entry->generation());
}

const ObjectRecord* VersionTable::Newest(absl::string_view key) const {
  Generation newest;
  const size_t found = CountLeading(key, 1, [&newest](const ObjectRecord& entry) {
    newest = entry.generation();
    return true;
  });
  return found == 0 ? nullptr : Find(key, newest);
}

void VersionTable::Put(ObjectFacts facts) {
  facts.in_history = true;
  if (const uint64_t id = PublicIdOf(facts); IsIndexedId(id)) {
    ObjectFacts entry;
    entry.key = IndexPosition(facts.key, id);
    entry.generation = facts.generation;
    entry.is_inline = true;
    null_entries_.Put(ObjectRecord(entry));
  }
  records_.Put(ObjectRecord(facts));
}

void VersionTable::Erase(const ObjectRecord& record) {
  const uint64_t id = PublicIdOf(record);
  if (IsIndexedId(id)) null_entries_.Erase(IndexPosition(record.key(), id));
  records_.Erase(record.position());
}

void VersionTable::SetRule(const ObjectRecord& record, const ReplicaRule& rule) {
  records_.SetRule(record.position(), rule);
}

namespace {

// Objects of a folder that are stepped over before the table is searched for its end.
constexpr int kStepsMax = 8;
// Memory brings many records in the time that it takes for one.
constexpr int kPrefetched = 24;

// The least text behind all that begin with `folder`, whose last byte is not 0xFF: it is UTF-8.
std::string Behind(absl::string_view folder) {
  std::string text(folder);
  ++text.back();
  return text;
}

// The least entries of the tables that it was given, one more than the limit. Table by table, not merged: most
// folders are in many tables, and to find one again costs a hash instead of a way through a heap.
class LeastEntries {
 public:
  explicit LeastEntries(const ListQuery& query) : query_(query) {
    if (!query.delimiter.empty()) folders_.reserve(2 * query.limit);
  }

  // Takes up to `count` objects from `at` on, and moves it on; to the end when no further one can be among the least.
  void Take(const ObjectTable& table, ObjectTable::Set::const_iterator& at, size_t count) {
    const auto end = table.End();
    auto ahead = at;
    int lead = 0;                         // of `ahead`
    const std::string* before = nullptr;  // only compared, to count steps
    for (int steps = 0; at != end;) {
      if (count-- == 0) return;
      // The lead grows with the walk, which in most tables is short.
      for (int i = 0; i < 4 && lead < kPrefetched && ahead != end; ++i, ++lead) {
        ahead->Prefetch(64);
        ++ahead;
      }
      const absl::string_view key = at->key();
      const absl::string_view folder = FolderOf(key, query_);
      if (const auto known = folders_.find(folder); known != folders_.end()) {
        steps = std::exchange(before, &*known) == &*known ? steps + 1 : 0;
      } else if (absl::StartsWith(key, query_.prefix) &&
                 Add(folder.empty() ? ListEntry{at->position(), &*at} : ListEntry{folder})) {
        steps = 0;
      } else {
        break;
      }
      if (steps < kStepsMax) {
        ++at;
        --lead;
      } else {
        ahead = at = table.From(Behind(folder));
        lead = 0;
      }
    }
    at = end;
  }

  ListPage Finish() && {
    std::sort(heap_.begin(), heap_.end(), kByKey);
    const bool more = heap_.size() > query_.limit;
    if (more) heap_.pop_back();
    return {std::move(heap_), more};
  }

 private:
  static constexpr auto kByKey = [](const ListEntry& a, const ListEntry& b) {
    return a.key < b.key;
  };

  // False: it is behind all that are wanted.
  bool Add(const ListEntry& entry) {
    if (heap_.size() > query_.limit) {
      if (heap_.front().key < entry.key) return false;
      folders_.erase(heap_.front().key);
      std::pop_heap(heap_.begin(), heap_.end(), kByKey);
      heap_.pop_back();
    }
    if (entry.object == nullptr) folders_.emplace(entry.key);
    heap_.push_back(entry);
    std::push_heap(heap_.begin(), heap_.end(), kByKey);
    return true;
  }

  const ListQuery& query_;
  std::vector<ListEntry> heap_;               // the greatest on top
  absl::flat_hash_set<std::string> folders_;  // those in it; copies, which lie close together
};

}  // namespace

absl::string_view FolderOf(absl::string_view key, const ListQuery& query) {
  if (query.delimiter.empty()) return {};
  const size_t at =
      query.delimiter.size() == 1
          ? std::string_view(key.data(), key.size()).find(query.delimiter[0], query.prefix.size())
          : key.find(query.delimiter, query.prefix.size());
  return at == absl::string_view::npos ? absl::string_view()
                                       : key.substr(0, at + query.delimiter.size());
}

ListPage ListObjects(const std::vector<const ObjectTable*>& tables, const ListQuery& query) {
  if (!tables.empty() && tables.front()->database() != nullptr) {
    absl::StatusOr<ListPage> page = StoredListing(tables, query.prefix).List(query);
    CheckReadable(page.status());
    return *std::move(page);
  }
  const absl::string_view folder =
      absl::StartsWith(query.after, query.prefix) ? FolderOf(query.after, query) : "";
  const std::string behind = folder.empty() ? std::string() : Behind(folder);
  // The position is behind `after`, so it also excludes the object of that key.
  const absl::string_view after = query.after_position.empty() ? query.after : query.after_position;
  LeastEntries least(query);
  std::vector<ObjectTable::Set::const_iterator> positions;
  // First a table's fair share, so that none is read far beyond the page.
  for (const ObjectTable* table : tables) {
    positions.push_back(folder.empty() ? table->Start(query.prefix, after) : table->From(behind));
    least.Take(*table, positions.back(), query.limit / tables.size() + 2);
  }
  for (size_t i = 0; i < tables.size(); ++i) least.Take(*tables[i], positions[i], SIZE_MAX);
  return std::move(least).Finish();
}

}  // namespace ballast::master
