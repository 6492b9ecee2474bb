// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/committed_logs.h"

#include "absl/strings/str_cat.h"

namespace ballast::testing {
namespace {

// Without times, which differ between groups, and not by way of an image, which is what is tested.
std::string ContentOf(const master::Shard& shard) {
  std::string out =
      absl::StrCat("mark ", shard.allocated_mark(), ", generation ", shard.last_generation(), ", ",
                   shard.sessions().size(), " sessions, ", shard.drafts().size(), " drafts, ",
                   shard.doomed().handle_count(), " doomed;");
  shard.objects().Scan("", "", [&](const master::ObjectRecord& object) {
    absl::StrAppend(&out, " ", object.key(), "@", object.generation().value(), "=",
                    object.crc32c().value);
    return true;
  });
  const auto add_version = [&](const master::ObjectRecord& entry) {
    absl::StrAppend(&out, " ", entry.key(), "#", entry.version_id(),
                    entry.is_delete_marker() ? "x" : "=", entry.crc32c().value, " since ",
                    entry.noncurrent_unix_ms(), " until ", entry.lock().until_unix_ms);
    return true;
  };
  shard.versions().records().Scan("", "", add_version);
  for (uint64_t sequence = 1; sequence <= shard.allocated_mark(); ++sequence) {
    if (const auto chunk = shard.chunks().Get(sequence)) {
      absl::StrAppend(&out, " chunk ", sequence, "=", chunk->crc32c().value, " on");
      for (const ServerIndex server : chunk->LoggedServers())
        absl::StrAppend(&out, " ", server.value());
    }
  }
  shard.trims().ForEach([&](uint64_t sequence, ServerIndex server, uint32_t keep) {
    absl::StrAppend(&out, " trim ", sequence, " on ", server.value(), " keeps ", keep);
  });
  return out;
}

}  // namespace

CommittedLogs::CommittedLogs(size_t groups, uint32_t shard_count) : holders_(shard_count) {
  for (uint32_t id = 1; id <= groups; ++id) {
    machines_.push_back(std::make_unique<master::MasterMachine>(GroupId(id), shard_count));
  }
}

std::string CommittedLogs::Apply(size_t group, RaftIndex index, absl::string_view command) {
  master::MasterMachine& machine = *machines_[group];
  const ConfigVersion before = machine.config_version();
  machine.Apply(index, command);
  const bool reconfigured = machine.config_version() != before;
  if (reconfigured && machine.config_version() != before.Next()) {
    return absl::StrCat("group ", group + 1, " skipped a configuration");
  }
  std::string broken;
  machine.ForEachShard([&](const master::Shard& shard) {
    if (const std::string what = Check(group, shard, reconfigured); !what.empty()) {
      broken = absl::StrCat("shard ", shard.id().value(), " at group ", group + 1, " ", what);
    }
  });
  return broken;
}

std::string CommittedLogs::Check(size_t group, const master::Shard& shard, bool reconfigured) {
  Holder& holder = holders_[shard.id().value()];
  if (holder.group == group) {
    if (!shard.serving() && shard.state() != master::mlog::SHARD_STATE_FROZEN &&
        !shard.move().kept) {
      return "is dropped before another group has it";
    }
    if (holder.owns && !shard.owned() && !reconfigured)
      return "is given up without a configuration";
    holder.owns = shard.owned();
  } else if (shard.serving()) {
    const master::Shard* const source = FindShard(shard.id());
    if (source == nullptr) return "comes from nowhere";
    if (source->serving()) return "is served by two groups";
    if (ContentOf(*source) != ContentOf(shard)) {
      return absl::StrCat("arrives as ", ContentOf(shard), " and was ", ContentOf(*source));
    }
    holder = {group, shard.owned()};
    ++migrations_;
  }
  return "";
}

const master::Shard* CommittedLogs::FindShard(ShardId id) const {
  return id.value() < shard_count() ? of_group(holders_[id.value()].group).FindShard(id) : nullptr;
}

std::optional<const master::ChunkRecord> CommittedLogs::StoredChunk(ChunkHandle handle) const {
  const master::Shard* const shard = FindShard(handle.shard());
  return shard == nullptr ? std::nullopt : shard->chunks().Get(handle.sequence());
}

bool CommittedLogs::IsReferenced(ChunkHandle handle) const {
  const master::Shard* const shard = FindShard(handle.shard());
  return shard != nullptr && shard->IsReferenced(handle.sequence());
}

bool CommittedLogs::IsProvableGarbage(ChunkHandle handle) const {
  const master::Shard* const shard = FindShard(handle.shard());
  return shard != nullptr && shard->IsProvableGarbage(handle.sequence());
}

const master::ObjectRecord* CommittedLogs::FindObject(absl::string_view key) const {
  const master::Shard* const shard = FindShard(of_group(0).ShardOf(key));
  return shard == nullptr ? nullptr : shard->objects().Find(key);
}

}  // namespace ballast::testing
