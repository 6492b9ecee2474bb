// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "common/env/clock.h"
#include "common/env/executor.h"
#include "common/rpc/retry_policy.h"
#include "common/types/cluster/shard_config.h"
#include "protos/chunkserver_control_service.pb.h"
#include "protos/shardctl_service.pb.h"
#include "services/chunkserver/control/command_runner.h"
#include "services/chunkserver/control/disk_watch.h"
#include "services/chunkserver/control/post_gate.h"
#include "services/chunkserver/store/chunk_store.h"
#include "services/chunkserver/store/server_identity.h"

namespace ballast::chunkserver {

// One heartbeat stream to one master.
//
// Concurrency: used by one thread at a time; events come on any thread.
// Lifetime: destroying it ends the stream, but takes back nothing that was sent before CloseSends;
// events may still come then, and their receivers must bear it.
class MasterStream {
 public:
  virtual ~MasterStream() = default;

  // Queues a message; never blocks. The caller bounds how many are unanswered.
  virtual void Send(v1::Heartbeat heartbeat) = 0;

  // Sends what is queued and ends the stream from this side. Nothing may be sent afterwards.
  virtual void CloseSends() = 0;
};

struct MasterStreamEvents {
  absl::AnyInvocable<void(v1::HeartbeatReply)> on_reply;
  // Once, last: the stream has ended. OK: the master ended it without a reason.
  absl::AnyInvocable<void(absl::Status)> on_end;
};

// Opens streams; the seam between the heartbeater and the network.
class MasterStreams {
 public:
  virtual ~MasterStreams() = default;
  // Never fails: what is wrong with the address comes as on_end. `alone`: the group has no other
  // member; else a silent machine is given up within about a second.
  virtual std::unique_ptr<MasterStream> Open(const std::string& address, bool alone,
                                             MasterStreamEvents events) = 0;
  // How many chunk servers share the masters' attention; for streams opened from now on.
  virtual void SetServerCount(size_t /*count*/) {}
};

// The conversation with one group of masters: finds its leader, keeps one stream to it, reports.
//
// Guarantees: a new stream begins with each of the group's shards: with an offer if its list was
// told to the end on an earlier stream, else with the full list, in pages; and goes on with changes
// and with what the master asks for (ReportBuilder). Who speaks is said in a stream's first message
// only; a heartbeat without news takes less than 128 bytes. At most kUnansweredMax reports are
// unanswered, so that a slow master bounds what is sent. A heartbeat goes out every interval
// whatever else there is to say; a stream on which nothing is answered for `silence_max` is given
// up for the next master. Concurrency: lives on one executor; every method and callback runs there.
class GroupSession {
 public:
  static constexpr uint64_t kUnansweredMax = 2;
  static constexpr size_t kShardsPerReportMax = 1024;
  // Results that wait for a report; what exceeds it is dropped, and ordered again by the master.
  static constexpr size_t kResultsMax = 4096;

  // What all sessions share.
  struct World {
    Executor& executor;
    Clock& clock;
    std::shared_ptr<PostGate> gate;  // leads to `executor`
    ChunkStore& store;
    MasterStreams& streams;
    // Everything but sequence, shards and results.
    std::function<v1::Heartbeat()> make_heartbeat;
    std::function<absl::Duration()> interval;
    // `ordered_after`: the master gave them after this moment.
    std::function<void(uint64_t source, const v1::HeartbeatReply& reply, SteadyTime ordered_after)>
        on_commands;
    std::function<void(uint64_t source)> on_stream_ended;
    std::function<void()> on_unknown_server;  // register again
    std::function<void(const absl::Status&)> on_fatal;
  };

  // `source` is the key of this session for commands, never used again.
  GroupSession(World& world, uint64_t source, GroupMembers members, std::vector<ShardId> shards);
  ~GroupSession();

  uint64_t source() const { return source_; }
  const GroupMembers& members() const { return members_; }
  const std::string& leader_address() const { return route_.current(); }
  // What the group's deleted objects take on this server, by its last reply.
  uint64_t deleted_bytes() const { return deleted_bytes_; }
  // The group owns these now.
  void SetShards(const std::vector<ShardId>& shards);

  // World::interval() gives another value: the next heartbeat is due by that.
  void OnIntervalChanged();
  // The next heartbeat is due now.
  void BeatNow();
  // The store has something to report.
  void OnNews();
  void AddResult(v1::CommandResult result);
  // Says good-bye: a last heartbeat, then the end of the stream. Afterwards no timer of it is set,
  // so that it may outlive the executor.
  void SayStopping();

 private:
  void Connect();
  void CancelTimers();
  void Tick();
  void Report(bool is_heartbeat);
  void OnReply(uint64_t stream_number, const v1::HeartbeatReply& reply);
  void OnEnd(uint64_t stream_number, const absl::Status& status);
  void Reconnect(const absl::Status& why);

  World& world_;
  const uint64_t source_;
  const GroupMembers members_;
  std::set<ShardId> shards_;
  ChunkStore::ReporterId reporter_;
  LeaderRoute route_;
  Backoff backoff_;

  std::unique_ptr<MasterStream> stream_;  // null: waiting to connect
  uint64_t stream_number_ = 0;            // events of older streams are ignored
  bool lists_started_ = false;            // on this stream
  uint64_t sent_ = 0;                     // heartbeats on this stream
  uint64_t answered_ = 0;
  uint64_t deleted_bytes_ = 0;
  SteadyTime last_answer_;
  std::optional<SteadyTime> leader_lost_;  // when the last stream that was answered ended
  // When the heartbeats went out that are not answered yet, by sequence; and when the latest that
  // was answered, or at first when the stream was opened: what comes on the stream now was said
  // after that, however long it was on its way or this process stood still.
  std::deque<std::pair<uint64_t, SteadyTime>> unanswered_;
  SteadyTime answered_sent_;
  uint64_t sequence_ = 0;  // of the process to this group
  std::vector<v1::CommandResult> results_;
  std::optional<Executor::TimerId> tick_timer_;
  std::optional<Executor::TimerId> news_timer_;
  SteadyTime next_news_;  // few changes alone are not reported before
  std::optional<Executor::TimerId> connect_timer_;
  bool stopping_ = false;
  Lifetime life_;
};

struct HeartbeaterOptions {
  std::string zone;
  std::string address;                         // host:port under which others reach this server
  uint64_t incarnation = 0;                    // random per process
  absl::Duration interval = absl::Seconds(5);  // until the registry says otherwise
  uint64_t device_id = 0;                      // common/env/files/device_id.h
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

  // The addresses of the masters that probably lead: first that of the shard's group, then those of
  // the other groups, one of which serves the shard until it has migrated.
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
  // Who has this server's id, and cannot be this process, is registered with this boot epoch.
  std::optional<uint64_t> copy_epoch_;
  uint64_t next_source_ = 1;
  std::map<GroupId, std::unique_ptr<GroupSession>> sessions_;
};

}  // namespace ballast::chunkserver
