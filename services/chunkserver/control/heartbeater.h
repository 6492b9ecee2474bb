// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "common/env/clock.h"
#include "common/env/executor.h"
#include "common/types/shard_config.h"
#include "protos/chunkserver_control_service.pb.h"
#include "protos/shardctl_service.pb.h"
#include "services/chunkserver/control/command_runner.h"
#include "services/chunkserver/control/disk_watch.h"
#include "services/chunkserver/control/group_session.h"
#include "services/chunkserver/control/master_stream.h"
#include "services/chunkserver/control/post_gate.h"
#include "services/chunkserver/store/chunk_store.h"
#include "services/chunkserver/store/server_identity.h"

namespace ballast::chunkserver {

struct HeartbeaterOptions {
  std::string zone;
  std::string address;                         // host:port under which others reach this server
  uint64_t incarnation = 0;                    // random per process
  absl::Duration interval = absl::Seconds(5);  // until the registry says otherwise
  uint64_t device_id = 0;                      // common/env/device_id.h
};

// Speaks for this server to all masters: one session per group of the current configuration.
//
// Guarantees: heartbeats never wait for the disk: what blocks (commands, fences, looks at the disk)
// runs on the pool and comes back as a task. What is said of the disk's health changes goes out at
// once. If somebody starts a copy of this server's folder while masters accept this process, it
// takes its registration back. DUPLICATE_SERVER, STALE_BOOT and WRONG_CLUSTER end up in `on_fatal`,
// once, and nothing is sent afterwards. Concurrency: lives on one executor; every method and
// callback runs there. Lifetime: everything it is given outlives it; the gate is closed and the
// executor ended before it is destroyed.
class Heartbeater {
 public:
  struct Callbacks {
    // The masters do not know this server: register it (again). Called at most once until
    // OnRegistered.
    std::function<void()> register_server;
    std::function<void(const absl::Status&)> on_fatal;
    // The cluster's settings, when they are known and when they change.
    std::function<void(const v1::Settings&)> on_settings;
  };

  Heartbeater(HeartbeaterOptions options, Executor& executor, Clock& clock,
              std::shared_ptr<PostGate> gate, ChunkStore& store, ServerIdentity& identity,
              FenceTable fences, PostBlocking post_blocking, ChunkCopier& copier,
              TrafficControl& traffic, MasterStreams& streams, Callbacks callbacks);
  ~Heartbeater();

  // Begins: registers, and heartbeats once a configuration is known.
  void Start();
  void OnRegistered();
  // For the next heartbeat streams; the current ones end. Requires: the registry has both.
  void OnRelocated(const std::string& address, const std::string& zone);
  void OnConfiguration(const ShardConfig& config);
  void OnRegistry(const v1::Registry& registry);
  // The store has changed.
  void OnNews();
  // Tells all masters that this server stops. Sends nothing afterwards.
  void SayStopping();

  // The address of the master that probably leads the shard's group; empty if none is known.
  std::string LeaderOf(ShardId shard) const;
  // That one and then those of the other groups, one of which serves the shard until it has migrated.
  std::vector<std::string> LeadersFor(ShardId shard) const;
  // What heartbeats report. Sets `why` if the disk is degraded or failed.
  v1::ServerHealth Health(std::string* why) const;
  const DiskWatch& disk() const { return disk_; }
  // The masters' estimate of what deleted objects take on this server.
  uint64_t DeletedBytes() const;

 private:
  // A look at the disk has ended.
  void OnDiskLook();
  // Whether much more space is available than a master may believe, so that writers wait in vain.
  bool HasRegainedSpace();
  // As it is now, and why, for people.
  void SyncSessions();
  // A master has answered, which it does only to whom it knows as this server.
  void OnAccepted();
  v1::Heartbeat MakeHeartbeat();
  void Fail(const absl::Status& status);

  HeartbeaterOptions options_;
  const std::shared_ptr<PostGate> gate_;
  ChunkStore& store_;
  ServerIdentity& identity_;
  const PostBlocking post_blocking_;
  const Callbacks callbacks_;
  GroupSession::World world_;
  CommandRunner commands_;

  bool registered_ = false;
  bool registering_ = false;
  bool stopping_ = false;
  absl::Duration interval_;
  DiskWatch disk_;
  v1::ServerHealth told_health_ = v1::SERVER_HEALTH_UNSPECIFIED;
  uint64_t least_reported_bytes_ =
      UINT64_MAX;       // available, since all sessions last reported at once
  ShardConfig config_;  // version 0: none yet
  uint64_t config_version_ = 0;
  // Who has this server's id, and cannot be this process, is registered with this boot epoch.
  std::optional<uint64_t> copy_epoch_;
  uint64_t next_source_ = 1;
  std::map<GroupId, std::unique_ptr<GroupSession>> sessions_;
};

}  // namespace ballast::chunkserver
