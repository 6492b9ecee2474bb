// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/status.h"
#include "client/access_keys.h"
#include "gateway/s3/auth/authenticator.h"
#include "gateway/s3/model/buckets.h"

namespace ballast::s3 {

// What callers may do, by their access keys. Thread-safe; `keys` outlives it.
class Rights {
 public:
  explicit Rights(client::AccessKeys& keys) : keys_(keys) {}

  // AccessDenied unless the caller may read, or write, what is in this bucket; an empty name is the service, whose list
  // of buckets has only those that each caller may read.
  absl::Status Check(const Caller& caller, bool writes, const std::string& bucket);
  // The same for an IAM action, such as "s3:GetObject".
  absl::Status CheckAction(const Caller& caller, absl::string_view action,
                           const std::string& bucket);
  // Whether anybody may perform the action on a public bucket.
  static bool IsPublicAction(absl::string_view action);
  // The same as Check for a request without a signature: of buckets that everybody may read.
  static absl::Status CheckAnonymous(bool writes, const Bucket& bucket);

 private:
  client::AccessKeys& keys_;
};

}  // namespace ballast::s3
