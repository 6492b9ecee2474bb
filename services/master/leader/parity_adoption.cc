// SPDX-License-Identifier: Apache-2.0
#include "services/master/leader/parity_adoption.h"

#include <algorithm>

#include "absl/algorithm/container.h"
#include "common/base/log.h"
#include "common/types/bundle.h"
#include "services/master/leader/leader.h"

namespace ballast::master {
namespace {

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
    const bool has_lost = leader_.repair.queue().counts().lost > 0;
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
  const ChunkTable& table = *leader_.catalog().chunks(chunk.handle.shard());
  const std::optional<Bundle> bundle = table.bundles().Of(chunk.handle.sequence());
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
        if (result.ok() && result->code() == 0) {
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
