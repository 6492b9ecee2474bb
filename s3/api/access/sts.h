// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <string>

#include "absl/status/statusor.h"
#include "catalog/protocol/request.h"
#include "s3/api/access/rights.h"
#include "s3/api/call.h"

namespace ballast::s3 {

// The Security Token Service, which shares the endpoint with S3.

inline constexpr size_t kStsBodyBytesMax = 64 * 1024;
inline constexpr absl::string_view kGetCallerIdentity = "GetCallerIdentity";
inline constexpr absl::string_view kAssumeRoleWithWebIdentity = "AssumeRoleWithWebIdentity";
inline constexpr absl::string_view kAssumeRoleWithLdapIdentity = "AssumeRoleWithLDAPIdentity";

// Whether a POST to the service is meant for it.
bool IsStsRequest(const Request& request, const Query& query);
// Takes its parameters from Call::sts_parameters.
absl::Status AssumeRole(Call& call);
// Needs no signature. Sets `principal`, and `detail` for the audit log, once the token has been verified.
// `request` is for the conditions of a Deny.
absl::Status AssumeRoleWithWebIdentity(const Request& request, const Query& given, absl::Time now,
                                       Rights& rights, iam::Principal& principal,
                                       std::string& detail, Response& response);
// AccessDenied if a policy of the subject denies `action`, such as kAssumeRoleWithWebIdentity. It needs no Allow.
absl::Status AuthorizeLogin(absl::string_view action, const iam::Principal& subject,
                            const Request& request, absl::Time now);
// Needs no signature; see LogInWithLdap.
absl::Status AssumeRoleWithLdapIdentity(const Request& request, const Query& given, absl::Time now,
                                        Rights& rights, iam::Principal& principal,
                                        std::string& detail, Response& response);
// Needs no permission.
absl::Status GetCallerIdentity(const iam::Principal& principal, Response& response);
std::string StsErrorDocument(const S3Error& error, absl::string_view message,
                             absl::string_view request_id);

struct LdapLogin {
  iam::Principal principal;  // of a stored user
  std::string display_name;
};

// The login of STS and the console. It waits for the directory and limits its own concurrency, so the
// caller holds no lock or admission slot. Sets `detail` for the audit log once the password is verified.
// AccessDenied for a wrong name or password (`detail` stays empty), no policy, a Deny, or a disabled
// user. SlowDown after too many failures. ServiceUnavailable. InvalidRequest without a directory.
absl::StatusOr<LdapLogin> LogInWithLdap(Rights& rights, const Request& request,
                                        const std::string& name, const std::string& password,
                                        std::string& detail);

}  // namespace ballast::s3
