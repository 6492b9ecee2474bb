// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/stripe_adoption.h"

#include "absl/strings/str_cat.h"
#include "common/base/log.h"
#include "common/types/bundle.h"
#include "common/types/migrations.h"
#include "common/types/stripe.h"
#include "services/master/leader/leader.h"
#include "services/master/leader/propose_all.h"
#include "services/master/migrations/unlabelled_stripes.h"

namespace ballast::master {
namespace {

// The last of eight data fragments is shorter than the others.
constexpr uint32_t kFragmentBytesMin = kCodedChunkBytesMin / kDataFragmentsMax / 2;
constexpr absl::Duration kLabelTimeout = absl::Seconds(30);
constexpr size_t kAdoptionsPerSearchMax = 512;

}  // namespace

StripeAdoption::StripeAdoption(Leader& leader)
    : leader_(leader), step_(leader.executor(), [this] { Step(); }) {}

void StripeAdoption::Tick() {
  if (!search_.has_value() && !next_.has_value()) {
    const uint64_t quarantined = leader_.garbage.quarantine_digest();
    const std::pair round(leader_.fleet.liveness.transition_count(), quarantined);
    if (quarantined == 0 || round_ == round || leader_.fleet.CountUnsettled() > 0) return;
    // Disks that were added after the backup are not in its registry, so a settled shard says nothing of them.
    if (!first_search_.has_value()) {
      first_search_ = leader_.Now() + 2 * leader_.fleet.liveness.limits().interval;
    }
    if (leader_.Now() < *first_search_) return;
    round_ = round;
    next_ = ShardId(0);
  }
  Step();
}

std::map<uint64_t, LostChunk> StripeAdoption::FindLost(ShardId shard, bool small, uint64_t begin,
                                                       uint64_t end) {
  const ChunkTable* const table = leader_.catalog().chunks(shard);
  if (table == nullptr) return {};
  // By reports, because the log still names the servers of the backup's time.
  std::map<uint64_t, LostChunk> lost = FindLostChunks(*table, begin, end, [&](uint64_t sequence) {
    const uint32_t length = table->Get(sequence)->length_bytes();
    if (small ? length > kBundlePieceBytesMax : length < kFragmentBytesMin) return true;
    const std::optional<ChunkStatus> piece = leader_.fleet.FindChunk(ChunkHandle(shard, sequence));
    return piece.has_value() && piece->counting() > 0;
  });
  std::erase_if(lost, [small](const auto& chunk) {
    return (chunk.second.facts.length_bytes < kCodedChunkBytesMin) != small;
  });
  return lost;
}

bool StripeAdoption::MayBeNeeded(ShardId shard, uint32_t length_bytes) {
  return (length_bytes >= kFragmentBytesMin && HasLost(shard, /*small=*/false)) ||
         (length_bytes <= kBundlePieceBytesMax &&
          (HasLost(shard, /*small=*/true) || leader_.parity_adoption.MayNeedParity(shard)));
}

bool StripeAdoption::HasLost(ShardId shard, bool small) {
  if (!leader_.fleet.IsSettled(shard)) return true;
  const uint64_t transitions = leader_.fleet.liveness.transition_count();
  if (const auto known = scans_.find({shard, small}); known != scans_.end()) {
    const Scan& scan = known->second;
    if (scan.lost.has_value()) {
      if (!FindLost(shard, small, *scan.lost, *scan.lost + 1).empty()) return true;
    } else if (scan.transitions == transitions && leader_.Now() < scan.valid_until) {
      return false;
    }
  }
  const std::map<uint64_t, LostChunk> lost = FindLost(shard, small);
  scans_[{shard, small}] = {lost.empty() ? std::nullopt : std::optional(lost.begin()->first),
                            leader_.Now() + leader_.fleet.liveness.limits().interval, transitions};
  return !lost.empty();
}

bool StripeAdoption::BeginNext() {
  std::optional<Search> search;
  leader_.fleet.replicas.ForEachSpecial(
      ChunkHandle(*next_, 0), ServerIndex(0), [&](const ReplicaMap::Special& special) {
        if (search.has_value() && special.handle.shard() != search->shard) return false;
        if (special.facts.corrupt ||
            leader_.fleet.liveness.state(special.server) != LivenessState::kAlive ||
            leader_.catalog().StandingOf(special.handle) != HandleStanding::kUnaccounted) {
          return true;
        }
        if (!search.has_value()) search = Search{special.handle.shard(), {}, {}, leader_.Now()};
        Stray& stray = search->strays[special.handle.sequence()];
        stray.length_bytes = special.facts.length_bytes;
        stray.crc32c = special.facts.crc32c;
        stray.servers.push_back(special.server);
        if (stray.length_bytes >= kFragmentBytesMin) {
          search->unanswered[special.handle.sequence()] = false;
        }
        return true;
      });
  next_.reset();
  if (!search.has_value()) return false;
  if (search->shard.value() + 1 < leader_.machine().shard_count()) {
    next_ = ShardId(search->shard.value() + 1);
  }
  if (!search->unanswered.empty() && !FindLost(search->shard).empty()) search_ = std::move(search);
  return true;
}

void StripeAdoption::Step() {
  if (!search_.has_value() && next_.has_value() && BeginNext() && !search_.has_value()) {
    return step_.Soon();
  }
  if (!search_.has_value() || search_->logging) return;
  const bool is_complete = search_->unanswered.empty() && search_->unread.empty();
  if (is_complete || leader_.Now() - search_->heard > kLabelTimeout) return Finish();
  for (const auto& [server, fragment] : search_->unread) leader_.commands.Verify(server, fragment);
  for (auto& [sequence, asked] : search_->unanswered) {
    if (asked) continue;
    asked = leader_.commands.Label(search_->strays[sequence].servers.front(),
                                   ChunkHandle(search_->shard, sequence), std::nullopt) != 0;
    if (!asked) break;  // continued after the next response
  }
  leader_.commands.Flush();
}

void StripeAdoption::OnLabel(const v1::CommandResult& result) {
  const ChunkHandle handle(result.handle());
  if (!search_.has_value() || search_->shard != handle.shard() ||
      search_->unanswered.erase(handle.sequence()) == 0) {
    return;
  }
  if (result.has_label()) search_->strays[handle.sequence()].label = result.label();
  search_->heard = leader_.Now();
  step_.Soon();
}

void StripeAdoption::OnChecked(ServerIndex server, const v1::CommandResult& result) {
  const ChunkHandle handle(result.handle());
  if (!search_.has_value() || search_->unread.erase({server, handle}) == 0) return;
  if (result.code() == 0) search_->checks->OnIntact(server, handle, result.command_id());
  search_->heard = leader_.Now();
  step_.Soon();
}

void StripeAdoption::OnUnsound(ServerIndex server, ChunkHandle handle) {
  if (search_.has_value() && search_->checks.has_value())
    search_->checks->OnUnsound(server, handle);
}

void StripeAdoption::OnSessionEnded(ServerIndex server) {
  if (search_.has_value() && search_->checks.has_value()) search_->checks->OnSessionEnded(server);
}

std::vector<std::pair<ServerIndex, ChunkHandle>> StripeAdoption::FragmentsToRead(
    const mlog::Command::ConvertChunk& adoption) {
  const ShardId shard = search_->shard;
  const auto may_be_stored = [&](uint64_t sequence) {
    const std::optional<ChunkStatus> piece = leader_.fleet.FindChunk(ChunkHandle(shard, sequence));
    return piece.has_value() &&
           piece->Count([](const ReplicaStatus& r) { return !r.missing && !r.damaged; }) > 0;
  };
  const uint64_t chunk = ChunkHandle(adoption.handle()).sequence();
  if (!FindLostChunks(*leader_.catalog().chunks(shard), chunk, chunk + 1, may_be_stored).empty())
    return {};
  std::vector<std::pair<ServerIndex, ChunkHandle>> unread;
  uint32_t intact = 0;
  uint64_t sequence = adoption.stripe().layout().first_fragment();
  for (const uint32_t index : adoption.stripe().server_indexes()) {
    const ChunkHandle fragment(shard, sequence++);
    if (search_->checks->IsIntact(ServerIndex(index), fragment)) {
      ++intact;
    } else if (index != 0) {
      unread.emplace_back(ServerIndex(index), fragment);
    }
  }
  if (intact >= adoption.stripe().layout().data_fragments()) unread.clear();
  return unread;
}

void StripeAdoption::Finish() {
  const ShardId shard = search_->shard;
  const std::map<uint64_t, LostChunk> lost = FindLost(shard);
  std::vector<mlog::Command> commands = PlanAdoptions(shard, lost, search_->strays);
  const size_t unlabelled = AddUnlabelledAdoptions(shard, lost, search_->strays, commands);
  if (unlabelled > 0 && !search_->checks.has_value()) {
    LogMigrationRunning(MigrationId::kUnlabelledStripes,
                        absl::StrCat(unlabelled, " stripes of shard ", shard.value()));
  }
  if (!std::exchange(search_->unanswered, {}).empty()) round_.reset();
  const bool has_more = commands.size() > kAdoptionsPerSearchMax;
  if (has_more) commands.resize(kAdoptionsPerSearchMax);
  if (!search_->checks.has_value()) {
    search_->checks.emplace(leader_.commands.ledger.last_id());
    for (const mlog::Command& command : commands) {
      const auto fragments = FragmentsToRead(command.convert_chunk());
      search_->unread.insert(fragments.begin(), fragments.end());
    }
    search_->heard = leader_.Now();
    if (!search_->unread.empty()) return step_.Soon();
  }
  const auto is_unsafe = [this](const mlog::Command& command) {
    return !FragmentsToRead(command.convert_chunk()).empty();
  };
  if (std::erase_if(commands, is_unsafe) > 0) round_.reset();
  if (commands.empty()) {
    search_.reset();
    return step_.Soon();
  }
  if (has_more) next_ = shard;
  search_->logging = true;
  ProposeAll(leader_.proposer(), std::move(commands),
             life_.Guard([this, shard](const ProposedResults& results) {
               size_t adopted = 0;
               for (const absl::StatusOr<mlog::Result>& result : results) {
                 adopted += result.ok() && result->code() == 0 ? 1 : 0;
                 if (!result.ok()) round_.reset();
               }
               if (adopted == 0 && next_ == shard) next_.reset();
               // Their profile may not be the one that the restored settings want.
               if (adopted > 0) leader_.conversions.OnShardReplaced(shard);
               LogInfo("master.stripes_adopted", {{"shard", shard.value()}, {"chunks", adopted}});
               search_.reset();
               step_.Soon();
             }));
}

}  // namespace ballast::master
