// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/history/history_world.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <iostream>
#include <iterator>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/types/objects/buckets.h"
#include "services/master/metadata/objects/version_commands.h"
#include "tests/sim/seeds.h"

namespace ballast::testing {
namespace {

namespace mlog = master::mlog;

constexpr std::array kNames = {"a", "d/1", "d/2", "e/1", "z"};

}  // namespace

HistoryWorld::HistoryWorld(uint64_t seed)
    : seed_(seed),
      rng_(seed),
      groups_([this](const std::string& rule, const std::string& text) { Fail(rule, text); }),
      to_ballast_(rng_.OneIn(2)),
      permanent_deletes_(rng_.OneIn(2)) {
  for (const std::string bucket : {"u", "v"}) {
    for (const char* name : kNames) model_.keys[absl::StrCat(bucket, "/", name)];
    SetRules(bucket);
  }
}

void HistoryWorld::Fail(const std::string& rule, const std::string& text) {
  if (failure_.empty())
    failure_ = absl::StrCat("seed ", seed_, " at ", groups_.now_ms, " ms: ", rule, ": ", text);
}

mlog::Result HistoryWorld::Propose(mlog::Command command) {
  master::CompleteVersionOptions(command);
  mlog::Result result = groups_.Apply(command);
  if (SimLogs()) {
    std::cerr << groups_.now_ms << " " << command.ShortDebugString() << " -> "
              << result.ShortDebugString() << "\n";
  }
  return result;
}

template <typename Request>
mlog::Result HistoryWorld::Send(Request request) {
  const ShardId shard = ShardOf(request.key());
  *request.mutable_request() = groups_.NextRequest(shard);
  const mlog::Command command = master::ToCommand(shard, request, Context());
  if (rng_.OneIn(10)) Propose(command);  // its response is lost
  return Propose(command);
}

void HistoryWorld::SetRules(const std::string& bucket) {
  const BucketModel& model = model_.buckets[bucket];
  v1::SetBucketRulesRequest request;
  request.set_bucket(bucket);
  request.set_revision(++last_id_);
  v1::BucketRules& rules = *request.mutable_rules();
  rules.mutable_undo();
  if (model.window_ms.has_value()) rules.mutable_undo()->set_window_ms(*model.window_ms);
  if (bucket == "v") {
    rules.set_versioning(v1::VERSIONING_ENABLED);
    for (const auto& [id, contents] : model_.snapshots)
      rules.mutable_snapshots()->add_snapshots()->set_id(id);
  }
  if (model.target != 0) {
    v1::ReplicationTargets::Target& target = *rules.mutable_replication()->add_targets();
    target.set_id(model.target);
    target.set_permanent_deletes(permanent_deletes_);
  }
  mlog::Command command;
  *command.mutable_set_bucket_rules() = master::ToRules(request);
  command.set_wall_unix_ms(unix_ms());
  command.mutable_undo()->set_default_window_ms(kGraceMs);
  for (uint32_t shard = 0; shard < HistoryGroups::kShards; ++shard) {
    command.set_shard(shard);
    const mlog::Result result = Propose(command);
    if (result.code() != 0) Fail("rules are accepted", result.text());
  }
}

void HistoryWorld::Add(const std::string& key, Entry entry) {
  Key& model = model_.keys[key];
  if (BucketOfKey(key) == "u" && !model.entries.empty()) {
    model.removed.push_back({model.entries.back(), unix_ms()});
    model.entries.clear();
  }
  entry.unix_ms = model.changed_unix_ms = unix_ms();
  model.entries.push_back(entry);
}

void HistoryWorld::Write(const std::string& key) {
  const std::string value = absl::StrCat("value ", ++last_id_);
  Entry entry{.content = ComputeCrc32c(value).value, .size_bytes = value.size()};
  mlog::Result result;
  if (rng_.OneIn(2)) {
    v1::PutInlineRequest put;
    put.set_key(key);
    put.set_value(value);
    put.set_crc32c(entry.content);
    result = Send(put);
  } else {
    const ShardId shard = ShardOf(key);
    v1::BeginWriteRequest begin;
    *begin.mutable_request() = groups_.NextRequest(shard);
    begin.set_key(key);
    begin.set_chunk_count(1);
    const mlog::Result begun = Propose(master::ToCommand(shard, begin, 1, 1, Context()));
    v1::SealChunksRequest seal;
    *seal.mutable_request() = groups_.NextRequest(shard);
    seal.set_draft_id(begun.draft_id());
    v1::SealedChunk& chunk = *seal.add_chunks();
    chunk.set_handle(ChunkHandle(shard, begun.allocated().first_sequence()).value());
    chunk.set_length_bytes(static_cast<uint32_t>(value.size()));
    chunk.set_crc32c(entry.content);
    chunk.add_server_indexes(1);
    Propose(master::ToCommand(shard, seal));
    v1::CommitObjectRequest commit;
    commit.set_key(key);
    commit.set_draft_id(begun.draft_id());
    commit.set_size_bytes(value.size());
    commit.set_crc32c(entry.content);
    commit.set_chunk_count(1);
    result = Send(commit);
  }
  if (result.code() != 0) return Fail("writes succeed", result.text());
  entry.generation = result.generation();
  Add(key, entry);
}

void HistoryWorld::Delete(const std::string& key) {
  Key& model = model_.keys[key];
  if (model.entries.empty()) return;
  v1::DeleteObjectRequest request;
  request.set_key(key);
  request.set_mark_missing(true);
  const mlog::Result result = Send(request);
  if (result.code() != 0) return Fail("deletions succeed", result.text());
  if (result.delete_marker()) return Add(key, {.generation = result.version_id()});
  model.removed.push_back({model.entries.back(), unix_ms()});
  model.entries.clear();
  model.changed_unix_ms = unix_ms();
}

bool HistoryWorld::IsHeld(const std::string& key, uint64_t generation) const {
  return absl::c_any_of(model_.snapshots, [&](const auto& snapshot) {
    const auto shown = snapshot.second.find(key);
    return shown != snapshot.second.end() && shown->second.generation == generation;
  });
}

void HistoryWorld::RemoveVersion(const std::string& key, bool expires) {
  Key& model = model_.keys[key];
  if (model.entries.empty() || BucketOfKey(key) != "v") return;
  const auto entry =
      model.entries.begin() + static_cast<ptrdiff_t>(rng_.Below(model.entries.size()));
  if (expires && entry->content == 0) return;
  v1::DeleteObjectRequest request;
  request.set_key(key);
  request.set_version_id(entry->generation);
  if (expires) request.mutable_new_version()->mutable_origin()->set_type(v1::EVENT_TYPE_EXPIRY);
  const mlog::Result result = Send(request);
  const bool replicated = model_.buckets["v"].target != 0;
  if (expires && replicated && result.reason() == v1::REASON_GENERATION_MISMATCH) return;
  if ((result.reason() == v1::REASON_OBJECT_LOCKED) != IsHeld(key, entry->generation)) {
    return Fail("exactly what snapshots show is held", absl::StrCat(key, " ", result.text()));
  }
  if (result.code() != 0) return;
  if (replicated && entry->content != 0 && (expires || !permanent_deletes_)) {
    if (expires && restored_unix_ms_ == 0 && !IsInCopy(key, entry->generation))
      Fail("lifecycle waits for the copy", key);
    (IsInCopy(key, entry->generation) ? model.kept_in_copy : model.maybe_in_copy)
        .insert(entry->generation);
  }
  model.removed.push_back({*entry, unix_ms()});
  model.entries.erase(entry);
  model.changed_unix_ms = model.removed_unix_ms = unix_ms();
}

void HistoryWorld::Tag(const std::string& key) {
  std::vector<Entry>& entries = model_.keys[key].entries;
  if (entries.empty()) return;
  Entry& entry = entries[rng_.Below(entries.size())];
  if (entry.content == 0) return;
  v1::UpdateMetadataRequest request;
  request.set_key(key);
  if (BucketOfKey(key) == "v") request.set_version_id(entry.generation);
  v1::UserMetadata& tag = *request.add_metadata();
  tag.set_name("x-amz-tagging");
  tag.set_value(absl::StrCat(unix_ms()));
  if (Send(request).code() != 0) Fail("tags can be changed", key);
  entry.tag = unix_ms();
}

void HistoryWorld::Undelete(const std::string& key) {
  std::vector<Removed>& removed = model_.keys[key].removed;
  if (removed.empty()) return;
  const size_t index = removed.size() - 1 - rng_.Below(std::min<size_t>(removed.size(), 4));
  if (removed[index].restored_as != 0) return;
  Entry entry = removed[index].entry;
  const bool promised =
      removed[index].unix_ms > HistoryOf(std::string(BucketOfKey(key))).complete_from_unix_ms();
  v1::RestoreDeletedRequest request;
  request.set_key(key);
  request.set_generation(entry.generation);
  const mlog::Result result = Send(request);
  if (result.code() != 0) {
    if (promised) Fail("undo reaches as far as it says", absl::StrCat(key, ": ", result.text()));
    return;
  }
  entry.generation = removed[index].restored_as = result.generation();
  Add(key, entry);
}

void HistoryWorld::Change() {
  groups_.now_ms += rng_.Between(1, 20);
  const std::string key =
      std::next(model_.keys.begin(), static_cast<ptrdiff_t>(rng_.Below(model_.keys.size())))->first;
  const uint64_t draw = rng_.Below(16);
  if (draw < 6) return Write(key);
  if (draw < 9) return Delete(key);
  if (draw < 12) return RemoveVersion(key, /*expires=*/draw == 9);
  draw < 14 ? Tag(key) : Undelete(key);
}

void HistoryWorld::RunLeader() {
  for (uint32_t number = 0; number < HistoryGroups::kShards; ++number) {
    const master::Shard& shard = *groups_.machine(false).FindShard(ShardId(number));
    mlog::Command command;
    command.set_shard(number);
    command.set_wall_unix_ms(unix_ms());
    command.mutable_undo()->set_default_window_ms(kGraceMs);
    command.mutable_remove_doomed()->set_handles_max(100);
    if (shard.doomed().HasDue(groups_.group_time_ms())) Propose(command);
    command.mutable_expire_deleted()->set_default_window_ms(kGraceMs);
    if (shard.deleted().HasDue(shard.ClockAt(groups_.group_time_ms()), kGraceMs, 0))
      Propose(command);
    const auto targets = shard.targets();
    for (const auto& [id, target] : targets) {
      command.mutable_scan_for_target()->set_target(id);
      if (target.removed() || target.scan() != mlog::TargetState::SCAN_UNSPECIFIED)
        Propose(command);
    }
  }
}

void HistoryWorld::Pass(uint64_t ms) {
  groups_.now_ms += ms;
  RunLeader();
}

void HistoryWorld::Reclaim() {
  for (uint32_t shard = 0; shard < HistoryGroups::kShards; ++shard) {
    mlog::Command command;
    command.set_shard(shard);
    if (rng_.OneIn(2)) {
      command.mutable_shorten_grace();
    } else {
      command.mutable_expire_deleted()->set_default_window_ms(kGraceMs);
      command.mutable_expire_deleted()->set_all(true);
    }
    Propose(command);
  }
  Pass(0);
  for (auto& [name, bucket] : model_.buckets) bucket.disturbed_unix_ms = unix_ms();
}

HistoryWorld::Contents HistoryWorld::Newest() const {
  Contents contents;
  for (const auto& [key, model] : model_.keys) {
    if (BucketOfKey(key) == "v" && !model.entries.empty()) contents[key] = model.entries.back();
  }
  return contents;
}

void HistoryWorld::Step() {
  const std::string bucket = rng_.OneIn(2) ? "u" : "v";
  BucketModel& model = model_.buckets[bucket];
  const uint64_t draw = rng_.Below(100);
  if (draw < 55) return Change();
  if (draw < 72) return Deliver(bucket, /*with_faults=*/true);
  if (draw < 82) return Pass(rng_.Below(rng_.OneIn(4) ? kGraceMs : 2000));
  if (draw < 85) {
    if (model.target == 0) model.target = ++last_id_;
    return SetRules(bucket);
  }
  if (draw < 88) {
    if (rng_.OneIn(2) && !model_.snapshots.empty()) {
      model_.snapshots.erase(std::next(
          model_.snapshots.begin(), static_cast<ptrdiff_t>(rng_.Below(model_.snapshots.size()))));
    } else {
      model_.snapshots[++last_id_] = Newest();
    }
    return SetRules("v");
  }
  if (draw < 90) {
    model_.moments[unix_ms()] = Newest();
    if (model_.moments.size() > 3) model_.moments.erase(model_.moments.begin());
  } else if (draw < 92) {
    model.disturbed_unix_ms = HistoryOf(bucket).complete_from_unix_ms();
    model.window_ms =
        std::array<std::optional<uint64_t>, 4>{{std::nullopt, 0, 5000, 10 * kGraceMs}}.at(
            rng_.Below(4));
    SetRules(bucket);
  } else if (draw < 93) {
    Reclaim();
  } else if (draw < 96) {
    groups_.Restart();
  } else if (draw < 98) {
    backup_.reset();
    groups_.Migrate([this] {
      for (uint64_t left = rng_.Below(6); left > 0; --left) Change();
    });
  } else if (!backup_.has_value()) {
    if (seed_ % 3 == 0) backup_.emplace(groups_.Save(), model_);
  } else {
    groups_.Restore(backup_->first, unix_ms());
    model_ = backup_->second;
    backup_.reset();
    restored_unix_ms_ = unix_ms();
    Pass(1);
    for (auto& [name, one] : model_.buckets) one.disturbed_unix_ms = unix_ms();
  }
}

std::string HistoryWorld::Run(int steps) {
  for (int step = 0; step < steps && failure_.empty(); ++step) {
    Step();
    CheckCopy(rng_.OneIn(2) ? "u" : "v");
    if (step % 4 != 0 || !failure_.empty()) continue;
    CheckEntries();
    CheckUndo(rng_.OneIn(2) ? "u" : "v");
    CheckSnapshots();
  }
  for (auto& [name, bucket] : model_.buckets) {
    if (bucket.target == 0) bucket.target = ++last_id_;
    if (failure_.empty()) SetRules(name);
    for (int round = 0; failure_.empty() && CompleteUpTo(name).value_or(0) < unix_ms(); ++round) {
      if (round == 50) Fail("the copy catches up", name);
      Pass(400'000);
      Deliver(name, /*with_faults=*/false);
    }
    if (failure_.empty()) CheckCopy(name);
  }
  if (failure_.empty()) CheckNothingIsLeft();
  return failure_;
}

}  // namespace ballast::testing
