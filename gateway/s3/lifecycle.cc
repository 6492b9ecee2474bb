// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/lifecycle.h"

#include "absl/strings/str_cat.h"
#include "client/uploads.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "gateway/s3/model/errors.h"

namespace ballast::s3 {
namespace {

constexpr absl::Duration kPeriod = absl::Hours(1);

absl::Time TimeOf(uint64_t unix_ms) { return absl::FromUnixMillis(static_cast<int64_t>(unix_ms)); }

}  // namespace

void Lifecycle::Run() {
  do {
    if (const absl::Status status = Sweep(RealClock().WallNow());
        !status.ok() && !stop_.cancelled()) {
      LogWarning("s3.lifecycle", {{"error", status.ToString()}});
    }
  } while (!stop_.WaitFor(kPeriod));
}

absl::Status Lifecycle::Sweep(absl::Time now) {
  ASSIGN_OR_RETURN(const auto buckets, buckets_.List());
  for (const Bucket& bucket : buckets) {
    for (const LifecycleRule& rule : ParseLifecycle(bucket.lifecycle)) {
      RETURN_IF_ERROR(SweepBucket(bucket, rule, now));
    }
  }
  return absl::OkStatus();
}

absl::Status Lifecycle::SweepBucket(const Bucket& bucket, const LifecycleRule& rule,
                                    absl::Time now) {
  const std::string prefix = absl::StrCat(bucket.name, "/", rule.prefix);
  if (rule.object_age < absl::InfiniteDuration() || now >= rule.object_date) {
    client::ListOptions list;
    list.prefix = prefix;
    list.cancel = &stop_;
    auto lister = client_.Lister(list);
    while (true) {
      ASSIGN_OR_RETURN(const auto page, lister.Next(kListPageMax));
      for (const v1::ObjectInfo& object : page) {
        if (now < rule.object_date && now - TimeOf(object.modified_unix_ms()) < rule.object_age) {
          continue;
        }
        client::DeleteOptions removal;
        removal.if_generation_match = object.generation();  // not one that has come since
        removal.cancel = &stop_;
        const absl::Status status = client_.Delete(object.key(), removal).status();
        if (!IsDefinite(status)) RETURN_IF_ERROR(status);
      }
      if (page.size() < kListPageMax) break;
    }
  }
  if (rule.upload_age == absl::InfiniteDuration()) return absl::OkStatus();
  std::string after;
  uint64_t after_id = 0;
  while (true) {
    ASSIGN_OR_RETURN(const client::UploadPage page,
                     client_.uploads().List(prefix, after, after_id, kListPageMax, &stop_));
    for (const v1::UploadInfo& upload : page.uploads) {
      after = upload.key();
      after_id = upload.upload_id();
      if (now - TimeOf(upload.begun_unix_ms()) >= rule.upload_age) {
        RETURN_IF_ERROR(client_.uploads().Abort(upload.upload_id(), &stop_));
      }
    }
    if (!page.more || page.uploads.empty()) return absl::OkStatus();
  }
}

}  // namespace ballast::s3
