// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/minio/routes.h"

#include "absl/strings/match.h"

namespace ballast::admin::minio {
namespace {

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
    {"PUT", "import-iam", "admin:ImportIAM", "ImportIdentities", ImportArchive, kArchiveRequest},
    {"PUT", "import-iam-v2", "admin:ImportIAM", "ImportIdentities", ImportArchive, kArchiveRequest},
};

// Replaces add-user if the caller's primary key names itself.
constexpr Route kOwnSecretRoute = {"PUT",       "add-user",      "admin:CreateUser",
                                   "UpdateKey", ChangeOwnSecret, kEncryptedRequest};

}  // namespace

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
  for (const Route& route : kRoutes) {
    if (matches(route)) return &route;
  }
  return nullptr;
}

}  // namespace ballast::admin::minio
