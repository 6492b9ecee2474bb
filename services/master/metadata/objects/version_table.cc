// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/objects/version_table.h"

#include <string>

#include "services/master/metadata/objects/version_commands.h"

namespace ballast::master {

// A kept id may stand for the generation. Those ids share the index of the null entries.
const ObjectRecord* VersionTable::Find(absl::string_view key, Generation generation) const {
  if (IsKeptId(generation.value())) {
    const ObjectRecord* const indexed = null_entries_.Find(IndexPosition(key, generation.value()));
    if (indexed == nullptr) return nullptr;
    generation = indexed->generation();
  }
  return records_.Find(VersionPosition(key, generation));
}

const ObjectRecord* VersionTable::FindNull(absl::string_view key) const {
  const ObjectRecord* const entry = null_entries_.Find(key);
  return entry == nullptr ? nullptr : Find(key, entry->generation());
}

const ObjectRecord* VersionTable::Newest(absl::string_view key) const {
  Generation newest;
  const size_t found = CountLeading(key, 1, [&newest](const ObjectRecord& entry) {
    newest = entry.generation();
    return true;
  });
  return found == 0 ? nullptr : Find(key, newest);
}

void VersionTable::Put(ObjectFacts facts) {
  facts.in_history = true;
  if (const uint64_t id = PublicIdOf(facts); IsIndexedId(id)) {
    ObjectFacts entry;
    entry.key = IndexPosition(facts.key, id);
    entry.generation = facts.generation;
    entry.is_inline = true;
    null_entries_.Put(ObjectRecord(entry));
  }
  records_.Put(ObjectRecord(facts));
}

void VersionTable::Erase(const ObjectRecord& record) {
  const uint64_t id = PublicIdOf(record);
  if (IsIndexedId(id)) null_entries_.Erase(IndexPosition(record.key(), id));
  records_.Erase(record.position());
}

void VersionTable::SetRule(const ObjectRecord& record, const ReplicaRule& rule) {
  records_.SetRule(record.position(), rule);
}

}  // namespace ballast::master
