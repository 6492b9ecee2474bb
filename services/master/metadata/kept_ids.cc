// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/kept_ids.h"

#include "common/types/buckets.h"

namespace ballast::master {
namespace {

absl::string_view KeptValueIn(const MetadataList& metadata) {
  for (const auto& [name, value] : metadata) {
    if (name == kKeptIdEntry) return value;
  }
  return "";
}

uint64_t KeptIdOr(const MetadataList& metadata, uint64_t generation) {
  const absl::string_view value = KeptValueIn(metadata);
  const uint64_t id = ParseVersionId(value.substr(0, value.find(' '))).value_or(0);
  return IsKeptId(id) ? id : generation;
}

}  // namespace

// Without an imported time the entry means nothing, so a client that copies metadata copies no id.
uint64_t PublicIdOf(const ObjectRecord& entry) {
  const uint64_t id = entry.version_id();
  return id != 0 && entry.has_imported_time() ? KeptIdOr(entry.metadata(), id) : id;
}

uint64_t PublicIdOf(const ObjectFacts& entry) {
  if (!entry.has_version_id) return 0;
  const uint64_t generation = entry.generation.value();
  return entry.has_imported_time ? KeptIdOr(entry.metadata, generation) : generation;
}

std::string KeptIdValue(const ObjectRecord& entry) {
  return IsKeptId(PublicIdOf(entry)) ? std::string(KeptValueIn(entry.metadata())) : "";
}

std::string IndexPosition(absl::string_view key, uint64_t version_id) {
  return version_id == 0 ? std::string(key) : VersionPosition(key, Generation(version_id));
}

}  // namespace ballast::master
