// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/history_import.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "services/master/metadata/bucket_rules.h"
#include "services/master/metadata/object_record.h"
#include "services/master/metadata/pending_keys.h"

namespace ballast::master {

bool HistoryImport::ImportRecord(const mlog::AuxiliaryRecord& record, AuxiliaryTable& table) {
  const std::string& position = record.position();
  if (position <= last_position_) return false;
  if (PendingKeys::IsValidRecord(position, record.value()) ||
      StoredEvents::IsValidRecord(position, record.value())) {
    ++counts_[position.substr(0, PendingKeys::kKindPrefixBytes)];
  } else if (DeletedEntries::IsValidRecord(position, record.value())) {
    std::string prefix = position.substr(0, position.find('/', 1));
    if (absl::StartsWith(position, DeletedEntries::kRecordPrefix)) {
      const absl::string_view key = KeyOfVersionPosition(
          absl::string_view(position).substr(DeletedEntries::kRecordPrefix.size()));
      prefix = DeletedEntries::StateId(
          absl::StrCat(DeletedEntries::kRecordPrefix, DeletedEntries::NameOf(key)),
          AuxiliaryTable::Parse<mlog::DeletedRecord>(record.value()).period());
    }
    ++counts_[prefix];
  } else {
    return false;
  }
  last_position_ = position;
  table.Insert(position, record.value());
  return true;
}

bool HistoryImport::ImportTarget(const mlog::TargetState& state, Targets& targets) {
  return state.target() > (targets.empty() ? 0 : targets.rbegin()->first) &&
         CheckBucketName(state.bucket()).ok() && mlog::TargetState::Scan_IsValid(state.scan()) &&
         state.failing_keys() <= state.keys() && state.first_copy_keys() <= state.keys() &&
         targets.emplace(state.target(), state).second;
}

bool HistoryImport::MatchesRules(
    const Targets& targets, const std::map<std::string, mlog::BucketRules, std::less<>>& rules) {
  size_t count = 0;
  for (const auto& [id, state] : targets) count += state.removed() ? 0 : 1;
  for (const auto& [bucket, one] : rules) {
    for (const mlog::ReplicationTargets::Target& target : one.replication().targets()) {
      const auto state = targets.find(target.id());
      if (state == targets.end() || state->second.removed() || state->second.bucket() != bucket) {
        return false;
      }
      --count;
    }
  }
  return count == 0;
}

bool HistoryImport::MatchesCounts(const DeletedEntries& deleted, const Targets& targets,
                                  const StoredEvents& events) const {
  std::map<std::string, uint64_t> rest = counts_;
  bool matches = true;
  const auto expect = [&](const std::string& prefix, uint64_t count) {
    const auto node = rest.extract(prefix);
    matches &= (node ? node.mapped() : 0) == count;
  };
  for (const auto& [id, state] : deleted.states()) {
    expect(absl::StrCat(DeletedEntries::kRecordPrefix, id), state.records());
    expect(absl::StrCat(DeletedEntries::kAgePrefix, id), state.records());
  }
  for (const auto& [number, state] : events.states()) {
    for (const auto& [prefix, count] : StoredEvents::ExpectedCounts(state)) {
      expect(prefix, state.keys().removed() ? rest[prefix] : count);
    }
  }
  const AuxiliaryTable none(nullptr);
  for (const auto& [id, state] : targets) {
    const PendingKeys pending(none, state);
    if (!state.removed()) {
      expect(pending.RecordPosition(""), state.keys());
      for (const PendingKeys::Queue queue : PendingKeys::kQueues) {
        expect(pending.QueuePrefix(queue), pending.CountOf(queue));
      }
    }
    // Removals have no counter here, and those of a removed target are out of date.
    std::erase_if(rest,
                  [&](const auto& one) { return absl::StartsWith(one.first, pending.Prefix()); });
  }
  return matches && rest.empty();
}

}  // namespace ballast::master
