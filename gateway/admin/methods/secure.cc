// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/methods/secure.h"

#include <optional>
#include <set>
#include <string>
#include <vector>
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "client/admin/access_keys.h"
#include "client/public/cancellation.h"
#include "client/records/reseal.h"
#include "common/base/status_macros.h"
#include "common/rpc/health_check.h"
#include "common/rpc/process_security.h"
#include "common/rpc/retry_policy.h"
#include "common/rpc/server_call.h"
#include "common/rpc/shardctl_client.h"
#include "common/types/error.h"
#include "common/types/role.h"
#include "gateway/admin/methods/call.h"
#include "protos/cluster_service.pb.h"
#include "protos/shardctl_service.pb.h"

namespace ballast::admin {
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
      : call_(call),
        options_(options),
        cluster_id_(call.client.cluster().cluster_id()),
        is_private_(!call.client.cluster().accepts_anyone()) {}

  absl::Status Run() {
    ASSIGN_OR_RETURN(const v1::GetTrustResponse trust, GetTrust(call_));
    controllers_.assign(trust.controllers().begin(), trust.controllers().end());
    if (trust.mode() == v1::SECURITY_MODE_ENFORCED) {
      RETURN_IF_ERROR(SetMode(trust.mode()));
      return SealSecrets(call_);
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
    return is_private_ && !has_master_ ? absl::OkStatus() : SealSecrets(call_);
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
  const std::string cluster_id_;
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
  ASSIGN_OR_RETURN(const auto cluster,
                   call.AskController<v1::ListNodesResponse>(v1::ListNodesRequest()));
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

absl::Status SealSecrets(Call& call) { return client::ResealRecords(call.client); }

void AddSecurityMethods(Handlers& handlers) {
  handlers.Add(Secure);
  handlers.Add(IssueCredentials);
  handlers.Add(ListCredentials);
  handlers.Add(RevokeCredentials);
}

}  // namespace ballast::admin
