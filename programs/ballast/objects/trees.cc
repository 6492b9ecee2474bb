// SPDX-License-Identifier: Apache-2.0
#include "programs/ballast/objects/trees.h"

#include <fnmatch.h>

#include <ranges>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "catalog/objects/object_facts.h"
#include "common/base/crc.h"
#include "common/types/error.h"

namespace ballast::client {
namespace {

// A pattern that matches a directory matches everything in it.
bool MatchesPattern(const std::string& pattern, const std::string& name) {
  const std::string bare(absl::StripPrefix(absl::StripSuffix(pattern, "/"), "./"));
  return ::fnmatch(bare.c_str(), name.c_str(), FNM_LEADING_DIR) == 0;
}

absl::Time WholeSecond(absl::Time time) { return absl::FromUnixSeconds(absl::ToUnixSeconds(time)); }

}  // namespace

TreeEntry EntryOf(const v1::ObjectInfo& object, size_t root_bytes) {
  return {.name = object.key().substr(root_bytes),
          .size_bytes = object.size_bytes(),
          .modified = absl::FromUnixMillis(static_cast<int64_t>(object.modified_unix_ms())),
          .etag = s3::EtagOf(object),
          .generation = object.generation(),
          .crc32c = object.crc32c()};
}

bool TreeEntry::has_checksum() const { return crc32c != 0 || s3::IsMd5Etag(etag); }

bool Selection::HasLimits() const {
  return larger_bytes.has_value() || smaller_bytes.has_value() ||
         before != absl::InfiniteFuture() || after != absl::InfinitePast();
}

bool Selection::HasName(const std::string& name) const {
  if (!last_part.empty() && ::fnmatch(last_part.c_str(), LastPart(name).c_str(), 0) != 0)
    return false;
  for (const auto& [pattern, includes] : std::views::reverse(patterns)) {
    if (MatchesPattern(pattern, name)) return includes;
  }
  return patterns.empty() || !patterns.front().second;
}

bool Selection::Has(const TreeEntry& entry) const {
  return (!larger_bytes.has_value() || entry.size_bytes > *larger_bytes) &&
         (!smaller_bytes.has_value() || entry.size_bytes < *smaller_bytes) &&
         entry.modified < before && entry.modified > after && HasName(entry.name);
}

bool Selection::MayHaveBelow(const std::string& directory) const {
  for (const auto& [pattern, includes] : std::views::reverse(patterns)) {
    if (includes || MatchesPattern(pattern, directory + "/")) return includes;
  }
  return true;
}

absl::Time StampOf(const TreeEntry& object) {
  return WholeSecond(object.modified) +
         absl::Microseconds(1 + ComputeCrc32c(object.etag).value % 999'999);
}

Likeness Compare(const TreeEntry& source, const TreeEntry& target, bool trusts_times) {
  const auto same_if = [](bool same) { return same ? Likeness::kSame : Likeness::kDifferent; };
  if (source.size_bytes != target.size_bytes) return Likeness::kDifferent;
  if (source.size_bytes == 0) return Likeness::kSame;
  if (!source.is_file() && !target.is_file()) {
    if (source.etag == target.etag) return Likeness::kSame;
    if (source.crc32c != 0 && target.crc32c != 0) return same_if(source.crc32c == target.crc32c);
    // Only a copy of parts that was encrypted anew has another ETag than its source.
    const bool may_be_copy = !s3::IsMd5Etag(source.etag) && s3::IsMd5Etag(target.etag);
    return same_if(trusts_times && may_be_copy && source.modified < WholeSecond(target.modified));
  }
  const TreeEntry& file = source.is_file() ? source : target;
  const TreeEntry& object = source.is_file() ? target : source;
  if (trusts_times && file.modified == StampOf(object)) return Likeness::kSame;
  if (trusts_times && source.is_file() && file.changed < WholeSecond(object.modified))
    return Likeness::kIfUploaded;
  return object.has_checksum() ? Likeness::kIfChecksum : Likeness::kDifferent;
}

std::string WithSlash(const std::string& prefix) {
  return prefix.empty() || absl::EndsWith(prefix, "/") ? prefix : prefix + "/";
}

std::string LastPart(absl::string_view path) {
  return std::string(path.substr(path.rfind('/') + 1));
}

absl::StatusOr<std::string> PathBelow(const std::string& folder, absl::string_view name) {
  for (const absl::string_view part : absl::StrSplit(name, '/')) {
    if (part.empty() || part == "." || part == ".." || part.find('\0') != part.npos) {
      return InvalidArgument(absl::StrCat("'", name, "' is not a valid file name under ", folder));
    }
  }
  return absl::StrCat(WithSlash(folder), name);
}

}  // namespace ballast::client
