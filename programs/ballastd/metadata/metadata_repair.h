// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "common/env/periodic_job.h"
#include "common/mirror/mirror.h"
#include "common/security/security_directory.h"
#include "programs/ballastd/start/start_wait.h"
#include "protos/membership_service.pb.h"

namespace ballast::standalone {

// Replaces metadata that is damaged on all disks of a node with that of other nodes
// (docs/operations/cluster.md). Does nothing on a node that is alone.
//
// A damaged snapshot or database is replaced by a verified download, and the log is kept. If a log is
// damaged, both members start over as spares, which a leader has to admit. That waits
// until its groups have a majority without this node, and the old files stay until it has caught up.
//
// One per process. The first three methods are the steps of a start, and may wait without limit
// (CANCELLED after a stop signal). The arguments outlive it; the mirror only until Stop.
class MetadataRepair {
 public:
  // `controllers` are asked in addition to the remembered ones.
  MetadataRepair(FileSystem& fs, std::vector<std::string> disks,
                 const security::SecurityStore& security, std::vector<std::string> controllers,
                 WaitObserver on_waiting);
  ~MetadataRepair();

  // Before the mirror is opened: starts over if an earlier run has asked for that.
  absl::Status ResetIfRequested();
  // Before the logs are opened: installs new snapshots. Then repairs in the background.
  absl::Status Start(mirror::Mirror& mirror);
  // For the failure of a service, or with null of the mirror. If it is damage that other nodes can
  // repair, restarts the process. Otherwise returns the error to report.
  absl::Status OnStartFailure(const char* service, const absl::Status& status);
  void Stop();

  // These are thread-safe.
  void OnServing() { serving_ = true; }  // from now on, a restart waits for requests in flight
  void OnDamagedTable() { table_damaged_ = true; }
  void OnMasterReplaced() { table_damaged_ = false; }
  // Restarts the process if a leader has found that this node lacks entries that it acknowledged.
  void OnLogFailure(const absl::Status& status);
  // Whether each of its groups has a leader and a majority without this node. Blocks.
  bool OthersHaveMajority() const { return CheckOthers(/*caught_up=*/false).ok(); }
  bool has_peers() const { return !Peers("shardctl").empty(); }
  bool damaged() const { return table_damaged_ && !Peers("master").empty(); }

 private:
  static void OnUnreadable(const absl::Status& status);
  std::vector<std::string> Peers(const std::string& service) const;
  std::string Directory(const std::string& service) const;
  // From members of the service's group. DATA_LOSS: that group of masters no longer exists.
  absl::Status Download(const std::string& service);
  // The controllers and the groups of masters that count on this node, as their leaders report them;
  // without members if there is no leader.
  std::vector<v1::GetMembersResponse> OwnGroups() const;
  // OK if all of those have a leader and a majority without this node.
  absl::Status CheckOthers(bool caught_up) const;
  absl::Status SetAside(const std::string& disk);
  absl::Status ReplaceSnapshot(const std::string& service);
  JobResult Tick();
  absl::Status Repair();

  FileSystem& fs_;
  const std::vector<std::string> disks_;
  const security::SecurityStore& security_;
  const std::vector<std::string> controllers_;
  const WaitObserver on_waiting_;
  mirror::Mirror* mirror_ = nullptr;
  bool was_reset_ = false;
  std::vector<std::string> replaced_;  // services that got a new snapshot in this start
  bool keeps_old_files_ = false;
  std::atomic<bool> table_damaged_{false};
  std::atomic<bool> serving_{false};
  std::atomic<bool> stop_{false};
  PeriodicJob job_;
};

}  // namespace ballast::standalone
