// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "services/master/metadata/objects/object_table.h"

namespace ballast::master {

// What to list: ListObjectsRequest (protos/master_service.proto) says what each means.
struct ListQuery {
  absl::string_view prefix = {};
  absl::string_view after = {};
  absl::string_view delimiter = {};
  size_t limit = 0;
  // For version tables: where to continue in them, if not at `after`. It starts with `after`.
  absl::string_view after_position = {};
};

// The after_position that is behind all entries of a key.
inline std::string PositionBehind(absl::string_view key) {
  return key.empty() ? "" : VersionPosition(key, Generation(0));
}

// An object, or the folder of all objects whose keys begin with `key`.
struct ListEntry {
  absl::string_view key;                 // of a version: its position
  const ObjectRecord* object = nullptr;  // null: a folder
};

struct ListPage {
  std::vector<ListEntry> entries;  // by key; live until the next change of a table
  bool more = false;               // there are entries behind the last one
  // Of tables in a database: holds the entries, whose records have no inline values.
  std::shared_ptr<const void> storage = nullptr;
};

// The folder that a key with the prefix is in; empty: none.
absl::string_view FolderOf(absl::string_view key, const ListQuery& query);

// The entries of several tables, merged. What lies in a folder is passed over with one search a table, so
// that a page costs what it returns, times the tables at most. Tables of a database go to StoredListing.
ListPage ListObjects(const std::vector<const ObjectTable*>& tables, const ListQuery& query);

}  // namespace ballast::master
