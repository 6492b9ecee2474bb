// SPDX-License-Identifier: Apache-2.0
#include "client/object/space_wait.h"

#include <algorithm>
#include <utility>

#include "common/types/error.h"

namespace ballast::client {
namespace {

constexpr absl::Duration kReclaimCallTimeout = absl::Seconds(2);
constexpr absl::Duration kReclaimPause = absl::Milliseconds(500);

// A group that is slow or elects a leader may have space to free; one that is too old has none.
bool MayReclaimDespite(const absl::Status& failure) {
  return absl::IsUnavailable(failure) || absl::IsDeadlineExceeded(failure);
}

}  // namespace

bool SpaceWait::ShouldRetry(const absl::Status& status) {
  const v1::Reason reason = ReasonOf(status);
  if (reason != v1::REASON_NO_SPACE && reason != v1::REASON_METADATA_FULL) return false;
  Pacer& pacer = metadata_.environment().pacer;
  if (!deadline_.has_value()) {
    const RetryLimits& limits = metadata_.limits();
    pauses_left_ = limits.space_wait.value_or(std::min(kTimeout, limits.total));
    deadline_ = pacer.Now() + std::max(pauses_left_, limits.total_if_slow);
  }
  if (pacer.Now() >= *deadline_ || pauses_left_ <= absl::ZeroDuration()) return false;
  // The master is already reclaiming enough. Asking would end more undo windows.
  if (const uint32_t pause_ms = DetailOf(status)->retry_after_ms();
      reason == v1::REASON_NO_SPACE && pause_ms > 0) {
    is_last_try_ = false;
    pacer.Wait(std::min(absl::Milliseconds(pause_ms), kReclaimPause), cancel_);
    return true;
  }
  bool in_progress = false;
  const auto ask = [&](GroupId group) {
    const auto response = metadata_.Ask<v1::ReclaimSpaceResponse>(
        group, v1::ReclaimSpaceRequest(), {cancel_, RetryLimits{.total = kReclaimCallTimeout}});
    in_progress |= response.ok() ? response->in_progress() : MayReclaimDespite(response.status());
    return absl::OkStatus();
  };
  if (MayReclaimDespite(metadata_.ForEachGroup(ask))) in_progress = true;
  // The space may have returned since the refusal.
  if (!in_progress) return !std::exchange(is_last_try_, true);
  is_last_try_ = false;
  pauses_left_ -= kReclaimPause;
  pacer.Wait(kReclaimPause, cancel_);
  return true;
}

}  // namespace ballast::client
