// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "common/base/steady_time.h"
#include "common/env/files/file_system.h"
#include "common/env/periodic_job.h"
#include "common/security/security_directory.h"
#include "protos/cluster_service.pb.h"

namespace ballast {

class ChannelPool;
class ShardctlClient;

// Keeps a server process's security in step with its cluster: it polls the controllers, stores what
// they say and passes it to SetProcessSecurity. It obtains a certificate while the cluster is being
// secured, renews it, and follows rotations of the cluster's keys. One per process.
//
// A process is closed to other users and machines that have no certificate. The only exception is a
// cluster that an earlier release left open, until it is secured; this class alone makes it.
//
// The mode never falls and revocations are never forgotten, so old controller state (a restored
// backup) cannot reopen a server. Thread-safe, except for Start and Stop.
class TrustAgent {
 public:
  struct Cluster {
    std::string id;
    std::vector<std::string> controllers;
    std::string name;               // of this process, for `ballast credentials list`
    bool hosts_controller = false;  // it then keeps the sealing key and a local administrator
    // Called once, on the agent's thread, when this process's certificate has been revoked, or when a
    // separate program needs one and cannot obtain it.
    std::function<void(const absl::Status&)> on_locked_out = nullptr;
    // Of a controller: shardctl::Server::LogIsBehind. Called on the agent's thread.
    std::function<bool(const v1::GetTrustResponse&)> log_is_behind = nullptr;
    uint32_t controller_node_id = 0;  // with hosts_controller
  };

  // Applies the stored state. INVALID_ARGUMENT: the credentials were revoked. Other errors:
  // SecurityStore's.
  static absl::StatusOr<std::unique_ptr<TrustAgent>> Open(FileSystem& fs,
                                                          std::vector<std::string> directories);
  // For a separate program with the data directory `folder`, which stays open unless it is marked
  // (kClosedMarker). `credentials`, if not empty, is the directory to use, and must hold a certificate.
  static absl::StatusOr<std::unique_ptr<TrustAgent>> OpenForServer(FileSystem& fs,
                                                                   const std::string& folder,
                                                                   const std::string& credentials);
  ~TrustAgent();

  // Accepts plain text from anyone until the cluster is secured. Requires: it is an open cluster of an
  // earlier release.
  void StayOpen();
  // Asks each remembered controller once. Voters that return after a recovery elsewhere could elect a
  // leader among themselves, which knows of no revocation. Errors: NoteFailure's.
  absl::Status AskWhetherRevoked();
  // Returns `status`, unless it or the stored state says that this process is locked out: that is
  // stored, and returned as INVALID_ARGUMENT.
  absl::Status NoteFailure(const absl::Status& status);

  void Start(Cluster cluster);
  void Stop();

  security::SecurityStore& store() { return *store_; }
  // GetTrustResponse.version as last applied; 0: none yet.
  uint64_t version() const { return version_; }
  // Polls now instead of at the next interval. Requires: Start.
  void Wake();

 private:
  TrustAgent(FileSystem& fs, std::unique_ptr<security::SecurityStore> store);

  void Apply();
  JobResult PollAndReport();
  absl::Status Poll();
  absl::Status OnRefused(const absl::Status& refusal);
  void Close();
  void FollowOpenCluster();
  absl::Status Enroll(ShardctlClient& controller);
  absl::Status EnrollAtOwnMachine();
  absl::Status RenewIfDue();
  absl::Status FollowRotation(const v1::GetTrustResponse& trust);
  absl::Status SetReport(const std::string& rotation_id, v1::RotationPhase phase);
  // Stores what `step` changes, and enforces it.
  absl::Status Adopt(absl::FunctionRef<absl::Status(security::StoredSecurity&)> step);
  absl::Status FetchSealingKey(const std::vector<std::string>& controllers);

  FileSystem& fs_;
  const std::unique_ptr<security::SecurityStore> store_;
  std::string folder_;  // of a separate program; otherwise empty
  std::atomic<bool> open_ = false;
  std::atomic<uint64_t> version_ = 0;

  // Used by the job.
  Cluster cluster_;
  std::unique_ptr<ShardctlClient> controller_;
  std::unique_ptr<ChannelPool> channels_;
  uint64_t polls_ = 0;
  bool was_admitted_ = false;  // a poll has succeeded
  SteadyTime next_early_renewal_;
  v1::RotationReport rotation_;  // the last order that was carried out
  std::string reported_;         // the last error that was logged

  PeriodicJob job_;
};

// Programs exit with status 2 when they are locked out, so that they are not restarted.
inline constexpr char kLockedOutText[] =
    "this machine is locked out: it was removed from its cluster, or the cluster was restored; to "
    "add "
    "it again, run 'ballast machine add' on another machine and start this one with --join";

}  // namespace ballast
