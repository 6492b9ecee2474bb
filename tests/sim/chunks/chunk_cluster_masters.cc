// SPDX-License-Identifier: Apache-2.0
// The masters of a simulated cluster and their log.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/check.h"
#include "tests/sim/chunks/chunk_cluster.h"

namespace ballast::testing {
namespace {

constexpr char kForeignCluster[] = "f0f0f0f0-0000-4000-8000-000000000002";

}  // namespace

std::unique_ptr<SimGroup> ChunkCluster::MakeGroup(size_t group) {
  const size_t first = group * profile_.masters;
  const auto on_commit = [this, group](RaftIndex index, absl::string_view command) {
    OnCommit(group, index, command);
  };
  if (profile_.real_logs) {
    RaftGroup::World world;
    world.send = [this, first](size_t from, size_t to, Task deliver) {
      network_.Send(masters_[first + from].place.node, masters_[first + to].place.node,
                    std::move(deliver));
    };
    world.on_commit = on_commit;
    world.on_failure = [this, first](size_t member) {
      const size_t i = first + member;
      KillMaster(i);
      // Somebody starts it again.
      sim_.At(absl::Milliseconds(rng().Between(500, 4000)), [this, i] {
        if (masters_[i].process == nullptr) {
          StartMaster(i);
        }
      });
    };
    world.violate = [this](const std::string& what) { checker_.Violate(what); };
    return std::make_unique<RaftGroup>(sim_, seed_ + group, profile_.masters, std::move(world));
  }
  GroupLog::World world;
  world.runs = [this, first](size_t member) {
    const size_t i = first + member;
    return !masters_[i].impostor && masters_[i].process != nullptr &&
           !masters_[i].process->process().paused();
  };
  world.converse = [this, first](size_t a, size_t b) {
    return network_.Converse(masters_[first + a].place.node, masters_[first + b].place.node);
  };
  world.on_commit = [on_commit](RaftIndex index, const GroupLog::Entry& entry) {
    on_commit(index, entry.command);
  };
  world.on_restore = [this](uint64_t applied, const StateMachine& machine) {
    CheckRestored(applied, static_cast<const master::MasterMachine&>(machine));
  };
  return std::make_unique<GroupLog>(sim_, profile_.masters, std::move(world));
}

size_t ChunkCluster::SomeLeader() {
  const size_t group = rng().Below(groups_.size());
  return group * profile_.masters + groups_[group]->leader().value_or(0);
}

void ChunkCluster::StartMaster(size_t number) {
  EndImpostor(number);
  MasterSlot& slot = masters_[number];
  CHECK(slot.process == nullptr);
  Trace(absl::StrCat("start ", slot.place.name));
  slot.process = std::make_unique<SimMaster>(world_, slot.place, group_of(number),
                                             master_addresses_[slot.place.group]);
}

void ChunkCluster::KillMaster(size_t number) {
  MasterSlot& slot = masters_[number];
  Trace(absl::StrCat("kill ", slot.place.name));
  slot.process.reset();
  orders_.OnMasterEnd(slot.place.name);
}

void ChunkCluster::StartImpostor(size_t number, Folder folder) {
  StartImpostor(number, folder, folder == Folder::kOld ? OldFolder() : 0);
}

void ChunkCluster::StartImpostor(size_t number, Folder folder, uint64_t entries) {
  MasterSlot& slot = masters_[number];
  slot.process.reset();
  slot.impostor = true;
  if (entries > 0) {
    checker_.OnOldFolder();
  }
  GroupLog::World world{.runs =
                            [this, number](size_t) {
                              return masters_[number].process != nullptr &&
                                     !masters_[number].process->process().paused();
                            },
                        .converse = [](size_t, size_t) { return true; },
                        .on_commit =
                            [this, number](RaftIndex index, const GroupLog::Entry& entry) {
                              masters_[number].impostor_machine->Apply(index, entry.command);
                              checker_.OnOldTrims(masters_[number].impostor_machine.get());
                            }};
  slot.impostor_machine = std::make_unique<master::MasterMachine>(GroupId(1), profile_.shards);
  for (uint64_t index = 1; index <= entries; ++index) {
    slot.impostor_machine->Apply(RaftIndex(index), group_log()->entry(index).command);
  }
  slot.impostor_log = std::make_unique<GroupLog>(sim_, *group_log(), entries, std::move(world));
  if (rng().OneIn(2)) {
    slot.impostor_log->RaiseTerm(group_log()->term());  // it was restarted as often
  }
  SimMaster::Place place = slot.place;
  place.member = 0;
  place.name = absl::StrCat("impostor", number);
  if (folder == Folder::kForeign) {
    place.cluster_id = kForeignCluster;
  }
  Trace(absl::StrCat("start ", place.name, " with ", entries, " entries"));
  slot.process = std::make_unique<SimMaster>(world_, place, *slot.impostor_log,
                                             std::vector<std::string>{place.address});
}

// How much of the log an old copy has: up to a moment at which no write and no trim was open
// (a draft that was open then, and was committed since, would be expired by such a master:
// docs/design/testing.md).
uint64_t ChunkCluster::OldFolder() {
  const uint64_t most = rng().Below(group_log()->committed() + 1);
  master::MasterMachine machine(GroupId(1), profile_.shards);
  uint64_t found = 0;
  for (uint64_t index = 1; index <= most; ++index) {
    machine.Apply(RaftIndex(index), group_log()->entry(index).command);
    bool open = machine.Count().drafts > 0;
    machine.ForEachShard([&](const master::Shard& shard) { open |= !shard.trims().empty(); });
    found = open ? found : index;
  }
  return found;
}

void ChunkCluster::EndImpostor(size_t number) {
  MasterSlot& slot = masters_[number];
  if (std::exchange(slot.impostor, false)) {
    Trace(absl::StrCat("end impostor", number));
    impostor_term_ = std::max(impostor_term_, slot.impostor_log->term());
    orders_.OnMasterEnd(absl::StrCat("impostor", number));
    slot.process.reset();
    slot.impostor_log.reset();
    checker_.OnOldTrims(nullptr);
  }
}

void ChunkCluster::CheckRestored(uint64_t applied, const master::MasterMachine& restored) {
  master::MasterMachine machine(restored.group(), profile_.shards);
  const GroupLog& log = *group_log((restored.group().value() - 1) * profile_.masters);
  for (uint64_t index = 1; index <= applied; ++index) {
    machine.Apply(RaftIndex(index), log.entry(index).command);
  }
  const auto facts = [](const master::MasterMachine& of) {
    std::string out;
    of.ForEachShard([&](const master::Shard& shard) {
      absl::StrAppend(&out, "shard ", shard.id().value(), ": ", shard.chunks().size(),
                      " chunks of ", shard.chunks().length_sum(), " bytes, ", shard.drafts().size(),
                      " drafts, ", shard.doomed().handle_count(), " doomed;");
      shard.trims().ForEach([&](uint64_t sequence, ServerIndex server, uint32_t keep) {
        absl::StrAppend(&out, " trim of ", sequence, " on ", server.value(), " keeps ", keep);
      });
    });
    return out;
  };
  if (facts(machine) != facts(restored)) {
    checker_.Violate(absl::StrCat("I5: a snapshot at ", applied, " is restored as ",
                                  facts(restored), ", the log says ", facts(machine)));
  }
}

void ChunkCluster::CheckMembersEqual() {
  const auto applied = [&] {
    return std::all_of(masters_.begin(), masters_.end(), [&](const MasterSlot& slot) {
      if (slot.process == nullptr) return false;
      const master::MasterMachine& machine = slot.process->machine();
      const master::MasterMachine& log = checker_.log().of_group(slot.place.group);
      if (machine.applied() != RaftIndex()) return machine.applied() == log.applied();
      // It has applied nothing since its snapshot, whose images name the index.
      const std::string image = log.ImageNames().front();
      return machine.ImageNames() == log.ImageNames() &&
             machine.TakeImage(image) == log.TakeImage(image);
    });
  };
  if (violation().empty() && !RunUntil(applied, absl::Minutes(1)) && violation().empty()) {
    std::string indexes;
    for (const MasterSlot& slot : masters_) {
      absl::StrAppend(&indexes, " ",
                      slot.process == nullptr ? 0 : slot.process->machine().applied().value(), "/",
                      checker_.log().of_group(slot.place.group).applied().value());
    }
    checker_.Violate("I7: a master does not get the whole log; applied:" + indexes);
  }
  for (size_t i = 0; i < masters_.size() && violation().empty(); ++i) {
    const master::MasterMachine& machine = masters_[i].process->machine();
    const master::MasterMachine& log = checker_.log().of_group(masters_[i].place.group);
    for (const std::string& name : log.ImageNames()) {
      if (machine.ImageNames() != log.ImageNames() ||
          machine.TakeImage(name) != log.TakeImage(name)) {
        checker_.Violate(absl::StrCat("I5: ", name, " of master ", i, " is not what the log says"));
      }
    }
  }
}

}  // namespace ballast::testing
