// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>

#include "common/raft/log/log_rpcs.h"
#include "common/raft/read_pool.h"
#include "common/raft/rpc/log_backup.h"
#include "common/raft/storage/member_folder.h"
#include "protos/backup_service.grpc.pb.h"

namespace ballast {

// The Backup RPCs of one member of a replicated group.
//
// Concurrency: methods run on gRPC's threads; all state belongs to `executor`. `pool` reads the disk.
// Lifetime: as LogRpcs. `identity` and `machine` outlive this.
class BackupService final : public v1::Backup::CallbackService {
 public:
  BackupService(Executor& executor, const MemberIdentity& identity, const StateMachine& machine,
                ReadPool pool = nullptr);

  // On the executor. Null ends all exports.
  void Attach(ReplicatedLog* log);

  grpc::ServerUnaryReactor* BeginExport(grpc::CallbackServerContext* context,
                                        const v1::BeginExportRequest* request,
                                        v1::BeginExportResponse* response) override;
  grpc::ServerUnaryReactor* ReadExport(grpc::CallbackServerContext* context,
                                       const v1::ReadExportRequest* request,
                                       v1::ReadExportResponse* response) override;
  grpc::ServerUnaryReactor* EndExport(grpc::CallbackServerContext* context,
                                      const v1::EndExportRequest* request,
                                      v1::EndExportResponse* response) override;

 private:
  struct Export {
    StateExport state;
    Executor::TimerId expiry;
  };

  absl::Status Begin(v1::BeginExportResponse& response);
  void Read(const v1::ReadExportRequest& request, v1::ReadExportResponse& response,
            UnaryAnswer call);
  void End(uint64_t id);
  Executor::TimerId ScheduleExpiry(uint64_t id);

  const MemberIdentity& identity_;
  const StateMachine& machine_;
  const ReadPool pool_;
  ReplicatedLog* log_ = nullptr;
  LogRpcs rpcs_;
  std::map<uint64_t, Export> exports_;
};

}  // namespace ballast
