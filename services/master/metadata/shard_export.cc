// SPDX-License-Identifier: Apache-2.0
#include <utility>

#include "services/master/metadata/image_records.h"
#include "services/master/metadata/shard.h"

// Writing a shard's image.

namespace ballast::master {
namespace {

auto DoomedRecordsOf(const DoomedList& list) {
  return [cut = std::make_unique<DoomedCut>(list)](mlog::ImageRecord& record) {
    std::optional<mlog::Doomed> doomed = cut->Next();
    if (!doomed.has_value()) return false;
    *record.mutable_doomed() = *std::move(doomed);
    return true;
  };
}

auto RuleRecordsOf(RuleTable::Entries entries) {
  return [entries = std::move(entries), next = size_t{0}](mlog::ImageRecord& record) mutable {
    if (next == entries.size()) return false;
    *record.mutable_bucket_rules() = *entries[next++];
    return true;
  };
}

}  // namespace

std::unique_ptr<ShardPieces> Shard::BeginImage(const ImageStamp& stamp) const {
  return BeginPieces(stamp, /*with_tables=*/true);
}

void Shard::ListTables(std::vector<ObjectDatabase::OwnedTable>& tables) const {
  for (const ObjectTable* table : TablesOf(*this)) {
    if (table->id() != 0) tables.push_back({id_, table->id(), &table->counts()});
  }
}

std::unique_ptr<ShardPieces> Shard::BeginCheckpoint(
    const ImageStamp& stamp, std::vector<ObjectDatabase::OwnedTable>& tables) const {
  ListTables(tables);
  return BeginPieces(stamp, /*with_tables=*/false);
}

std::unique_ptr<ShardPieces> Shard::BeginPieces(const ImageStamp& stamp, bool with_tables) const {
  ImageWriter head;
  mlog::ImageRecord record;
  mlog::ShardHeader& header = *record.mutable_shard_header();
  header.set_format(with_tables ? kShardImageFormat : kShardCheckpointFormat);
  header.set_shard(id_.value());
  header.set_applied_index(stamp.applied.value());
  header.set_group_time_ms(stamp.group_time_ms);
  header.set_state(state_);
  header.set_acquired_config_version(acquired_version_.value());
  header.set_allocated_mark(allocated_mark_);
  header.set_last_draft(last_draft_);
  header.set_followed_registry_version(followed_registry_version_);
  header.set_write_epoch(write_epoch_);
  header.set_last_session(last_session_);
  header.set_last_generation(last_generation_);
  header.set_quarantined_below(quarantined_below_);
  for (const Run& run : quarantine_exempt_) {
    mlog::Run& exempt = *header.add_quarantine_exempt();
    exempt.set_first_sequence(run.first);
    exempt.set_count(run.count);
  }
  header.set_fence_base(fence_base_);
  for (const auto& [first, end] : reserved_) {
    mlog::Run& run = *header.add_reserved();
    run.set_first_sequence(first);
    run.set_count(end - first);
  }
  header.set_lock_clock_offset_ms(lock_clock_offset_ms_);
  header.set_retained_until_clock_ms(retained_until_clock_ms_);
  clock_periods_.Export(header);
  header.set_peer_group(move_.peer.value());
  header.set_moving_version(move_.version.value());
  header.set_received_bytes(move_.received_bytes);
  header.set_received_all(move_.received_all);
  header.set_replayed(move_.replayed);
  header.set_digest(digest_);
  header.set_time_offset_ms(time_offset_ms_);
  header.set_kept(move_.kept);
  header.set_shares_rules(stamp.shares_rules);
  head.Append(record);
  ImageWriter tail;
  drafts_.Export([&](mlog::Draft draft) {
    record.Clear();
    *record.mutable_draft() = std::move(draft);
    tail.Append(record);
  });
  std::list<ShardPieces::Section> sections;
  sections.push_back({std::exchange(tail, {}), DoomedRecordsOf(doomed_)});
  trims_.ForEach([&](uint64_t sequence, ServerIndex server, uint32_t keep) {
    record.Clear();
    record.mutable_trim()->set_handle(ChunkHandle(id_, sequence).value());
    record.mutable_trim()->set_server_index(server.value());
    record.mutable_trim()->set_keep_replicas(keep);
    tail.Append(record);
  });
  sessions_.Export([&](mlog::Session session) {
    record.Clear();
    *record.mutable_session() = std::move(session);
    tail.Append(record);
  });
  sections.push_back({std::exchange(tail, {}),
                      RuleRecordsOf(stamp.shares_rules ? rules_.differences() : rules_.entries())});
  for (const auto& [target, queue] : events_.queues()) {
    for (const auto& [sequence, bytes] : queue.events) {
      *record.mutable_event() = EventQueues::Parse(bytes);
      tail.Append(record);
    }
  }
  for (const auto& [bucket, state] : deleted_.states()) {
    *record.mutable_undo_state() = state;
    tail.Append(record);
  }
  for (const auto& [id, state] : targets_) {
    *record.mutable_target_state() = state;
    tail.Append(record);
  }
  for (const auto& [number, state] : stored_events_.states()) {
    *record.mutable_event_queue() = state;
    tail.Append(record);
  }
  const ObjectTable none;
  auto pieces =
      with_tables
          ? std::make_unique<ShardPieces>(
                std::move(head), objects_, versions_.records(), chunks_, std::move(tail), received_,
                received_.size() == 0 ? 0 : move_.received_bytes, auxiliary_.records())
          : std::make_unique<ShardPieces>(std::move(head), none, none, chunks_, std::move(tail),
                                          none, 0);
  pieces->AddBeforeTail(std::move(sections));
  return pieces;
}

}  // namespace ballast::master
