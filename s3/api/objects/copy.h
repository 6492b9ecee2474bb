// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "s3/api/arguments.h"
#include "s3/api/call.h"

// A copy that restores a version of its own key, with that version's owner and ACL.

namespace ballast::s3 {

namespace param {

inline constexpr Parameter kKeepAcl{"x-amz-ballast-keep-acl", kHeader, kChoice, "true"};

}  // namespace param

// Does nothing without the header. Otherwise `metadata` gets the access entries of `version` instead of its own.
// InvalidRequest; AccessDenied without s3:PutObjectAcl if that changes them, or for a blocked public ACL.
absl::Status KeepAcl(Call& call, const v1::ObjectInfo& version, client::MetadataPairs& metadata);

}  // namespace ballast::s3
