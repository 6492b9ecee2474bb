// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "services/master/metadata/objects/object_record.h"

// The objects that stand for entries which a salvage could not rebuild
// (services/master/FORMATS.md, "Lost entries").

namespace ballast::master {

// An object whose value is lost, and whose attributes are unknown. Its generation need not be unique.
ObjectFacts Placeholder(absl::string_view key, Generation generation, uint64_t unix_ms);
// For what has replaced `older`.
ObjectFacts PlaceholderFor(const ObjectRecord& older);
bool IsPlaceholder(const ObjectRecord& entry);

// Keys that record a loss are one of these, and a number that puts them into their shard.
inline constexpr absl::string_view kLostChunksPrefix = ".ballast/lost/chunks.";
inline constexpr absl::string_view kOutdatedPrefix = ".ballast/lost/outdated.";
std::string UnnamedPrefix(absl::string_view bucket, uint64_t entries);

// Sums up such keys of all shards, for people.
class LossSummary {
 public:
  // False for other keys.
  bool Add(absl::string_view key);
  uint64_t count() const;
  std::vector<std::string> Describe() const;

 private:
  std::map<std::string, uint64_t> unnamed_;  // by bucket
  bool outdated_ = false;
};

}  // namespace ballast::master
