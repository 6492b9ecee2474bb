// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "common/env/executor.h"
#include "common/env/periodic_job.h"
#include "common/types/cluster/nodes.h"
#include "programs/ballastd/hold/holding_file_system.h"
#include "protos/hold_service.grpc.pb.h"

namespace ballast::hold {

// The FileHolds service: keeps the leases, and breaks the holds when a copy could not be trusted or the
// store needs the space. What any hold has kept stays until the last one ends.
//
// Thread-safe, except for Start and Stop. `fs` outlives it. It has no threads until the first hold.
class HoldKeeper final : public v1::FileHolds::CallbackService {
 public:
  using Disks = std::function<std::vector<NodeDisk>()>;

  // `host` is the machine's state directory, or empty.
  HoldKeeper(HoldingFileSystem& fs, std::string host) : fs_(fs), host_(std::move(host)) {}

  // Discards the holds of an earlier process, and marks the disks as in use. `disks` gives the data
  // disks and metadata directories without blocking, until Stop has returned.
  void Start(const std::string& cluster_id, const Disks& disks);
  // Breaks all holds. Required after Start.
  void Stop();

  void AddReports(NodeStorage& storage) const;

  grpc::ServerUnaryReactor* BeginHold(grpc::CallbackServerContext* context,
                                      const v1::BeginHoldRequest* request,
                                      v1::BeginHoldResponse* response) override;
  grpc::ServerUnaryReactor* RenewHold(grpc::CallbackServerContext* context,
                                      const v1::RenewHoldRequest* request,
                                      v1::RenewHoldResponse* response) override;

 private:
  struct Hold {
    uint64_t id = 0;
    std::string holder;
    absl::Duration lease;
    SteadyTime begun;
    SteadyTime renewed;
    std::vector<std::string> directories;  // empty until they are captured
    v1::RenewHoldResponse response;
    std::string broken;  // the reason
  };
  using Holds = std::list<Hold>;  // oldest first

  static Holds::iterator Find(Holds& holds, uint64_t id);
  absl::Status Begin(grpc::CallbackServerContext& context, const v1::BeginHoldRequest& request,
                     v1::BeginHoldResponse& response);
  absl::Status Renew(const v1::RenewHoldRequest& request, v1::RenewHoldResponse& response);
  void End(Holds::iterator hold, const std::string& broken) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  // Does nothing if `reason` is empty.
  void BreakAll(const std::string& reason) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  std::vector<std::string> WorkingDirectories() const;
  // These run on `watcher_`, so that leases end while a capture waits for a disk.
  JobResult Watch();
  void BreakIfDiskIsGone();
  // These run on `worker_`.
  void Prepare(uint64_t id, int attempts_left);
  absl::Status Publish();

  HoldingFileSystem& fs_;
  const std::string host_;
  // The holds with a mark in `host_`. Only for `worker_`, while that exists.
  std::map<std::string, std::unique_ptr<FileLock>> marks_;
  Disks disks_;
  mutable absl::Mutex mu_;
  std::string cluster_id_ ABSL_GUARDED_BY(mu_);  // empty unless it runs
  Holds holds_ ABSL_GUARDED_BY(mu_);
  Holds ended_ ABSL_GUARDED_BY(mu_);  // the latest
  std::unique_ptr<Executor> worker_;
  PeriodicJob watcher_;
};

}  // namespace ballast::hold
