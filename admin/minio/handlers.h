// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "admin/contract.h"
#include "admin/minio/json_fields.h"
#include "admin/service.h"
#include "catalog/protocol/s3_error.h"
#include "catalog/protocol/target.h"
#include "common/base/status_macros.h"

namespace ballast::admin::minio {

// MinIO's admin API (docs/s3/minio_admin.md). It translates requests into calls of the admin service,
// which authorizes and audits them. Thread-safe.

inline constexpr absl::string_view kPathPrefix = "/minio/admin/";
inline constexpr absl::string_view kKmsPathPrefix = "/minio/kms/";

// Unless `enabled`, it refuses all requests. Requires: the target starts with one of those prefixes.
void HandleRequest(Service& service, bool enabled, absl::Duration uptime,
                   const s3::Request& request, s3::Response& response);

// One request whose caller has the action of its route.
struct Exchange {
  Service& service;
  Requester requester;
  absl::string_view host;
  absl::Duration uptime;        // of this endpoint
  absl::string_view path = "";  // as in Route
  s3::Query query = {};
  std::string body = "";  // decrypted
  Reach reach = Reach::kOwnKeys;
  s3::Response* reply = nullptr;  // for further headers, and for streams

  bool is_ldap() const { return absl::StartsWith(path, "idp/ldap/"); }
  std::string Parameter(absl::string_view name) const { return std::string(query.Get(name)); }
  // The parameter "status".
  absl::StatusOr<bool> DisabledParameter() const;
  absl::StatusOr<Value> JsonBody() const;
  // The name under which the store's own account appears, as MinIO's root user.
  std::string RootUser() const;

  // Runs the method of `request` with the route's action. Unless it is OK, `not_found` replaces NOT_FOUND.
  template <typename Response>
  absl::StatusOr<Response> Call(const Message& request, const absl::Status& not_found = {}) const {
    Response response;
    const auto keep = [&response](const Message& result) {
      response.CopyFrom(result);
      return absl::OkStatus();
    };
    RETURN_IF_ERROR(Run(request, keep, not_found));
    return response;
  }

  // The same without the response.
  absl::Status Do(const Message& request, const absl::Status& not_found = {}) const {
    return Run(
        request, [](const Message&) { return absl::OkStatus(); }, not_found);
  }

  // The same for any number of responses.
  absl::Status Run(const Message& request, Emit emit, const absl::Status& not_found = {}) const;
};

// Sends the error as JSON, with these further members.
void SendError(const absl::Status& status, Value body, s3::Response& response);

// Gives an error with the code `from` that of `to`, and keeps its message.
absl::Status Recode(const absl::Status& status, absl::StatusCode from, const s3::ErrorCode& to);

// The handlers of the routes in admin_api.cc. Each returns the body of its response, not yet encrypted.

using Body = absl::StatusOr<std::string>;

inline Body NoBody(const absl::Status& status) { return status.ok() ? Body("") : status; }

// users.cc
Body AddUser(Exchange& exchange);
Body ChangeOwnSecret(Exchange& exchange);
Body RemoveUser(Exchange& exchange);
Body SetUserStatus(Exchange& exchange);
Body DescribeUser(Exchange& exchange);
Body ListUsers(Exchange& exchange);
Body UpdateGroupMembers(Exchange& exchange);
Body DescribeGroup(Exchange& exchange);
Body ListGroups(Exchange& exchange);
Body SetGroupStatus(Exchange& exchange);
Body AddPolicy(Exchange& exchange);
Body RemovePolicy(Exchange& exchange);
Body DescribePolicy(Exchange& exchange);
Body ListPolicies(Exchange& exchange);
Body AttachPolicies(Exchange& exchange);
Body DetachPolicies(Exchange& exchange);
Body ReplacePolicies(Exchange& exchange);
Body ListPolicyEntities(Exchange& exchange);
Body ListLdapPolicyEntities(Exchange& exchange);
Body RevokeLdapSessions(Exchange& exchange);
// NoSuchUser.
absl::StatusOr<api::User> ReadUser(const Exchange& exchange, const std::string& name);
absl::StatusOr<api::ListUsersResponse> ReadUsers(const Exchange& exchange);

// service_accounts.cc
Body AddServiceAccount(Exchange& exchange);
Body UpdateServiceAccount(Exchange& exchange);
Body RemoveServiceAccount(Exchange& exchange);
Body DescribeServiceAccount(Exchange& exchange);
Body DescribeAccessKey(Exchange& exchange);
Body ListServiceAccounts(Exchange& exchange);
Body ListAccessKeys(Exchange& exchange);
Body ListKeysOfLdapUser(Exchange& exchange);

// remote_targets.cc
Body SetRemoteTarget(Exchange& exchange);
Body ListRemoteTargets(Exchange& exchange);
Body RemoveRemoteTarget(Exchange& exchange);

// config.cc
Body GetConfig(Exchange& exchange);
Body SetConfig(Exchange& exchange);
Body ResetConfig(Exchange& exchange);
Body ExportConfig(Exchange& exchange);
Body ImportConfig(Exchange& exchange);
Body DescribeConfigKeys(Exchange& exchange);
Body RestartService(Exchange& exchange);
Body AddIdp(Exchange& exchange);
Body UpdateIdp(Exchange& exchange);
Body RemoveIdp(Exchange& exchange);
Body ListIdps(Exchange& exchange);
Body DescribeIdp(Exchange& exchange);
Body CreateKmsKey(Exchange& exchange);
Body ListKmsKeys(Exchange& exchange);
Body DescribeKmsKey(Exchange& exchange);
Body DescribeKms(Exchange& exchange);

// store.cc
Body SetBucketQuota(Exchange& exchange);
Body GetBucketQuota(Exchange& exchange);
Body DescribeStore(Exchange& exchange);
Body ExportArchive(Exchange& exchange);
Body ExportBuckets(Exchange& exchange);
Body ImportArchive(Exchange& exchange);
Body DescribeUsage(Exchange& exchange);
// These two write the response themselves.
Body StreamTrace(Exchange& exchange);
Body StreamLog(Exchange& exchange);

// The errors of MinIO's admin API. Clients compare the codes, and some of the messages.

inline constexpr s3::ErrorCode kBadBody{"XMinioAdminConfigBadJSON", 400};
inline constexpr s3::ErrorCode kGroupNotEmpty{"XMinioAdminGroupNotEmpty", 400};
inline constexpr s3::ErrorCode kIdTaken{"XMinioIAMServiceAccountNotAllowed", 400};
inline constexpr s3::ErrorCode kInvalidParameter{"XMinioAdminInvalidArgument", 400};
inline constexpr s3::ErrorCode kMalformedPolicy{"XMinioMalformedIAMPolicy", 400};
inline constexpr s3::ErrorCode kPolicyInUse{"XMinioIAMPolicyInUse", 400};
inline constexpr s3::ErrorCode kUnknownGroup{"XMinioAdminNoSuchGroup", 404};
inline constexpr s3::ErrorCode kUnknownUser{"XMinioAdminNoSuchUser", 404};
inline constexpr s3::ErrorCode kUnknownRoute{"NotImplemented", 501};
inline constexpr s3::ErrorCode kVersionMismatch{"XMinioAdminVersionMismatch", 426};

inline absl::Status NoSuchUser() { return s3::MakeError(kUnknownUser, "the user does not exist"); }
inline absl::Status NoSuchGroup() {
  return s3::MakeError(kUnknownGroup, "the group does not exist");
}
inline absl::Status NoSuchPolicy() {
  return s3::MakeError({"XMinioAdminNoSuchPolicy", 404}, "the policy does not exist");
}
inline absl::Status NoSuchBucket() {
  return s3::MakeError({"NoSuchBucket", 404}, "the bucket does not exist");
}
// The Terraform provider compares the whole message.
inline absl::Status NoSuchServiceAccount() {
  return s3::MakeError(
      {"XMinioInvalidIAMCredentials", 404},
      "The specified service account is not found (Specified service account does not exist)");
}
// On exactly this message, mc repeats a listing of all keys for the caller's own.
inline absl::Status ListingDenied() { return s3::MakeError(s3::kAccessDenied, "Access Denied."); }

}  // namespace ballast::admin::minio
