// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <string>

#include "gateway/s3/api/call.h"

// The Security Token Service, which shares the endpoint with S3.

namespace ballast::s3 {

inline constexpr size_t kStsBodyBytesMax = 16 * 1024;
inline constexpr absl::string_view kGetCallerIdentity = "GetCallerIdentity";

// Whether a POST to the service is meant for it.
bool IsStsRequest(const Request& request, const Query& query);
// Takes its parameters from Call::sts_parameters.
absl::Status AssumeRole(Call& call);
// Needs no permission.
absl::Status GetCallerIdentity(const iam::Principal& principal, Response& response);
std::string StsErrorDocument(const S3Error& error, absl::string_view message,
                             absl::string_view request_id);

}  // namespace ballast::s3
