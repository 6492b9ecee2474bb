// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/api/rights.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "common/base/status_macros.h"
#include "gateway/s3/model/errors.h"

namespace ballast::s3 {

absl::Status Rights::Check(const Caller& caller, bool writes, const std::string& bucket) {
  if (caller.anonymous()) {
    return MakeError(kAccessDenied, "access denied: the request is not signed");
  }
  const absl::StatusOr<client::AccessKey> found = keys_.Find(caller.access_key_id);
  if (absl::IsNotFound(found.status())) {
    return MakeError(kInvalidAccessKeyId, "the access key does not exist");
  }
  RETURN_IF_ERROR(found.status());
  const client::AccessKey& key = *found;
  if (key.read_only && writes) {
    return MakeError(kAccessDenied, "the access key is read-only");
  }
  const bool its_own =
      key.buckets.empty() || (bucket.empty() && !writes) ||
      std::find(key.buckets.begin(), key.buckets.end(), bucket) != key.buckets.end();
  return its_own ? absl::OkStatus()
                 : MakeError(kAccessDenied, "the access key is restricted to other buckets");
}

absl::Status Rights::CheckAction(const Caller& caller, absl::string_view action,
                                 const std::string& bucket) {
  const bool reads = absl::StartsWith(action, "s3:Get") || absl::StartsWith(action, "s3:List");
  return Check(caller, !reads, bucket);
}

bool Rights::IsPublicAction(absl::string_view action) {
  return action == "s3:GetObject" || action == "s3:ListBucket" || action == "s3:ListBucketVersions";
}

absl::Status Rights::CheckAnonymous(bool writes, const Bucket& bucket) {
  return bucket.public_read && !writes
             ? absl::OkStatus()
             : MakeError(kAccessDenied, "access denied: the request is not signed");
}

}  // namespace ballast::s3
