// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/version_table.h"

#include <string>

namespace ballast::master {

const ObjectRecord* VersionTable::Find(absl::string_view key, Generation generation) const {
  return records_.Find(VersionPosition(key, generation));
}

const ObjectRecord* VersionTable::FindNull(absl::string_view key) const {
  const auto it = null_entries_.find(key);
  return it == null_entries_.end() ? nullptr : Find(key, it->second);
}

const ObjectRecord* VersionTable::Newest(absl::string_view key) const {
  const auto it = records_.From(key);
  return it != records_.End() && it->key() == key ? &*it : nullptr;
}

void VersionTable::Put(ObjectFacts facts) {
  facts.in_history = true;
  if (!facts.has_version_id) null_entries_[facts.key] = facts.generation;
  records_.Put(ObjectRecord(facts));
}

void VersionTable::Erase(const ObjectRecord& record) {
  if (record.version_id() == 0) null_entries_.erase(std::string(record.key()));
  records_.Erase(record.position());
}

void VersionTable::SetWanted(const ObjectRecord& record, uint32_t wanted_replicas,
                             ReplicaSource source) {
  records_.SetWanted(record.position(), wanted_replicas, source);
}

}  // namespace ballast::master
