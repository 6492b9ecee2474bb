// SPDX-License-Identifier: Apache-2.0
#include "catalog/buckets/quotas.h"

#include "absl/strings/str_cat.h"
#include "catalog/protocol/errors.h"
#include "client/master/cache_age.h"
#include "client/object/versions.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"

namespace ballast::s3 {

Quotas::Claim::~Claim() {
  if (bytes_ == 0) return;
  absl::MutexLock lock(&quotas_.mu_);
  Account& account = quotas_.accounts_[bucket_];
  account.claimed -= bytes_;
  account.released += bytes_;
}

absl::Status Quotas::Claim::GrowTo(uint64_t bytes) {
  if (quota_bytes_ == 0 || bytes <= bytes_) return absl::OkStatus();
  if (!quotas_.TryClaim(bucket_, bytes - bytes_, quota_bytes_, /*if_recent=*/true)) {
    RETURN_IF_ERROR(quotas_.Refresh(bucket_));
    if (!quotas_.TryClaim(bucket_, bytes - bytes_, quota_bytes_, /*if_recent=*/false)) {
      return MakeError(kQuotaExceeded, absl::StrCat("the write would exceed the bucket's quota of ",
                                                    FormatBytes(quota_bytes_)));
    }
  }
  bytes_ = bytes;
  return absl::OkStatus();
}

bool Quotas::TryClaim(const std::string& bucket, uint64_t bytes, uint64_t quota_bytes,
                      bool if_recent) {
  absl::MutexLock lock(&mu_);
  Account& account = accounts_[bucket];
  if (if_recent && !client::CacheAge::IsValid(account.valid_until, RealClock().SteadyNow()))
    return false;
  const uint64_t used =
      account.used + (account.released - account.released_before) + account.claimed;
  if (used > quota_bytes || bytes > quota_bytes - used) return false;
  account.claimed += bytes;
  return true;
}

absl::Status Quotas::Refresh(const std::string& bucket) {
  const SteadyTime valid_until = RealClock().SteadyNow() + client::CacheAge::kMax;
  uint64_t released = 0;
  {
    absl::MutexLock lock(&mu_);
    released = accounts_[bucket].released;
  }
  ASSIGN_OR_RETURN(const auto usage, client::Versions(client_).Usage({bucket}));
  absl::MutexLock lock(&mu_);
  Account& account = accounts_[bucket];
  if (valid_until >= account.valid_until) {
    account.used = UsedBytes(usage.front());
    account.released_before = released;
    account.valid_until = valid_until;
  }
  return absl::OkStatus();
}

}  // namespace ballast::s3
