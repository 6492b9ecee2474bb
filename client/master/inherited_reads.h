// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/status.h"
#include "common/types/error.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/forks.h"

namespace ballast::client {

// Completes a StatObject or GetObject in a fork that a master has refused with INHERITED.
class InheritedRead {
 public:
  InheritedRead(const std::string& key, const absl::Status& refusal)
      : fork_(BucketOfKey(key)), detail_(DetailOf(refusal).value_or(v1::ErrorDetail())) {}

  template <typename Request>
  Request ToParent(Request request) const {
    request.set_key(KeyInBucket(request.key(), detail_.fork().parent()));
    request.clear_version_id();
    request.mutable_as_of()->set_snapshot_id(detail_.fork().snapshot_id());
    return request;
  }

  void FromParent(v1::ObjectInfo& object) const {
    Inherit(fork_, detail_.fork(), object);
    object.set_noncurrent_unix_ms(detail_.noncurrent_unix_ms());
  }

 private:
  std::string fork_;
  v1::ErrorDetail detail_;
};

inline bool IsInherited(const absl::Status& status) {
  return !status.ok() && ReasonOf(status) == v1::REASON_INHERITED;
}

}  // namespace ballast::client
