// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/database/stored_listing.h"

#include <algorithm>
#include <deque>
#include <string>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/base/status_macros.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/forks.h"
#include "common/types/objects/key.h"

namespace ballast::master {
namespace {

constexpr int kVersionStepsMax = 8;  // a seek costs about as much

struct PageStorage {
  // Adds the object to the page, or its folder. True for a folder.
  bool Add(ObjectRecord record, const ListQuery& query, ListPage& page) {
    if (const absl::string_view folder = FolderOf(record.key(), query); !folder.empty()) {
      page.entries.push_back({folders.emplace_back(folder)});
      return true;
    }
    const ObjectRecord& stored = records.emplace_back(std::move(record));
    page.entries.push_back({stored.key(), &stored});
    return false;
  }

  std::deque<ObjectRecord> records;
  std::deque<std::string> folders;
};

}  // namespace

StoredListing::StoredListing(const std::vector<const ObjectTable*>& tables,
                             absl::string_view prefix)
    : store_(tables.front()->database()->store()) {
  tables_.reserve(tables.size());
  for (const ObjectTable* table : tables) {
    if (table->size() > 0) tables_.try_emplace(table->id());
  }
  // Background jobs list all system records, whose entries here hold their values.
  const auto access = IsReservedKey(prefix) ? store::OrderedStore::Access::kBulk
                                            : store::OrderedStore::Access::kNormal;
  for (const TableKind kind : {TableKind::kObjects, TableKind::kVersions}) {
    if (absl::c_any_of(tables_,
                       [kind](const auto& table) { return KindOf(table.first) == kind; })) {
      sources_.push_back(
          {kind, store_->NewCursor(EndOfPrefix(ListingPrefix(kind, prefix)), access)});
    }
  }
}

void StoredListing::Settle(Source& source) {
  for (store::Cursor& cursor = *source.cursor; cursor.valid(); cursor.Next()) {
    const absl::string_view key = cursor.key();
    source.position = PositionOfListingKey(key);
    const TableId table = TableOfListingKey(key);
    if (table == source.table && source.moment != nullptr) return;
    const auto found = tables_.find(table);
    if (found == tables_.end()) continue;
    source.table = table;
    source.moment = &found->second;
    return;
  }
  source.moment = nullptr;
}

void StoredListing::Advance(Source& source) {
  source.cursor->Next();
  Settle(source);
}

StoredListing::Source* StoredListing::Least() {
  Source* least = nullptr;
  for (Source& source : sources_) {
    if (source.moment != nullptr && (least == nullptr || source.position < least->position)) {
      least = &source;
    }
  }
  return least;
}

void StoredListing::SkipFolder(absl::string_view folder) {
  for (Source& source : sources_) {
    if (source.moment == nullptr || !absl::StartsWith(source.position, folder)) continue;
    source.cursor->Seek(EndOfPrefix(ListingPrefix(source.kind, folder)));
    Settle(source);
  }
}

void StoredListing::SkipVersions(absl::string_view key) {
  Source& source = sources_.back();
  if (source.kind != TableKind::kVersions) return;
  for (int steps = 0; source.moment != nullptr && KeyOfVersionPosition(source.position) == key;
       ++steps) {
    if (steps == kVersionStepsMax) {
      source.cursor->Seek(ListingPrefix(TableKind::kVersions, key) + '\1');
      return Settle(source);
    }
    Advance(source);
  }
}

void StoredListing::Seek(const ListQuery& query) {
  const absl::string_view after = query.after_position.empty() ? query.after : query.after_position;
  for (Source& source : sources_) {
    // Beyond a NUL, the key of an object's entry has its table, which does not compare with a position.
    const absl::string_view from =
        source.kind == TableKind::kObjects ? after.substr(0, after.find('\0')) : after;
    source.cursor->Seek(ListingPrefix(source.kind, std::max(from, query.prefix)));
    Settle(source);
  }
  if (absl::StartsWith(query.after, query.prefix)) {
    if (const absl::string_view folder = FolderOf(query.after, query); !folder.empty()) {
      SkipFolder(folder);
    }
  }
  for (Source& source : sources_) {
    while (source.moment != nullptr && source.position <= after) Advance(source);
  }
}

void StoredListing::SetMoments(const TableMoments& moments) {
  for (auto& [table, moment] : tables_) moment = moments.at(table);
}

absl::Status StoredListing::status() const {
  for (const Source& source : sources_) RETURN_IF_ERROR(source.cursor->status());
  return absl::OkStatus();
}

absl::StatusOr<std::optional<ObjectRecord>> StoredListing::TakeShown(Source& least) {
  const Moment& moment = *least.moment;
  const absl::string_view value = least.cursor->value();
  const ObjectCodec::Origin origin = ObjectCodec::OriginOf(value);
  if (!moment.Existed(origin.generation, origin.modified_unix_ms)) {
    Advance(least);
    return std::nullopt;
  }
  ASSIGN_OR_RETURN(ObjectRecord record,
                   codec_.Decode(least.position, least.kind == TableKind::kVersions,
                                 /*is_listing=*/true, value));
  Advance(least);
  SkipVersions(record.key());
  if (!moment.Shows(record)) return std::nullopt;
  return record;
}

absl::StatusOr<ListPage> StoredListing::ListAt(const ListQuery& query,
                                               const TableMoments& moments) {
  SetMoments(moments);
  Seek(query);
  const auto storage = std::make_shared<PageStorage>();
  ListPage page{.entries = {}, .more = false, .storage = storage};
  while (Source* const source = Least()) {
    ASSIGN_OR_RETURN(std::optional<ObjectRecord> record, TakeShown(*source));
    if (!record.has_value()) continue;
    page.more = page.entries.size() == query.limit;
    if (page.more) break;
    if (storage->Add(*std::move(record), query, page)) SkipFolder(page.entries.back().key);
  }
  RETURN_IF_ERROR(status());
  return page;
}

// The objects of a fork and of its parent, in the order of their names. A name is a key without its
// bucket.
class StoredListing::ForkMerge {
 public:
  ForkMerge(StoredListing& own, const ListQuery& query, const Parent& parent)
      : own_(own),
        parent_(parent.listing),
        hidden_(parent.hidden),
        scan_(parent.scan),
        own_bucket_(BucketOfKey(query.prefix)),
        parent_bucket_(BucketOfKey(parent.prefix)) {
    for (Source& source : own.sources_)
      (source.kind == TableKind::kObjects ? objects_ : versions_) = &source;
  }

  // Absent at the end.
  absl::StatusOr<std::optional<ObjectRecord>> Next() {
    while (true) {
      Source* const inherited = parent_.Least();
      const bool has_own = objects_ != nullptr && objects_->moment != nullptr;
      if (inherited == nullptr) EndRun();
      if (!has_own && inherited == nullptr) return std::nullopt;
      int order = has_own ? -1 : 1;
      if (inherited != nullptr) {
        if (has_own) order = OwnName(*objects_).compare(ParentName(*inherited));
        if (order >= 0) key_.assign(inherited->key().data(), inherited->key().size());
      }
      if (order == 0) PassHidden(*inherited);
      if (order <= 0) {
        ASSIGN_OR_RETURN(ObjectRecord record,
                         own_.codec_.Decode(objects_->position, /*in_history=*/false,
                                            /*is_listing=*/true, objects_->cursor->value()));
        own_.Advance(*objects_);
        return record;
      }
      for (Source* entry = HasOwnVersion(ParentName(*inherited)) ? nullptr : inherited;
           entry != nullptr && entry->key() == key_; entry = parent_.Least()) {
        ASSIGN_OR_RETURN(std::optional<ObjectRecord> record, parent_.TakeShown(*entry));
        if (!record.has_value()) continue;
        EndRun();
        return record;
      }
      PassHidden(*inherited);
    }
  }

  void SkipFolder(absl::string_view folder) {
    EndRun();
    own_.SkipFolder(KeyInBucket(folder, own_bucket_));
    parent_.SkipFolder(KeyInBucket(folder, parent_bucket_));
  }

  // Records the run of hidden keys, unless passing them takes less than a seek.
  void EndRun() {
    // A cursor that has failed looks as if it had no more entries.
    if (std::exchange(run_keys_, 0) >= kRunKeysMin && own_.status().ok() && parent_.status().ok())
      hidden_.Add(run_first_, run_last_, scan_);
  }

 private:
  static constexpr size_t kRunKeysMin = 16;
  // A listing that is tried again after a timeout continues where the first try has got to.
  static constexpr size_t kRunKeysMax = 65'536;

  absl::string_view OwnName(const Source& source) const {
    return source.key().substr(own_bucket_.size());
  }
  absl::string_view ParentName(const Source& source) const {
    return source.key().substr(parent_bucket_.size());
  }

  bool HasOwnVersion(absl::string_view name) {
    if (versions_ == nullptr) return false;
    for (int steps = 0; versions_->moment != nullptr && OwnName(*versions_) < name; ++steps) {
      if (steps < kVersionStepsMax) {
        own_.Advance(*versions_);
        continue;
      }
      versions_->cursor->Seek(ListingPrefix(TableKind::kVersions, absl::StrCat(own_bucket_, name)));
      own_.Settle(*versions_);
    }
    return versions_->moment != nullptr && OwnName(*versions_) == name;
  }

  // Passes what is left of key_ in the parent, and the known run that it is in.
  void PassHidden(Source& first) {
    if (run_keys_ == 0) run_first_ = key_;
    run_last_ = key_;
    // Short runs are not recorded, so they need no lookup.
    const std::optional<std::string> last =
        ++run_keys_ % 4 == 2 ? hidden_.LastOf(key_, scan_) : std::nullopt;
    if (last.has_value()) {
      run_last_ = *last;
      run_keys_ += kRunKeysMin;
      parent_.Seek({.after = *last, .after_position = PositionBehind(*last)});
    } else {
      if (first.moment != nullptr && first.key() == key_) parent_.Advance(first);
      parent_.SkipVersions(key_);
    }
    if (run_keys_ < kRunKeysMax) return;
    EndRun();
    run_first_ = run_last_;
    run_keys_ = 1;
  }

  StoredListing& own_;
  StoredListing& parent_;
  KeyRanges& hidden_;
  const uint64_t scan_;
  const absl::string_view own_bucket_;
  const absl::string_view parent_bucket_;
  Source* objects_ = nullptr;  // both are the fork's, and null if no table has such entries
  Source* versions_ = nullptr;
  std::string key_;  // of the parent
  // The fork shows nothing of the parent's keys from the first to the last.
  std::string run_first_;
  std::string run_last_;
  size_t run_keys_ = 0;
};

absl::StatusOr<ListPage> StoredListing::ListFork(const ListQuery& query, const Parent& parent) {
  const auto storage = std::make_shared<PageStorage>();
  ListPage page{.entries = {}, .more = false, .storage = storage};
  const bool is_within = absl::StartsWith(query.after, query.prefix);
  if (!is_within && query.after > query.prefix) return page;
  const std::string after = is_within ? KeyInBucket(query.after, BucketOfKey(parent.prefix)) : "";
  const std::string position = PositionBehind(after);
  const ListQuery of_parent{parent.prefix, after, query.delimiter, query.limit, position};
  Seek(query);
  parent.listing.SetMoments(parent.moments);
  parent.listing.Seek(of_parent);
  ForkMerge merge(*this, query, parent);
  while (true) {
    ASSIGN_OR_RETURN(std::optional<ObjectRecord> record, merge.Next());
    page.more = record.has_value() && page.entries.size() == query.limit;
    if (!record.has_value() || page.more) break;
    const bool is_own = absl::StartsWith(record->key(), query.prefix);
    if (storage->Add(*std::move(record), is_own ? query : of_parent, page))
      merge.SkipFolder(page.entries.back().key);
  }
  merge.EndRun();
  RETURN_IF_ERROR(status());
  RETURN_IF_ERROR(parent.listing.status());
  return page;
}

absl::StatusOr<ListPage> StoredListing::List(const ListQuery& query) {
  Seek(query);
  const auto storage = std::make_shared<PageStorage>();
  ListPage page{.entries = {}, .more = false, .storage = storage};
  while (Source* const source = Least()) {
    const bool in_history = source->kind == TableKind::kVersions;
    const absl::string_view position = source->position;
    const absl::string_view key = source->key();
    if (!absl::StartsWith(key, query.prefix)) break;
    page.more = page.entries.size() == query.limit;
    if (page.more) break;
    if (const absl::string_view folder = FolderOf(key, query); !folder.empty()) {
      page.entries.push_back({storage->folders.emplace_back(folder)});
      SkipFolder(storage->folders.back());
      continue;
    }
    ASSIGN_OR_RETURN(ObjectRecord record, codec_.Decode(position, in_history, /*is_listing=*/true,
                                                        source->cursor->value()));
    const ObjectRecord& stored = storage->records.emplace_back(std::move(record));
    page.entries.push_back({stored.position(), &stored});
    Advance(*source);
  }
  RETURN_IF_ERROR(status());
  return page;
}

}  // namespace ballast::master
