// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/api/rights.h"

#include <algorithm>

#include "common/base/status_macros.h"
#include "gateway/s3/model/errors.h"

namespace ballast::s3 {

absl::Status Rights::Check(const Caller& caller, bool writes, const std::string& bucket) {
  if (caller.anonymous()) {
    return MakeError(kAccessDenied, "sign the request");
  }
  ASSIGN_OR_RETURN(const client::AccessKey key, keys_.Find(caller.access_key_id));
  if (key.read_only && writes) {
    return MakeError(kAccessDenied, "this access key may only read");
  }
  const bool its_own =
      key.buckets.empty() || (bucket.empty() && !writes) ||
      std::find(key.buckets.begin(), key.buckets.end(), bucket) != key.buckets.end();
  return its_own ? absl::OkStatus()
                 : MakeError(kAccessDenied, "this access key is for other buckets");
}

absl::Status Rights::CheckAnonymous(bool writes, const Bucket& bucket) {
  return bucket.public_read && !writes ? absl::OkStatus()
                                       : MakeError(kAccessDenied, "sign the request");
}

}  // namespace ballast::s3
