// SPDX-License-Identifier: Apache-2.0
#include "client/object/space_wait.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/admin/disk_states.h"
#include "client/master/retry_loop.h"
#include "common/base/byte_units.h"
#include "common/types/error.h"

namespace ballast::client {
namespace {

constexpr absl::Duration kReclaimCallTimeout = absl::Seconds(2);
constexpr absl::Duration kReclaimPause = absl::Milliseconds(500);

// A group that is slow or elects a leader may have space to free.
bool MayReclaimDespite(const absl::Status& failure) {
  return absl::IsUnavailable(failure) || absl::IsDeadlineExceeded(failure);
}

// Space that has just been freed is in no figure until the next two heartbeats.
constexpr absl::Duration kFreedSpaceDelay = absl::Seconds(12);

struct Space {
  uint64_t capacity_bytes = 0;
  uint64_t available_bytes = 0;
};

// Upper bounds. None unless every group responds and every disk has reported.
std::optional<Space> MeasureSpace(MetadataClient& metadata, Cancellation* cancel) {
  const auto groups = metadata.AskGroups<v1::ListServersResponse>(
      v1::ListServersRequest(), {cancel, RetryLimits{.total = kReclaimCallTimeout}});
  if (!groups.ok() || groups->empty()) return std::nullopt;
  const auto& listed = groups->begin()->second.servers();
  std::vector<v1::ServerStatus> servers(listed.begin(), listed.end());
  for (auto other = std::next(groups->begin()); other != groups->end(); ++other)
    AddDeletedBytes(other->second, servers);
  Space space;
  for (const v1::ServerStatus& server : servers) {
    if (server.liveness() == v1::LIVENESS_DEAD) continue;
    if (server.capacity_bytes() == 0) return std::nullopt;
    space.capacity_bytes += server.capacity_bytes();
    space.available_bytes += AvailableBytes(server);
  }
  return space.capacity_bytes == 0 ? std::nullopt : std::optional(space);
}

}  // namespace

absl::Status CheckFits(MetadataClient& metadata, uint64_t disk_bytes, Cancellation* cancel) {
  Pacer& pacer = metadata.environment().pacer;
  const SteadyTime deadline = pacer.Now() + std::min(kFreedSpaceDelay, metadata.limits().total);
  while (true) {
    const std::optional<Space> space = MeasureSpace(metadata, cancel);
    if (!space.has_value() || disk_bytes <= space->available_bytes) return absl::OkStatus();
    if (disk_bytes > space->capacity_bytes || pacer.Now() >= deadline) {
      return MakeError(v1::REASON_NO_SPACE,
                       absl::StrCat("no space: the object needs ", FormatBytes(disk_bytes),
                                    ", and the disks have ", FormatBytes(space->available_bytes),
                                    "; add disks or delete objects"));
    }
    pacer.Wait(kReclaimPause, cancel);
  }
}

bool SpaceWait::ShouldRetry(const absl::Status& status) {
  const v1::Reason reason = ReasonOf(status);
  if (reason != v1::REASON_NO_SPACE && reason != v1::REASON_METADATA_FULL) return false;
  Pacer& pacer = metadata_.environment().pacer;
  if (!deadline_.has_value()) {
    const RetryLimits limits = RetryScope::Apply(metadata_.limits());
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
