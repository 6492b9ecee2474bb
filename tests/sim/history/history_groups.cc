// SPDX-License-Identifier: Apache-2.0
#include "tests/sim/history/history_groups.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>

#include "absl/time/time.h"
#include "common/base/check.h"
#include "common/store/table_directory.h"
#include "services/master/metadata/shard/shard_rebase.h"
#include "tests/support/memory_store.h"

namespace ballast::testing {
namespace {

namespace mlog = master::mlog;
using master::MasterMachine;

std::map<std::string, std::string> ImagesOf(const MasterMachine& machine) {
  std::map<std::string, std::string> images;
  for (const std::string& name : machine.ImageNames()) images[name] = machine.TakeImage(name);
  return images;
}

mlog::Command ForShard(uint32_t shard) {
  mlog::Command command;
  command.set_shard(shard);
  return command;
}

}  // namespace

HistoryGroups::HistoryGroups(Fail fail) : fail_(std::move(fail)) {
  for (uint32_t number = 0; number < 2; ++number) {
    Group& group = groups_.at(number);
    group.offset_ms = number * uint64_t{50'000'000};
    group.members[0] = std::make_unique<MasterMachine>(GroupId(number + 1), kShards);
    group.members[1] =
        std::make_unique<MasterMachine>(GroupId(number + 1), kShards, MemoryOpener());
    group.members[1]->UseTables(std::make_shared<store::TableDirectory>(
        group.files, store::TableDirectory::Options{.path = "/"}));
  }
  Configure(0);
}

mlog::Result HistoryGroups::ApplyTo(Group& group, const mlog::Command& command) {
  mlog::Entry entry;
  entry.set_stamp_ms(now_ms + group.offset_ms);
  *entry.add_commands() = command;
  const RaftIndex index(++group.index);
  const std::string bytes = group.members[0]->Apply(index, entry.SerializeAsString());
  if (group.members[1]->Apply(index, entry.SerializeAsString()) != bytes) {
    fail_("members agree", command.ShortDebugString());
  }
  mlog::EntryResult results;
  CHECK(results.ParseFromString(bytes));
  return results.results(0);
}

v1::RequestId HistoryGroups::NextRequest(ShardId shard) {
  if (!sessions_.contains(shard)) {
    mlog::Command open = ForShard(shard.value());
    open.mutable_open_session();
    sessions_[shard] = Apply(open).session_id();
  }
  v1::RequestId id;
  id.set_session_id(sessions_[shard]);
  id.set_sequence(++sequence_);
  id.set_first_incomplete(sequence_);
  return id;
}

void HistoryGroups::Configure(size_t owner) {
  ++version_;
  for (Group& group : groups_) {
    mlog::Command command;
    *command.mutable_apply_configuration() = group.members[0]->MakeConfiguration(
        ConfigVersion(version_), std::vector(kShards, GroupId(static_cast<uint32_t>(owner) + 1)));
    CHECK_EQ(ApplyTo(group, command).code(), 0u);
  }
}

void HistoryGroups::Load(MasterMachine& member, const std::map<std::string, std::string>& images) {
  member.Reset();
  for (const auto& [name, image] : images) {
    const absl::Status status = member.RestoreImage(name, image);
    if (!status.ok()) fail_("images can be read", status.ToString());
  }
}

void HistoryGroups::Restart() {
  auto& [in_memory, stored] = groups_.at(owner_).members;
  const auto images = ImagesOf(*in_memory);
  std::map<std::string, std::string> files;
  if (std::optional<MachineCheckpoint> checkpoint = stored->BeginCheckpoint()) {
    files[kCatalogImageName] = checkpoint->write_tables(false)->catalog;
    for (const auto& [name, pieces] : checkpoint->images) files[name] = pieces->Next(SIZE_MAX);
  }
  Load(*in_memory, images);
  Load(*stored, files);
  if (ImagesOf(*in_memory) != images || ImagesOf(*stored) != images) {
    fail_("a restart changes nothing", "the images differ");
  }
}

void HistoryGroups::Migrate(const std::function<void()>& meanwhile) {
  Group& from = groups_.at(owner_);
  Group& to = groups_.at(1 - owner_);
  Configure(1 - owner_);
  const auto expect = [this](Group& group, const mlog::Command& command) {
    const mlog::Result result = ApplyTo(group, command);
    if (result.code() != 0) fail_("shards migrate", result.text());
  };
  std::vector<mlog::Command> replays;
  std::vector<uint32_t> digests;
  for (uint32_t shard = 0; shard < kShards; ++shard) {
    mlog::Command command = ForShard(shard);
    mlog::Command::ReceiveShard& receive = *command.mutable_receive_shard();
    receive.set_version(version_);
    receive.set_data(from.members[1]->TakeImage(ImageNameOfShard(ShardId(shard))));
    receive.set_last(true);
    receive.set_crc32c(digests.emplace_back(ComputeCrc32c(receive.data()).value));
    expect(to, command);
    replays.emplace_back(ForShard(shard)).mutable_replay_commands()->set_version(version_);
  }
  from.members[0]->SetTap([&](ShardId shard, uint64_t time_ms, const mlog::Command& command) {
    auto& applied = *replays[shard.value()].mutable_replay_commands()->add_applied();
    applied.set_now_ms(time_ms);
    applied.set_command(command.SerializeAsString());
    digests[shard.value()] =
        master::Shard::ExtendDigest(digests[shard.value()], time_ms, applied.command());
  });
  meanwhile();
  from.members[0]->SetTap(nullptr);
  for (uint32_t shard = 0; shard < kShards; ++shard) {
    mlog::Command command = ForShard(shard);
    command.mutable_freeze_shard()->set_version(version_);
    expect(from, command);
    expect(to, replays[shard]);
    command.mutable_install_shard()->set_version(version_);
    command.mutable_install_shard()->set_replayed(replays[shard].replay_commands().applied_size());
    command.mutable_install_shard()->set_digest(digests[shard]);
    expect(to, command);
    command.mutable_release_shard()->set_version(version_);
    expect(from, command);
    command.mutable_finish_shard()->set_version(version_);
    expect(to, command);
  }
  owner_ = 1 - owner_;
}

HistoryGroups::Backup HistoryGroups::Save() const {
  Backup backup;
  for (uint32_t shard = 0; shard < kShards; ++shard) {
    backup.push_back(machine(true).TakeImage(ImageNameOfShard(ShardId(shard))));
  }
  return backup;
}

void HistoryGroups::Restore(const Backup& backup, uint64_t unix_ms) {
  auto images = ImagesOf(machine(false));
  for (uint32_t shard = 0; shard < kShards; ++shard) {
    const auto rebased = master::RebaseShard(
        backup[shard], {.now = absl::FromUnixMillis(static_cast<int64_t>(unix_ms))},
        [](const std::string&) { return false; });
    CHECK_OK(rebased.status());
    images[ImageNameOfShard(ShardId(shard))] = *rebased;
  }
  for (const auto& member : groups_.at(owner_).members) Load(*member, images);
  sessions_.clear();
}

}  // namespace ballast::testing
