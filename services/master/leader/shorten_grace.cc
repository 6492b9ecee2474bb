// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/shorten_grace.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "services/master/leader/propose_all.h"
#include "services/master/metadata/kept_windows.h"

namespace ballast::master {
namespace {

// Entries that the commands of one round may look at, and how many commands it has.
constexpr size_t kEntriesPerRound = DoomedList::kDueByMax;
constexpr size_t kCommandsPerRound = 256;
// Choosing so many takes some milliseconds.
constexpr size_t kOldestEntriesMax = 50'000;

struct Shortening {
  struct Part {
    ShardId shard;
    size_t entries = 0;  // that are left to be looked at
  };
  Proposer& proposer;
  uint64_t grace_ms = 0;
  std::vector<Part> parts;
  absl::AnyInvocable<void(absl::Status)> done;
  bool keeps_windows = false;
  uint64_t due_until_ms = 0;
  bool ends_only_default = false;
};

std::shared_ptr<Shortening> ForShortage(Proposer& proposer,
                                        absl::AnyInvocable<void(absl::Status)> done) {
  auto work = std::make_shared<Shortening>(Shortening{proposer, 0, {}, std::move(done)});
  work->ends_only_default = proposer.feature_level() >= kKeptWindowsLevel;
  return work;
}

// The first entry from `next` on that gives way, or else the end.
DoomedList::Entries::const_iterator SkipKept(const DoomedList& doomed,
                                             DoomedList::Entries::const_iterator next) {
  for (; next != doomed.entries().end() && next->second.due_ms <= doomed.last_grace_due_ms();
       ++next) {
    if (GivesWay(next->second)) return next;
  }
  return doomed.entries().end();
}

void NextRound(const std::shared_ptr<Shortening>& work) {
  std::vector<mlog::Command> commands;
  size_t left = kEntriesPerRound;
  while (!work->parts.empty() && commands.size() < kCommandsPerRound) {
    Shortening::Part& part = work->parts.back();
    if (part.entries > left && !commands.empty()) {
      break;
    }
    mlog::Command& command = commands.emplace_back();
    command.set_shard(part.shard.value());
    command.mutable_shorten_grace()->set_grace_ms(work->grace_ms);
    command.mutable_shorten_grace()->set_keeps_windows(work->keeps_windows);
    command.mutable_shorten_grace()->set_due_until_ms(work->due_until_ms);
    if (work->ends_only_default) command.mutable_undo();
    const size_t taken = std::min(part.entries, left);
    left -= taken;
    part.entries -= taken;
    if (part.entries > 0) {
      break;
    }
    work->parts.pop_back();
  }
  if (commands.empty()) {
    work->done(absl::OkStatus());
    return;
  }
  ProposeAll(work->proposer, std::move(commands), [work](const ProposedResults& results) {
    for (const absl::StatusOr<mlog::Result>& result : results) {
      if (!result.ok()) {
        work->done(result.status());
        return;
      }
    }
    NextRound(work);
  });
}

}  // namespace

void ShortenGrace(const MasterMachine& machine, Proposer& proposer, uint64_t grace_ms,
                  absl::AnyInvocable<void(absl::Status)> done, bool keeps_windows) {
  auto work = std::make_shared<Shortening>(
      Shortening{proposer, grace_ms, {}, std::move(done), keeps_windows});
  const uint64_t due_ms = proposer.NowMs() + grace_ms;
  machine.ForEachShard([&](const Shard& shard) {
    const DoomedList& doomed = shard.doomed();
    const size_t count = doomed.size() - doomed.retained_count();
    if (shard.serving() && count > 0 && doomed.last_due_ms() > due_ms) {
      work->parts.push_back({shard.id(), count});
    }
  });
  NextRound(work);
}

void EndAllGraces(const MasterMachine& machine, Proposer& proposer,
                  absl::AnyInvocable<void(absl::Status)> done) {
  const std::shared_ptr<Shortening> work = ForShortage(proposer, std::move(done));
  const uint64_t now_ms = proposer.NowMs();
  machine.ForEachShard([&](const Shard& shard) {
    const DoomedList& doomed = shard.doomed();
    if (!shard.serving() || doomed.last_grace_due_ms() <= now_ms) return;
    Shortening::Part& part = work->parts.emplace_back(Shortening::Part{shard.id()});
    for (auto it = SkipKept(doomed, doomed.entries().begin()); it != doomed.entries().end();
         it = SkipKept(doomed, std::next(it))) {
      ++part.entries;
    }
  });
  NextRound(work);
}

bool EndOldestGraces(const MasterMachine& machine, Proposer& proposer, uint64_t bytes,
                     absl::AnyInvocable<void(absl::Status)> done) {
  struct Cursor {
    const Shard* shard;
    DoomedList::Entries::const_iterator entry;
  };
  std::multimap<uint64_t, Cursor> next;  // of each shard, by due time
  const auto add = [&](Cursor cursor) {
    cursor.entry = SkipKept(cursor.shard->doomed(), cursor.entry);
    if (cursor.entry == cursor.shard->doomed().entries().end()) return;
    next.emplace(cursor.entry->second.due_ms, cursor);
  };
  machine.ForEachShard([&](const Shard& shard) {
    if (shard.serving()) add({&shard, shard.doomed().entries().begin()});
  });
  const std::shared_ptr<Shortening> work = ForShortage(proposer, std::move(done));
  std::map<ShardId, size_t> counts;
  uint64_t freed = 0;
  for (size_t i = 0; i < kOldestEntriesMax && freed < bytes && !next.empty(); ++i) {
    Cursor cursor = next.extract(next.begin()).mapped();
    work->due_until_ms = std::max<uint64_t>(cursor.entry->second.due_ms, 1);
    freed += DoomedList::DiskBytes(cursor.entry->second);
    ++counts[cursor.shard->id()];
    ++cursor.entry;
    add(cursor);
  }
  for (const auto& [shard, count] : counts) work->parts.push_back({shard, count});
  NextRound(work);
  return next.empty();
}

}  // namespace ballast::master
