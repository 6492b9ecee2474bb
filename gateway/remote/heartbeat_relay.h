// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "client/client.h"
#include "client/public/cancellation.h"
#include "common/base/byte_units.h"
#include "common/rpc/channel_pool.h"
#include "common/types/ids.h"
#include "protos/chunkserver_control_service.grpc.pb.h"

namespace ballast::gateway {

// What a heartbeat message says about its server, beside its chunks.
struct ServerFacts {
  double utilization_pct = 0;  // 0..100
  // Empty, "ok" and "healthy" (in any case of letters) mean healthy. Anything else makes the server
  // DEGRADED: it counts and is read, and gets no new replicas. Cut to what a heartbeat may hold.
  std::string health;
  // > 0. Any size will do for servers of which only the percentage matters.
  uint64_t capacity_bytes = TiB(1);
};

// A server that messages name. What is public never changes; the rest belongs to the relay.
class RelayedServer {
 public:
  RelayedServer(std::string name_in, std::string id_in, ServerIndex index_in)
      : name(std::move(name_in)), id(std::move(id_in)), index(index_in) {}
  const std::string name;
  const std::string id;
  const ServerIndex index;

 private:
  friend class HeartbeatRelay;
  // Held while lists are written and sent, so that they arrive in the order in which they were
  // written. Heartbeats without lists do not need it.
  absl::Mutex lists_mu_ ABSL_ACQUIRED_BEFORE(mu_);
  absl::Mutex mu_;  // a leaf
  uint64_t last_sequence_ ABSL_GUARDED_BY(mu_) = 0;
  bool masters_know_it_ ABSL_GUARDED_BY(mu_) = false;  // they have answered a heartbeat
  ServerFacts facts_ ABSL_GUARDED_BY(mu_);             // of that heartbeat
  std::vector<v1::CommandResult> unsent_results_ ABSL_GUARDED_BY(mu_);
  // Commands that came in a reply whose caller does not take any.
  std::vector<v1::Command> waiting_commands_ ABSL_GUARDED_BY(mu_);
};

struct RelayOptions {
  std::string address;        // of every server: where its chunks can be read, or this process
  uint64_t boot_epoch = 1;    // of every server
  bool no_placement = false;  // their bytes cannot be reached
  absl::Duration call_timeout = absl::Seconds(10);  // of one call with all its tries
};

// Registers servers that only messages name, and sends their heartbeats to the leaders of all
// groups, one RPC each (docs/design/repair.md#heartbeats).
//
// Guarantees: the lists of one server arrive in the order in which they were written. A result that
// was given to AddResult is sent with every heartbeat of its server until one is answered.
// Concurrency: thread-safe; calls block.
// Ownership: `client` outlives it; servers live as long as the relay.
// Failure: the masters' and the shard controller's errors; UNAVAILABLE after the timeout.
class HeartbeatRelay {
 public:
  using Commands = std::vector<v1::Command>;
  using Lists = google::protobuf::RepeatedPtrField<v1::ShardReport>;
  // Writes the server's whole list (WriteReplicaLists).
  using ListWriter = absl::FunctionRef<void(Lists*)>;

  HeartbeatRelay(client::Client& client, std::string cluster_id, RelayOptions options);
  HeartbeatRelay(const HeartbeatRelay&) = delete;
  HeartbeatRelay& operator=(const HeartbeatRelay&) = delete;

  // Ends calls that are running and all later ones (CANCELLED).
  void Stop() { stop_.Cancel(); }

  // Null if the name is not registered here.
  RelayedServer* Find(absl::string_view name) const;
  RelayedServer* FindById(absl::string_view id) const;
  RelayedServer* FindByIndex(ServerIndex index) const;
  // INVALID_ARGUMENT: the name is empty, too long or has control characters.
  absl::StatusOr<RelayedServer*> FindOrRegister(const std::string& name);

  // Each of these returns the commands that the masters have for the server.
  // The server was alive `age` ago: what it says about itself, and all its chunks.
  absl::StatusOr<Commands> Send(RelayedServer& server, const ServerFacts& facts, absl::Duration age,
                                ListWriter write_lists);
  // The same without its chunks.
  absl::StatusOr<Commands> SendBeat(RelayedServer& server, const ServerFacts& facts,
                                    absl::Duration age);
  // All its chunks; does not count as a sign of life.
  absl::StatusOr<Commands> SendLists(RelayedServer& server, ListWriter write_lists);
  // Only fetches commands.
  absl::StatusOr<Commands> Poll(RelayedServer& server);

  // The server is alive now and otherwise as before; one try of a second at most. Does nothing for
  // a server whose heartbeats the masters never answered. The next of the calls above returns the
  // commands that come.
  void Touch(RelayedServer& server);

  // Tells the masters that all these servers are stopping, so that another gateway can send their
  // heartbeats at once. Best effort, one try each, until a master does not answer in time: however
  // many servers there are, the end waits for one such try.
  void ReportStopping();

  void AddResult(RelayedServer& server, v1::CommandResult result);

 private:
  v1::Heartbeat NewHeartbeat(RelayedServer& server);
  v1::Heartbeat NewHeartbeat(RelayedServer& server, const ServerFacts& facts, absl::Duration age);
  // One try at every group. Does nothing for a server that the masters do not know. False: some
  // group did not answer in time.
  bool TryBeat(RelayedServer& server, bool stopping);
  // Sends a heartbeat with these facts in it.
  absl::StatusOr<Commands> SendFacts(RelayedServer& server, const ServerFacts& facts,
                                     const v1::Heartbeat& heartbeat);
  absl::StatusOr<Commands> SendToAll(RelayedServer& server, const v1::Heartbeat& heartbeat);
  absl::StatusOr<v1::Heartbeat> PartOf(const v1::Heartbeat& heartbeat, GroupId group);
  // `is_new`: the masters have answered no heartbeat of the server so far.
  absl::StatusOr<v1::HeartbeatReply> SendTo(GroupId group, const v1::Heartbeat& heartbeat,
                                            bool is_new);
  absl::StatusOr<v1::HeartbeatReply> TryOnce(const std::string& address,
                                             const v1::Heartbeat& heartbeat,
                                             absl::Duration timeout);

  client::Client& client_;
  const std::string cluster_id_;
  const RelayOptions options_;
  const uint64_t incarnation_;
  client::Cancellation stop_;
  ChannelPool channels_;  // heartbeats have connections of their own

  mutable absl::Mutex mu_;
  std::map<std::string, std::unique_ptr<RelayedServer>, std::less<>> servers_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::gateway
