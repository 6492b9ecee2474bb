// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/history/expiry_loop.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <memory>
#include <vector>

#include "common/types/limits.h"
#include "services/master/metadata/history/deleted_entries.h"

namespace ballast::master {
namespace {

// Writers and sessions renew three times in the time that they have, and retry every few seconds.
constexpr uint64_t kRenewalMsMax = 30'000;
// The most that the lock clock loses when the leader stops.
constexpr uint64_t kLockClockStepMs = 60'000;
// Of one batch, which takes some milliseconds to apply.
constexpr uint64_t kExpiryBatchHandlesMax = 4096;

uint64_t CountDueHandles(const DoomedList& doomed, uint64_t now_ms, uint64_t most) {
  uint64_t handles = 0;
  for (const auto& [position, entry] : doomed.entries()) {
    if (entry.due_ms > now_ms || handles >= most) break;
    handles += CountOf(entry.chunks);
  }
  return std::min(handles, most);
}

std::vector<DraftId> FindDueDrafts(const Shard& shard, uint64_t now_ms) {
  std::vector<DraftId> due = shard.drafts().Due(now_ms, kDraftsPerShardMax + kSparesPerShardMax);
  if (shard.clock_periods().periods().size() < 2) return due;
  shard.drafts().ForEachUpload("", DraftId(), [&](const Draft& upload) {
    if (upload.due_ms() > now_ms && shard.IsDue(upload, now_ms)) due.push_back(upload.id);
    return true;
  });
  return due;
}

// Makes the chunks due whose grace period has passed during downtime.
std::optional<mlog::Command> PlanGraceEnd(const Shard& shard, uint64_t now_ms, uint64_t grace_ms) {
  const uint64_t first_due_ms = shard.doomed().first_grace_due_ms();
  if (first_due_ms <= now_ms) return std::nullopt;
  const uint64_t young_ms = shard.clock_periods().FirstYoungerThan(grace_ms, shard.ClockAt(now_ms));
  const uint64_t due_clock_ms = shard.ClockAt(first_due_ms);
  if (young_ms == 0 || due_clock_ms >= young_ms + grace_ms) return std::nullopt;
  mlog::Command command = CommandFor(shard.id());
  command.mutable_shorten_grace()->set_keeps_windows(true);
  command.mutable_shorten_grace()->set_due_until_ms(first_due_ms +
                                                    (young_ms + grace_ms - 1 - due_clock_ms));
  return command;
}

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
    mlog::Command& command = commands.emplace_back(CommandFor(part.shard));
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
    const absl::Status status = FirstLogFailure(results);
    if (!status.ok()) return work->done(status);
    NextRound(work);
  });
}

}  // namespace

void ExpiryLoop::Start() {
  if (std::exchange(running_, true)) return;
  Arm();
}

void ExpiryLoop::Stop() {
  if (!std::exchange(running_, false)) return;
  executor_.Cancel(timer_);
}

void ExpiryLoop::Arm() {
  timer_ = executor_.RunAfter(options_.tick, [this] {
    if (!running_) return;
    Tick();
    Arm();
  });
}

void ExpiryLoop::Tick() {
  const uint64_t now_ms = proposer_.NowMs();
  if (!proposer_.leading()) return;
  ShortenGraces(now_ms);
  shards_left_ = machine_.shard_count();
  handles_left_ = options_.handles_max;
  ProposeBatch();
}

std::optional<absl::Duration> ExpiryLoop::SinceRemoval() const {
  if (!removed_ms_.has_value()) return std::nullopt;
  return absl::Milliseconds(std::max(proposer_.NowMs(), *removed_ms_) - *removed_ms_);
}

void ExpiryLoop::ProposeBatch() {
  if (!running_ || !proposer_.leading() || outstanding_ > 0) return;
  const uint64_t now_ms = proposer_.NowMs();
  const uint32_t shard_count = machine_.shard_count();
  const uint64_t handles = std::min(handles_left_, kExpiryBatchHandlesMax);
  uint64_t handles_left = handles;
  // Ends with the handles, too, so that the next tick goes on behind: a full circle would begin
  // where this one did, and the first shards could use all handles up for ever.
  while (shards_left_ > 0 && outstanding_ < options_.commands_max && handles_left > 0) {
    --shards_left_;
    const Shard* shard = machine_.FindShard(next_);
    next_ = ShardId((next_.value() + 1) % shard_count);
    // Of a shard that leaves, the next owner ends what is due: whoever fetches it would have to begin anew.
    if (shard != nullptr && shard->owned()) ProposeFor(*shard, now_ms, handles_left);
  }
  handles_left_ -= handles - handles_left;
  if (handles_left == 0) shards_left_ = shard_count;  // the last shard may have more
}

// Group time at apply is a little later than here, so what was doomed just now has some slack.
void ExpiryLoop::ShortenGraces(uint64_t now_ms) {
  constexpr uint64_t kSlackMs = 1000;
  const MasterMachine::Doomed doomed = machine_.SumDoomed();
  if (!grace_ms_.has_value() || shortening_ || doomed.handles == 0 ||
      doomed.last_grace_due_ms <= now_ms + *grace_ms_ + kSlackMs) {
    return;
  }
  shortening_ = true;
  ShortenGrace(machine_, proposer_, *grace_ms_, life_.Guard([this](const absl::Status&) {
    shortening_ = false;  // what still waits too long is found again
  }),
               /*keeps_windows=*/true);
}

void ExpiryLoop::ProposeFor(const Shard& shard, uint64_t now_ms, uint64_t& handles_left) {
  mlog::Command command = CommandFor(shard.id());
  // Group time survives a restart only as far as it has been logged.
  if (outstanding_ == 0 && now_ms >= machine_.group_time_ms() + kLockClockStepMs &&
      shard.AwaitsRetention(machine_.group_time_ms())) {
    mlog::Command nothing = command;
    nothing.mutable_expire_drafts();
    Propose(std::move(nothing));
  }
  const uint64_t awake_ms = proposer_.AwakeMs();
  const auto had_time = [awake_ms](uint64_t idle_ms) {
    return awake_ms >= std::min(idle_ms, kRenewalMsMax);
  };
  mlog::Command drafts = command;
  for (DraftId id : FindDueDrafts(shard, now_ms)) {
    if (static_cast<size_t>(drafts.expire_drafts().draft_ids_size()) == kExpireMax) break;
    const Draft& draft = *shard.drafts().FindDraftOrSpare(id);
    if (!had_time(draft.expiry_ms)) continue;
    if (keeps_draft_ && keeps_draft_(shard, draft)) continue;
    drafts.mutable_expire_drafts()->add_draft_ids(id.value());
  }
  if (drafts.has_expire_drafts()) Propose(std::move(drafts));
  if (auto end = PlanGraceEnd(shard, now_ms, grace_ms_.value_or(0))) Propose(*std::move(end));
  // A raised grace period postpones the chunks of deleted entries.
  const bool has_undo = shard.deleted().stored_bytes() > 0;
  if (shard.doomed().HasDue(now_ms) && (!has_undo || grace_ms_.has_value())) {
    const uint64_t handles = CountDueHandles(shard.doomed(), now_ms, handles_left);
    removed_ms_ = now_ms;
    handles_left -= handles;
    mlog::Command remove = command;
    remove.mutable_remove_doomed()->set_handles_max(static_cast<uint32_t>(handles));
    if (has_undo) remove.mutable_undo()->set_default_window_ms(*grace_ms_);
    Propose(std::move(remove));
  }
  if (session_idle_ms_ == 0 || !had_time(session_idle_ms_)) return;
  if (const auto idle = shard.sessions().Idle(session_idle_ms_, now_ms, kExpireMax);
      !idle.empty()) {
    mlog::Command expire = command;
    expire.mutable_expire_sessions()->set_idle_ms(session_idle_ms_);
    for (SessionId id : idle) expire.mutable_expire_sessions()->add_session_ids(id.value());
    Propose(std::move(expire));
  }
}

void ExpiryLoop::Propose(mlog::Command command) {
  ++outstanding_;
  proposer_.Propose(std::move(command),
                    life_.Guard([this](const absl::StatusOr<mlog::Result>& result) {
                      // What is still due is found again.
                      if (!result.ok()) shards_left_ = 0;
                      if (--outstanding_ == 0 && shards_left_ > 0) next_batch_.Soon();
                    }));
}

void ShortenGrace(const MasterMachine& machine, Proposer& proposer, uint64_t grace_ms,
                  absl::AnyInvocable<void(absl::Status)> done, bool keeps_windows) {
  auto work = std::make_shared<Shortening>(
      Shortening{proposer, grace_ms, {}, std::move(done), keeps_windows});
  const uint64_t due_ms = proposer.NowMs() + grace_ms;
  machine.ForEachServedShard([&](const Shard& shard) {
    const DoomedList& doomed = shard.doomed();
    const size_t count = doomed.size() - doomed.retained_count();
    if (count > 0 && doomed.last_due_ms() > due_ms) {
      work->parts.push_back({shard.id(), count});
    }
  });
  NextRound(work);
}

void EndAllGraces(const MasterMachine& machine, Proposer& proposer,
                  absl::AnyInvocable<void(absl::Status)> done) {
  const std::shared_ptr<Shortening> work = ForShortage(proposer, std::move(done));
  const uint64_t now_ms = proposer.NowMs();
  machine.ForEachServedShard([&](const Shard& shard) {
    const DoomedList& doomed = shard.doomed();
    if (doomed.last_grace_due_ms() <= now_ms) return;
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
  machine.ForEachServedShard([&](const Shard& shard) {
    add({&shard, shard.doomed().entries().begin()});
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
