// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <string>

#include "gateway/s3/api/call.h"

// The Security Token Service, which shares the endpoint with S3.

namespace ballast::s3 {

inline constexpr size_t kStsBodyBytesMax = 64 * 1024;
inline constexpr absl::string_view kGetCallerIdentity = "GetCallerIdentity";
inline constexpr absl::string_view kAssumeRoleWithWebIdentity = "AssumeRoleWithWebIdentity";
inline constexpr absl::string_view kAssumeRoleWithLdapIdentity = "AssumeRoleWithLDAPIdentity";

// Whether a POST to the service is meant for it.
bool IsStsRequest(const Request& request, const Query& query);
// Takes its parameters from Call::sts_parameters.
absl::Status AssumeRole(Call& call);
// Needs no signature. Sets `principal`, and `detail` for the audit log, once the token has been verified.
absl::Status AssumeRoleWithWebIdentity(const Query& given, absl::Time now, Rights& rights,
                                       iam::Principal& principal, std::string& detail,
                                       Response& response);
// The same with the request, for the conditions of a Deny.
absl::Status AssumeRoleWithWebIdentity(const Request& request, const Query& given, absl::Time now,
                                       Rights& rights, iam::Principal& principal,
                                       std::string& detail, Response& response);
// AccessDenied if a policy of the subject denies sts:AssumeRoleWithWebIdentity. It needs no Allow.
absl::Status AuthorizeWebIdentity(const iam::Principal& subject, const Request& request,
                                  absl::Time now);
// The same for another action, such as kAssumeRoleWithLdapIdentity.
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

}  // namespace ballast::s3
