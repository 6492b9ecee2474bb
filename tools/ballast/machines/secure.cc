// SPDX-License-Identifier: Apache-2.0
#include "tools/ballast/machines/secure.h"

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "client/admin/survivor_findings.h"
#include "client/credentials.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/env/file_system.h"
#include "common/rpc/process_security.h"
#include "common/security/certificates.h"
#include "common/security/security_directory.h"
#include "gateway/admin/views.h"
#include "protos/cluster_service.pb.h"
#include "protos/shardctl_service.pb.h"

namespace ballast::client {
namespace {

absl::Status CallSecure(Command& command, const SecureOptions& options,
                        api::SecureRequest::Stop stop) {
  api::SecureRequest request;
  request.set_stop(stop);
  request.set_force(options.force);
  request.set_certificate_lifetime_ms(absl::ToInt64Milliseconds(options.certificate_lifetime));
  return command.Call<api::SecureResponse>(request).status();
}

// An access key works before and after, and so does the user of a controller's machine.
bool WouldLockOut(const Command& command) {
  if (command.client == nullptr || GetProcessSecurity().dials_tls) return false;
  const v1::GetClusterResponse& cluster = command.client->cluster();
  return cluster.security_mode() < v1::SECURITY_MODE_ENFORCED &&
         absl::IsPermissionDenied(
             FetchLocalCredentials(command.options.cluster, cluster.cluster_id()).status());
}

// It stays the same when the authority is replaced.
std::string AuthorityName(const std::string& authority) {
  const auto all = security::ReadAuthorities(authority);
  return all.ok() ? all->front().name : "";
}

}  // namespace

absl::Status SecureCluster(Command& command, const SecureOptions& options) {
  if (!options.out.empty()) {
    RETURN_IF_ERROR(CallSecure(command, options, api::SecureRequest::STOP_ENROLLED));
    RETURN_IF_ERROR(IssueCredentialsInto(command, {.out = options.out,
                                                   .role = Role::kAdministrator,
                                                   .name = "ballast secure",
                                                   .valid = kUserCredentialsLifetime})
                        .status());
    if (command.client != nullptr) RETURN_IF_ERROR(UseCredentialsDirectory(options.out));
  } else if (WouldLockOut(command)) {
    return absl::FailedPreconditionError(
        "you would lock yourself out: specify --out DIR for your administrator credentials");
  }
  return CallSecure(
      command, options,
      options.prepare ? api::SecureRequest::STOP_PREPARED : api::SecureRequest::STOP_UNSPECIFIED);
}

void NoteIncompleteDisks(Command& command) {
  const auto get_status = [&command]() -> absl::StatusOr<ClusterStatus> {
    if (command.client != nullptr) return command.client->Status(&command.cancel);
    ASSIGN_OR_RETURN(const auto response,
                     command.Call<api::GetStatusResponse>(api::GetStatusRequest()));
    return admin::StatusOf(response);
  };
  if (const auto status = get_status(); status.ok()) {
    for (const std::string& line : DescribeIncompleteDisks(*status)) Note(line);
  }
}

absl::StatusOr<api::Credential> IssueCredentialsInto(Command& command,
                                                     const CredentialsOptions& options) {
  ASSIGN_OR_RETURN(auto trust,
                   command.Call<api::ListCredentialsResponse>(api::ListCredentialsRequest()));
  ASSIGN_OR_RETURN(const auto store,
                   security::SecurityStore::Open(PosixFileSystem(), {options.out}));
  if (store->Get().has_certificate() &&
      AuthorityName(trust.authority()) != AuthorityName(store->Get().credentials.authority)) {
    return absl::FailedPreconditionError(
        absl::StrCat(options.out, " holds the credentials of another cluster"));
  }
  const auto earlier = security::ReadCertificate(store->Get().credentials.certificate);
  // The cluster does not know the key of credentials that it does not list.
  if (earlier.ok() && absl::c_linear_search(trust.revoked(), earlier->holder.id)) {
    return absl::FailedPreconditionError("the existing key was revoked; use a new directory");
  }
  api::IssueCredentialsRequest request;
  ASSIGN_OR_RETURN(*request.mutable_public_key(), store->EnsureKey());
  request.set_role(RoleName(options.role));
  request.set_name(options.name);
  request.set_valid_ms(absl::ToInt64Milliseconds(options.valid));
  ASSIGN_OR_RETURN(const auto issued, command.Call<api::IssueCredentialsResponse>(request));
  if (trust.mode() == v1::SECURITY_MODE_OPEN) {  // the call has secured the store
    ASSIGN_OR_RETURN(trust,
                     command.Call<api::ListCredentialsResponse>(api::ListCredentialsRequest()));
  }
  RETURN_IF_ERROR(store->Update([&](security::StoredSecurity& stored) {
    stored.credentials.authority = issued.authority();
    stored.credentials.certificate = issued.certificate();
    if (options.role != Role::kNode) return;
    // A server enforces these from its first moment.
    stored.cluster_id = trust.cluster_id();
    stored.mode = trust.mode();
    stored.revoked.insert(trust.revoked().begin(), trust.revoked().end());
  }));
  if (earlier.ok() && earlier->holder.id != issued.credential().id() &&
      earlier->expires > RealClock().WallNow()) {
    Note(
        absl::StrCat("the cluster did not list these credentials, so they have a new id; copies "
                     "of the earlier certificate work until you run 'ballast credentials revoke "
                     "--force ",
                     earlier->holder.id, "'"));
  }
  return issued.credential();
}

}  // namespace ballast::client
