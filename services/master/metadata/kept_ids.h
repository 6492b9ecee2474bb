// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>

#include "absl/strings/string_view.h"
#include "services/master/metadata/object_record.h"

// The ids that imported entries had in another store (docs/internals/protocols/versions.md#kept-ids).
// All of it is part of what the log means.

namespace ballast::master {

// A metadata entry: the id's number in 16 hexadecimal digits, a space, and its text.
inline constexpr char kKeptIdEntry[] = "x-ballast-version-id";
inline constexpr size_t kKeptIdValueBytesMax = 256;

// No generation has this bit.
constexpr bool IsKeptId(uint64_t version_id) { return version_id >> 63 != 0; }

// The id by which clients name an entry: its kept id, its generation, or 0 for a null entry.
uint64_t PublicIdOf(const ObjectRecord& entry);
uint64_t PublicIdOf(const ObjectFacts& entry);

// The value of kKeptIdEntry; empty if the entry has no kept id.
std::string KeptIdValue(const ObjectRecord& entry);

// Whether a version table needs its index to find this id, and the id's position in that index.
constexpr bool IsIndexedId(uint64_t version_id) { return version_id == 0 || IsKeptId(version_id); }
std::string IndexPosition(absl::string_view key, uint64_t version_id);

}  // namespace ballast::master
