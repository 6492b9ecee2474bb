// SPDX-License-Identifier: Apache-2.0
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "admin/message_json.h"
#include "admin/minio/encrypted_body.h"
#include "admin/minio/handlers.h"
#include "admin/minio/iam_archive.h"
#include "admin/service.h"
#include "catalog/policy/grants.h"
#include "catalog/protocol/request.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "s3/router.h"

namespace ballast::admin::minio {
namespace {

enum RouteTrait {
  kEncryptedRequest = 1,
  kEncryptedResponse = 2,
  kNoContent = 4,
  kArchiveRequest = 8,
  kArchiveResponse = 16,
};

struct Route {
  absl::string_view http_method;
  absl::string_view path;  // below /minio/admin/v3/, or absolute; with a final slash, a prefix
  absl::string_view action;
  // Of the admin service. Whoever may not call it with `action` is refused before the body is read.
  absl::string_view method;
  Body (*handle)(Exchange&);
  int traits = 0;

  bool Has(RouteTrait trait) const { return (traits & trait) != 0; }
};

constexpr Route kRoutes[] = {
    {"PUT", "add-user", "admin:CreateUser", "CreateUser", AddUser, kEncryptedRequest},
    {"DELETE", "remove-user", "admin:DeleteUser", "RemoveUser", RemoveUser},
    {"PUT", "set-user-status", "admin:EnableUser", "UpdateUser", SetUserStatus},
    {"GET", "user-info", "admin:GetUser", "GetUser", DescribeUser},
    {"GET", "list-users", "admin:ListUsers", "ListUsers", ListUsers, kEncryptedResponse},

    {"PUT", "update-group-members", "admin:AddUserToGroup", "PutUserGroup", UpdateGroupMembers},
    {"GET", "group", "admin:GetGroup", "GetUserGroup", DescribeGroup},
    {"GET", "groups", "admin:ListGroups", "ListUserGroups", ListGroups},
    {"PUT", "set-group-status", "admin:EnableGroup", "PutUserGroup", SetGroupStatus},

    {"PUT", "add-canned-policy", "admin:CreatePolicy", "PutNamedPolicy", AddPolicy},
    {"DELETE", "remove-canned-policy", "admin:DeletePolicy", "RemoveNamedPolicy", RemovePolicy},
    {"GET", "info-canned-policy", "admin:GetPolicy", "GetNamedPolicy", DescribePolicy},
    {"GET", "list-canned-policies", "admin:ListUserPolicies", "ListNamedPolicies", ListPolicies},
    {"POST", "idp/builtin/policy/attach", "admin:UpdatePolicyAssociation", "AttachPolicies",
     AttachPolicies, kEncryptedRequest | kEncryptedResponse},
    {"POST", "idp/builtin/policy/detach", "admin:UpdatePolicyAssociation", "AttachPolicies",
     DetachPolicies, kEncryptedRequest | kEncryptedResponse},
    {"PUT", "set-user-or-group-policy", "admin:AttachUserOrGroupPolicy", "AttachPolicies",
     ReplacePolicies},
    {"GET", "idp/builtin/policy-entities", "admin:ListUserPolicies", "ListNamedPolicies",
     ListPolicyEntities, kEncryptedResponse},

    {"PUT", "add-service-account", "admin:CreateServiceAccount", "CreateKey", AddServiceAccount,
     kEncryptedRequest | kEncryptedResponse},
    {"POST", "update-service-account", "admin:UpdateServiceAccount", "UpdateKey",
     UpdateServiceAccount, kEncryptedRequest | kNoContent},
    {"DELETE", "delete-service-account", "admin:RemoveServiceAccount", "RemoveKey",
     RemoveServiceAccount, kNoContent},
    {"GET", "info-service-account", "admin:ListServiceAccounts", "GetKey", DescribeServiceAccount,
     kEncryptedResponse},
    {"GET", "info-access-key", "admin:ListServiceAccounts", "GetKey", DescribeAccessKey,
     kEncryptedResponse},
    {"GET", "list-service-accounts", "admin:ListServiceAccounts", "ListKeys", ListServiceAccounts,
     kEncryptedResponse},
    {"GET", "list-access-keys-bulk", "admin:ListServiceAccounts", "ListKeys", ListAccessKeys,
     kEncryptedResponse},

    {"POST", "idp/ldap/policy/attach", "admin:UpdatePolicyAssociation", "AttachLdapPolicies",
     AttachPolicies, kEncryptedRequest | kEncryptedResponse},
    {"POST", "idp/ldap/policy/detach", "admin:UpdatePolicyAssociation", "AttachLdapPolicies",
     DetachPolicies, kEncryptedRequest | kEncryptedResponse},
    {"GET", "idp/ldap/policy-entities", "admin:ListUserPolicies", "ListLdapPolicies",
     ListLdapPolicyEntities, kEncryptedResponse},
    {"PUT", "idp/ldap/add-service-account", "admin:CreateServiceAccount", "CreateLdapKey",
     AddServiceAccount, kEncryptedRequest | kEncryptedResponse},
    {"GET", "idp/ldap/list-access-keys", "admin:ListServiceAccounts", "ListLdapKeys",
     ListKeysOfLdapUser, kEncryptedResponse},
    {"GET", "idp/ldap/list-access-keys-bulk", "admin:ListServiceAccounts", "ListLdapKeys",
     ListAccessKeys, kEncryptedResponse},
    {"POST", "revoke-tokens/builtin", "admin:RemoveServiceAccount", "EndLdapSessions",
     RevokeLdapSessions, kNoContent},
    {"POST", "revoke-tokens/ldap", "admin:RemoveServiceAccount", "EndLdapSessions",
     RevokeLdapSessions, kNoContent},

    {"GET", "idp-config/ldap", "admin:ConfigUpdate", "ShowConfig", ListIdps, kEncryptedResponse},
    {"GET", "idp-config/openid", "admin:ConfigUpdate", "ShowConfig", ListIdps, kEncryptedResponse},
    {"GET", "idp-config/", "admin:ConfigUpdate", "ShowConfig", DescribeIdp, kEncryptedResponse},
    {"PUT", "idp-config/", "admin:ConfigUpdate", "ChangeConfig", AddIdp, kEncryptedRequest},
    {"POST", "idp-config/", "admin:ConfigUpdate", "ChangeConfig", UpdateIdp, kEncryptedRequest},
    {"DELETE", "idp-config/", "admin:ConfigUpdate", "ChangeConfig", RemoveIdp},

    {"PUT", "set-remote-target", "admin:SetBucketTarget", "AddReplication", SetRemoteTarget,
     kEncryptedRequest},
    {"GET", "list-remote-targets", "admin:GetBucketTarget", "ListDestinations", ListRemoteTargets},
    {"DELETE", "remove-remote-target", "admin:SetBucketTarget", "RemoveReplication",
     RemoveRemoteTarget, kNoContent},

    {"POST", "/minio/kms/v1/key/create", "kms:CreateKey", "CreateKmsKey", CreateKmsKey},
    {"GET", "/minio/kms/v1/key/list", "kms:ListKeys", "ListKmsKeys", ListKmsKeys},
    {"GET", "/minio/kms/v1/key/status", "kms:KeyStatus", "ListKmsKeys", DescribeKmsKey},
    {"GET", "/minio/kms/v1/status", "kms:Status", "ListKmsKeys", DescribeKms},

    {"GET", "get-config-kv", "admin:ConfigUpdate", "ShowConfig", GetConfig, kEncryptedResponse},
    {"PUT", "set-config-kv", "admin:ConfigUpdate", "ChangeConfig", SetConfig, kEncryptedRequest},
    {"DELETE", "del-config-kv", "admin:ConfigUpdate", "ChangeConfig", ResetConfig,
     kEncryptedRequest},
    {"GET", "config", "admin:ConfigUpdate", "ShowConfig", ExportConfig, kEncryptedResponse},
    {"PUT", "config", "admin:ConfigUpdate", "ChangeConfig", ImportConfig, kEncryptedRequest},
    {"GET", "help-config-kv", "admin:ConfigUpdate", "ShowConfig", DescribeConfigKeys},
    {"POST", "service", "admin:ServiceRestart", "RestartNodes", RestartService},
    {"GET", "trace", "admin:ServerTrace", "Trace", StreamTrace},
    {"GET", "log", "admin:ConsoleLog", "FollowLog", StreamLog},

    {"PUT", "set-bucket-quota", "admin:SetBucketQuota", "SetQuota", SetBucketQuota},
    {"GET", "get-bucket-quota", "admin:GetBucketQuota", "GetBucket", GetBucketQuota},
    {"GET", "info", "admin:ServerInfo", "GetStatus", DescribeStore},
    {"GET", "datausageinfo", "admin:DataUsageInfo", "ListBuckets", DescribeUsage},
    {"GET", "export-iam", "admin:ExportIAM", "ExportIdentities", ExportArchive, kArchiveResponse},
    {"GET", "export-bucket-metadata", "admin:ExportBucketMetadata", "GetBucketSetting",
     ExportBuckets, kArchiveResponse},
    {"PUT", "import-iam", "admin:ImportIAM", "ImportIdentities", ImportArchive, kArchiveRequest},
    {"PUT", "import-iam-v2", "admin:ImportIAM", "ImportIdentities", ImportArchive, kArchiveRequest},
};

// Replaces add-user if the caller's primary key names itself.
constexpr Route kOwnSecretRoute = {"PUT",       "add-user",      "admin:CreateUser",
                                   "UpdateKey", ChangeOwnSecret, kEncryptedRequest};

// Null if there is none.
const Route* FindRoute(absl::string_view http_method, absl::string_view path,
                       const Exchange& exchange) {
  const auto matches = [&](const Route& route) {
    return route.http_method == http_method &&
           (absl::EndsWith(route.path, "/") ? absl::StartsWith(path, route.path)
                                            : route.path == path);
  };
  const Requester& requester = exchange.requester;
  if (matches(kOwnSecretRoute) && requester.access_key_id == requester.account &&
      exchange.query.Get("accessKey") == requester.account) {
    return &kOwnSecretRoute;
  }
  const Route* const route = std::ranges::find_if(kRoutes, matches);
  return route == std::end(kRoutes) ? nullptr : route;
}

// By a part of the path; the first that matches.
constexpr std::pair<absl::string_view, absl::string_view> kRouteReplacements[] = {
    {"ldap", "use a current mc, or 'ballast ldap'"},
    {"idp/", "use 'ballast user list' and 'ballast key list'"},
    {"config-history", "keep the output of 'mc admin config export'"},
    {"healthinfo", "use 'ballast status --json'"},
    {"heal", "repair is automatic; see 'ballast status', 'ballast fsck' and 'ballast repair'"},
    {"bucket-metadata", "use 'ballast export' and 'ballast apply', or 'ballast import'"},
    {"tier", "there are no tiers; 'ballast replicate add' copies objects to another store"},
    {"job",
     "use 'ballast import' to copy, 'ballast bucket expiry' to expire, and "
     "'ballast encryption' to rotate keys"},
    {"site-replication", "use 'ballast replicate add --all'"},
    {"replication", "use 'ballast replicate status' and 'ballast replicate verify'"},
    {"bandwidth", "use 'ballast replicate status'"},
    {"pools", "use 'ballast disk drain' or 'ballast machine remove'"},
    {"rebalance", "use 'ballast rebalance'"},
    {"kms", "use 'mc admin kms key' of a current mc, or 'ballast encryption'"},
    {"update", "install the new release, and restart one machine at a time"},
    {"inspect", "use 'ballast explain'"},
    {"lock", "requests take no locks; 'ballast trace' shows slow ones"},
    {"speedtest", "use an S3 benchmark such as warp"},
    {"profil", "use perf on the process, or 'ballast trace'"},
    {"metrics", "use 'ballast status', or the metrics for Prometheus"},
    {"storageinfo", "use 'mc admin info' or 'ballast disk list'"},
    {"temporary-account", "sessions are not stored; use 'aws sts get-caller-identity'"},
    {"revoke-tokens", "disable the key or the user, which ends their sessions"},
    {"", "'ballast --help' lists the administrative commands"},
};

// The error for a path without a route, which names its replacement.
absl::Status RefuseRoute(absl::string_view path) {
  const auto* row = kRouteReplacements;
  while (!absl::StrContains(path, row->first)) ++row;
  return s3::MakeError(kUnknownRoute,
                       absl::StrCat("Ballast does not implement MinIO's '",
                                    path.substr(0, kQuotedNameBytesMax), "': ", row->second));
}

// By the head alone, whose signature covers the declared hash of the body.
absl::StatusOr<s3::Caller> Identify(const s3::Request& request, Exchange& exchange) {
  s3::Router& router = exchange.service.router();
  const absl::Time now = RealClock().WallNow();
  ASSIGN_OR_RETURN(s3::Caller caller, router.authenticator().Authenticate(request, now));
  if (caller.anonymous()) return s3::MakeError(s3::kAccessDenied, "the request is not signed");
  ASSIGN_OR_RETURN(const s3::iam::Principal principal,
                   router.rights().Identify(caller.access_key_id, caller.session_token, now));
  exchange.requester.access_key_id = caller.access_key_id;
  exchange.requester.account = principal.account;
  exchange.requester.grant = GrantOf(principal, request);
  return caller;
}

struct Admission {
  const Route* route;
  std::string password;
};

// Fills in `exchange`, with the body as it was sent.
absl::StatusOr<Admission> Admit(const s3::Request& request, absl::string_view path,
                                Exchange& exchange) {
  ASSIGN_OR_RETURN(const s3::Caller caller, Identify(request, exchange));
  ASSIGN_OR_RETURN(exchange.query, s3::ParseQuery(s3::SplitTarget(request.target).query));
  const Route* const route = FindRoute(request.method, path, exchange);
  if (route == nullptr) return RefuseRoute(path);
  exchange.path = path;
  ASSIGN_OR_RETURN(const Method method, Method::Named(route->method));
  exchange.requester.grant.action = std::string(route->action);
  ASSIGN_OR_RETURN(exchange.reach, ReachOf(method, exchange.requester.grant));
  ASSIGN_OR_RETURN(exchange.body, route->Has(kArchiveRequest)
                                      ? s3::ReadAll(*request.body, UploadedArchiveBytesMax())
                                      : ReadRequestBody(request));
  s3::Router& router = exchange.service.router();
  RETURN_IF_ERROR(router.authenticator()
                      .AuthenticateWithBody(request, exchange.body, RealClock().WallNow())
                      .status());
  exchange.requester.recheck = RecheckOf(router, request, caller, method.name());
  ASSIGN_OR_RETURN(std::string password,
                   router.rights().SecretOf(caller.access_key_id, caller.session_token));
  return Admission{route, std::move(password)};
}

absl::Status Serve(const Admission& admission, Exchange& exchange, s3::Response& response) {
  const Route& route = *admission.route;
  if (route.Has(kEncryptedRequest)) {
    absl::StatusOr<std::string> plain = DecryptBody(admission.password, exchange.body);
    RETURN_IF_ERROR(Recode(plain.status(), absl::StatusCode::kInvalidArgument, kBadBody));
    exchange.body = *std::move(plain);
  }
  exchange.reply = &response;
  ASSIGN_OR_RETURN(std::string body, route.handle(exchange));
  if (response.begun()) return absl::OkStatus();
  if (route.Has(kNoContent)) return response.Send(204);
  const char* type = route.Has(kArchiveResponse) ? "application/zip" : "application/json";
  if (route.Has(kEncryptedResponse)) {
    ASSIGN_OR_RETURN(body,
                     EncryptResponse(exchange.requester.access_key_id, admission.password, body));
    type = "application/octet-stream";
  }
  response.AddHeader("Content-Type", type);
  return response.Send(200, body);
}

absl::Status Dispatch(const s3::Request& request, bool enabled, Exchange& exchange,
                      s3::Response& response) {
  const absl::string_view full_path = s3::SplitTarget(request.target).path;
  absl::string_view path = absl::StripPrefix(full_path, kPathPrefix);
  // Clients repeat the request with the previous version.
  if (!absl::StartsWith(full_path, kKmsPathPrefix) && !absl::ConsumePrefix(&path, "v3/"))
    return s3::MakeError(kVersionMismatch, "this server has version 3 of MinIO's admin API");
  const absl::StatusOr<Admission> admission =
      enabled ? Admit(request, path, exchange)
              : absl::PermissionDeniedError("this endpoint's admin API is off; see --admin-api");
  if (admission.ok()) return Serve(*admission, exchange, response);
  if (HttpErrorOf(admission.status()).http_status == 403) {
    exchange.service.Audit(exchange.requester, "AdminRequest", std::string(full_path),
                           absl::ZeroDuration(), admission.status());
  }
  return admission.status();
}

}  // namespace

void HandleRequest(Service& service, bool enabled, absl::Duration uptime,
                   const s3::Request& request, s3::Response& response) {
  Exchange exchange{service, BeginHttpCall(service, request, response), request.Get("host"),
                    uptime};
  exchange.requester.is_brief = true;
  response.AddHeader("Cache-Control", "no-store");
  const absl::Status status = Recode(Dispatch(request, enabled, exchange, response),
                                     absl::StatusCode::kInvalidArgument, kInvalidParameter);
  if (status.ok() || response.begun()) return;
  SendError(status, {{"RequestId", exchange.requester.request_id}}, response);
}

void SendError(const absl::Status& status, Value body, s3::Response& response) {
  const s3::S3Error error = HttpErrorOf(status);
  body["Code"] = error.name;
  body["Message"] = std::string(status.message());
  response.AddHeader("Content-Type", "application/json");
  response.Send(error.http_status, TextOf(body)).IgnoreError();
}

absl::StatusOr<bool> Exchange::DisabledParameter() const {
  const std::optional<bool> disabled = ParseDisabled(query.Get("status"));
  if (disabled.has_value()) return *disabled;
  return s3::MakeError(kInvalidParameter, "'status' must be enabled or disabled");
}

absl::StatusOr<Value> Exchange::JsonBody() const { return ParseJson(body, kRequestValuesMax); }

std::string Exchange::RootUser() const {
  return requester.grant.key == api::Access::KEY_UNSPECIFIED ? s3::iam::kStoreAccount
                                                             : requester.access_key_id;
}

absl::Status Exchange::Run(const Message& request, Emit emit, const absl::Status& not_found) const {
  RETURN_IF_ERROR(CheckUtf8Fields(request, /*also_bytes=*/false));
  const auto read = [&request](Message& copy) {
    copy.CopyFrom(request);
    return absl::OkStatus();
  };
  const absl::Status status = service.Run(Method::Of(request), requester, read, nullptr, emit);
  return absl::IsNotFound(status) && !not_found.ok() ? not_found : BlameServer(status);
}

absl::Status Recode(const absl::Status& status, absl::StatusCode from, const s3::ErrorCode& to) {
  const bool has_code = s3::ErrorOf(status).http_status != 500;
  return status.code() == from && !has_code ? s3::MakeError(to, status.message()) : status;
}

}  // namespace ballast::admin::minio
