// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/statusor.h"
#include "gateway/s3/api/call.h"
#include "gateway/s3/model/acl.h"

// MinIO has no ACLs, and its applications send them all the same. In a store that has MinIO's root key or was converted
// from its disks, the store's own keys are that root and its service accounts. Their ACLs then grant nothing, unless
// one of Ballast's own programs sends them. Failure: the client's.

namespace ballast::s3 {

// Whether the ACL that comes with a new object or bucket grants nothing.
absl::StatusOr<bool> IgnoresInitialAcl(const Call& call, const RequestedAcl& acl);

// NotImplemented, as from MinIO, if `grants` give others than the owner more than `present` do.
absl::Status CheckAclChange(const Call& call, absl::string_view owner, const iam::Grants& present,
                            const iam::Grants& grants);

}  // namespace ballast::s3
