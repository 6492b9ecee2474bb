// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "common/env/executor.h"
#include "common/env/steady_condition.h"
#include "common/routing/replica_digest.h"
#include "gateway/embedded/adopted_chunks.h"
#include "gateway/remote/heartbeat_relay.h"
#include "services/chunkserver/hosted_servers.h"

namespace ballast::gateway {

// The adopted chunks with their lock, for the thread that takes heartbeats and the one that carries
// out commands. A leaf: nothing blocks or calls out while holding it.
struct SharedChunks {
  explicit SharedChunks(absl::Duration list_age_max) : chunks(list_age_max) {}

  std::vector<HeldReplica> HeldBy(ServerIndex server) ABSL_LOCKS_EXCLUDED(mu) {
    absl::MutexLock lock(&mu);
    return chunks.HeldBy(server);
  }

  bool Holds(ServerIndex server, ChunkHandle handle) ABSL_LOCKS_EXCLUDED(mu) {
    absl::MutexLock lock(&mu);
    return chunks.Holds(server, handle);
  }

  absl::Mutex mu;
  AdoptedChunks chunks ABSL_GUARDED_BY(mu);
};

// Carries out the masters' commands on the chunk stores in this process, notes in SharedChunks what
// servers hold then, and reports it at once.
//
// A server's store is made when a command needs it. So are the files of adopted chunks, sparse files
// of zeros, before a command that reads or deletes them. Replicas that were received or deleted by
// command are so in the store as well.
//
// Guarantees: commands for one server and chunk are carried out in the order of Run; the result of
// each is sent to the masters together with the server's list after it.
// Concurrency: thread-safe; methods do not block unless they say so.
// Ownership: `relay` and `shared` outlive it; it owns the hosted servers.
class CommandRunner {
 public:
  // `folder` exists; servers' folders are made in it. `facts`: of all adopted chunks.
  CommandRunner(std::unique_ptr<chunkserver::HostedServers> hosted, std::string folder,
                const ReplicaFacts& facts, HeartbeatRelay& relay, SharedChunks& shared);
  // Commands that run are finished or cut short, others dropped. Blocks; stop the relay before, so
  // that it does not take long.
  ~CommandRunner();
  CommandRunner(const CommandRunner&) = delete;
  CommandRunner& operator=(const CommandRunner&) = delete;

  // Commands for the server from any reply.
  void Run(RelayedServer& server, HeartbeatRelay::Commands commands);

  // Removes the files, if there are any, of chunks that the server does not list any more.
  void RemoveFiles(RelayedServer& server, std::vector<ChunkHandle> handles);

  // Waits until all deletes for the server have been carried out and reported. False: some are still
  // running after `timeout`.
  bool WaitForDeletes(const RelayedServer& server, absl::Duration timeout);

 private:
  // --- on the executor ---
  void Start(RelayedServer& server, const HeartbeatRelay::Commands& commands);
  // Makes the files that the command reads or removes.
  absl::Status MakeFiles(RelayedServer& server, const v1::Command& command);
  absl::Status MakeFile(const RelayedServer& server, ChunkHandle handle);
  absl::StatusOr<chunkserver::ChunkStore*> OpenStore(const RelayedServer& server);
  void Finish(RelayedServer& server, const v1::Command& command, v1::CommandResult result);
  void Report(RelayedServer& server);

  const std::string folder_;
  const ReplicaFacts facts_;
  HeartbeatRelay& relay_;
  SharedChunks& shared_;
  std::atomic<bool> stopping_{false};

  // Finished and not reported yet: how many of the commands were deletes. Used on the executor.
  std::map<RelayedServer*, int> to_report_;

  absl::Mutex mu_;
  SteadyCondition deletes_ended_;                            // some of deletes_
  std::map<ServerIndex, int> deletes_ ABSL_GUARDED_BY(mu_);  // not reported yet

  std::unique_ptr<Executor> executor_;  // one thread that blocks on disks and reports
  std::unique_ptr<chunkserver::HostedServers> hosted_;  // ends before executor_
};

}  // namespace ballast::gateway
