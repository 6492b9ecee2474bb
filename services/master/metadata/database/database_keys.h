// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"

// The keys of the metadata database (services/master/FORMATS.md).

namespace ballast::master {

enum class TableKind : uint32_t { kObjects, kVersions, kNullVersions, kReceived, kAuxiliary };
inline constexpr uint32_t kTableKinds = 4;  // for each value of the highest bit

// Identifies the records of one table. Never reused. 0: none.
using TableId = uint32_t;
inline constexpr TableId kLaterKindsBit = TableId{1} << 31;

inline TableId MakeTableId(uint32_t number, TableKind kind) {
  const auto index = static_cast<uint32_t>(kind);
  return (index >= kTableKinds ? kLaterKindsBit : 0) + number * kTableKinds + index % kTableKinds;
}
inline uint32_t NumberOf(TableId table) { return (table & ~kLaterKindsBit) / kTableKinds; }
inline TableKind KindOf(TableId table) {
  return static_cast<TableKind>(table % kTableKinds + (table >= kLaterKindsBit ? kTableKinds : 0));
}
inline bool IsListed(TableKind kind) { return kind <= TableKind::kVersions; }

inline std::string TableIdBytes(TableId table) {
  return {static_cast<char>(table >> 24), static_cast<char>(table >> 16),
          static_cast<char>(table >> 8), static_cast<char>(table)};
}

inline TableId ReadTableId(absl::string_view bytes) {
  TableId table = 0;
  for (const char byte : bytes.substr(0, 4)) table = table << 8 | static_cast<uint8_t>(byte);
  return table;
}

// Records are ordered by table, so that a shard is exported sequentially.
inline std::string RecordKey(TableId table, absl::string_view position) {
  return absl::StrCat("r", TableIdBytes(table), position);
}
inline absl::string_view PositionOfRecordKey(absl::string_view key) { return key.substr(5); }

// Listing entries are ordered by position across all shards, so that a page is one scan.
inline std::string ListingPrefix(TableKind kind, absl::string_view start) {
  return absl::StrCat(kind == TableKind::kObjects ? "l" : "m", start);
}
inline std::string ListingKey(TableId table, absl::string_view position) {
  return ListingPrefix(KindOf(table), position) + '\0' + TableIdBytes(table);
}
inline absl::string_view PositionOfListingKey(absl::string_view key) {
  return key.substr(1, key.size() - 6);
}
inline TableId TableOfListingKey(absl::string_view key) {
  return ReadTableId(key.substr(key.size() - 4));
}

// Of a position in an auxiliary table: "/t" or "/n", a number, and a letter.
inline constexpr size_t kTargetKindBytes = 11;

// As store::RunOfKey. The records of a table are a run. In an auxiliary table, each kind of position is
// one, since the queues among them only grow at their ends.
inline std::optional<uint32_t> RunOfDatabaseKey(absl::string_view key) {
  if (key.size() < 5 || key.front() != 'r') return std::nullopt;
  uint32_t run = ReadTableId(key.substr(1));
  if (KindOf(run) != TableKind::kAuxiliary) return run;
  const absl::string_view position = PositionOfRecordKey(key);
  const bool of_target = absl::StartsWith(position, "/t") || absl::StartsWith(position, "/n");
  for (const char byte : position.substr(0, of_target ? kTargetKindBytes : 2)) {
    run = run * 1031 + static_cast<uint8_t>(byte);
  }
  return run;
}

// The least key after all that start with `prefix`, which has a byte other than 0xFF.
inline std::string EndOfPrefix(std::string prefix) {
  while (prefix.back() == '\xff') prefix.pop_back();
  prefix.back() = static_cast<char>(static_cast<uint8_t>(prefix.back()) + 1);
  return prefix;
}

}  // namespace ballast::master
