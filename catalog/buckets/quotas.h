// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "absl/synchronization/mutex.h"
#include "catalog/buckets/buckets.h"
#include "client/client.h"
#include "common/env/clock.h"

namespace ballast::s3 {

// What counts against a quota: all versions, and the parts of incomplete uploads.
inline uint64_t UsedBytes(const v1::BucketUsage& usage) {
  return usage.object_bytes() + usage.noncurrent_bytes() + usage.upload_bytes();
}

// Enforces the quotas of buckets for one endpoint. It adds the endpoint's own writes to a usage that is at
// most a second old, so only the writes of other endpoints can exceed a quota.
//
// Thread-safe. The client outlives it, and it outlives its claims.
class Quotas {
 public:
  // The bytes of one write, which count as used while it exists. Belongs to one thread at a time.
  class Claim {
   public:
    Claim(Quotas& quotas, const Bucket& bucket)
        : quotas_(quotas), bucket_(bucket.name), quota_bytes_(bucket.quota_bytes) {}
    ~Claim();
    Claim(const Claim&) = delete;
    Claim& operator=(const Claim&) = delete;

    // Raises the claim to `bytes`. QuotaExceeded.
    absl::Status GrowTo(uint64_t bytes);

   private:
    Quotas& quotas_;
    const std::string bucket_;
    const uint64_t quota_bytes_;
    uint64_t bytes_ = 0;
  };

  explicit Quotas(client::Client& client) : client_(client) {}

 private:
  // At most used + (released - released_before) + claimed bytes are in use.
  struct Account {
    uint64_t used = 0;
    uint64_t released_before = 0;  // the value of `released` before `used` was read
    uint64_t released = 0;         // of all claims that have ended
    uint64_t claimed = 0;
    SteadyTime valid_until = {};
  };

  absl::Status Refresh(const std::string& bucket);
  // False if the bytes do not fit; with `if_recent`, also if the usage is old.
  bool TryClaim(const std::string& bucket, uint64_t bytes, uint64_t quota_bytes, bool if_recent);

  client::Client& client_;
  absl::Mutex mu_;
  std::map<std::string, Account> accounts_ ABSL_GUARDED_BY(mu_);  // of buckets with a quota
};

}  // namespace ballast::s3
