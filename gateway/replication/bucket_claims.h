// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/admin/records.h"
#include "client/public/client.h"
#include "gateway/s3/model/buckets.h"
#include "gateway/transfer/store.h"

namespace ballast::s3 {

// Which bucket has each remote bucket under a rule for all buckets (docs/internals/formats/standby_records.md). Users choose
// the names of buckets, so a name alone must not give access to what a destination stores under it. A claim passes to a
// later bucket of the same name only if that has the same owner, and the remote bucket is empty. Thread-safe.
class BucketClaims {
 public:
  BucketClaims(client::Client& client, const std::string& destination);

  // FAILED_PRECONDITION unless the bucket has the claim or the remote bucket does not exist; the errors of `remote`.
  absl::Status Check(const Bucket& bucket, importer::Store& remote) const {
    return Decide(bucket, remote, false);
  }
  // The same, and records the claim. It must precede the creation of the remote bucket.
  absl::Status Claim(const Bucket& bucket, importer::Store& remote) const {
    return Decide(bucket, remote, true);
  }

  // Whether the bucket has the claim. The destination is not asked.
  absl::StatusOr<bool> IsHeldBy(const Bucket& bucket) const;

  // For an administrator. Without `replaces`, the claim of another bucket stays. Returns whether the claim is new.
  absl::StatusOr<bool> Grant(const Bucket& bucket, bool replaces) const;

 private:
  absl::Status Decide(const Bucket& bucket, importer::Store& remote, bool records) const;

  const client::Records records_;
  const std::string destination_;
};

}  // namespace ballast::s3
