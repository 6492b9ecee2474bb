// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "common/base/rng.h"
#include "tests/unit/services/master/metadata/machine_fixture.h"

namespace ballast::master {

// Makes random entries that look like a leader's work on a machine: mostly sensible, often
// repeated, late or wrong. What it draws from the machine's present state makes deep states
// reachable.
class RandomEntries {
 public:
  // `moves`: shards also come from other groups and go to them. `skips`: handles are skipped, too, so that
  // marks are far apart. `uploads`: objects are also written part by part.
  RandomEntries(Rng& rng, const MasterMachine& machine, bool moves = true, bool skips = false,
                bool uploads = false)
      : rng_(rng), machine_(machine), moves_(moves), skips_(skips), uploads_(uploads) {
    for (int i = 0; i < 12; ++i) keys_.push_back(absl::StrCat("key", i));
  }

  mlog::Entry Next() {
    mlog::Entry entry;
    now_ms_ += rng_.Below(30);
    if (rng_.OneIn(40)) now_ms_ += 500;
    entry.set_stamp_ms(now_ms_ - rng_.Below(3));
    const uint64_t count = rng_.Between(1, 4);
    for (uint64_t i = 0; i < count; ++i) {
      if (!sent_.empty() && rng_.OneIn(8)) {  // a retry, maybe late
        *entry.add_commands() = sent_[rng_.Below(sent_.size())];
      } else {
        *entry.add_commands() = NextCommand();
      }
    }
    return entry;
  }

 private:
  mlog::Command NextCommand() {
    mlog::Command command;
    const uint32_t shard = static_cast<uint32_t>(rng_.Below(machine_.shard_count()));
    command.set_shard(shard);
    if (skips_ && rng_.OneIn(100)) {
      command.mutable_skip_handles()->set_seen_handle(Handle(shard) + rng_.Below(40));
      return command;
    }
    const uint64_t kind = rng_.Below(100);
    if (kind < 6) {
      command.mutable_open_session();
    } else if (kind < 7) {
      command.mutable_close_session()->set_session_id(Id(shard, rng_.Between(1, 30)));
    } else if (kind < 9) {
      command.mutable_expire_sessions()->add_session_ids(Id(shard, rng_.Between(1, 30)));
      command.mutable_expire_sessions()->set_idle_ms(rng_.Below(400));
    } else if (kind < 12) {
      command.mutable_remove_doomed()->set_handles_max(static_cast<uint32_t>(rng_.Below(4)));
    } else if (kind < 15) {
      command.mutable_expire_drafts()->add_draft_ids(Draft(shard));
      command.mutable_expire_drafts()->add_draft_ids(Draft(shard));
    } else if (kind < 18) {
      AddLocations(shard, *command.mutable_update_locations());
    } else if (kind < 20) {
      auto& op = *command.mutable_trim();
      op.set_handle(Handle(shard));
      op.set_server_index(static_cast<uint32_t>(rng_.Below(9)));
      op.set_keep_replicas(static_cast<uint32_t>(rng_.Below(7)));
    } else if (kind < 21) {
      command.mutable_finish_trim()->set_handle(Handle(shard));
      command.mutable_finish_trim()->set_server_index(static_cast<uint32_t>(rng_.Below(9)));
    } else if (kind < 23) {
      const std::vector<ShardId> cancelled = moves_ ? RandomShards() : std::vector<ShardId>();
      command = Configuration(machine_, machine_.config_version().value() + (rng_.OneIn(3) ? 0 : 1),
                              RandomOwners(), cancelled);
    } else if (kind < 29 && moves_) {
      command = MoveCommand(shard);
    } else {
      command = ClientCommand(kind);
      sent_.push_back(command);
      if (sent_.size() > 200) sent_.erase(sent_.begin());
    }
    return command;
  }

  // What brings a shard that is on its way a step on, mostly.
  mlog::Command MoveCommand(uint32_t number) {
    mlog::Command command;
    command.set_shard(number);
    const Shard* const shard = machine_.FindShard(ShardId(number));
    if (shard == nullptr) return command;
    const Shard::Move& move = shard->move();
    const uint64_t version = move.version.value() - (rng_.OneIn(20) ? 1 : 0);
    Sent& sent = received_[number];
    if (shard->state() == mlog::SHARD_STATE_LEAVING) {
      command.mutable_freeze_shard()->set_version(version);
    } else if (shard->state() == mlog::SHARD_STATE_FROZEN) {
      command.mutable_release_shard()->set_version(version);
    } else if (shard->owned()) {
      command.mutable_finish_shard()->set_version(version);
    } else if (move.kept && rng_.OneIn(2)) {
      command.mutable_keep_shard()->set_version(version);
    } else if (!move.received_all || rng_.OneIn(10)) {
      const std::string image = ForeignImage(number);
      const uint64_t offset =
          rng_.OneIn(3) ? 0 : std::min<uint64_t>(move.received_bytes, image.size());
      const uint64_t bytes = rng_.OneIn(2) ? image.size() - offset : (image.size() - offset) / 2;
      auto& op = *command.mutable_receive_shard();
      op.set_version(version);
      op.set_offset_bytes(offset);
      op.set_data(image.substr(offset, bytes));
      op.set_last(offset + bytes == image.size());
      op.set_crc32c(ComputeCrc32c(image).value);
      sent = {.digest = op.crc32c(), .count = 0};
    } else if (rng_.OneIn(2)) {
      auto& op = *command.mutable_replay_commands();
      op.set_version(version);
      op.set_first(move.replayed);
      auto& applied = *op.add_applied();
      applied.set_now_ms(now_ms_ / 2);
      applied.set_command(ClientCommand(rng_.Between(29, 99)).SerializeAsString());
      sent.digest = Shard::ExtendDigest(sent.digest, applied.now_ms(), applied.command());
      ++sent.count;
    } else {
      auto& op = *command.mutable_install_shard();
      op.set_version(version);
      op.set_replayed(move.replayed);
      op.set_digest(sent.digest);
    }
    return command;
  }
  // The shard as another group could have it, at a time of its own.
  std::string ForeignImage(uint32_t number) {
    TestMachine other(machine_.shard_count());
    other.now_ms = 50;
    mlog::Command open;
    open.set_shard(number);
    open.mutable_open_session();
    other.Apply(open);
    return other.machine.TakeImage(ImageNameOfShard(ShardId(number)));
  }

  mlog::Command ClientCommand(uint64_t kind) {
    mlog::Command command;
    const std::string key = keys_[rng_.Below(keys_.size())];
    uint32_t shard = machine_.ShardOf(key).value();
    if (rng_.OneIn(50)) shard = static_cast<uint32_t>(rng_.Below(machine_.shard_count()));
    command.set_shard(shard);
    mlog::Request& request = *command.mutable_request();
    request.set_session_id(Id(shard, rng_.Between(1, 12)));
    request.set_sequence(++sequence_ - rng_.Below(3));
    request.set_first_incomplete(request.sequence() - std::min(request.sequence(), rng_.Below(40)));
    request.set_fingerprint(static_cast<uint32_t>(rng_.Below(30) ? sequence_ : 1));
    if (uploads_ && rng_.OneIn(4)) {
      AddUploadStep(key, shard, command);
      return command;
    }
    if (rng_.OneIn(20)) command.set_write_epoch(rng_.Below(8));
    if (rng_.OneIn(200)) {
      command.clear_request();
      command.mutable_raise_write_epoch()->set_epoch(rng_.Below(8));
    } else if (rng_.OneIn(25)) {
      auto& op = *command.mutable_update_metadata();
      op.set_key(key);
      if (rng_.OneIn(3)) op.set_if_generation_match(GenerationOf(key));
      if (rng_.OneIn(2)) op.add_remove_prefixes("n");
      if (rng_.OneIn(2)) op.add_metadata()->set_name("m");
      if (rng_.OneIn(2)) op.set_modified_unix_ms(rng_.Below(100));
    } else if (kind < 40) {
      auto& op = *command.mutable_put_inline();
      op.set_key(key);
      op.set_value(std::string(rng_.Below(20), 'v'));
      op.set_crc32c(ComputeCrc32c(op.value()).value + (rng_.OneIn(30) ? 1 : 0));
      op.set_grace_ms(rng_.Below(200));
      if (rng_.OneIn(4)) op.set_if_generation_match(GenerationOf(key));
      if (rng_.OneIn(4)) op.add_metadata()->set_name("n");
    } else if (kind < 47) {
      command.mutable_delete_object()->set_key(key);
      command.mutable_delete_object()->set_grace_ms(rng_.Below(200));
    } else if (kind < 57) {
      auto& op = *command.mutable_begin_write();
      op.set_key(key);
      op.set_wanted_replicas(static_cast<uint32_t>(rng_.Below(5)));
      op.set_required_replicas(1);
      op.set_chunk_count(static_cast<uint32_t>(rng_.Below(5)));
      op.set_expiry_ms(rng_.Below(800));
    } else if (kind < 62) {
      command.mutable_allocate_chunks()->set_draft_id(Draft(shard));
      command.mutable_allocate_chunks()->set_chunk_count(static_cast<uint32_t>(rng_.Below(3)));
    } else if (kind < 82) {
      AddSeals(shard, *command.mutable_seal_chunks());
    } else if (kind < 84) {
      command.mutable_set_replication()->set_key(key);
      command.mutable_set_replication()->set_wanted_replicas(static_cast<uint32_t>(rng_.Below(7)));
    } else if (kind < 97) {
      AddCommit(shard, *command.mutable_commit());
    } else {
      command.mutable_abort_write()->set_draft_id(Draft(shard));
    }
    return command;
  }

  static uint64_t Id(uint32_t shard, uint64_t sequence) {
    return ChunkHandle(ShardId(shard), sequence).value();
  }
  uint64_t Handle(uint32_t shard) {
    const Shard* state = machine_.FindShard(ShardId(shard));
    const uint64_t mark = state == nullptr ? 0 : state->allocated_mark();
    return Id(shard, mark - std::min(mark, rng_.Below(20)));
  }
  uint64_t Draft(uint32_t shard) {
    std::vector<uint64_t> ids;
    if (const Shard* state = machine_.FindShard(ShardId(shard))) {
      state->drafts().ForEach([&](const master::Draft& draft) { ids.push_back(draft.id.value()); });
    }
    if (ids.empty() || rng_.OneIn(20)) return Id(shard, rng_.Below(9));
    return ids[rng_.Below(ids.size())];
  }
  uint64_t GenerationOf(const std::string& key) {
    const auto object = machine_.FindObject(key);
    return object.ok() && rng_.Below(3) ? (*object)->generation().value() : rng_.Below(3);
  }
  // Mostly owners that need no migration, so that they are accepted.
  std::vector<ShardId> RandomShards() {
    std::vector<ShardId> shards;
    for (uint32_t s = 0; s < machine_.shard_count(); ++s) {
      if (rng_.OneIn(2)) shards.push_back(ShardId(s));
    }
    return shards;
  }
  std::vector<uint32_t> RandomOwners() {
    std::vector<uint32_t> owners;
    for (uint32_t s = 0; s < machine_.shard_count(); ++s) {
      const Shard* shard = machine_.FindShard(ShardId(s));
      if (shard == nullptr) {
        owners.push_back(s % 4 == 3 ? 0 : 2);
      } else {  // served or frozen; either may change
        owners.push_back(shard->serving() != rng_.OneIn(shard->serving() ? 12 : 2) ? 1 : 0);
      }
    }
    if (machine_.config_version().value() == 0) {
      for (uint32_t s = 0; s < owners.size(); ++s) owners[s] = s % 4 == 3 ? 0 : s % 4 == 2 ? 2 : 1;
    } else if (rng_.OneIn(2)) {
      for (uint32_t s = 3; s < owners.size(); s += 4) owners[s] = 1;
    }
    if (rng_.OneIn(3))
      owners[rng_.Below(owners.size())] = static_cast<uint32_t>(rng_.Below(moves_ ? 3 : 2));
    return owners;
  }
  void AddLocations(uint32_t shard, mlog::Command::UpdateLocations& op) {
    for (int i = 0; i < 3; ++i) {
      auto& change = *op.add_changes();
      change.set_handle(Handle(shard));
      change.add_add_servers(static_cast<uint32_t>(rng_.Below(9)));
      change.add_drop_servers(static_cast<uint32_t>(rng_.Below(9)));
    }
  }
  void AddSeals(uint32_t shard, mlog::Command::SealChunks& op) {
    op.set_draft_id(Draft(shard));
    const master::Draft* draft = FindDraft(shard, op.draft_id());
    if (draft == nullptr || draft->allocated().empty()) return;
    const uint64_t count = rng_.Between(1, 3);
    for (uint64_t i = 0; i < count; ++i) {
      const Run& run = draft->allocated()[rng_.Below(draft->allocated().size())];
      const uint64_t sequence = run.first + rng_.Below(run.count + (rng_.OneIn(20) ? 1 : 0));
      const uint64_t position = rng_.OneIn(3) ? rng_.Below(4) : draft->prefix_count() + i;
      *op.add_chunks() = TestMachine::ToSealed(
          {Id(shard, sequence), position, 100, static_cast<uint32_t>(sequence * 7)},
          {static_cast<uint32_t>(rng_.Between(1, 4)), static_cast<uint32_t>(rng_.Between(5, 8))});
    }
  }
  void AddCommit(uint32_t shard, mlog::Command::Commit& op) {
    op.set_draft_id(Draft(shard));
    op.set_grace_ms(rng_.Below(200));
    op.set_key(keys_[0]);
    const master::Draft* draft = FindDraft(shard, op.draft_id());
    if (draft == nullptr) return;
    op.set_key(draft->key);
    op.set_chunk_count(draft->prefix_count());
    op.set_size_bytes(draft->prefix_bytes());
    op.set_crc32c(draft->prefix_crc32c().value + (rng_.OneIn(20) ? 1 : 0));
    if (rng_.OneIn(3)) op.set_if_generation_match(GenerationOf(op.key()));
  }
  void AddUploadStep(const std::string& key, uint32_t shard, mlog::Command& command) {
    const master::Draft* const any = FindDraft(shard, Draft(shard));
    const uint64_t upload = any == nullptr ? 0 : any->upload.value();
    if (upload == 0 || rng_.OneIn(8)) {
      auto& op = *command.mutable_begin_upload();
      op.set_key(key);
      op.set_wanted_replicas(static_cast<uint32_t>(rng_.Below(5)));
      op.set_required_replicas(1);
      op.set_expiry_ms(rng_.Below(3000));
      if (rng_.OneIn(2)) op.add_metadata()->set_name("n");
    } else if (rng_.OneIn(3)) {
      auto& op = *command.mutable_begin_write();
      op.set_key(any->key);
      op.set_wanted_replicas(1);
      op.set_required_replicas(1);
      op.set_chunk_count(static_cast<uint32_t>(rng_.Below(4)));
      op.set_expiry_ms(rng_.Below(800));
      op.set_upload_id(upload);
      op.set_part_number(static_cast<uint32_t>(rng_.Below(4)));
    } else if (rng_.Below(3) > 0) {
      auto& op = *command.mutable_finish_part();
      op.set_draft_id(any->id.value());
      op.set_chunk_count(any->prefix_count());
      op.set_size_bytes(any->prefix_bytes());
      op.set_crc32c(any->prefix_crc32c().value);
      if (rng_.OneIn(2)) op.add_metadata()->set_name("etag");
    } else {
      auto& op = *command.mutable_commit();
      op.set_draft_id(upload);
      op.set_key(any->key);
      op.set_grace_ms(rng_.Below(200));
      const Shard& state = *machine_.FindShard(ShardId(shard));
      state.drafts().ForEachPart(any->upload, 0, [&](const master::Draft& part) {
        if (part.finished() ? rng_.OneIn(2) : rng_.OneIn(20)) op.add_part_ids(part.id.value());
        return true;
      });
    }
  }
  const master::Draft* FindDraft(uint32_t shard, uint64_t id) {
    const Shard* state = machine_.FindShard(ShardId(shard));
    return state == nullptr ? nullptr : state->drafts().Find(DraftId(id));
  }

  struct Sent {
    uint32_t digest = 0;
    uint64_t count = 0;
  };

  Rng& rng_;
  const MasterMachine& machine_;
  const bool moves_;
  const bool skips_;
  const bool uploads_;
  std::map<uint32_t, Sent> received_;  // of shards that come, as far as it was accepted
  std::vector<std::string> keys_;
  std::vector<mlog::Command> sent_;
  uint64_t now_ms_ = 1000;
  uint64_t sequence_ = 0;
};

}  // namespace ballast::master
