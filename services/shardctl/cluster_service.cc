// SPDX-License-Identifier: Apache-2.0
#include "protos/cluster_service.grpc.pb.h"
#include "services/shardctl/core/cluster_rules.h"
#include "services/shardctl/core/rotation_rules.h"
#include "services/shardctl/port_probe.h"
#include "services/shardctl/shardctl_service.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "absl/algorithm/container.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "common/env/clock.h"
#include "common/rpc/trust/process_security.h"
#include "common/security/crypto.h"
#include "common/security/join_token.h"
#include "common/security/key_files.h"
#include "common/types/error.h"
#include "services/shardctl/authority_keys.h"

namespace ballast::shardctl {
namespace {

constexpr size_t kNonceBytesMin = 16;
constexpr size_t kNonceBytesMax = 64;

uint64_t WallMs() { return static_cast<uint64_t>(absl::ToUnixMillis(RealClock().WallNow())); }

// A check without ports only asks about a token or a key.
absl::Status CheckWrapsKeys(const v1::EnrollRequest& request) {
  const std::string& id = request.wrapping_key_id();
  if (!security::IsWrapping() || (request.check_only() && request.probe_ports() == 0) ||
      request.wrapping_is_chosen() || (!id.empty() && id == security::WrappingKeyId())) {
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(
      security::WrappingOrigin() == security::kSecretKeyOrigin
          ? "the cluster wraps its sealing key, and MINIO_KMS_SECRET_KEY differs on this machine "
            "or "
            "is not in use; give all machines the same value, or set --sealing-key-wrap"
          : "the cluster wraps its sealing key with Vault; give this machine the same "
            "--sealing-key-wrap and MINIO_KMS_VAULT_ variables as the other machines");
}

// The leader's part in giving an open cluster its sealing key. The key is
// used only once a majority of the voters has stored it, so it survives whatever the log survives. Not thread-safe.
class FirstSealingKey {
 public:
  // Stores and offers a key, and returns it when the authority's key may be encrypted with it.
  //   NOT_READY   too few voters have it; other errors: SecurityStore's
  absl::StatusOr<std::string> Prepare(security::SecurityStore& store,
                                      const v1::GetMembersResponse& group) {
    RETURN_IF_ERROR(store.Update([](security::StoredSecurity& stored) {
      if (stored.named_sealing_keys.empty()) {
        stored.named_sealing_keys.insert(security::RandomBytes(security::kSealingKeyBytes));
      }
    }));
    RETURN_IF_ERROR(store.CheckRequiredCopies());
    if (offered_.empty()) offered_ = *store.Get().named_sealing_keys.begin();
    if (group.members_size() == 1) {
      RETURN_IF_ERROR(store.Update(
          [this](security::StoredSecurity& stored) { stored.sealing_key = offered_; }));
      return offered_;
    }
    holders_.insert(group.node_id());
    int margin = 0;
    for (const v1::GroupMember& member : group.members()) {
      if (member.voter()) margin += holders_.contains(member.node_id()) ? 1 : -1;
    }
    if (margin > 0) return offered_;
    return NotReadyError(
        "a majority of the controllers has yet to store the sealing key; if that lasts, check "
        "their "
        "logs and upgrade them",
        absl::Milliseconds(200));
  }

  void OnPoll(const ClusterRecord& record, const v1::GetTrustRequest& request,
              v1::GetTrustResponse& response) {
    if (request.controller_node_id() == 0) return;
    if (record.mode() == v1::SECURITY_MODE_ENROLLING)
      response.set_sealed_authority_key(record.sealed_authority_key());
    if (record.mode() != v1::SECURITY_MODE_OPEN || offered_.empty()) return;
    response.set_offered_sealing_key(offered_);
    if (absl::c_linear_search(request.stored_sealing_key_ids(), security::SealingKeyId(offered_))) {
      holders_.insert(request.controller_node_id());
    } else {
      holders_.erase(request.controller_node_id());
    }
  }

 private:
  std::string offered_;
  std::set<uint32_t> holders_;  // node ids
};

class ClusterService final : public v1::Cluster::CallbackService {
 public:
  using Reactor = grpc::ServerUnaryReactor;
  using Context = grpc::CallbackServerContext;

  ClusterService(LogCalls& calls, const ConfigMachine& machine, security::SecurityStore* security,
                 std::function<v1::GetMembersResponse()> members)
      : calls_(calls), machine_(machine), security_(security), members_(std::move(members)) {}

  Reactor* GetAuthority(Context* context, const v1::GetAuthorityRequest* request,
                        v1::GetAuthorityResponse* response) override {
    return calls_.ReadWithoutClusterId(context, [this, request, response]() -> absl::Status {
      const ClusterRecord& record = machine_.cluster();
      if (record.authority().empty()) {
        return absl::FailedPreconditionError("the cluster is not secured");
      }
      response->set_authority(record.authority());
      response->set_cluster_id(calls_.cluster_id());
      response->set_unix_ms(WallMs());
      const ClusterRecord::Invitation* const standing = StandingInvitation(record);
      const std::string& nonce = request->nonce();
      if (standing != nullptr && nonce.size() >= kNonceBytesMin && nonce.size() <= kNonceBytesMax) {
        response->set_proof(
            security::AuthorityProof(standing->secret_sha256(), nonce, record.authority()));
      }
      return absl::OkStatus();
    });
  }

  Reactor* Enroll(Context* context, const v1::EnrollRequest* request,
                  v1::EnrollResponse* response) override {
    return Amend(context, [this, request, response](ClusterRecord& record, uint64_t now_ms) {
      ClusterRecord scratch = request->check_only() ? record : ClusterRecord();
      v1::EnrollRequest normalized = *request;
      ASSIGN_OR_RETURN(*normalized.mutable_public_key(),
                       security::NormalizePublicKey(request->public_key()));
      ASSIGN_OR_RETURN(const ClusterRecord::Node* const node,
                       EnrollNode(request->check_only() ? scratch : record, normalized,
                                  {.secret_sha256 = security::Sha256(request->secret()),
                                   .new_principal_id = MakeUuid(),
                                   .node_id_min = FirstUnusedNodeId(),
                                   .now_ms = now_ms}));
      RETURN_IF_ERROR(CheckWrapsKeys(*request));
      if (request->check_only()) {
        return request->probe_ports() == 0
                   ? absl::OkStatus()
                   : probes_.Poll(request->address(), request->probe_ports());
      }
      ASSIGN_OR_RETURN(
          *response->mutable_certificates(),
          Certify(record, *FindPrincipal(record, node->principal_id()), Stored(), 0, now_ms));
      *response->mutable_node() = ToWire(*node);
      *response->mutable_trust() = Trust(record);
      const security::StoredSecurity stored = Stored();
      response->set_sealing_key(stored.sealing_key);
      for (const std::string& key : stored.OtherSealingKeys())
        response->add_other_sealing_keys(key);
      response->set_shard_count(machine_.shard_count());
      return absl::OkStatus();
    });
  }

  Reactor* CreateInvitation(Context* context, const v1::CreateInvitationRequest* request,
                            v1::CreateInvitationResponse* response) override {
    return Amend(context, [this, request, response](ClusterRecord& record, uint64_t now_ms) {
      if (request->secret().size() < security::kInvitationSecretBytes) {
        return InvalidArgument("the secret of an invitation must have at least 16 bytes");
      }
      ASSIGN_OR_RETURN(
          const uint64_t expires_ms,
          AddInvitation(record, security::Sha256(request->secret()), request->valid_ms(), now_ms));
      response->set_expires_unix_ms(expires_ms);
      response->set_authority(record.authority());
      calls_.AddControllers(*response);
      return absl::OkStatus();
    });
  }

  Reactor* IssueCertificate(Context* context, const v1::IssueCertificateRequest* request,
                            v1::IssueCertificateResponse* response) override {
    return Amend(context, [this, request, response](ClusterRecord& record, uint64_t now_ms) {
      v1::IssueCertificateRequest normalized = *request;
      ASSIGN_OR_RETURN(*normalized.mutable_public_key(),
                       security::NormalizePublicKey(request->public_key()));
      ASSIGN_OR_RETURN(ClusterRecord::Principal* const principal,
                       AddPrincipal(record, normalized, MakeUuid()));
      ASSIGN_OR_RETURN(*response->mutable_certificates(),
                       Certify(record, *principal, Stored(), request->valid_ms(), now_ms));
      *response->mutable_principal() = ToWire(*principal);
      return absl::OkStatus();
    });
  }

  Reactor* RenewCertificate(Context* context, const v1::RenewCertificateRequest* /*request*/,
                            v1::RenewCertificateResponse* response) override {
    return Amend(context, [this, response, caller = CallerOf(*context)](ClusterRecord& record,
                                                                        uint64_t now_ms) {
      ClusterRecord::Principal* const principal = FindPrincipal(record, caller.principal_id);
      if (principal == nullptr || principal->revoked() ||
          principal->role() != RoleName(Role::kNode)) {
        return absl::FailedPreconditionError(
            "only the current certificate of a machine can be renewed");
      }
      ASSIGN_OR_RETURN(*response->mutable_certificates(),
                       Certify(record, *principal, Stored(), 0, now_ms));
      return absl::OkStatus();
    });
  }

  Reactor* RevokePrincipal(Context* context, const v1::RevokePrincipalRequest* request,
                           v1::RevokePrincipalResponse* /*response*/) override {
    return Amend(context, [request](ClusterRecord& record, uint64_t now_ms) {
      if (request->force() && FindPrincipal(record, request->id()) == nullptr) {
        return RevokeUnlisted(record, request->id(), now_ms);
      }
      return shardctl::RevokePrincipal(record, request->id());
    });
  }

  Reactor* GetTrust(Context* context, const v1::GetTrustRequest* request,
                    v1::GetTrustResponse* response) override {
    const auto decide = [this, context, request,
                         response]() -> absl::StatusOr<std::optional<log::Command>> {
      const ClusterRecord& record = machine_.cluster();
      *response = Trust(record);
      first_key_.OnPoll(record, *request, *response);
      if (!IsRotating(record)) return std::nullopt;
      const Caller caller = CallerOf(*context);
      if (caller.role != Role::kNode) return std::nullopt;
      *response->mutable_rotation() = OrderFor(record, caller.principal_id);
      const std::optional<KeyClaim> claim =
          NoteReport(caller.principal_id, CertificateOfCaller(*context), request->rotation());
      if (!claim.has_value()) return std::nullopt;
      log::Command command;
      *command.mutable_claim_key() = *claim;
      return command;
    };
    const auto unchanged = [this, request] {
      const ClusterRecord& record = machine_.cluster();
      return request->known_version() != 0 && request->known_version() == record.version() &&
             !IsRotating(record);
    };
    return calls_.DecidePoll(context, unchanged, decide);
  }

  Reactor* SetSecurityMode(Context* context, const v1::SetSecurityModeRequest* request,
                           v1::SetSecurityModeResponse* /*response*/) override {
    return Amend(context, [this, request](ClusterRecord& record, uint64_t now_ms) {
      RETURN_IF_ERROR(AdvanceMode(record, *request));
      const bool needs_authority = record.mode() != v1::SECURITY_MODE_OPEN;
      return needs_authority && record.authority().empty() ? CreateAuthority(record, now_ms)
                                                           : absl::OkStatus();
    });
  }

  Reactor* GetSealingKey(Context* context, const v1::GetSealingKeyRequest* /*request*/,
                         v1::GetSealingKeyResponse* response) override {
    absl::Status status = CheckClusterId(*context, calls_.cluster_id());
    const security::StoredSecurity stored = Stored();
    // In this order: a new key is stored only after the old authority is refused.
    status.Update(RecheckCaller(*context));
    if (!status.ok()) return FinishNow(context, status);
    response->set_key(stored.sealing_key);
    for (const std::string& key : stored.OtherSealingKeys()) response->add_other_keys(key);
    if (response->key().empty()) {
      status.Update(absl::NotFoundError("this controller has no sealing key"));
    }
    return FinishNow(context, status);
  }

  Reactor* GetRotation(Context* context, const v1::GetRotationRequest* /*request*/,
                       v1::GetRotationResponse* response) override {
    return calls_.Read(context, [this, response] {
      const ClusterRecord& record = machine_.cluster();
      response->set_phase(PhaseOf(record));
      for (auto& waiting : FindWaiting(record, reports_, /*force=*/false, WallMs())) {
        *response->add_waiting() = std::move(waiting);
      }
      const std::string key = Stored().sealing_key;
      for (const std::string& id :
           SealingKeysInUse(record, key.empty() ? "" : security::SealingKeyId(key))) {
        response->add_sealing_key_ids(id);
      }
      *response->mutable_removed_key_holders() = record.rotation().removed_key_holders();
      response->set_previous_sealing_key_id(record.rotation().previous_sealing_key_id());
      response->set_finished_unix_ms(record.rotation().finished_unix_ms());
      return absl::OkStatus();
    });
  }

  Reactor* AdvanceRotation(Context* context, const v1::AdvanceRotationRequest* request,
                           v1::AdvanceRotationResponse* /*response*/) override {
    return Amend(context, [this, request](ClusterRecord& record, uint64_t now_ms) {
      if (request->from_phase() != PhaseOf(record) ||
          !FindWaiting(record, reports_, request->force(), now_ms).empty()) {
        return absl::OkStatus();
      }
      if (!IsRotating(record)) return BeginRotation(record, MakeUuid());
      if (PhaseOf(record) == v1::ROTATION_PHASE_PREPARING) {
        RETURN_IF_ERROR(AddNextKeys(record, Stored(), calls_.cluster_id(), now_ms));
      }
      EndPhase(record, now_ms);
      return absl::OkStatus();
    });
  }

  Reactor* GetLocalCredentials(Context* context, const v1::GetLocalCredentialsRequest* /*request*/,
                               v1::GetLocalCredentialsResponse* response) override {
    const security::StoredSecurity stored = Stored();
    absl::Status status = CheckClusterId(*context, calls_.cluster_id());
    if (stored.administrator.empty() || !stored.has_certificate()) {
      status.Update(absl::NotFoundError("this controller has no administrator certificate"));
    }
    response->set_authority(stored.credentials.authority);
    response->set_certificate(stored.administrator);
    response->set_key(stored.credentials.key);
    return FinishNow(context, status);
  }

  Reactor* ListNodes(Context* context, const v1::ListNodesRequest* request,
                     v1::ListNodesResponse* response) override {
    const auto fill = [this, response] {
      const ClusterRecord& record = machine_.cluster();
      for (const auto& node : record.nodes()) *response->add_nodes() = ToWire(node);
      for (const auto& one : record.principals()) *response->add_principals() = ToWire(one);
      response->set_mode(static_cast<v1::SecurityMode>(record.mode()));
      response->set_machines_provisioned(record.machines_provisioned());
      if (record.has_layout()) *response->mutable_layout() = ToWire(record.layout());
      return absl::OkStatus();
    };
    return request->stale_ok() ? calls_.ReadStale(context, fill) : calls_.Read(context, fill);
  }

  Reactor* UpdateNode(Context* context, const v1::UpdateNodeRequest* request,
                      v1::UpdateNodeResponse* response) override {
    return Amend(context, [request, response](ClusterRecord& record, uint64_t /*now_ms*/) {
      ASSIGN_OR_RETURN(const ClusterRecord::Node* const node,
                       shardctl::UpdateNode(record, *request));
      *response->mutable_node() = ToWire(*node);
      return absl::OkStatus();
    });
  }

  Reactor* SetNodeState(Context* context, const v1::SetNodeStateRequest* request,
                        v1::SetNodeStateResponse* /*response*/) override {
    return Amend(context, [request](ClusterRecord& record, uint64_t /*now_ms*/) {
      return shardctl::SetNodeState(record, *request);
    });
  }

  Reactor* SetGroupLayout(Context* context, const v1::SetGroupLayoutRequest* request,
                          v1::SetGroupLayoutResponse* /*response*/) override {
    return Amend(context, [this, request](ClusterRecord& record, uint64_t /*now_ms*/) {
      return shardctl::SetGroupLayout(record, request->layout(), machine_.configs());
    });
  }

 private:
  using Change = std::function<absl::Status(ClusterRecord& record, uint64_t now_ms)>;

  // Runs `change` on the executor, and logs the record if it differs afterwards.
  Reactor* Amend(Context* context, Change change) {
    return calls_.Decide(
        context,
        [this, context,
         change = std::move(change)]() -> absl::StatusOr<std::optional<log::Command>> {
          RETURN_IF_ERROR(RecheckCaller(*context));
          log::Command command;
          ClusterRecord& record = *command.mutable_put_cluster();
          record = machine_.cluster();
          const uint64_t now_ms = WallMs();
          PruneExpired(record, now_ms);
          const std::string before = record.SerializeAsString();
          RETURN_IF_ERROR(change(record, now_ms));
          const std::string after = record.SerializeAsString();
          if (after == before) return std::nullopt;
          if (after.size() > kClusterRecordBytesMax) {
            return absl::FailedPreconditionError("the record of machines and credentials is full");
          }
          record.set_version(record.version() + 1);
          return command;
        });
  }

  security::StoredSecurity Stored() const {
    return security_ == nullptr ? security::StoredSecurity() : security_->Get();
  }

  // Writes to the disk on the log's executor, once in the life of a cluster.
  absl::Status CreateAuthority(ClusterRecord& record, uint64_t now_ms) {
    if (security_ == nullptr) {
      return absl::FailedPreconditionError("this controller has no directory for credentials");
    }
    security::StoredSecurity stored = Stored();
    if (stored.sealing_key.empty()) {
      ASSIGN_OR_RETURN(stored.sealing_key, first_key_.Prepare(*security_, members_()));
    }
    return AddFirstAuthority(record, stored, calls_.cluster_id(), now_ms);
  }

  // Ignores a report that is not from the holder of the principal's registered key. Returns what
  // has to be logged for it.
  std::optional<KeyClaim> NoteReport(const std::string& principal_id,
                                     const std::string& certificate, v1::RotationReport report) {
    const ClusterRecord& record = machine_.cluster();
    if (report.rotation_id() != record.rotation().id()) return std::nullopt;
    // Spares the work below for a report that is repeated with every poll.
    const auto known = reports_.find(principal_id);
    if (known != reports_.end() &&
        known->second.SerializeAsString() == report.SerializeAsString()) {
      return std::nullopt;
    }
    const auto public_key = security::PublicKeyOfCertificate(certificate);
    if (!public_key.ok() || !IsRegisteredServer(record, principal_id, *public_key)) {
      return std::nullopt;
    }
    const auto next = security::NormalizePublicKey(report.next_public_key());
    if (!next.ok()) return std::nullopt;
    report.set_next_public_key(*next);
    return AddReport(record, reports_, principal_id, report);
  }

  v1::GetTrustResponse Trust(const ClusterRecord& record) const {
    v1::GetTrustResponse trust = TrustOf(record);
    calls_.AddControllers(trust);
    return trust;
  }

  uint32_t FirstUnusedNodeId() const {
    uint32_t highest = 0;
    const v1::GetMembersResponse controllers = members_();
    for (const v1::GroupMember& member : controllers.members()) {
      highest = std::max(highest, member.node_id());
    }
    if (const ShardConfig* const config = machine_.FindConfig(machine_.current_version())) {
      for (const GroupMembers& group : config->groups) {
        highest = std::max(highest, group.masters.back().node.value());
      }
    }
    return highest + 1;
  }

  LogCalls& calls_;
  const ConfigMachine& machine_;
  security::SecurityStore* const security_;
  const std::function<v1::GetMembersResponse()> members_;
  JoinProbes probes_;
  RotationReports reports_;    // used on the executor
  FirstSealingKey first_key_;  // likewise
};

}  // namespace

std::unique_ptr<grpc::Service> MakeClusterService(LogCalls& calls, const ConfigMachine& machine,
                                                  security::SecurityStore* security,
                                                  std::function<v1::GetMembersResponse()> members) {
  return std::make_unique<ClusterService>(calls, machine, security, std::move(members));
}

}  // namespace ballast::shardctl
