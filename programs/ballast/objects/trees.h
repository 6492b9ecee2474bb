// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "protos/object_info.pb.h"

// Selects and compares the entries of directories and prefixes. Pure.

namespace ballast::client {

// A file or an object.
struct TreeEntry {
  std::string name;  // below the tree's root; that of a folder marker is empty or ends with a slash
  uint64_t size_bytes = 0;
  absl::Time modified;
  absl::Time changed;  // of a file: when its content or its inode last changed
  std::string etag;    // empty exactly for a file
  uint64_t generation = 0;
  uint32_t crc32c = 0;  // 0: not known

  bool is_file() const { return etag.empty(); }
  bool has_checksum() const;  // that a file can be compared with
  bool is_marker() const { return name.empty() || absl::EndsWith(name, "/"); }
};
TreeEntry EntryOf(const v1::ObjectInfo& object, size_t root_bytes);

struct Selection {
  // Shell patterns in which `*` also matches a slash, each with whether it includes. The last match
  // decides. Without one, a name is selected unless the first pattern includes.
  std::vector<std::pair<std::string, bool>> patterns;
  std::string last_part;  // a pattern for what follows the last slash; empty: any
  std::optional<uint64_t> larger_bytes;
  std::optional<uint64_t> smaller_bytes;
  absl::Time before = absl::InfiniteFuture();
  absl::Time after = absl::InfinitePast();

  bool HasLimits() const;  // for sizes or times
  bool HasName(const std::string& name) const;
  bool Has(const TreeEntry& entry) const;
  // False only if no name below this directory is selected.
  bool MayHaveBelow(const std::string& directory) const;
};

// The modification time that a file gets from an object. S3 shows whole seconds, so the fraction
// holds a hash of the ETag, which tells two versions of one second apart.
absl::Time StampOf(const TreeEntry& object);

// kIfChecksum: the same exactly if the file has the object's CRC32C or, without one, its MD5.
// kIfUploaded: the file has not changed since the object was written, perhaps from another file.
enum class Likeness { kSame, kDifferent, kIfChecksum, kIfUploaded };
// Requires: one of them is an object.
Likeness Compare(const TreeEntry& source, const TreeEntry& target, bool trusts_times);

// "a/b/" for "a/b" and "a/b/"; empty stays empty.
std::string WithSlash(const std::string& prefix);
// What follows the last slash.
std::string LastPart(absl::string_view path);
// The file below `folder` for an object that is called `name` there. INVALID_ARGUMENT if it would lie
// elsewhere or has no name: a part between slashes is empty, "." or "..".
absl::StatusOr<std::string> PathBelow(const std::string& folder, absl::string_view name);

}  // namespace ballast::client
