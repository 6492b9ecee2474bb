// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "gateway/admin/minio/exchange.h"

// The handlers of the routes in routes.cc. Each returns the body of its response, not yet encrypted.

namespace ballast::admin::minio {

using Body = absl::StatusOr<std::string>;

// kms.cc
Body CreateKmsKey(Exchange& exchange);
Body ListKmsKeys(Exchange& exchange);
Body DescribeKmsKey(Exchange& exchange);
Body DescribeKms(Exchange& exchange);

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
// NoSuchUser and NoSuchGroup.
absl::StatusOr<api::User> ReadUser(const Exchange& exchange, const std::string& name);
absl::StatusOr<api::UserGroup> ReadGroup(const Exchange& exchange, const std::string& name);
absl::StatusOr<api::ListUsersResponse> ReadUsers(const Exchange& exchange);

// policies.cc
Body AddPolicy(Exchange& exchange);
Body RemovePolicy(Exchange& exchange);
Body DescribePolicy(Exchange& exchange);
Body ListPolicies(Exchange& exchange);
Body AttachPolicies(Exchange& exchange);
Body DetachPolicies(Exchange& exchange);
Body ReplacePolicies(Exchange& exchange);
Body ListPolicyEntities(Exchange& exchange);
Body ListLdapPolicyEntities(Exchange& exchange);

// ldap.cc
Body RevokeLdapSessions(Exchange& exchange);
absl::StatusOr<api::AttachPoliciesResponse> ChangeLdapPolicies(
    const Exchange& exchange, const api::AttachPoliciesRequest& change);
// Adds what the query selects. With `only_dns`, it takes no user's name for a login name.
absl::Status AddLdapEntities(const Exchange& exchange, bool only_dns, Value& result,
                             std::map<std::string, Value>& by_policy);

// idp_config.cc
Body AddIdp(Exchange& exchange);
Body UpdateIdp(Exchange& exchange);
Body RemoveIdp(Exchange& exchange);
Body ListIdps(Exchange& exchange);
Body DescribeIdp(Exchange& exchange);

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

// usage.cc
Body DescribeUsage(Exchange& exchange);

// config.cc
Body GetConfig(Exchange& exchange);
Body SetConfig(Exchange& exchange);
Body ResetConfig(Exchange& exchange);
Body ExportConfig(Exchange& exchange);
Body ImportConfig(Exchange& exchange);
Body DescribeConfigKeys(Exchange& exchange);
Body RestartService(Exchange& exchange);

// streams.cc. They write the response themselves.
Body StreamTrace(Exchange& exchange);
Body StreamLog(Exchange& exchange);

// store.cc
Body SetBucketQuota(Exchange& exchange);
Body GetBucketQuota(Exchange& exchange);
Body DescribeStore(Exchange& exchange);
Body ExportArchive(Exchange& exchange);
Body ImportArchive(Exchange& exchange);

}  // namespace ballast::admin::minio
