// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "common/env/executor.h"
#include "common/raft/log/log_rpcs.h"
#include "common/raft/log/raft_log.h"
#include "common/raft/storage/member_folder.h"
#include "protos/membership_service.grpc.pb.h"

namespace ballast {

// The Membership RPCs of one group, and a copy of the members for other threads.
//
// Concurrency: RPC methods run on gRPC's threads; members and IsOwnAddress on any.
// Lifetime: as LogRpcs.
class MembershipService final : public v1::Membership::CallbackService {
 public:
  MembershipService(Executor& executor, const MemberIdentity& identity);

  // On the executor; takes the log's members observer. `on_change` runs there now, and whenever the
  // members, the leader or the progress may have changed. A null log ends that.
  void Attach(RaftLog* log, std::function<void(const v1::GetMembersResponse&)> on_change = nullptr);

  // The progress is at most about one election timeout old.
  v1::GetMembersResponse members() const;
  // Whether this process is called under `address`, or was until its address was changed.
  bool IsOwnAddress(const std::string& address) const;

  grpc::ServerUnaryReactor* GetMembers(grpc::CallbackServerContext* context,
                                       const v1::GetMembersRequest* request,
                                       v1::GetMembersResponse* response) override;
  grpc::ServerUnaryReactor* ChangeMembers(grpc::CallbackServerContext* context,
                                          const v1::ChangeMembersRequest* request,
                                          v1::ChangeMembersResponse* response) override;
  grpc::ServerUnaryReactor* ReadSnapshot(grpc::CallbackServerContext* context,
                                         const v1::ReadSnapshotRequest* request,
                                         v1::ReadSnapshotResponse* response) override;

 private:
  void ReadPage(const v1::ReadSnapshotRequest& request, v1::ReadSnapshotResponse* response,
                UnaryAnswer call);
  void Refresh();
  void Change(const v1::ChangeMembersRequest& request, v1::ChangeMembersResponse* response,
              UnaryAnswer call);
  // Responds with NOT_LEADER once a successor is known, or after `polls` more looks.
  void RedirectToSuccessor(UnaryAnswer call, int polls);

  RaftLog* log_ = nullptr;
  LogRpcs rpcs_;
  std::function<void(const v1::GetMembersResponse&)> on_change_;

  mutable absl::Mutex mu_;
  v1::GetMembersResponse members_ ABSL_GUARDED_BY(mu_);
  std::string address_ ABSL_GUARDED_BY(mu_);
  std::string former_address_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast
