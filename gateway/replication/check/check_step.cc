// SPDX-License-Identifier: Apache-2.0
#include "gateway/replication/check/check_step.h"

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/time/time.h"
#include "common/base/log.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/unbucketed.h"
#include "gateway/replication/bucket_claims.h"
#include "gateway/replication/lost_copy.h"
#include "gateway/replication/remote_bucket.h"
#include "gateway/s3/model/buckets.h"
#include "gateway/s3/model/object_lock.h"

namespace ballast::replication {
namespace {

constexpr absl::Duration kCheckStepTime = absl::Seconds(10);

uint64_t CheckTimeMs() { return absl::ToUnixMillis(RealClock().WallNow()); }

absl::Status RecreateRemoteBucket(CheckStep& step) {
  const auto& [client, ring, bucket, target, link, cancel] = step.context;
  RETURN_IF_ERROR(step.check_not_promoted());
  // The bucket or its rule may have been removed on both sides since the step began.
  ASSIGN_OR_RETURN(s3::Bucket now, s3::Buckets(client, &cancel).FindCurrent(bucket.name));
  if (now.replication != bucket.replication || now.state != s3::Bucket::State::kOpen) {
    return absl::AbortedError("the bucket has changed");
  }
  ASSIGN_OR_RETURN(const bool lost, IsCopyLost(client, bucket.name, target, link, cancel));
  if (lost) {
    LogWarning("replication.copy_lost",
               {{"bucket", bucket.name}, {"destination", target.destination}});
    RETURN_IF_ERROR(RestartCopy(client, bucket.name, target, cancel));
    step.state.current.lost_bucket = true;
    step.state.Finish(CheckTimeMs());
  }
  if (step.state.remote_versioned) now.versioning = s3::kVersioningEnabled;
  RETURN_IF_ERROR(
      s3::PrepareRemoteBucket(client, link.store(), now, link.bucket(), step.destination.region)
          .status());
  step.state.running = step.state.suspected = false;
  return absl::OkStatus();
}

// `counted` is how many of the link's requests have been accounted for.
absl::Status CompareWithinBudget(CheckStep& step, uint64_t& counted) {
  const CopyComparison::Context& context = step.context;
  const s3::CheckBudget& budget = step.destination.check;
  if (context.target.from_all && context.bucket.name != kUnbucketed) {
    RETURN_IF_ERROR(s3::BucketClaims(context.client, context.target.destination)
                        .Claim(context.bucket, context.link.store()));
  }
  const absl::StatusOr<RemoteTraits> traits = context.link.ReadTraits();
  if (s3::importer::ErrorCodeOf(traits.status()) == "NoSuchBucket")
    return RecreateRemoteBucket(step);
  RETURN_IF_ERROR(traits.status());
  step.state.remote_versioned = traits->versioned;
  const auto sample = [&](const std::string& name, const std::vector<DataRange>& versions) {
    return PlanSample(step.state, budget, step.usage, step.target_count, name, versions);
  };
  CopyComparison comparison(context, *traits,
                            {.start_after = step.state.cursor,
                             .background = true,
                             .is_retry = step.state.failures > 0,
                             .sample = sample});
  bool may_be_promoted = traits->is_ballast();
  const SteadyTime end = RealClock().SteadyNow() + kCheckStepTime;
  do {
    absl::StatusOr<std::optional<CheckedKey>> next = comparison.Next();
    if (s3::importer::ErrorCodeOf(next.status()) == "NoSuchBucket")
      return RecreateRemoteBucket(step);
    ASSIGN_OR_RETURN(std::optional<CheckedKey> key, std::move(next));
    if (!key.has_value()) {
      step.state.Finish(CheckTimeMs());
      break;
    }
    step.usage.bytes += key->read_bytes;
    RETURN_IF_ERROR(step.keep_alive());
    step.state.DeferUnreadable(*key);
    if (key->difference.is_loss()) {
      if (std::exchange(may_be_promoted, false)) RETURN_IF_ERROR(step.check_not_promoted());
      RETURN_IF_ERROR(comparison.Repair(*key));
    }
    if (key->resent) {
      LogWarning("replication.key_repaired", {{"bucket", context.bucket.name},
                                              {"key", key->name},
                                              {"destination", context.target.destination},
                                              {"why", key->difference.detail}});
    }
    step.state.Add(*key);
    // Repairs are free, or an emptied bucket would take months to fill.
    const uint64_t before = std::exchange(counted, context.link.store().requests());
    if (!key->resent) step.usage.requests += counted - before;
  } while (step.usage.requests < budget.requests && RealClock().SteadyNow() < end);
  return absl::OkStatus();
}

}  // namespace

void CheckStep::Run() {
  state.Resume(context.target.id, CheckTimeMs());
  uint64_t counted = context.link.store().requests();
  const absl::Status status = CompareWithinBudget(*this, counted);
  usage.requests += context.link.store().requests() - counted;
  state.failures = status.ok() ? 0 : state.failures + 1;
  state.error = PrintableText(status.message().substr(0, CheckState::kErrorBytesMax));
}

}  // namespace ballast::replication
