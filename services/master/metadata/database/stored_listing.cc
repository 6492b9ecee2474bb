// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/database/stored_listing.h"

#include <algorithm>
#include <deque>
#include <string>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "common/base/status_macros.h"
#include "common/types/objects/key.h"

namespace ballast::master {
namespace {

struct PageStorage {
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
  constexpr int kVersionStepsMax = 8;  // a seek costs about as much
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

absl::StatusOr<ListPage> StoredListing::ListAt(
    const ListQuery& query, const absl::flat_hash_map<TableId, Moment>& moments) {
  for (auto& [table, moment] : tables_) moment = moments.at(table);
  Seek(query);
  const auto storage = std::make_shared<PageStorage>();
  ListPage page{.entries = {}, .more = false, .storage = storage};
  while (Source* const source = Least()) {
    const Moment& moment = *source->moment;
    const bool in_history = source->kind == TableKind::kVersions;
    const absl::string_view value = source->cursor->value();
    const ObjectCodec::Origin origin = ObjectCodec::OriginOf(value);
    if (!moment.Existed(origin.generation, origin.modified_unix_ms)) {
      Advance(*source);
      continue;
    }
    ASSIGN_OR_RETURN(ObjectRecord record,
                     codec_.Decode(source->position, in_history, /*is_listing=*/true, value));
    Advance(*source);
    SkipVersions(record.key());
    if (!moment.Shows(record)) continue;
    page.more = page.entries.size() == query.limit;
    if (page.more) break;
    if (const absl::string_view folder = FolderOf(record.key(), query); !folder.empty()) {
      page.entries.push_back({storage->folders.emplace_back(folder)});
      SkipFolder(storage->folders.back());
    } else {
      const ObjectRecord& stored = storage->records.emplace_back(std::move(record));
      page.entries.push_back({stored.key(), &stored});
    }
  }
  for (const Source& source : sources_) RETURN_IF_ERROR(source.cursor->status());
  return page;
}

absl::StatusOr<ListPage> StoredListing::List(const ListQuery& query) {
  Seek(query);
  const auto storage = std::make_shared<PageStorage>();
  ListPage page{.entries = {}, .more = false, .storage = storage};
  while (Source* const source = Least()) {
    const bool in_history = source->kind == TableKind::kVersions;
    const absl::string_view position = source->position;
    const absl::string_view key = in_history ? KeyOfVersionPosition(position) : position;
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
  for (const Source& source : sources_) RETURN_IF_ERROR(source.cursor->status());
  return page;
}

}  // namespace ballast::master
