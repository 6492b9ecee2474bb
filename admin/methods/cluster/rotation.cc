// SPDX-License-Identifier: Apache-2.0
#include "admin/methods/cluster/methods.h"

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "admin/methods/call.h"
#include "admin/views.h"
#include "catalog/keys/envelope.h"
#include "catalog/keys/key_ring_store.h"
#include "catalog/keys/missing_keys.h"
#include "catalog/keys/wrapped_nodes.h"
#include "catalog/records/sealing_keys.h"
#include "catalog/records/storage.h"
#include "client/health/findings.h"
#include "client/health/store_findings.h"
#include "client/public/cancellation.h"
#include "common/base/status_macros.h"
#include "common/rpc/peers/health_check.h"
#include "common/rpc/peers/shardctl_client.h"
#include "common/rpc/retry_policy.h"
#include "common/rpc/trust/process_security.h"
#include "common/rpc/unary_call.h"
#include "common/types/cluster/role.h"
#include "common/types/error.h"
#include "protos/admin_machines.pb.h"
#include "protos/admin_rotation.pb.h"
#include "protos/cluster_service.pb.h"
#include "protos/shardctl_service.pb.h"

namespace ballast::admin {
namespace {

constexpr absl::Duration kRotationStatusTimeout = absl::Seconds(2);
constexpr int kWaitingNamedMax = 5;

std::string ProgressOf(v1::RotationPhase phase) {
  const auto step = [phase](const char* text) {
    return absl::StrCat("step ", static_cast<int>(phase), " of 5: ", text);
  };
  switch (phase) {
    case v1::ROTATION_PHASE_PREPARING:
      return step("servers generate new keys");
    case v1::ROTATION_PHASE_TRUSTING:
      return step("servers and clients learn the new authority");
    case v1::ROTATION_PHASE_SWITCHING:
      return step("servers switch to new certificates");
    case v1::ROTATION_PHASE_RETIRING:
      return step("servers refuse the old authority");
    case v1::ROTATION_PHASE_SEALING:
      return step("secrets are encrypted with the new sealing key");
    default:
      return "";
  }
}

std::string RemedyFor(const v1::GetRotationResponse::Waiting& waiting) {
  const v1::Principal& principal = waiting.principal();
  const std::string revoke = absl::StrCat("'ballast credentials revoke ", principal.id(), "'");
  if (principal.role() != RoleName(Role::kNode)) {
    return absl::StrCat("renew these credentials with 'ballast credentials --role ",
                        principal.role(), " --out THEIR_DIRECTORY', run ", revoke,
                        ", or let them lapse with --force");
  }
  if (waiting.leaving()) {
    return absl::StrCat("wait until it is removed, or lock it out now with ", revoke);
  }
  if (waiting.conflict()) {
    return absl::StrCat(
        "two different new keys were reported with its private key, so someone else has a copy; "
        "run ",
        waiting.node().empty()
            ? ""
            : absl::StrCat("'ballast machine remove ", waiting.node(), " --no-wait' and "),
        revoke, ", and add it again after the rotation");
  }
  // The status knows whether a machine is down, and whether its removal would lose data.
  return absl::StrCat("it may only be slow; if this lasts, check its log. ",
                      waiting.node().empty() ? "If it is permanently lost, run " + revoke
                                             : "If it is down, 'ballast status' says what to do");
}

api::KeyRotation KeyRotationOf(const v1::GetRotationResponse& state) {
  api::KeyRotation rotation;
  rotation.set_phase(state.phase());
  rotation.set_progress(ProgressOf(state.phase()));
  for (const v1::GetRotationResponse::Waiting& one : state.waiting()) {
    api::KeyRotation::Waiting& waiting = *rotation.add_waiting();
    waiting.set_id(one.principal().id());
    waiting.set_name(one.node().empty() ? one.principal().name() : one.node());
    waiting.set_role(one.principal().role());
    waiting.set_remedy(RemedyFor(one));
  }
  if (!state.sealing_key_ids().empty()) {
    rotation.set_sealing_key_id(*state.sealing_key_ids().rbegin());
  }
  *rotation.mutable_removed_key_holders() = state.removed_key_holders();
  rotation.set_previous_sealing_key_id(state.previous_sealing_key_id());
  rotation.set_finished_unix_ms(state.finished_unix_ms());
  return rotation;
}

absl::StatusOr<api::KeyRotation> GetKeyRotation(Call& call, const api::GetKeyRotationRequest&) {
  ASSIGN_OR_RETURN(const auto state,
                   call.AskController<v1::GetRotationResponse>(v1::GetRotationRequest()));
  return KeyRotationOf(state);
}

// The old disks had all keys of the ring, so new objects get another one. Returns a warning, or nothing.
absl::StatusOr<std::string> WrapKeyRingAgain(Call& call, const std::string& sealing_key_id) {
  s3::KeyRingStore store(call.client, "");
  ASSIGN_OR_RETURN(const std::optional<s3::crypto::WrappedRing> ring, store.Describe());
  if (!ring.has_value() || ring->master_source != s3::crypto::MasterKey::Source::kSealingKey ||
      ring->master_fingerprint == sealing_key_id) {
    return "";
  }
  const absl::Status status = store.Rotate(/*to_sealing_key=*/true).status();
  if (absl::IsFailedPrecondition(status) && ReasonOf(status) == v1::REASON_UNSPECIFIED) {
    return absl::StrCat("SSE-S3 was left as it is: ", status.message());
  }
  RETURN_IF_ERROR(status);
  return ring->entries.size() < s3::crypto::kRingKeysMax
             ? ""
             : "the key ring of SSE-S3 is full, so new objects use a key that the old disks had";
}

absl::StatusOr<api::KeyRotation> RotateKeys(Call& call, const api::RotateKeysRequest& wanted) {
  ASSIGN_OR_RETURN(const api::KeyRotation before, GetKeyRotation(call, {}));
  if (before.phase() != wanted.from_phase()) return before;
  const v1::GetClusterResponse& cluster = call.client.cluster();
  if (cluster.security_mode() < v1::SECURITY_MODE_ENFORCED && !cluster.accepts_anyone()) {
    RETURN_IF_ERROR(
        SecureCluster(call, api::SecureRequest()));  // one machine, which nobody else reaches
  }
  std::string warning;
  if (before.phase() == v1::ROTATION_PHASE_SEALING) {
    // A controller that has not reported may still give out the old key as the current one.
    if (!before.waiting().empty()) return before;
    RETURN_IF_ERROR(client::ResealRecords(call.client));
    ASSIGN_OR_RETURN(warning, WrapKeyRingAgain(call, before.sealing_key_id()));
    // For writes that were in flight when the key changed.
    RETURN_IF_ERROR(client::ResealRecords(call.client));
  }
  v1::AdvanceRotationRequest request;
  request.set_from_phase(wanted.from_phase());
  request.set_force(wanted.force());
  RETURN_IF_ERROR(call.AskController<v1::AdvanceRotationResponse>(request).status());
  ASSIGN_OR_RETURN(api::KeyRotation after, GetKeyRotation(call, {}));
  if (!warning.empty()) after.add_warnings(warning);
  if (after.phase() != v1::ROTATION_PHASE_UNSPECIFIED) return after;
  if (const auto status = call.client.Status(&call.cancel); status.ok()) {
    for (const std::string& line : client::DescribeIncompleteDisks(*status))
      after.add_warnings(line);
  }
  return after;
}

}  // namespace

void AddStatusWarning(const v1::Finding& finding, api::GetStatusResponse& status) {
  status.mutable_redundancy()->add_warnings(client::FindingLine(finding));
  *status.add_findings() = finding;
  SortFindings(status);
}

void AddRotationStatus(Call& call, api::GetStatusResponse& status) {
  const auto state = call.client.controller().Call<v1::GetRotationResponse>(
      v1::GetRotationRequest(), kRotationStatusTimeout);
  if (!state.ok() || state->phase() == v1::ROTATION_PHASE_UNSPECIFIED) return;
  const api::KeyRotation rotation = KeyRotationOf(*state);
  std::string text =
      absl::StrCat("the cluster's keys are being rotated (", rotation.progress(), ")");
  for (int i = 0; i < std::min(rotation.waiting_size(), kWaitingNamedMax); ++i) {
    absl::StrAppend(&text, i == 0 ? ", waiting for " : ", ", rotation.waiting(i).name());
  }
  if (rotation.waiting_size() > kWaitingNamedMax) {
    absl::StrAppend(&text, " and ", rotation.waiting_size() - kWaitingNamedMax, " more");
  }
  const v1::Finding finding = client::MakeFinding(
      v1::Finding::CODE_KEY_ROTATION, v1::Finding::SEVERITY_WARNING, {}, text,
      {"if the command is no longer running, continue with", "ballast secure --rotate"});
  AddStatusWarning(finding, status);
}

void AddSealingKeyStatus(Call& call, api::GetStatusResponse& status) {
  for (const auto find :
       {s3::FindMissingSealingKeys, s3::FindMasterKeyOnDisks, client::FindUnwrappedSealingKey}) {
    if (const auto finding = find(call.client, &call.cancel)) AddStatusWarning(*finding, status);
  }
  if (const auto advice = client::FindUncopiedSealingKey(call.client, &call.cancel)) {
    *status.add_findings() = *advice;  // notices come last
  }
}

namespace {

// The default for clients and administrators, whose certificates are not renewed automatically.
constexpr absl::Duration kUserLifetime = absl::Hours(24 * 365);
constexpr absl::Duration kServerProbeTimeout = absl::Seconds(2);
constexpr absl::Duration kModeStepLimit = absl::Seconds(30);
// S3 gateways are not registered, so they are given a few polling intervals instead of being asked.
constexpr absl::Duration kModeSpreadTime = absl::Seconds(3);

absl::StatusOr<v1::GetTrustResponse> GetTrust(Call& call) {
  return call.AskController<v1::GetTrustResponse>(v1::GetTrustRequest());
}

class Conversion {
 public:
  Conversion(Call& call, const api::SecureRequest& options)
      : call_(call), options_(options), is_private_(!call.client.cluster().accepts_anyone()) {}

  absl::Status Run() {
    ASSIGN_OR_RETURN(const v1::GetTrustResponse trust, GetTrust(call_));
    controllers_.assign(trust.controllers().begin(), trust.controllers().end());
    if (trust.mode() == v1::SECURITY_MODE_ENFORCED) {
      RETURN_IF_ERROR(SetMode(trust.mode()));
      return client::ResealRecords(call_.client);
    }
    RETURN_IF_ERROR(FindServers());
    RETURN_IF_ERROR(SetMode(v1::SECURITY_MODE_ENROLLING));
    RETURN_IF_ERROR(call_.Await(kModeStepLimit, [this] { return CheckAllAcceptTls(); }));
    if (options_.stop() == api::SecureRequest::STOP_ENROLLED) return absl::OkStatus();
    if (call_.obtain_credentials) RETURN_IF_ERROR(call_.obtain_credentials());
    RETURN_IF_ERROR(Advance(v1::SECURITY_MODE_ENCRYPTING));
    if (options_.stop() == api::SecureRequest::STOP_PREPARED) return absl::OkStatus();
    RETURN_IF_ERROR(Advance(v1::SECURITY_MODE_ENFORCED));
    // Its masters may be waiting for the credentials that can now be issued.
    return is_private_ && !has_master_ ? absl::OkStatus() : client::ResealRecords(call_.client);
  }

 private:
  absl::Status FindServers() {
    ShardctlClient& controller = call_.client.controller();
    ASSIGN_OR_RETURN(const v1::QueryResponse current, controller.Query(v1::QueryRequest()));
    ASSIGN_OR_RETURN(const v1::WatchResponse known, controller.Watch(v1::WatchRequest()));
    servers_.insert(controllers_.begin(), controllers_.end());
    for (const v1::GroupInfo& group : current.configuration().groups()) {
      for (const v1::MasterAddress& master : group.masters()) servers_.insert(master.address());
    }
    for (const v1::RegisteredServer& server : known.registry().servers()) {
      if (server.state() != v1::SERVER_STATE_REMOVED && !server.no_placement()) {
        servers_.insert(server.address());
      }
    }
    std::vector<std::string> silent;
    std::erase_if(servers_, [&](const std::string& address) {
      if (AskHealth(address, "", kServerProbeTimeout).ok()) return false;
      silent.push_back(address);
      return true;
    });
    for (const v1::GroupInfo& group : current.configuration().groups()) {
      for (const auto& master : group.masters()) has_master_ |= servers_.contains(master.address());
    }
    // The failed disks of a ballastd need no certificate of their own.
    if (silent.empty() || options_.force() || is_private_) return absl::OkStatus();
    return absl::FailedPreconditionError(absl::StrCat(
        absl::StrJoin(silent, ", "),
        " would be locked out: start or remove what is down, or use --force and later give it "
        "credentials from 'ballast credentials --role node'"));
  }

  // A server without a certificate closes TLS connections; any response shows that it has one.
  absl::Status CheckAllAcceptTls() {
    std::erase_if(servers_, [](const std::string& address) {
      return !IsRetryable(CallServer<v1::GetClusterResponse>(*MakeEnrollmentChannel(address, ""),
                                                             "", v1::GetClusterRequest(),
                                                             kServerProbeTimeout)
                              .status());
    });
    if (servers_.empty()) return absl::OkStatus();
    return absl::UnavailableError(absl::StrCat(
        absl::StrJoin(servers_, ", "), " obtained no certificate; check its log, then try again"));
  }

  absl::Status SetMode(v1::SecurityMode mode) {
    v1::SetSecurityModeRequest request;
    request.set_mode(mode);
    request.set_certificate_lifetime_ms(options_.certificate_lifetime_ms());
    return call_.AskController<v1::SetSecurityModeResponse>(request).status();
  }

  absl::Status Advance(v1::SecurityMode mode) {
    if (!is_private_) client::RealPacer().Wait(kModeSpreadTime, &call_.cancel);
    RETURN_IF_ERROR(SetMode(mode));
    RETURN_IF_ERROR(call_.Await(kModeStepLimit, [&]() -> absl::Status {
      ASSIGN_OR_RETURN(const auto cluster, call_.client.controller().GetCluster());
      if (cluster.security_mode() >= static_cast<uint32_t>(mode)) return absl::OkStatus();
      return absl::UnavailableError("the controller has not applied the change; check its log");
    }));
    if (!is_private_ && mode == v1::SECURITY_MODE_ENFORCED) {
      client::RealPacer().Wait(kModeSpreadTime / 2, &call_.cancel);
    }
    return absl::OkStatus();
  }

  Call& call_;
  const api::SecureRequest& options_;
  const bool is_private_;  // it admits only the users of its one machine
  bool has_master_ = false;
  std::vector<std::string> controllers_;
  std::set<std::string> servers_;  // not yet known to accept TLS
};

absl::StatusOr<api::SecureResponse> Secure(Call& call, const api::SecureRequest& request) {
  RETURN_IF_ERROR(SecureCluster(call, request));
  ASSIGN_OR_RETURN(const v1::GetTrustResponse trust, GetTrust(call));
  api::SecureResponse response;
  response.set_secured(trust.mode() == v1::SECURITY_MODE_ENFORCED);
  return response;
}

api::Credential CredentialOf(const v1::Principal& principal) {
  api::Credential credential;
  credential.set_id(principal.id());
  credential.set_name(principal.name());
  credential.set_role(principal.role());
  credential.set_expires_unix_ms(principal.expires_unix_ms());
  credential.set_revoked(principal.revoked());
  return credential;
}

absl::StatusOr<api::IssueCredentialsResponse> IssueCredentials(
    Call& call, const api::IssueCredentialsRequest& wanted) {
  const std::optional<Role> role = ParseRole(wanted.role());
  if (!role.has_value()) return InvalidArgument("'role' must be client, node or administrator");
  ASSIGN_OR_RETURN(const v1::GetTrustResponse trust, GetTrust(call));
  if (trust.mode() == v1::SECURITY_MODE_OPEN) {
    if (call.client.cluster().accepts_anyone()) {
      return absl::FailedPreconditionError(
          "the cluster is not secured; run 'ballast secure' first");
    }
    RETURN_IF_ERROR(SecureCluster(call, api::SecureRequest()));
  }
  v1::IssueCertificateRequest request;
  request.set_public_key(wanted.public_key());
  request.set_role(wanted.role());
  request.set_name(wanted.name().empty() ? wanted.role() : wanted.name());
  request.set_valid_ms(wanted.valid_ms() == 0 && role != Role::kNode
                           ? absl::ToInt64Milliseconds(kUserLifetime)
                           : wanted.valid_ms());
  ASSIGN_OR_RETURN(const auto issued, call.AskController<v1::IssueCertificateResponse>(request));
  api::IssueCredentialsResponse response;
  *response.mutable_credential() = CredentialOf(issued.principal());
  response.set_authority(issued.certificates().authority());
  response.set_certificate(issued.certificates().own());
  return response;
}

absl::StatusOr<api::ListCredentialsResponse> ListCredentials(Call& call,
                                                             const api::ListCredentialsRequest&) {
  ASSIGN_OR_RETURN(const v1::GetTrustResponse trust, GetTrust(call));
  ASSIGN_OR_RETURN(const auto cluster, call.ReadNodes());
  api::ListCredentialsResponse response;
  for (const v1::Principal& principal : cluster.principals())
    *response.add_credentials() = CredentialOf(principal);
  *response.mutable_revoked() = trust.revoked();
  response.set_mode(trust.mode());
  response.set_cluster_id(call.cluster_id());
  if (trust.mode() == v1::SECURITY_MODE_OPEN) return response;
  ASSIGN_OR_RETURN(const auto authority,
                   call.AskController<v1::GetAuthorityResponse>(v1::GetAuthorityRequest()));
  response.set_authority(authority.authority());
  return response;
}

absl::StatusOr<api::RevokeCredentialsResponse> RevokeCredentials(
    Call& call, const api::RevokeCredentialsRequest& wanted) {
  v1::RevokePrincipalRequest request;
  request.set_id(wanted.id());
  request.set_force(wanted.force());
  RETURN_IF_ERROR(call.AskController<v1::RevokePrincipalResponse>(request).status());
  api::RevokeCredentialsResponse response;
  response.set_revoked(wanted.id());
  return response;
}

}  // namespace

absl::Status SecureCluster(Call& call, const api::SecureRequest& request) {
  return Conversion(call, request).Run();
}

void AddSecurityMethods(Handlers& handlers) {
  handlers.Add(GetKeyRotation, RotateKeys, Secure, IssueCredentials, ListCredentials,
               RevokeCredentials);
}

}  // namespace ballast::admin
