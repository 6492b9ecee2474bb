// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "common/security/security_directory.h"
#include "protos/cluster_service.grpc.pb.h"
#include "protos/cluster_service.pb.h"
#include "protos/membership_service.pb.h"
#include "services/shardctl/core/cluster_rules.h"
#include "services/shardctl/core/config_machine.h"
#include "services/shardctl/core/rotation_rules.h"
#include "services/shardctl/log_calls.h"
#include "services/shardctl/port_probe.h"

namespace ballast::shardctl {

// The leader's part in giving an open cluster its sealing key. The key is
// used only once a majority of the voters has stored it, so it survives whatever the log survives. Not thread-safe.
class FirstSealingKey {
 public:
  // Stores and offers a key, and returns it when the authority's key may be encrypted with it.
  //   NOT_READY   too few voters have it; other errors: SecurityStore's
  absl::StatusOr<std::string> Prepare(security::SecurityStore& store,
                                      const v1::GetMembersResponse& group);

  void OnPoll(const ClusterRecord& record, const v1::GetTrustRequest& request,
              v1::GetTrustResponse& response);

 private:
  std::string offered_;
  std::set<uint32_t> holders_;  // node ids
};

// The Cluster RPCs. The leader applies a rule of cluster_rules.h to a copy of the record, and logs
// the result; of two concurrent changes, the second gets NOT_READY. Keys and the clock stay out of
// the state machine.
//
// Concurrency and ownership: as ShardctlService.
class ClusterService final : public v1::Cluster::CallbackService {
 public:
  // Without `security`, the cluster cannot be secured through this controller.
  ClusterService(LogCalls& calls, const ConfigMachine& machine, security::SecurityStore* security,
                 std::function<v1::GetMembersResponse()> members)
      : calls_(calls), machine_(machine), security_(security), members_(std::move(members)) {}

  grpc::ServerUnaryReactor* GetAuthority(grpc::CallbackServerContext* context,
                                         const v1::GetAuthorityRequest* request,
                                         v1::GetAuthorityResponse* response) override;
  grpc::ServerUnaryReactor* Enroll(grpc::CallbackServerContext* context,
                                   const v1::EnrollRequest* request,
                                   v1::EnrollResponse* response) override;
  grpc::ServerUnaryReactor* CreateInvitation(grpc::CallbackServerContext* context,
                                             const v1::CreateInvitationRequest* request,
                                             v1::CreateInvitationResponse* response) override;
  grpc::ServerUnaryReactor* IssueCertificate(grpc::CallbackServerContext* context,
                                             const v1::IssueCertificateRequest* request,
                                             v1::IssueCertificateResponse* response) override;
  grpc::ServerUnaryReactor* RenewCertificate(grpc::CallbackServerContext* context,
                                             const v1::RenewCertificateRequest* request,
                                             v1::RenewCertificateResponse* response) override;
  grpc::ServerUnaryReactor* RevokePrincipal(grpc::CallbackServerContext* context,
                                            const v1::RevokePrincipalRequest* request,
                                            v1::RevokePrincipalResponse* response) override;
  grpc::ServerUnaryReactor* GetTrust(grpc::CallbackServerContext* context,
                                     const v1::GetTrustRequest* request,
                                     v1::GetTrustResponse* response) override;
  grpc::ServerUnaryReactor* SetSecurityMode(grpc::CallbackServerContext* context,
                                            const v1::SetSecurityModeRequest* request,
                                            v1::SetSecurityModeResponse* response) override;
  grpc::ServerUnaryReactor* GetSealingKey(grpc::CallbackServerContext* context,
                                          const v1::GetSealingKeyRequest* request,
                                          v1::GetSealingKeyResponse* response) override;
  grpc::ServerUnaryReactor* GetRotation(grpc::CallbackServerContext* context,
                                        const v1::GetRotationRequest* request,
                                        v1::GetRotationResponse* response) override;
  grpc::ServerUnaryReactor* AdvanceRotation(grpc::CallbackServerContext* context,
                                            const v1::AdvanceRotationRequest* request,
                                            v1::AdvanceRotationResponse* response) override;
  grpc::ServerUnaryReactor* GetLocalCredentials(grpc::CallbackServerContext* context,
                                                const v1::GetLocalCredentialsRequest* request,
                                                v1::GetLocalCredentialsResponse* response) override;
  grpc::ServerUnaryReactor* ListNodes(grpc::CallbackServerContext* context,
                                      const v1::ListNodesRequest* request,
                                      v1::ListNodesResponse* response) override;
  grpc::ServerUnaryReactor* UpdateNode(grpc::CallbackServerContext* context,
                                       const v1::UpdateNodeRequest* request,
                                       v1::UpdateNodeResponse* response) override;
  grpc::ServerUnaryReactor* SetNodeState(grpc::CallbackServerContext* context,
                                         const v1::SetNodeStateRequest* request,
                                         v1::SetNodeStateResponse* response) override;
  grpc::ServerUnaryReactor* SetGroupLayout(grpc::CallbackServerContext* context,
                                           const v1::SetGroupLayoutRequest* request,
                                           v1::SetGroupLayoutResponse* response) override;

 private:
  using Change = std::function<absl::Status(ClusterRecord& record, uint64_t now_ms)>;
  // Runs `change` on the executor, and logs the record if it differs afterwards.
  grpc::ServerUnaryReactor* Amend(grpc::CallbackServerContext* context, Change change);

  security::StoredSecurity Stored() const;
  absl::Status CreateAuthority(ClusterRecord& record, uint64_t now_ms);
  // Ignores a report that is not from the holder of the principal's registered key. Returns what
  // has to be logged for it.
  std::optional<KeyClaim> NoteReport(const std::string& principal_id,
                                     const std::string& certificate, v1::RotationReport report);
  v1::GetTrustResponse Trust(const ClusterRecord& record) const;
  uint32_t FirstUnusedNodeId() const;

  LogCalls& calls_;
  const ConfigMachine& machine_;
  security::SecurityStore* const security_;
  const std::function<v1::GetMembersResponse()> members_;
  JoinProbes probes_;
  RotationReports reports_;    // used on the executor
  FirstSealingKey first_key_;  // likewise
};

}  // namespace ballast::shardctl
