// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstddef>

#include <string>

#include "absl/strings/string_view.h"
#include "absl/types/span.h"

// The table of what an object carries besides its bytes, and of what each path does with it. A new
// attribute is one row in object_attributes.cc. Pure.

namespace ballast::s3 {

enum class ObjectPath {
  kWrite,      // from an S3 request
  kRead,       // to the response to GET and HEAD
  kCopy,       // CopyObject
  kUndo,       // restoring an earlier version
  kToBallast,  // replication
  kToOther,    // replication to another kind of store
  kVerify,
  kImport,
};
inline constexpr size_t kObjectPathCount = 8;

struct AttributeRule {
  enum class How {
    kUndecided,
    kAsIs,       // the path finds it through this table, and passes on its value
    kInEntries,  // the same, in the header of replica_entries.h
    kByHandler,  // `note` names the code that checks, converts or computes it
    kExcluded,   // `note` is the reason
  };
  How how = How::kUndecided;
  absl::string_view note = "";
};

struct ObjectAttribute {
  enum class Kind {
    kDescription,  // x-amz-metadata-directive replaces it
    kAccess,
    kField,  // of ObjectInfo, not an entry of its metadata
    kOther,
  };
  using Rules = std::array<AttributeRule, kObjectPathCount>;  // in the order of ObjectPath

  absl::string_view name;  // of its metadata entry
  Kind kind = Kind::kOther;
  Rules rules = {};
  bool is_prefix = false;            // of the names of its entries
  bool is_list = false;              // repeated headers are joined
  absl::string_view header = "";     // empty: its name
  absl::string_view sent_name = "";  // under which a replica keeps it; empty: its name

  AttributeRule::How On(ObjectPath path) const { return rules[static_cast<size_t>(path)].how; }
  bool PassesAsIs(ObjectPath path) const { return On(path) == AttributeRule::How::kAsIs; }
  // Whether it is the row of all names that S3 does not know, which other clients may store.
  bool is_foreign() const { return name.empty(); }
};

absl::Span<const ObjectAttribute> ObjectAttributes();
// The first row that matches the name of a metadata entry. The last one matches all.
const ObjectAttribute& AttributeOf(absl::string_view entry);
// The header for an entry that passes as it is. A foreign name never becomes one such as Set-Cookie.
std::string HeaderOfEntry(absl::string_view entry);

}  // namespace ballast::s3
