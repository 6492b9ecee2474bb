// SPDX-License-Identifier: Apache-2.0
#include "services/master/metadata/shard/shard_import.h"

#include <cstddef>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "services/master/metadata/chunks/bundle_table.h"
#include "services/master/metadata/chunks/stripe_table.h"
#include "services/master/metadata/objects/object_record.h"
#include "services/master/metadata/objects/rule_table.h"

namespace ballast::master {

bool ChunkImport::ImportPage(const mlog::ChunkPage& page) {
  const int count = page.length_bytes_size();
  const uint64_t first = page.first_sequence();
  if (count == 0 || static_cast<size_t>(count) > kChunkPageMax || first < next_sequence_ ||
      first > shard_.allocated_mark_ ||
      static_cast<uint64_t>(count) - 1 > shard_.allocated_mark_ - first ||
      page.crc32c_size() != count || page.wanted_replicas_size() != count ||
      page.server_count_size() != count || page.storage_class_size() > count) {
    return false;
  }
  int at = 0;  // in server_indexes
  for (int i = 0; i < count; ++i) {
    const uint32_t storage_class = i < page.storage_class_size() ? page.storage_class(i) : 0;
    if (storage_class >= kStorageClasses) return false;
    const ChunkFacts facts{page.length_bytes(i), Crc32c{page.crc32c(i)}, page.wanted_replicas(i),
                           StorageClassNumbered(storage_class)};
    const uint32_t server_count = page.server_count(i);
    if (server_count > kReplicasMax ||
        server_count > static_cast<uint32_t>(page.server_indexes_size() - at)) {
      return false;
    }
    if (facts.length_bytes == 0) {
      if (server_count != 0) return false;
      continue;
    }
    if (facts.length_bytes > kChunkBytesMax || facts.wanted_replicas == 0 ||
        facts.wanted_replicas > kReplicasMax) {
      return false;
    }
    ServerList servers;
    for (uint32_t k = 0; k < server_count; ++k) {
      const ServerIndex server(page.server_indexes(at++));
      if (server.value() == 0 || server.value() > kServerIndexMax ||
          (!servers.empty() && servers.back() >= server)) {
        return false;
      }
      servers.push_back(server);
    }
    if (shard_.IsReserved(first + i)) return false;
    shard_.chunks_.Insert(first + i, facts, servers);
  }
  next_sequence_ = first + count;
  uint64_t next_coded = first;
  for (const mlog::ChunkPage::Coded& coded : page.coded()) {
    const auto chunk = shard_.chunks_.Get(coded.sequence());
    if (!chunk || coded.sequence() < next_coded || chunk->CountWith(0) > 0) return false;
    next_coded = coded.sequence() + 1;
    const std::optional<StripeLayout> stripe = ParseLayout(coded.layout(), chunk->length_bytes());
    if (!stripe.has_value()) return false;
    stripes_.push({coded.sequence(), *stripe});
  }
  return at == page.server_indexes_size() && ImportContents(page) && LinkStripes(next_sequence_);
}

bool ChunkImport::LinkStripes(uint64_t end) {
  ChunkTable& table = shard_.chunks_;
  for (; !stripes_.empty() && stripes_.top().layout.end() <= end; stripes_.pop()) {
    const auto [sequence, stripe] = stripes_.top();
    const ChunkRecord chunk = *table.Get(sequence);
    if (table.ChunkOfFragment(sequence).has_value()) return false;
    const StripeGeometry geometry{stripe.profile, chunk.length_bytes()};
    for (uint32_t i = 0; i < stripe.profile.fragments(); ++i) {
      const auto fragment = table.Get(stripe.first + i);
      if (!fragment || stripe.first + i == sequence || table.ChunkOfFragment(stripe.first + i) ||
          table.ContentOf(stripe.first + i) ||
          fragment->length_bytes() != geometry.FragmentBytes(i) ||
          fragment->storage_class() != chunk.storage_class() ||
          fragment->wanted_replicas() != (stripe.profile.coded() ? 1 : chunk.wanted_replicas())) {
        return false;
      }
    }
    table.SetStripe(sequence, stripe);
  }
  table.Shrink();
  return true;
}

bool ChunkImport::ImportContents(const mlog::ChunkPage& page) {
  const int count = page.content_bytes_size();
  if (page.content_crc32c_size() != count || (count != 0 && count != page.length_bytes_size()))
    return false;
  for (int i = 0; i < count; ++i) {
    const ChunkContent content{page.content_bytes(i), Crc32c{page.content_crc32c(i)}};
    if (content == ChunkContent()) continue;
    if (!content.IsValidFor(page.length_bytes(i))) return false;
    shard_.chunks_.SetContent(page.first_sequence() + i, content);
  }
  return true;
}

bool ChunkImport::ImportBundle(const mlog::Bundle& logged) {
  ChunkTable& table = shard_.chunks_;
  const std::optional<Bundle> bundle = ParseBundle(logged);
  if (!bundle.has_value() || table.bundles().FirstFrom(bundle->first_parity).has_value())
    return false;
  absl::InlinedVector<uint32_t, kFragmentsMax> lengths;
  for (uint32_t i = 0; i < bundle->piece_count(); ++i) {
    const uint64_t piece = bundle->piece(i);
    const auto record = table.Get(piece);
    if (!record || table.ChunkOfFragment(piece) || table.bundles().Of(piece) ||
        (i >= bundle->profile.data && (record->wanted_replicas() != 1 || table.ContentOf(piece)))) {
      return false;
    }
    lengths.push_back(record->length_bytes());
  }
  if (!HasValidLengths(*bundle, lengths)) return false;
  table.SetBundle(*bundle);
  return true;
}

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
