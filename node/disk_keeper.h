// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "client/client.h"
#include "common/env/executor.h"
#include "common/metrics/source.h"
#include "common/mirror/mirror.h"
#include "common/rpc/shardctl_client.h"
#include "common/types/node_storage.h"
#include "node/disk_survey.h"
#include "services/chunkserver/server.h"

namespace ballast::standalone {

// Runs a chunk server on each disk, keeps the metadata where the registry wants it, and knows which
// disks have failed. The failure of a disk never ends the process.
//
// Thread-safe, except for Start and the Stop methods. The mirror outlives it.
class DiskKeeper {
 public:
  struct Cluster {
    std::string id;
    std::string
        address;  // of the local controller; chunk servers take the ports after the master's
    std::vector<std::string> controllers;
    std::string zone;
    bool reactivates = false;  // the disks belonged to a node that was removed
    uint64_t pack_bytes = 0;   // as in chunkserver::Options
  };

  DiskKeeper(FileSystem& fs, Survey survey, mirror::Mirror& mirror);
  ~DiskKeeper();

  // Formats new disks and starts the chunk servers. Fails if a required disk is missing, a port is
  // taken or no disk works.
  absl::Status StartServers(const Cluster& cluster, ShardctlClient& controller);
  // Brings the metadata to its disks, then keeps doing so in the background until StopMaintenance.
  void StartMaintenance(client::Client& client);
  void StopMaintenance();
  void StopServers();

  // Registers the running chunk servers under the node's new address or zone.
  void Relocate(const std::string& address, const std::string& zone);

  std::set<std::string> ServerIds() const;
  NodeStorage Describe() const;
  std::optional<LocalChunk> FindOpen(const std::string& server_id, ChunkHandle handle) const;
  bool WriteOwn(const v1::WriteSmallChunksRequest& request, v1::WriteSmallChunksResponse& response,
                const WriteDone& done) const;
  bool WriteOwnChunk(const std::string& server_id, const ChunkInMemory& chunk,
                     const WriteDone& done) const;

 private:
  struct Running {
    std::unique_ptr<chunkserver::Server> server;
    uint64_t device = 0;
  };

  absl::Status StartServer(size_t index, const SurveyedDisk& disk, const Cluster& cluster,
                           const v1::Registry& registry);
  void OnFailure(size_t index, const absl::Status& status);
  void RefreshRegistry(ShardctlClient& controller);
  void Tick(client::Client& client);
  void StopServersIf(bool only_failed);
  mirror::Goal MirrorGoal() const;
  void ReportChanges();
  void FailUnwritableDisk(client::Client& client);

  FileSystem& fs_;
  mirror::Mirror& mirror_;
  const std::shared_ptr<chunkserver::Neighbors> neighbors_;
  mutable absl::Mutex mu_;
  Survey survey_ ABSL_GUARDED_BY(mu_);                 // kept up to date
  std::vector<Running> running_ ABSL_GUARDED_BY(mu_);  // parallel to survey_.disks
  bool stopping_ ABSL_GUARDED_BY(mu_) = false;
  // Used by Tick only.
  std::map<std::string, std::string> logged_problems_;
  uint64_t config_version_ = 0;
  uint64_t ticks_ = 0;
  uint64_t scrubbed_at_ = 0;  // in ticks
  uint64_t scrub_rest_ticks_ = 0;
  uint64_t next_write_check_ = 0;
  std::unique_ptr<Executor> maintenance_;

  std::optional<metrics::Source> metrics_;
};

}  // namespace ballast::standalone
