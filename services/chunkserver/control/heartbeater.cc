// SPDX-License-Identifier: Apache-2.0
#include "services/chunkserver/control/heartbeater.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "common/base/log.h"
#include "common/base/printable.h"
#include "services/chunkserver/store/inode_reserve.h"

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

Heartbeater::~Heartbeater() = default;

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
  config_version_ = config.version.value();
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

// One session per group, with the addresses of the current configuration. One that owns no shards any
// more may still serve some that have not moved yet, and must know who lives.
std::string Heartbeater::LeaderOf(ShardId shard) const {
  if (shard.value() >= config_.owners.size()) return "";
  const auto session = sessions_.find(config_.owners[shard.value()]);
  return session == sessions_.end() ? "" : session->second->leader_address();
}

std::vector<std::string> Heartbeater::LeadersFor(ShardId shard) const {
  std::vector<std::string> leaders = {LeaderOf(shard)};
  for (const auto& [group, session] : sessions_) {
    if (session->leader_address() != leaders.front()) leaders.push_back(session->leader_address());
  }
  std::erase(leaders, "");
  return leaders;
}

void Heartbeater::SyncSessions() {
  if (!registered_ || !disk_.usage().has_value() || stopping_ || config_version_ == 0) {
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
  for (auto it = sessions_.begin(); it != sessions_.end();) {
    const GroupMembers* members = config_.FindGroup(it->first);
    const bool keep =
        members != nullptr && shards.count(it->first) != 0 && *members == it->second->members();
    it = keep ? std::next(it) : sessions_.erase(it);
  }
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
  heartbeat.set_config_version(config_version_);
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

}  // namespace ballast::chunkserver
