// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/objects/object_list.h"

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <utility>

#include "absl/container/flat_hash_set.h"
#include "absl/strings/match.h"
#include "services/master/metadata/database/stored_listing.h"

namespace ballast::master {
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
