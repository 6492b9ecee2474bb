// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/erasure/adoption.h"

#include <algorithm>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "common/base/log.h"
#include "common/types/chunks/stripe.h"
#include "common/types/migrations.h"
#include "services/master/leader/leader.h"
#include "services/master/leader/proposer.h"
#include "services/master/migrations/unlabelled_stripes.h"

namespace ballast::master {
namespace {

// The last of eight data fragments is shorter than the others.
constexpr uint32_t kFragmentBytesMin = kCodedChunkBytesMin / kDataFragmentsMax / 2;
constexpr absl::Duration kLabelTimeout = absl::Seconds(30);
constexpr size_t kAdoptionsPerSearchMax = 512;

constexpr absl::Duration kParitySearchTimeout = absl::Seconds(30);  // without any response
constexpr size_t kTrailerReadsMax = 128;
constexpr int kParityJobsMax = 16;
constexpr int kParityRetryIntervalsMax = 1024;
constexpr int kSpaceRetryIntervals = 4;

// A job that found no space stays in the search, without orders, until its shard is planned again.
constexpr auto kIsJobRunning = [](const auto& job) { return !job.orders.empty(); };

template <typename Search>
bool IsSearchRunning(const std::optional<Search>& search) {
  return search.has_value() &&
         (!search->unanswered.empty() || !search->trailers.empty() || !search->waiting.empty() ||
          search->logging > 0 || absl::c_any_of(search->jobs, kIsJobRunning));
}

ShardId ShardOfStray(const StrayBundle& found) {
  return ChunkHandle(found.bundle.pieces(0).handle()).shard();
}

auto WaitsForSpaceIn(ShardId shard) {
  return
      [shard](const auto& job) { return !kIsJobRunning(job) && ShardOfStray(job.found) == shard; };
}

bool IsMoreThanHalfFull(const ClusterView& view) {
  uint64_t capacity = 0;
  uint64_t writable = 0;
  for (const ServerView& server : view.servers()) {
    if (!server.accepts) continue;
    capacity += server.capacity_bytes;
    writable += server.writable_bytes();
  }
  return writable < capacity / 2;
}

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
                 adopted += WasExecuted(result) ? 1 : 0;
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

ParityAdoption::ParityAdoption(Leader& leader)
    : leader_(leader), step_(leader.executor(), [this] { Step(); }) {}

bool ParityAdoption::Awaits(ShardId shard) {
  const auto restores = [shard](const StrayBundle& found) {
    return !found.adoptable && ShardOfStray(found) == shard;
  };
  if (search_.has_value() &&
      (absl::c_any_of(search_->jobs, [&](const Job& job) { return restores(job.found); }) ||
       (search_->shard == shard && absl::c_any_of(search_->waiting, restores)))) {
    return true;
  }
  if (!first_round_ || leader_.catalog().marks(shard).quarantined_below == 0) return false;
  if (IsSearchRunning(search_) && search_->shard == shard) return true;
  if (round_.has_value() && (shards_.empty() || shard < shards_.back())) return false;
  bool has_unknown = false;
  leader_.fleet.replicas.ForEachSpecial(
      ChunkHandle(shard, 0), ServerIndex(0), [&](const ReplicaMap::Special& first) {
        has_unknown = first.handle.shard() == shard && CanDerive(first.server);
        return false;
      });
  return has_unknown;
}

bool ParityAdoption::Holds(const ChunkStatus& chunk) {
  const auto may_recover = [this] {
    const RepairQueue::Counts& counts = leader_.repair.queue().counts();
    const bool has_lost = counts.lost + counts.interrupted_lost > 0;
    if (search_.has_value() || !shards_.empty()) return first_round_ || has_lost;
    const uint64_t digest = leader_.garbage.quarantine_digest();
    const bool round_is_near =
        round_.has_value()
            ? has_lost && digest != 0 &&
                  round_ != std::pair(leader_.fleet.liveness.transition_count(), digest)
            : absl::c_any_of(leader_.catalog().owned_shards(),
                             [this](ShardId shard) { return Awaits(shard); });
    return round_is_near && leader_.fleet.CountUnsettled() == 0;
  };
  // Unreadable chunks, of any shard, get scarce space before readable ones get another copy.
  if (may_recover() && IsMoreThanHalfFull(leader_.fleet.Servers()) &&
      Assess(leader_.fleet.Servers(), chunk).need == ChunkNeed::kCopy) {
    return true;
  }
  if (chunk.length_bytes > kBundlePieceBytesMax || !Awaits(chunk.handle.shard())) return false;
  const std::optional<Bundle> bundle = leader_.bundles.Find(chunk.handle);
  if (!bundle.has_value()) return !chunk.stripe.has_value();
  // A bundle that still has parity was not dissolved after the backup.
  for (uint32_t i = bundle->profile.data; i < bundle->piece_count(); ++i) {
    if (HolderOf(ChunkHandle(chunk.handle.shard(), bundle->piece(i))) != ServerIndex(0))
      return false;
  }
  return true;
}

void ParityAdoption::Tick() {
  if (IsSearchRunning(search_) || !shards_.empty()) return Step();
  const std::pair<uint64_t, uint64_t> round(leader_.fleet.liveness.transition_count(),
                                            leader_.garbage.quarantine_digest());
  const bool changed = round_.has_value() && round_ != round && round.second != 0;
  const bool due = due_.has_value() && leader_.Now() >= *due_;
  if ((round_.has_value() && !changed && !due) || leader_.fleet.CountUnsettled() > 0) return;
  // Disks that were added after the backup are not in its registry, so a settled shard says nothing of them.
  if (!changed && !due) return RetryLater();
  first_round_ = !round_.has_value();
  round_ = round;
  due_.reset();
  for (const ShardId shard : leader_.catalog().owned_shards()) {
    if (leader_.catalog().marks(shard).quarantined_below != 0 ||
        leader_.fleet.replicas.HasChunksAbove(shard)) {
      shards_.push_back(shard);
    }
  }
  std::sort(shards_.rbegin(), shards_.rend());
  if (search_.has_value()) {
    search_->jobs.remove_if([this](const Job& job) {
      return !absl::c_linear_search(shards_, ShardOfStray(job.found));
    });
  }
  Step();
}

void ParityAdoption::RetryLater() {
  if (due_.has_value()) return;
  due_ = leader_.Now() + retry_intervals_ * leader_.fleet.liveness.limits().interval;
  retry_intervals_ = std::min(2 * retry_intervals_, kParityRetryIntervalsMax);
}

bool ParityAdoption::CanDerive(ServerIndex server) const {
  return leader_.fleet.FindReport(server) != nullptr &&
         leader_.fleet.liveness.state(server) == LivenessState::kAlive;
}

ServerIndex ParityAdoption::HolderOf(ChunkHandle chunk) const {
  const ChunkStatus status = leader_.fleet.FindChunk(chunk).value_or(ChunkStatus());
  const auto found =
      absl::c_find_if(status.replicas, [](const ReplicaStatus& r) { return r.counts && r.alive; });
  return found == status.replicas.end() ? ServerIndex(0) : found->server;
}

bool ParityAdoption::WasDeleted(ChunkHandle chunk) const {
  const ServerList logged =
      leader_.catalog().chunks(chunk.shard())->Get(chunk.sequence())->LoggedServers();
  // The location may have been dropped for this very reason.
  return logged.empty() || absl::c_any_of(logged, [&](ServerIndex server) {
           return leader_.fleet.liveness.state(server) == LivenessState::kAlive &&
                  leader_.fleet.replicas.IsComplete(server, chunk.shard()) &&
                  !leader_.fleet.replicas.HeldFacts(server, chunk).has_value();
         });
}

bool ParityAdoption::LacksReplicas(ShardId shard) const {
  const ChunkTable& table = *leader_.catalog().chunks(shard);
  bool lacks = false;
  table.ForEachWhole(
      0, ChunkHandle::kSequenceMax, [&](uint64_t sequence, const ChunkRecord& record) {
        if (record.stripe().has_value() || record.length_bytes() > kBundlePieceBytesMax)
          return true;
        const int replicas = leader_.fleet.FindChunk(ChunkHandle(shard, sequence))->counting();
        lacks = static_cast<uint32_t>(replicas) <
                table.bundles().Wanted(sequence, record.wanted_replicas());
        return !lacks;
      });
  return lacks;
}

std::map<uint64_t, Stray> ParityAdoption::FindStrays(ShardId shard) const {
  std::map<uint64_t, Stray> strays;
  leader_.fleet.replicas.ForEachSpecial(
      ChunkHandle(shard, 0), ServerIndex(0), [&](const ReplicaMap::Special& special) {
        if (special.handle.shard() != shard) return false;
        if (!special.facts.corrupt && special.facts.length_bytes <= kBundlePieceBytesMax &&
            CanDerive(special.server)) {
          strays.try_emplace(
              special.handle.sequence(),
              Stray{special.facts.length_bytes, special.facts.crc32c, {special.server}});
        }
        return true;
      });
  return strays;
}

void ParityAdoption::Begin(ShardId shard) {
  Search search{shard, leader_.Now()};
  for (const auto& [sequence, stray] : FindStrays(shard)) {
    if (leader_.catalog().StandingOf(ChunkHandle(shard, sequence)) ==
        HandleStanding::kUnaccounted) {
      search.unanswered[sequence] = stray.servers.front();
    }
  }
  if (search_.has_value()) search.jobs = std::move(search_->jobs);
  if (search.unanswered.empty() || !LacksReplicas(shard)) {
    search.unanswered.clear();
    search.jobs.remove_if(WaitsForSpaceIn(shard));
  }
  search_ = std::move(search);
}

void ParityAdoption::Step() {
  if (!IsSearchRunning(search_)) {
    if (search_.has_value() && search_->adopted > 0 &&
        leader_.catalog().chunks(search_->shard) != nullptr) {
      // Their profile may not be the one that the restored settings want.
      leader_.bundles.Rescan(search_->shard);
      LogInfo("master.bundles_adopted",
              {{"shard", search_->shard.value()}, {"bundles", search_->adopted}});
      search_->adopted = 0;
    }
    if (search_.has_value() && search_->jobs.empty()) search_.reset();
    if (shards_.empty()) return;
    Begin(shards_.back());
    shards_.pop_back();
    return step_.Soon();
  }
  Search& search = *search_;
  if (leader_.catalog().chunks(search.shard) == nullptr) {  // it has migrated
    search.unanswered.clear();
    search.trailers.clear();
    search.waiting.clear();
    search.jobs.remove_if(kIsJobRunning);
  } else if (leader_.Now() - search.heard > kParitySearchTimeout) {
    search.heard = leader_.Now();
    search.unanswered.clear();
    search.jobs.remove_if(kIsJobRunning);
    RetryLater();
  }
  AskForTrailers();
  if (search.unanswered.empty() && !search.trailers.empty()) Plan();
  for (; !search.waiting.empty() && absl::c_count_if(search.jobs, kIsJobRunning) < kParityJobsMax;
       search.waiting.pop_back()) {
    StartJob(std::move(search.waiting.back()));
  }
  for (Job& job : search.jobs) {
    if (kIsJobRunning(job) && job.command_id == 0) Send(job);
  }
  leader_.commands.Flush();
  if (!IsSearchRunning(search_)) step_.Soon();
}

void ParityAdoption::AskForTrailers() {
  size_t count = 0;
  for (auto& [sequence, server] : search_->unanswered) {
    if (++count > kTrailerReadsMax) return;
    if (server != ServerIndex(0) &&
        leader_.commands.Label(server, ChunkHandle(search_->shard, sequence), std::nullopt) != 0) {
      server = ServerIndex(0);
    }
  }
}

void ParityAdoption::OnLabel(const v1::CommandResult& result) {
  const ChunkHandle handle(result.handle());
  if (!search_.has_value() || search_->shard != handle.shard() ||
      search_->unanswered.erase(handle.sequence()) == 0)
    return;
  if (result.has_bundle()) search_->trailers[handle.sequence()] = result.bundle();
  if (result.code() != 0) RetryLater();
  if (!IsSearchRunning(search_)) search_->jobs.remove_if(WaitsForSpaceIn(search_->shard));
  search_->heard = leader_.Now();
  step_.Soon();
}

void ParityAdoption::Plan() {
  const ShardId shard = search_->shard;
  const auto holder = [&](uint64_t sequence) { return HolderOf(ChunkHandle(shard, sequence)); };
  const auto was_deleted = [&](uint64_t sequence) {
    return WasDeleted(ChunkHandle(shard, sequence));
  };
  const std::map<uint64_t, Stray> strays = FindStrays(shard);
  search_->waiting = FindStrayBundles(
      shard, {*leader_.catalog().chunks(shard), strays, search_->trailers, holder, was_deleted});
  search_->trailers.clear();
  search_->jobs.remove_if(WaitsForSpaceIn(shard));
}

void ParityAdoption::StartJob(StrayBundle found) {
  for (v1::Bundle::Piece& piece : *found.bundle.mutable_pieces()) {
    for (v1::ReplicaLocation& replica : *piece.mutable_replicas()) {
      if (const auto* const server =
              leader_.fleet.directory().Find(ServerIndex(replica.server_index()))) {
        replica = leader_.fleet.LocationOf(*server);
      }
    }
  }
  std::vector<v1::Command::Replicate> orders = PlanDerivations(found);
  search_->jobs.push_back({std::move(found), std::move(orders)});
}

void ParityAdoption::Send(Job& job) {
  const v1::Bundle& bundle = job.found.bundle;
  std::vector<ServerIndex> servers;
  for (const v1::Bundle::Piece& piece : bundle.pieces()) {
    if (piece.replicas().empty()) continue;
    if (const ServerIndex server(piece.replicas(0).server_index()); CanDerive(server))
      servers.push_back(server);
  }
  const v1::Command::Replicate& order = job.orders.back();
  if (!job.found.adoptable) {
    std::vector<ServerIndex> with_space;
    for (const ServerView& server : leader_.fleet.Servers().servers()) {
      if (!server.accepts || !CanDerive(server.server)) continue;
      // A full server may still have its reserve.
      (server.writable_bytes() >= order.length_bytes() ? with_space : servers)
          .push_back(server.server);
    }
    if (!with_space.empty()) servers = std::move(with_space);
  }
  if (servers.empty()) return;
  // A check runs under a quarantined handle, for which nothing else expects a result.
  const uint32_t index = job.found.adoptable ? bundle.data_fragments() : order.derivation().index();
  job.command_id = leader_.commands.Replicate(
      servers[leader_.rng().Below(servers.size())],
      ChunkHandle(bundle.pieces(static_cast<int>(index)).handle()), order);
}

void ParityAdoption::OnDerived(const v1::CommandResult& result) {
  if (!search_.has_value()) return;
  const auto job = absl::c_find_if(search_->jobs, [&](const Job& one) {
    return kIsJobRunning(one) && one.command_id == result.command_id();
  });
  if (job == search_->jobs.end()) return;
  search_->heard = leader_.Now();
  step_.Soon();
  if (result.reason() == v1::REASON_NO_SPACE && !job->found.adoptable) {
    due_ = leader_.Now() + kSpaceRetryIntervals * leader_.fleet.liveness.limits().interval;
    search_->jobs.remove_if(WaitsForSpaceIn(search_->shard));  // one for a shard is enough
    job->orders.clear();
    return;
  }
  if (result.code() != 0) {
    FallBack(std::move(job->found));
  } else {
    if (const auto& derived = job->orders.back().derivation(); derived.is_new()) {
      job->found.bundle.mutable_pieces(static_cast<int>(derived.index()))
          ->set_crc32c(result.crc32c());
    }
    job->command_id = 0;
    job->orders.pop_back();
    if (!job->orders.empty()) return;
    if (job->found.adoptable) LogAdoption(std::move(job->found));
  }
  search_->jobs.erase(job);
}

void ParityAdoption::LogAdoption(StrayBundle found) {
  ++search_->logging;
  mlog::Command command = AdoptionOf(found);
  leader_.proposer().Propose(
      std::move(command),
      life_.Guard([this, found = std::move(found)](const absl::StatusOr<mlog::Result>& result) {
        --search_->logging;
        if (WasExecuted(result)) {
          ++search_->adopted;
        } else {
          FallBack(found);
        }
        step_.Soon();
      }));
}

void ParityAdoption::FallBack(StrayBundle found) {
  RetryLater();
  if (std::exchange(found.adoptable, false) && !found.lost.empty())
    search_->waiting.push_back(std::move(found));
}

}  // namespace ballast::master
