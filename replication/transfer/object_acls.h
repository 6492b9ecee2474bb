// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/statusor.h"
#include "replication/transfer/report.h"

// The owners and grants of imported objects and buckets. Accounts are matched by name; what the destination lacks is
// left out with a note. Public grants need BucketJob::copies_acls.

namespace ballast::s3::importer {

// Whether a response to GetBucketAcl is a Ballast's, and names users that the destination has.
bool NamesKnownUsers(const BucketJob& job, const StoreReply& acl);

// Gives a new, empty bucket that owner and those grants. Requires: NamesKnownUsers.
absl::Status CopyOwnerAndGrants(const BucketJob& job, const StoreReply& acl);

// Removes the bucket's grants that the source's does not have. `with_owner`: also takes the bucket from a user
// who does not own the source's. Returns whether it has changed anything.
absl::StatusOr<bool> RevokeBucketGrants(const BucketJob& job, bool with_owner);

// Lists how the bucket's owner and grants differ from the source's. With force_settings and `has_policy` (the source's
// policy is in force), it copies the owner and users' grants instead. It never adds a public grant.
absl::Status ReconcileBucketAcl(const BucketJob& job, bool has_policy);

// Fills job.acls, except for the users.
absl::Status ReadAclContext(BucketJob& job);

// Asks a Ballast to say in its response whether the object has an ACL, which saves a request for most.
void AskForAccess(const BucketJob& job, StoreRequest& read);

// Adds to the `headers` of a new version. `described` are those of the source's response.
absl::Status AddObjectAcl(const BucketJob& job, const StoreRequest& original,
                          const Headers& described, Headers& headers);

// Gives an earlier copy the source's grants: with refresh_tags always, otherwise if one was revoked.
// Returns whether it changed any.
absl::StatusOr<bool> RefreshObjectAcl(const BucketJob& job, const StoreRequest& original,
                                      const StoreRequest& copy);

}  // namespace ballast::s3::importer
