// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/control/heartbeater.h"

#include <algorithm>

#include "common/base/log.h"
#include "common/base/printable.h"
#include "common/types/error.h"
#include "common/types/limits.h"

namespace ballast::chunkserver {
namespace {

// How long after it was given a Delete may still be carried out: less than it takes a master to
// declare another server dead, and enough for a busy machine.
constexpr int kDeleteIntervalsMax = 2;
constexpr absl::Duration kDeleteAgeMin = absl::Seconds(5);

// A path in it may be long, or no UTF-8; masters refuse either. Where a character is cut, its bytes
// become up to four times as long.
std::string HealthText(absl::string_view why) {
  constexpr size_t kBytesMax = 256;
  std::string text = PrintableText(why);
  return text.size() <= kBytesMax ? text : PrintableText(text.substr(0, kBytesMax - 16));
}

uint64_t AvailableIn(const StoreUsage& usage) {
  return usage.chunk_bytes_max - std::min(usage.chunk_bytes_max, usage.chunk_bytes);
}

}  // namespace

Heartbeater::Heartbeater(HeartbeaterOptions options, Executor& executor, Clock& clock,
                         std::shared_ptr<PostGate> gate, ChunkStore& store,
                         ServerIdentity& identity, FenceTable fences, PostBlocking post_blocking,
                         ChunkCopier& copier, TrafficControl& traffic, MasterStreams& streams,
                         Callbacks callbacks)
    : options_(std::move(options)),
      gate_(gate),
      store_(store),
      identity_(identity),
      post_blocking_(post_blocking),
      callbacks_(std::move(callbacks)),
      world_{
          .executor = executor,
          .clock = clock,
          .gate = gate,
          .store = store,
          .streams = streams,
          .make_heartbeat = [this] { return MakeHeartbeat(); },
          .interval = [this] { return interval_; },
          .on_commands =
              [this](uint64_t source, const v1::HeartbeatReply& reply, SteadyTime ordered_after) {
                commands_.Take(source, reply.commands(), ordered_after);
                OnAccepted();
              },
          .on_stream_ended = [this](uint64_t source) { commands_.OnStreamEnded(source); },
          .on_unknown_server =
              [this] {
                if (!registering_) {
                  registering_ = true;
                  callbacks_.register_server();
                }
              },
          .on_fatal = [this](const absl::Status& status) { Fail(status); }},
      commands_(store, identity, std::move(fences), clock, gate, post_blocking, copier, &traffic,
                [this](const QueuedCommand& command, v1::CommandResult result) {
                  for (auto& [group, session] : sessions_) {
                    if (session->source() == command.source) {
                      session->AddResult(std::move(result));
                      return;
                    }
                  }
                }),
      interval_(options_.interval),
      disk_(executor, clock, gate, store, identity, post_blocking,
            {.on_look = [this] { OnDiskLook(); },
             .on_fatal = [this](const absl::Status& status) { Fail(status); }}) {}

void Heartbeater::Start() {
  registering_ = true;
  callbacks_.register_server();
  disk_.Start(interval_ / 2);
}

void Heartbeater::OnRegistered() {
  registering_ = false;
  registered_ = true;
  SyncSessions();
}

void Heartbeater::OnRelocated(const std::string& address, const std::string& zone) {
  options_.address = address;
  options_.zone = zone;
  sessions_.clear();
  SyncSessions();
}

void Heartbeater::OnRegistry(const v1::Registry& registry) {
  callbacks_.on_settings(registry.settings());
  world_.streams.SetServerCount(static_cast<size_t>(registry.servers_size()));
  copy_epoch_.reset();
  for (const v1::RegisteredServer& server : registry.servers()) {
    // With this process's address and zone it is the mark of a removal, after which only a new
    // process may speak for this server.
    if (server.server_id() == identity_.server_id() &&
        server.boot_epoch() > identity_.boot_epoch() &&
        (server.address() != options_.address || server.zone() != options_.zone)) {
      copy_epoch_ = server.boot_epoch();
    }
  }
  const absl::Duration interval = absl::Milliseconds(registry.settings().heartbeat_interval_ms());
  if (interval == interval_) {
    return;
  }
  interval_ = interval;
  for (auto& [group, session] : sessions_) {
    session->OnIntervalChanged();
  }
  // The space used must not be older than masters think that a heartbeat's is.
  disk_.Start(interval_ / 2);
  commands_.SetDeleteAge(std::max(kDeleteIntervalsMax * interval_, kDeleteAgeMin));
}

void Heartbeater::OnConfiguration(const ShardConfig& config) {
  config_ = config;
  SyncSessions();
}

void Heartbeater::OnAccepted() {
  if (!copy_epoch_.has_value() || registering_ || stopping_) {
    return;
  }
  registering_ = true;
  const uint64_t taken = *std::exchange(copy_epoch_, std::nullopt);
  LogWarning("heartbeater.copy_started", {{"what",
                                           "another process is running on a copy of this server's "
                                           "directory; reclaiming the registration"},
                                          {"boot_epoch", taken}});
  post_blocking_([this, gate = gate_, &identity = identity_, taken] {
    const absl::Status raised = identity.RaiseBootEpoch(taken);
    gate->Post([this, raised] {
      registering_ = raised.ok();
      if (raised.ok()) {
        callbacks_.register_server();
      } else {
        LogWarning("heartbeater.not_registered_again", {{"error", raised.ToString()}});
      }
    });
  });
}

std::vector<std::string> Heartbeater::LeadersFor(ShardId shard) const {
  std::vector<std::string> leaders = {""};
  if (shard.value() < config_.owners.size()) {
    const auto owner = sessions_.find(config_.owners[shard.value()]);
    if (owner != sessions_.end()) leaders.front() = owner->second->leader_address();
  }
  for (const auto& [group, session] : sessions_) {
    if (session->leader_address() != leaders.front()) leaders.push_back(session->leader_address());
  }
  std::erase(leaders, "");
  return leaders;
}

// One session per group, with the addresses of the current configuration. One that owns no shards any
// more may still serve some that have not moved yet, and must know who lives.
void Heartbeater::SyncSessions() {
  if (!registered_ || !disk_.usage().has_value() || stopping_ || config_.version.value() == 0) {
    return;
  }
  std::map<GroupId, std::vector<ShardId>> shards;
  for (const GroupMembers& group : config_.groups) {
    shards[group.group];
  }
  for (size_t shard = 0; shard < config_.owners.size(); ++shard) {
    if (config_.owners[shard].value() != 0) {
      shards[config_.owners[shard]].push_back(ShardId(static_cast<uint32_t>(shard)));
    }
  }
  std::erase_if(sessions_, [&](const auto& session) {
    const GroupMembers* members = config_.FindGroup(session.first);
    return members == nullptr || *members != session.second->members();
  });
  for (const auto& [group, owned] : shards) {
    const auto it = sessions_.find(group);
    if (it != sessions_.end()) {
      it->second->SetShards(owned);
    } else {
      sessions_[group] =
          std::make_unique<GroupSession>(world_, next_source_++, *config_.FindGroup(group), owned);
    }
  }
}

uint64_t Heartbeater::DeletedBytes() const {
  uint64_t bytes = 0;
  for (const auto& [group, session] : sessions_) bytes += session->deleted_bytes();
  return bytes;
}

bool Heartbeater::HasRegainedSpace() {
  if (least_reported_bytes_ > GiB(1)) return false;
  return AvailableIn(store_.UsageSince(*disk_.usage())) > least_reported_bytes_ * 5 / 4 + MiB(1);
}

void Heartbeater::OnNews() {
  std::string why;
  if (Health(&why) != told_health_ || HasRegainedSpace()) {
    least_reported_bytes_ = UINT64_MAX;
    for (auto& [group, session] : sessions_) {
      session->BeatNow();
    }
  }
  for (auto& [group, session] : sessions_) {
    session->OnNews();
  }
}

void Heartbeater::OnDiskLook() {
  if (sessions_.empty()) {
    SyncSessions();  // the first one was waited for
  }
  OnNews();
}

v1::ServerHealth Heartbeater::Health(std::string* why) const {
  if (stopping_) {
    return v1::SERVER_HEALTH_STOPPING;
  }
  const DiskState disk = disk_.state();
  if (disk == DiskState::kFailed) {
    *why = disk_.why();
    return v1::SERVER_HEALTH_FAILED;
  }
  if (!store_.serving()) {
    return v1::SERVER_HEALTH_LOADING;
  }
  if (disk == DiskState::kDegraded || !store_.healthy()) {
    *why = disk == DiskState::kDegraded ? disk_.why() : "a disk write failed";
    return v1::SERVER_HEALTH_DEGRADED;
  }
  if (const auto& usage = disk_.usage();
      usage.has_value() && usage->space.has_value() && IsOutOfInodes(*usage->space)) {
    *why = kOutOfInodesText;
    return v1::SERVER_HEALTH_DEGRADED;
  }
  return v1::SERVER_HEALTH_OK;
}

v1::Heartbeat Heartbeater::MakeHeartbeat() {
  v1::Heartbeat heartbeat;
  // No session begins before it is known. Masters take what a heartbeat lists for counted in it.
  const StoreUsage usage = store_.UsageSince(*disk_.usage());
  heartbeat.set_cluster_id(identity_.cluster_id());
  heartbeat.set_server_id(identity_.server_id());
  heartbeat.set_boot_epoch(identity_.boot_epoch());
  heartbeat.set_incarnation(options_.incarnation);
  heartbeat.set_config_version(config_.version.value());
  heartbeat.set_capacity_bytes(usage.capacity_bytes);
  heartbeat.set_used_bytes(usage.used_bytes);
  heartbeat.set_chunk_bytes(usage.chunk_bytes);
  heartbeat.set_garbage_bytes(store_.garbage_bytes());
  heartbeat.set_incoming_bytes(usage.incoming_bytes);
  heartbeat.set_device_id(options_.device_id);
  heartbeat.set_supports_stripes(true);
  heartbeat.set_supports_views(true);
  heartbeat.set_available_bytes(AvailableIn(usage));
  // From 4/5 full on, and including what a busy disk leaves for later: see CompactingBytes.
  heartbeat.set_compacting_bytes(store_.compacting_bytes());
  least_reported_bytes_ = std::min(least_reported_bytes_, heartbeat.available_bytes());
  if (usage.capacity_bytes > 0) {
    heartbeat.set_disk_utilization_pct(std::min(
        100.0,
        100.0 * static_cast<double>(usage.used_bytes) / static_cast<double>(usage.capacity_bytes)));
  }
  std::string why;
  told_health_ = Health(&why);
  heartbeat.set_health(told_health_);
  heartbeat.set_health_text(HealthText(why));
  heartbeat.set_zone(options_.zone);
  heartbeat.set_address(options_.address);
  return heartbeat;
}

void Heartbeater::SayStopping() {
  stopping_ = true;
  disk_.Stop();
  for (auto& [group, session] : sessions_) {
    session->SayStopping();
  }
}

void Heartbeater::Fail(const absl::Status& status) {
  if (!stopping_) {
    stopping_ = true;
    callbacks_.on_fatal(status);
  }
}

namespace {

constexpr absl::Duration kBackoffMin = absl::Milliseconds(50);
constexpr absl::Duration kBackoffMax = absl::Seconds(2);
// While the group is probably electing a leader, whom writes wait for, pauses stay short.
constexpr absl::Duration kElectionPeriod = absl::Seconds(3);
constexpr absl::Duration kElectionPause = absl::Milliseconds(100);
// A master that answers nothing for this many intervals, and at least this long, is given up.
constexpr int kSilentIntervalsMax = 3;
constexpr absl::Duration kSilenceMin = absl::Seconds(5);
// Between two reports of a few changes each, such as of chunks that clients write: the masters know of those
// already from whoever wrote them.
constexpr absl::Duration kNewsPause = absl::Milliseconds(20);
constexpr size_t kFewChangesBytes = 16 << 10;

std::vector<std::string> AddressesOf(const GroupMembers& members) {
  std::vector<std::string> out;
  for (const MasterEndpoint& master : members.masters) {
    out.push_back(master.address);
  }
  return out;
}

// What a stream's first message has said and later ones need not repeat.
void LeaveOutWhatIsKnown(v1::Heartbeat& heartbeat) {
  heartbeat.clear_cluster_id();
  heartbeat.clear_server_id();
  heartbeat.clear_boot_epoch();
  heartbeat.clear_incarnation();
  heartbeat.clear_zone();
  heartbeat.clear_address();
}

bool IsFatal(const absl::Status& status) {
  switch (ReasonOf(status)) {
    case v1::REASON_DUPLICATE_SERVER:
    case v1::REASON_STALE_BOOT:
    case v1::REASON_WRONG_CLUSTER:
      return true;
    default:
      return false;
  }
}

}  // namespace

GroupSession::GroupSession(World& world, uint64_t source, GroupMembers members,
                           std::vector<ShardId> shards)
    : world_(world),
      source_(source),
      members_(std::move(members)),
      shards_(shards.begin(), shards.end()),
      reporter_(world.store.AddReporter()),
      route_(AddressesOf(members_)),
      backoff_(kBackoffMin, kBackoffMax, source) {
  Connect();
}

GroupSession::~GroupSession() {
  stream_.reset();
  world_.on_stream_ended(source_);
  world_.store.RemoveReporter(reporter_);
  CancelTimers();
}

void GroupSession::CancelTimers() {
  CancelTimer(world_.executor, tick_timer_);
  CancelTimer(world_.executor, connect_timer_);
  CancelTimer(world_.executor, news_timer_);
}

void GroupSession::Connect() {
  ++stream_number_;
  lists_started_ = false;
  sent_ = 0;
  answered_ = 0;
  last_answer_ = world_.clock.SteadyNow();
  unanswered_.clear();
  answered_sent_ = last_answer_;
  // Events of a stream may still come when this session is gone.
  const auto on_executor = [&](auto handle) {
    return [gate = world_.gate, guarded = life_.Guard(handle)](auto event) {
      gate->Post(std::bind_front(guarded, std::move(event)));
    };
  };
  const uint64_t number = stream_number_;
  MasterStreamEvents events{on_executor(std::bind_front(&GroupSession::OnReply, this, number)),
                            on_executor(std::bind_front(&GroupSession::OnEnd, this, number))};
  stream_ = world_.streams.Open(route_.current(), members_.masters.size() == 1, std::move(events));
  Tick();
}

void GroupSession::Tick() {
  CancelTimer(world_.executor, tick_timer_);
  const absl::Duration interval = world_.interval();
  const absl::Duration silence_max = std::max(interval * kSilentIntervalsMax, kSilenceMin);
  if (world_.clock.SteadyNow() - last_answer_ > silence_max) {
    Reconnect(absl::DeadlineExceededError("the master does not respond"));
    return;
  }
  Report(/*is_heartbeat=*/true);
  tick_timer_ = world_.executor.RunAfter(interval, [this] { Tick(); });
}

void GroupSession::OnIntervalChanged() {
  if (tick_timer_.has_value()) {
    // By the interval that held until now perhaps nothing was due for long: that is no silence.
    last_answer_ = world_.clock.SteadyNow();
    Tick();
  }
}

void GroupSession::BeatNow() {
  if (tick_timer_.has_value()) {
    Tick();
  }
}

void GroupSession::Report(bool is_heartbeat) {
  const bool serving = world_.store.serving();
  if (serving && !lists_started_) {
    lists_started_ = true;
    const std::vector<ShardId> shards(shards_.begin(), shards_.end());
    world_.store.StartReports(reporter_, shards);
  }
  // Reports wait for answers; the heartbeat itself does not.
  const bool may_report = serving && sent_ - answered_ < kUnansweredMax;
  if (!is_heartbeat && !may_report) {
    return;
  }
  v1::Heartbeat heartbeat = world_.make_heartbeat();
  if (sent_ > 0) {
    LeaveOutWhatIsKnown(heartbeat);
  }
  heartbeat.set_sequence(++sequence_);
  unanswered_.emplace_back(sequence_, world_.clock.SteadyNow());
  if (may_report) {
    world_.store.BuildReports(reporter_, kReportPageChunksMax, kShardsPerReportMax, is_heartbeat,
                              heartbeat.mutable_shards());
    for (v1::CommandResult& result : results_) {
      *heartbeat.add_results() = std::move(result);
    }
    results_.clear();
  }
  if (lists_started_) {
    if (const auto told = world_.store.AllTold(reporter_)) {
      heartbeat.set_lists_digest(told->digest);
      heartbeat.set_lists_replica_count(told->count);
    }
  }
  ++sent_;
  next_news_ = heartbeat.ByteSizeLong() > kFewChangesBytes ? SteadyTime()
                                                           : world_.clock.SteadyNow() + kNewsPause;
  stream_->Send(std::move(heartbeat));
  if (may_report && world_.store.HasNews(reporter_)) {
    Report(/*is_heartbeat=*/false);  // the next page; ends at kUnansweredMax
  }
}

void GroupSession::OnNews() {
  if (stream_ != nullptr && !stopping_ && world_.store.serving() &&
      (!lists_started_ || !results_.empty() || world_.store.HasNews(reporter_))) {
    const absl::Duration wait = next_news_ - world_.clock.SteadyNow();
    if (!lists_started_ || !results_.empty() || wait <= absl::ZeroDuration()) {
      Report(/*is_heartbeat=*/false);
    } else if (!news_timer_.has_value()) {
      news_timer_ = world_.executor.RunAfter(wait, [this] {
        news_timer_.reset();
        OnNews();
      });
    }
  }
}

void GroupSession::AddResult(v1::CommandResult result) {
  if (results_.size() < kResultsMax) {
    results_.push_back(std::move(result));
  }
  OnNews();
}

void GroupSession::OnReply(uint64_t stream_number, const v1::HeartbeatReply& reply) {
  if (stream_number != stream_number_ || stream_ == nullptr) {
    return;
  }
  last_answer_ = world_.clock.SteadyNow();
  route_.OnSuccess();
  backoff_.Reset();
  if (reply.sequence() != 0) {
    answered_ = std::min(answered_ + 1, sent_);
    deleted_bytes_ = reply.deleted_bytes();
  }
  while (!unanswered_.empty() && unanswered_.front().first <= reply.sequence()) {
    answered_sent_ = unanswered_.front().second;
    unanswered_.pop_front();
  }
  if (lists_started_) {
    world_.store.AnswerReports(reporter_, reply);
  }
  world_.on_commands(source_, reply, answered_sent_);
  OnNews();
}

void GroupSession::OnEnd(uint64_t stream_number, const absl::Status& status) {
  if (stream_number != stream_number_ || stream_ == nullptr || stopping_) {
    return;
  }
  if (IsFatal(status)) {
    world_.on_fatal(status);
    return;
  }
  if (ReasonOf(status) == v1::REASON_UNKNOWN_SERVER) {
    world_.on_unknown_server();
  }
  Reconnect(status.ok() ? absl::UnavailableError("the master ended the stream") : status);
}

void GroupSession::Reconnect(const absl::Status& why) {
  const std::string address = route_.current();
  const SteadyTime now = world_.clock.SteadyNow();
  if (answered_ > 0) {
    leader_lost_ = now;
  }
  if (answered_ > 0 || ReasonOf(why) == v1::REASON_WRONG_CLUSTER) {
    LogWarning("group_session.lost", {{"group", members_.group.value()},
                                      {"master", address},
                                      {"error", std::string(why.message())}});
  }
  stream_.reset();
  results_.clear();  // they belong to a stream that is gone; what is still wanted is ordered again
  world_.on_stream_ended(source_);
  CancelTimer(world_.executor, tick_timer_);
  if (route_.OnFailure(why)) {
    Connect();
    return;
  }
  // Never longer than masters may go without hearing it.
  absl::Duration pause = std::min(backoff_.Next(why), world_.interval());
  if (members_.masters.size() > 1 && leader_lost_.has_value() &&
      now - *leader_lost_ < kElectionPeriod) {
    pause = std::min(pause, kElectionPause);
  }
  connect_timer_ = world_.executor.RunAfter(pause, [this] { Connect(); });
}

void GroupSession::SetShards(const std::vector<ShardId>& shards) {
  std::set<ShardId> wanted(shards.begin(), shards.end());
  std::vector<ShardId> added;
  std::vector<ShardId> removed;
  std::ranges::set_difference(wanted, shards_, std::back_inserter(added));
  std::ranges::set_difference(shards_, wanted, std::back_inserter(removed));
  world_.store.StopReports(reporter_, removed);  // also what an earlier stream told
  if (lists_started_) {
    world_.store.StartReports(reporter_, added);
  }
  shards_ = std::move(wanted);
  OnNews();
}

void GroupSession::SayStopping() {
  stopping_ = true;
  CancelTimers();
  if (stream_ != nullptr) {
    Report(/*is_heartbeat=*/true);
    stream_->CloseSends();
  }
}

}  // namespace ballast::chunkserver
