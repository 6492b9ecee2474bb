// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/synchronization/mutex.h"
#include "client/client.h"
#include "common/env/files/file_system.h"
#include "common/env/periodic_job.h"
#include "common/metrics/samples.h"
#include "common/mirror/mirror.h"
#include "common/rpc/peers/shardctl_client.h"
#include "common/security/security_directory.h"
#include "common/types/cluster/nodes.h"
#include "importer/backup/added_disks.h"
#include "programs/ballastd/disks/degraded_start.h"
#include "programs/ballastd/disks/disk_survey.h"
#include "protos/node_service.grpc.pb.h"
#include "protos/node_service.pb.h"
#include "services/chunkserver/server.h"

namespace ballast::standalone {

// Notices that a failed or absent disk works again. Each probe has a thread of its own, which is abandoned if the
// disk hangs, so `fs` must last as long as the process. For one thread; never waits for a disk.
class ReturnWatch {
 public:
  // Whether the path holds the expected disk. Runs on the probe's thread, and must own what it uses.
  using Recognize = std::function<bool(FileSystem& fs, const std::string& path)>;

  explicit ReturnWatch(FileSystem& fs) : fs_(fs) {}

  // To be called periodically. Returns the paths that were recognized and have responded to a write. A path that
  // stays among `awaited` all the same is returned less and less often.
  std::vector<std::string> Poll(const std::map<std::string, Recognize>& awaited);

 private:
  enum class Outcome { kPending, kAway, kReturned };
  struct Disk {
    std::shared_ptr<std::atomic<Outcome>> probe;
    uint64_t next_round = 0;
    uint64_t pause_rounds = 1;
  };

  void StartProbe(const std::string& path, const Recognize& recognize, Disk& disk);

  FileSystem& fs_;
  uint64_t round_ = 0;
  std::map<std::string, Disk> disks_;
};

// Runs a chunk server on each disk, keeps the metadata where the registry wants it, and knows which
// disks have failed. The failure of a disk never ends the process.
//
// Thread-safe, except for Start and the Stop methods. The mirror and the credentials outlive it.
class DiskKeeper : public OwnChunkServers {
 public:
  struct Cluster {
    std::string id;
    std::string
        address;  // of the local controller; chunk servers take the ports after the master's
    std::vector<std::string> controllers;
    std::string zone;
    bool reactivates = false;      // the disks belonged to a node that was removed
    uint64_t pack_bytes = 0;       // as in chunkserver::Options
    bool adapts_replicas = false;  // new disks raise the default protection
  };

  using StepRunner = std::function<absl::Status(absl::FunctionRef<absl::Status()>)>;
  using OnAdded = absl::AnyInvocable<void(const absl::StatusOr<v1::AddDiskResponse>&)>;

  // `unnamed`: the surveyed disks that came from FindAddedDisks.
  DiskKeeper(FileSystem& fs, Survey survey, const std::vector<std::string>& unnamed,
             mirror::Mirror& mirror, security::SecurityStore& security);
  ~DiskKeeper() override;

  // Formats new disks and starts the chunk servers. Fails if a required disk is missing, a port is
  // taken or no disk works. `run` runs the calls to the controller, and may repeat them.
  absl::Status StartServers(const Cluster& cluster, ShardctlClient& controller,
                            const StepRunner& run);
  // Brings the metadata to its disks, then keeps doing so in the background until StopMaintenance.
  // `each_round` runs on that thread, and may use the mirror's blocking methods.
  void StartMaintenance(client::Client& client, std::function<void()> each_round);
  void StopMaintenance();
  // After StopMaintenance. All servers refuse new calls together, so that no client fails over from
  // one to the next. Returns when the transfers in flight have ended, or at `deadline`.
  void DrainServers(SteadyTime deadline);
  void StopServers();

  // As NodeDisks.AddDisk, in the background. `named`: the next start is given this directory. `done` is
  // dropped uncalled if the keeper stops first.
  void AddDisk(v1::AddDiskRequest request, bool named, OnAdded done);

  // Registers the running chunk servers under the node's new address or zone.
  void Relocate(const std::string& address, const std::string& zone);

  std::string cluster_id() const;  // empty before StartServers
  std::set<std::string> ServerIds() const;
  std::set<std::string> WorkingServers() const;
  // Also those of missing and replaced disks. None once the store is a node of a cluster.
  std::set<std::string> ServersOfLoneStore() const;
  NodeStorage Describe() const;     // the data disks
  NodeStorage DescribeAll() const;  // and the metadata directories, with what each lacks

  bool MayHost(const std::string& server_id) const override;
  std::optional<LocalChunk> FindOpen(const std::string& server_id,
                                     ChunkHandle handle) const override;
  bool WriteOwn(const v1::WriteSmallChunksRequest& request, v1::WriteSmallChunksResponse& response,
                const WriteDone& done) const override;
  bool LinkOwn(const v1::LinkChunksRequest& request, v1::LinkChunksResponse& response,
               const WriteDone& done) const override;
  bool WriteOwnChunk(const std::string& server_id, const ChunkInMemory& chunk,
                     const WriteDone& done) const override;
  bool LoadOwnChunk(const std::string& server_id, const ChunkRange& range,
                    const WriteDone& done) const override;

 private:
  struct Running {
    std::unique_ptr<chunkserver::Server> server;
    uint64_t device = 0;
    bool named = true;  // the next start is given its path
  };

  bool AnyServer(absl::FunctionRef<bool(chunkserver::Server&)> accepts) const;
  chunkserver::Options ServerOptions(size_t index, const std::string& path) const;
  absl::Status StartServer(size_t index, const SurveyedDisk& disk);
  // These are in disk_keeper_add.cc, and run on `maintenance_`.
  absl::StatusOr<v1::AddDiskResponse> Add(const v1::AddDiskRequest& request, bool named);
  absl::StatusOr<v1::AddDiskResponse::Outcome> TakeIn(const std::string& path, bool named);
  absl::Status StartAdded(size_t index, SurveyedDisk disk, bool named);
  absl::Status RaiseProtection(ShardctlClient& controller, const v1::Registry& before);
  backup::AddedDisks ListAddedDisks() const;
  absl::Status StoreAddedDisks();
  SurvivorState::Wanted ListSurvivors(const backup::AddedDisks& added) const;
  void RefreshSurvivors(SurvivorState::Scope scope);
  std::vector<SurveyedDisk> ListUnerasedDisks() const;
  void EraseRemovedDisks();
  void RestartReturnedServers();
  std::map<std::string, ReturnWatch::Recognize> ListAwaitedDisks() const;
  void TakeBackReturnedDisks();
  absl::StatusOr<v1::AddDiskResponse> ReplaceMetadataDirectory(const mirror::Place& place);

  void OnFailure(size_t index, const absl::Status& status);
  absl::Status RefreshRegistry(ShardctlClient& controller);
  JobResult Tick(client::Client& client);
  void StopServersIf(bool only_failed);
  mirror::Goal MirrorGoal() const;
  static void DescribeCopy(const mirror::DiskState& copy, NodeDisk& disk, absl::Status& problem);
  void ReportChanges();
  void FailUnwritableDisk(client::Client& client);

  FileSystem& fs_;
  mirror::Mirror& mirror_;
  security::SecurityStore& security_;
  const std::shared_ptr<chunkserver::Neighbors> neighbors_;
  SurvivorState survivors_;
  mutable absl::Mutex mu_;
  Survey survey_ ABSL_GUARDED_BY(mu_);                 // kept up to date
  std::vector<Running> running_ ABSL_GUARDED_BY(mu_);  // parallel to survey_.disks
  std::map<std::string, uint64_t> metadata_devices_ ABSL_GUARDED_BY(mu_);  // by path
  std::set<std::string> erased_
      ABSL_GUARDED_BY(mu_);  // removed servers that have no keys left here
  Cluster cluster_ ABSL_GUARDED_BY(mu_);
  ShardctlClient* controller_ ABSL_GUARDED_BY(mu_) =
      nullptr;  // set while `maintenance_` accepts tasks
  bool stopping_ ABSL_GUARDED_BY(mu_) = false;
  // Used by Tick and Add only.
  backup::AddedDisks
      absent_;  // the list as it was at the start; only disks that were not found matter
  ReturnWatch return_watch_;
  std::set<std::string> taken_back_;  // automatically, and not named in a request since
  std::map<std::string, std::string> logged_problems_;
  std::map<std::string, std::string> logged_refusals_;
  std::function<void()> each_round_;
  uint64_t config_version_ = 0;
  uint64_t ticks_ = 0;
  uint64_t scrubbed_at_ = 0;  // in ticks
  uint64_t scrub_rest_ticks_ = 0;
  uint64_t next_write_check_ = 0;
  PeriodicJob maintenance_;

  std::optional<metrics::Source> metrics_;
};

// The NodeDisks service. Thread-safe; the keeper outlives it.
class DiskService final : public v1::NodeDisks::CallbackService {
 public:
  explicit DiskService(DiskKeeper& keeper) : keeper_(keeper) {}

  grpc::ServerUnaryReactor* AddDisk(grpc::CallbackServerContext* context,
                                    const v1::AddDiskRequest* request,
                                    v1::AddDiskResponse* response) override;

 private:
  DiskKeeper& keeper_;
};

}  // namespace ballast::standalone
