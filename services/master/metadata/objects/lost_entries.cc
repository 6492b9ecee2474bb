// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/objects/lost_entries.h"

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"

namespace ballast::master {
namespace {

constexpr absl::string_view kUnnamedPrefix = ".ballast/lost/unnamed.";

}  // namespace

ObjectFacts Placeholder(absl::string_view key, Generation generation, uint64_t unix_ms) {
  ObjectFacts facts;
  facts.key = std::string(key);
  facts.generation = generation;
  facts.modified_unix_ms = unix_ms;
  facts.size_bytes = 1;
  facts.is_inline = facts.omits_value = true;
  return facts;
}

ObjectFacts PlaceholderFor(const ObjectRecord& older) {
  ObjectFacts facts = Placeholder(older.key(), older.generation(), older.modified_unix_ms());
  facts.has_version_id = older.version_id() != 0;
  return facts;
}

// No single byte has this checksum.
bool IsPlaceholder(const ObjectRecord& entry) {
  return entry.value_lost() && entry.size_bytes() == 1 && entry.crc32c().value == 0;
}

std::string UnnamedPrefix(absl::string_view bucket, uint64_t entries) {
  return absl::StrCat(kUnnamedPrefix, entries, ".", bucket, ".");
}

bool LossSummary::Add(absl::string_view key) {
  if (absl::StartsWith(key, kOutdatedPrefix)) {
    outdated_ = true;
    return true;
  }
  uint64_t entries = 0;
  if (!absl::ConsumePrefix(&key, kUnnamedPrefix) ||
      !absl::SimpleAtoi(key.substr(0, key.find('.')), &entries)) {
    return false;
  }
  key.remove_prefix(key.find('.') + 1);
  unnamed_[std::string(key.substr(0, key.rfind('.')))] += entries;
  return true;
}

uint64_t LossSummary::count() const {
  uint64_t sum = 0;
  for (const auto& [bucket, entries] : unnamed_) sum += entries;
  return sum == 0 && outdated_ ? 1 : sum;
}

std::vector<std::string> LossSummary::Describe() const {
  std::vector<std::string> lines;
  lines.reserve(unnamed_.size() + 1);
  for (const auto& [bucket, entries] : unnamed_) {
    lines.push_back(absl::StrCat(entries, " of unknown name ",
                                 bucket.empty() ? "outside buckets" : "in " + bucket + "/"));
  }
  if (outdated_) lines.emplace_back("possibly the latest changes of other keys");
  if (!lines.empty()) lines.back() += " (recorded in .ballast/lost/)";
  return lines;
}

}  // namespace ballast::master
