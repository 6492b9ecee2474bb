// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/stored_listing.h"

#include <algorithm>
#include <deque>
#include <string>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "common/base/status_macros.h"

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
  for (const ObjectTable* table : tables) {
    if (table->size() > 0) tables_.insert(table->id());
  }
  for (const TableKind kind : {TableKind::kObjects, TableKind::kVersions}) {
    if (absl::c_any_of(tables_, [kind](TableId table) { return KindOf(table) == kind; })) {
      sources_.push_back({kind, store_->NewCursor(EndOfPrefix(ListingPrefix(kind, prefix)),
                                                  store::OrderedStore::Access::kNormal)});
    }
  }
}

StoredListing::Source* StoredListing::Least(absl::string_view after) {
  Source* least = nullptr;
  for (Source& source : sources_) {
    store::Cursor& cursor = *source.cursor;
    while (cursor.valid() && (!tables_.contains(TableOfListingKey(cursor.key())) ||
                              PositionOfListingKey(cursor.key()) <= after)) {
      cursor.Next();
    }
    if (cursor.valid() && (least == nullptr || PositionOfListingKey(cursor.key()) <
                                                   PositionOfListingKey(least->cursor->key()))) {
      least = &source;
    }
  }
  return least;
}

void StoredListing::SkipFolder(absl::string_view folder) {
  for (Source& source : sources_) {
    const std::string start = ListingPrefix(source.kind, folder);
    store::Cursor& cursor = *source.cursor;
    if (cursor.valid() && absl::StartsWith(cursor.key(), start)) cursor.Seek(EndOfPrefix(start));
  }
}

void StoredListing::SkipVersions(absl::string_view key) {
  constexpr int kStepsMax = 8;  // a seek costs about as much
  store::Cursor& cursor = *sources_.back().cursor;
  if (sources_.back().kind != TableKind::kVersions) return;
  const auto is_of_key = [&] {
    return cursor.valid() && KeyOfVersionPosition(PositionOfListingKey(cursor.key())) == key;
  };
  for (int steps = 0; is_of_key(); ++steps) {
    if (steps == kStepsMax) return cursor.Seek(ListingPrefix(TableKind::kVersions, key) + '\1');
    cursor.Next();
  }
}

absl::string_view StoredListing::Seek(const ListQuery& query) {
  const absl::string_view after = query.after_position.empty() ? query.after : query.after_position;
  for (Source& source : sources_) {
    // Beyond a NUL, the key of an object's entry has its table, which does not compare with a position.
    const absl::string_view from =
        source.kind == TableKind::kObjects ? after.substr(0, after.find('\0')) : after;
    source.cursor->Seek(ListingPrefix(source.kind, std::max(from, query.prefix)));
  }
  if (absl::StartsWith(query.after, query.prefix)) {
    if (const absl::string_view folder = FolderOf(query.after, query); !folder.empty()) {
      SkipFolder(folder);
    }
  }
  return after;
}

absl::StatusOr<ListPage> StoredListing::ListAt(
    const ListQuery& query, const absl::flat_hash_map<TableId, Moment>& moments) {
  const absl::string_view after = Seek(query);
  const auto storage = std::make_shared<PageStorage>();
  ListPage page{.entries = {}, .more = false, .storage = storage};
  while (Source* const source = Least(after)) {
    store::Cursor& cursor = *source->cursor;
    const Moment& moment = moments.at(TableOfListingKey(cursor.key()));
    const absl::string_view position = PositionOfListingKey(cursor.key());
    const bool in_history = source->kind == TableKind::kVersions;
    const ObjectCodec::Origin origin = ObjectCodec::OriginOf(cursor.value());
    if (!moment.Existed(origin.generation, origin.modified_unix_ms)) {
      cursor.Next();
      continue;
    }
    ASSIGN_OR_RETURN(ObjectRecord record,
                     codec_.Decode(position, in_history, /*is_listing=*/true, cursor.value()));
    if (!in_history) cursor.Next();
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
  const absl::string_view after = Seek(query);
  const auto storage = std::make_shared<PageStorage>();
  ListPage page{.entries = {}, .more = false, .storage = storage};
  while (Source* const source = Least(after)) {
    const bool in_history = source->kind == TableKind::kVersions;
    const absl::string_view position = PositionOfListingKey(source->cursor->key());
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
    source->cursor->Next();
  }
  for (const Source& source : sources_) RETURN_IF_ERROR(source.cursor->status());
  return page;
}

}  // namespace ballast::master
