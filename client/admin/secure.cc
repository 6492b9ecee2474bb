// SPDX-License-Identifier: Apache-2.0
#include "client/admin/secure.h"

#include <set>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/admin/access_keys.h"
#include "client/admin/verbs.h"
#include "client/credentials.h"
#include "common/base/status_macros.h"
#include "common/rpc/health_check.h"
#include "common/rpc/process_security.h"
#include "common/rpc/retry_policy.h"
#include "common/rpc/server_call.h"
#include "common/security/security_directory.h"

namespace ballast::client {
namespace {

constexpr absl::Duration kServerProbeTimeout = absl::Seconds(2);
constexpr absl::Duration kModeStepLimit = absl::Seconds(30);
// S3 gateways are not registered, so they are given a few polling intervals instead of being asked.
constexpr absl::Duration kModeSpreadTime = absl::Seconds(3);

absl::StatusOr<v1::GetTrustResponse> GetTrust(Command& command) {
  auto trust = command.client->controller().Call<v1::GetTrustResponse>(v1::GetTrustRequest());
  if (!absl::IsUnimplemented(trust.status())) return trust;
  return absl::FailedPreconditionError("the cluster runs an older release; upgrade it first");
}

class Conversion {
 public:
  Conversion(Command& command, const SecureOptions& options)
      : command_(command),
        options_(options),
        cluster_id_(command.client->cluster().cluster_id()),
        is_private_(!command.client->cluster().accepts_anyone()) {}

  absl::Status Run() {
    ASSIGN_OR_RETURN(const v1::GetTrustResponse trust, GetTrust(command_));
    controllers_.assign(trust.controllers().begin(), trust.controllers().end());
    if (trust.mode() == v1::SECURITY_MODE_ENFORCED) {
      RETURN_IF_ERROR(SetMode(trust.mode()));
      if (!options_.out.empty()) RETURN_IF_ERROR(GetOwnCredentials());
      return AccessKeys(*command_.client).SealAll();
    }
    RETURN_IF_ERROR(FindServers());
    if (options_.out.empty() && !GetProcessSecurity().dials_tls &&
        absl::IsPermissionDenied(UseLocalCredentials(command_.options.cluster, cluster_id_))) {
      return absl::FailedPreconditionError(
          "you would lock yourself out: specify --out DIR for your administrator credentials");
    }

    RETURN_IF_ERROR(SetMode(v1::SECURITY_MODE_ENROLLING));
    RETURN_IF_ERROR(AwaitOk(command_, kModeStepLimit, [this] { return CheckAllAcceptTls(); }));
    RETURN_IF_ERROR(GetOwnCredentials());
    RETURN_IF_ERROR(Advance(v1::SECURITY_MODE_ENCRYPTING));
    if (options_.prepare) return absl::OkStatus();
    RETURN_IF_ERROR(Advance(v1::SECURITY_MODE_ENFORCED));
    return AccessKeys(*command_.client).SealAll();
  }

 private:
  absl::Status FindServers() {
    ShardctlClient& controller = command_.client->controller();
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
    // The failed disks of a ballastd need no certificate of their own.
    if (silent.empty() || options_.force || is_private_) return absl::OkStatus();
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
    return absl::UnavailableError(
        absl::StrCat(absl::StrJoin(servers_, ", "),
                     " obtained no certificate; check its log and its release, then try again"));
  }

  absl::Status GetOwnCredentials() {
    if (!options_.out.empty()) {
      RETURN_IF_ERROR(WriteCredentials(command_, {.out = options_.out,
                                                  .role = Role::kAdministrator,
                                                  .name = "ballast secure",
                                                  .valid = kUserCredentialsLifetime})
                          .status());
      return UseCredentialsDirectory(options_.out);
    }
    return GetProcessSecurity().dials_tls
               ? absl::OkStatus()
               : UseLocalCredentials(command_.options.cluster, cluster_id_);
  }

  absl::Status SetMode(v1::SecurityMode mode) {
    v1::SetSecurityModeRequest request;
    request.set_mode(mode);
    request.set_certificate_lifetime_ms(
        static_cast<uint64_t>(absl::ToInt64Milliseconds(options_.certificate_lifetime)));
    return command_.client->controller().Call<v1::SetSecurityModeResponse>(request).status();
  }

  absl::Status Advance(v1::SecurityMode mode) {
    if (!is_private_) RealPacer().Wait(kModeSpreadTime, &command_.cancel);
    RETURN_IF_ERROR(SetMode(mode));
    RETURN_IF_ERROR(AwaitOk(command_, kModeStepLimit, [&]() -> absl::Status {
      ASSIGN_OR_RETURN(const auto cluster, command_.client->controller().GetCluster());
      if (cluster.security_mode() >= static_cast<uint32_t>(mode)) return absl::OkStatus();
      return absl::UnavailableError("the controller has not applied the change; check its log");
    }));
    if (!is_private_ && mode == v1::SECURITY_MODE_ENFORCED) {
      RealPacer().Wait(kModeSpreadTime / 2, &command_.cancel);
    }
    return absl::OkStatus();
  }

  Command& command_;
  const SecureOptions& options_;
  const std::string cluster_id_;
  const bool is_private_;  // a single-machine ballastd, which nobody else can reach
  std::vector<std::string> controllers_;
  std::set<std::string> servers_;  // not yet known to accept TLS
};

}  // namespace

absl::Status SecureCluster(Command& command, const SecureOptions& options) {
  return Conversion(command, options).Run();
}

absl::StatusOr<v1::Principal> WriteCredentials(Command& command,
                                               const CredentialsOptions& options) {
  ASSIGN_OR_RETURN(const v1::GetTrustResponse trust, GetTrust(command));
  if (trust.mode() == v1::SECURITY_MODE_OPEN) {
    return absl::FailedPreconditionError("the cluster is not secured; run 'ballast secure' first");
  }
  ASSIGN_OR_RETURN(const auto store,
                   security::SecurityStore::Open(PosixFileSystem(), {options.out}));
  if (store->Get().has_certificate()) {
    ASSIGN_OR_RETURN(
        const auto authority,
        command.client->controller().Call<v1::GetAuthorityResponse>(v1::GetAuthorityRequest()));
    if (authority.authority() != store->Get().credentials.authority) {
      return absl::FailedPreconditionError(
          absl::StrCat(options.out, " holds the credentials of another cluster"));
    }
  }
  v1::IssueCertificateRequest request;
  ASSIGN_OR_RETURN(*request.mutable_public_key(), store->EnsureKey());
  request.set_role(RoleName(options.role));
  request.set_name(options.name);
  request.set_valid_ms(static_cast<uint64_t>(absl::ToInt64Milliseconds(options.valid)));
  ASSIGN_OR_RETURN(const auto issued,
                   command.client->controller().Call<v1::IssueCertificateResponse>(request));
  RETURN_IF_ERROR(store->Update([&](security::StoredSecurity& stored) {
    stored.credentials.authority = issued.certificates().authority();
    stored.credentials.certificate = issued.certificates().own();
    if (options.role != Role::kNode) return;
    // A server enforces these from its first moment.
    stored.cluster_id = command.client->cluster().cluster_id();
    stored.mode = trust.mode();
    stored.revoked.insert(trust.revoked().begin(), trust.revoked().end());
  }));
  return issued.principal();
}

}  // namespace ballast::client
