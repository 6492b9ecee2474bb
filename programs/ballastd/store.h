// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/admin/redundancy.h"
#include "common/env/files/file_system.h"
#include "common/types/chunks/erasure_profile.h"
#include "programs/ballastd/cluster/node_keeper.h"
#include "programs/ballastd/cluster/peer_monitor.h"
#include "programs/ballastd/disks/disk_keeper.h"
#include "programs/ballastd/membership/clone_check.h"
#include "programs/ballastd/metadata/backup_keeper.h"
#include "programs/ballastd/metadata/metadata_meter.h"
#include "programs/ballastd/metadata/metadata_repair.h"
#include "programs/ballastd/start/start_wait.h"
#include "services/chunkserver/server.h"
#include "services/master/server.h"
#include "services/shardctl/server.h"

namespace ballast::standalone {

struct StoreOptions {
  std::vector<std::string> disks;    // folders, at least one; made if they are missing
  std::vector<std::string> unnamed;  // those of `disks` that came from FindAddedDisks
  std::vector<mirror::MetadataDirectory> metadata;  // from ResolveMetadataDirectories
  // host:port of the shard controller; the master and the chunk servers take the ports behind it, and
  // others reach all of them there. Empty: as it was; at first 127.0.0.1:7400.
  std::string address;
  uint32_t replicas = 0;           // 0: as it was; at first one on each disk, three at most
  uint32_t survived_at_first = 0;  // raises that first number to survive as many lost disks
  // compact, auto, off or K+M. Empty: as it was; at first compact, unless `replicas` is given.
  std::string erasure;
  bool degraded = false;  // start without disks that were there before
  HostView host = {};     // from ConsultHost

  std::string name;          // of the node; empty: the host name
  std::string zone;          // empty: as it was; in a secured cluster at first the node's name
  std::string recover;       // the cluster id, to confirm RecoverNode; empty: a normal start
  uint64_t cache_bytes = 0;  // as in master::Options
  absl::Duration election_timeout = kElectionTimeoutDefault;
  BackupOptions backups;
  // Called now and then, on the starting thread, while no majority of the voters responds.
  WaitObserver on_waiting;
  // Set by PrepareJoin.
  std::vector<std::string> controllers;  // tried in addition to the remembered ones
  std::string standing_secret;           // with it, the node secures its cluster and admits peers
  std::vector<std::string> moved_aside = {};  // directories with the metadata from before the join
  uint64_t pack_bytes = chunkserver::kPackBytesDefault;  // as in chunkserver::Options
  std::vector<grpc::Service*> services =
      {};                         // also served on the controller's port; they outlive the store
  std::string compression = "";   // on or off. Empty: as it was; at first on.
  std::string recover_once = "";  // see CheckRecoveryCode
  std::function<bool()> admits_peers = nullptr;   // as in NodeKeeper::Self
  std::function<bool()> refuses_peers = nullptr;  // likewise
};

// The checks of Store::Start that need no disk.
absl::Status ValidateStoreOptions(const StoreOptions& options);

// A whole cluster in one process: a shard controller, a master, a chunk server for each disk, and a client
// of theirs. The folders are those of the separate programs, which can go on with them:
//
//   DISK/chunkserver on every disk; DISK/shardctl and DISK/master on several (common/mirror);
//   DISK/security on every disk. A metadata directory is like a disk without a chunk server.
//
// A chunk server's name is its disk's path. Start order: shard controller, master, client, chunk servers;
// stop order: the reverse.
class Store {
 public:
  // Formats what is new, and returns when everything is in use. `on_failure` is called, on any thread, when
  // every copy of the metadata has failed, or with INVALID_ARGUMENT when the node is locked out: the
  // process should end.
  //   INVALID_ARGUMENT      a folder that is given twice, an address that others cannot reach
  //   FAILED_PRECONDITION   a disk that was there before is missing, a folder is another store's, or another
  //                         process has it
  //   UNAVAILABLE           a port is taken
  //   CANCELLED             a stop signal came while a node waited for its cluster
  //   whatever the servers say
  static absl::StatusOr<std::unique_ptr<Store>> Start(
      FileSystem& fs, const StoreOptions& options,
      const std::function<void(const absl::Status&)>& on_failure);

  ~Store();

  // The node still votes and serves for a while, but FindStopObstacles no longer counts on it.
  void ReportStopping();
  // Begins to hand over the groups that this node leads. The destructor does so at the latest.
  void TransferLeadership();
  // Until then, the destructor waits for the transfers of other processes to and from the disks.
  void set_stop_deadline(SteadyTime deadline) { stop_deadline_ = deadline; }

  client::Client& client() { return *client_; }
  // What `ballast --cluster` needs on this machine.
  std::string ClientAddresses() const;
  // host:port of every shard controller, with the own one first and at its loopback address.
  std::vector<std::string> controllers_from_here() const;
  // True if the node was added to a cluster that existed.
  bool joined() const { return trust_->store().Get().shard_count != 0; }
  // True if this start founds or joins the cluster of --peers, which then completes itself.
  bool forms_cluster() const { return forms_cluster_; }
  // True if this start continues from metadata that may lack acknowledged changes.
  bool rolled_back() const { return rolled_back_; }
  uint32_t node_id() const { return shardctl_->identity().node.value(); }
  // The same at every start, and unique in the cluster.
  std::string NodeKey() const { return std::to_string(shardctl_->identity().node.value()); }
  security::SecurityStore& security_store() { return trust_->store(); }
  // For a failure of client(): see TrustAgent::NoteFailure.
  absl::Status NoteFailure(const absl::Status& status) { return trust_->NoteFailure(status); }
  // Runs a repeatable step of the start that needs the cluster. It is repeated while its
  // failure is transient, which is reported to `observer`. CANCELLED: a stop signal is pending.
  absl::Status RunStartStep(const WaitObserver& observer, absl::FunctionRef<absl::Status()> step);
  size_t disks() const { return keeper_->WorkingServers().size(); }
  std::vector<NodeDisk> Directories() const { return keeper_->DescribeAll().disks; }
  std::string cluster_id() const { return keeper_->cluster_id(); }
  // For the directories that the next start is given: adds those that are new or were replaced, in the
  // background, and logs what fails.
  void ReloadDisks(const std::vector<std::string>& directories);
  uint32_t replicas() const { return replicas_; }                 // of objects that name no number
  void set_replicas(uint32_t replicas) { replicas_ = replicas; }  // after changing the setting
  // Of large new objects; 1+0 if they are replicated, or if that is not known.
  ErasureProfile Profile() const;
  // What this start did with the disks, for the operator.
  const std::vector<std::string>& notes() const { return notes_; }
  // What the store survives now. Waits a few seconds at most for the disks to report.
  client::Redundancy AwaitRedundancy() const;
  // Adds reports for `ballast status`, on any thread, without blocking or calling the store.
  using Reporter = std::function<void(NodeStorage&)>;
  // Replaces the reporter of that name. Thread-safe.
  void SetReporter(const std::string& name, Reporter reporter);

 private:
  using OnFailure = std::function<void(const absl::Status&)>;

  Store() = default;
  // Credentials and mirror, formatted or recovered as needed.
  absl::Status OpenDisks(FileSystem& fs, const StoreOptions& options, const Survey& survey);
  absl::Status ChooseAddress(const std::string& wanted, shardctl::Options& shardctl,
                             master::Options& master);
  void EnsureSealingKey(bool is_private);
  // Shard controller and master.
  absl::Status StartMetadata(const StoreOptions& options, const OnFailure& on_failure);
  // Client, chunk servers and background work.
  absl::Status StartServing(const StoreOptions& options, uint32_t replicas_at_first);
  NodeStorage DescribeStorage();
  absl::Status Connect();
  absl::Status AwaitMajority(const StoreOptions& options);
  // Has the masters' group own the shards, at its present address.
  absl::Status JoinMasters();
  absl::Status AwaitMasters(const StoreOptions& options);
  void AwaitSecured();
  void AwaitDisks();
  void StartBackups(FileSystem& fs, const BackupOptions& options);
  void StartMeter();

  std::string address_;  // of the shard controller here
  std::vector<std::string> controllers_;
  KnownNodes known_nodes_;  // as stored before this start
  std::vector<std::string> notes_;
  uint32_t replicas_ = 0;
  bool rolled_back_ = false;
  bool recovered_alone_ = false;  // this start made the node the only one of its cluster that votes
  bool formatted_as_spare_ = false;  // this start completes a join
  bool forms_cluster_ = false;
  bool secures_itself_ = false;  // as in NodeKeeper::Self
  SteadyTime stop_deadline_;
  std::unique_ptr<TrustAgent> trust_;
  std::unique_ptr<mirror::Mirror> mirror_;
  std::unique_ptr<MetadataRepair> repair_;
  std::unique_ptr<DiskKeeper> keeper_;
  std::unique_ptr<DiskService> disk_service_;
  std::unique_ptr<shardctl::Server> shardctl_;
  std::unique_ptr<MasterHost> master_;
  std::unique_ptr<client::Client> client_;
  std::unique_ptr<NodeKeeper> node_keeper_;
  absl::Mutex monitor_mu_;
  std::map<std::string, Reporter> reporters_ ABSL_GUARDED_BY(monitor_mu_);
  std::unique_ptr<PeerMonitor> monitor_ ABSL_GUARDED_BY(monitor_mu_);
  std::unique_ptr<BackupKeeper> backups_;
  std::unique_ptr<MetadataMeter> meter_;
};

}  // namespace ballast::standalone
