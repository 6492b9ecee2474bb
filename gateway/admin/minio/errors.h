// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "gateway/s3/http/s3_error.h"

// The errors of MinIO's admin API. Clients compare the codes, and some of the messages.

namespace ballast::admin::minio {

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
