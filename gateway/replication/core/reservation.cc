// SPDX-License-Identifier: Apache-2.0
#include "gateway/replication/core/reservation.h"

#include <algorithm>
#include <utility>

#include "absl/time/time.h"
#include "common/types/history.h"
#include "common/types/limits.h"
#include "common/types/reservation_times.h"

namespace ballast::replication {
namespace {

constexpr absl::Duration kRenewalInterval = absl::Seconds(1);

}  // namespace

bool Reservation::IsRenewalDue(SteadyTime now) const {
  return !granted() || now >= *renewed_ + kRenewalInterval;
}

SteadyTime Reservation::writable_until() const { return *renewed_ + kReservationWritable; }

bool Reservation::HasLapsed(SteadyTime now) const {
  return granted() && now > *renewed_ + kReservationKeptInTerm;
}

size_t Reservation::Room() const {
  constexpr size_t kFramingBytes = 3;
  constexpr size_t kEntryBytesMax = kKeyBytesMax + kFramingBytes;
  size_t bytes = kEntryBytesMax;  // for the request's other fields
  for (const auto& [key, shard] : keys_) bytes += key.size() + kFramingBytes;
  const size_t count = keys_.size();
  if (count >= kSkippedKeysMax || bytes >= kMessageBytesMax) return 0;
  return std::min(kSkippedKeysMax - count, (kMessageBytesMax - bytes) / kEntryBytesMax);
}

void Reservation::FillRequest(v1::FetchPendingKeysRequest& request) const {
  request.set_renews(granted());
  if (request.limit() == 0) return;
  for (const auto& [key, shard] : keys_) request.add_skip_keys(key);
}

bool Reservation::Renew(const v1::FetchPendingKeysResponse& response, SteadyTime asked,
                        SteadyTime now) {
  if (!response.reserved() || HasLapsed(now)) return false;
  if (granted() && response.term() != term_ && now > *renewed_ + kReservationKeptAcrossTerms) {
    return false;
  }
  std::vector<uint64_t> tenures(response.tenures().begin(), response.tenures().end());
  if (tenures != tenures_) {
    for (const auto& [key, shard] : keys_) {
      if (shard >= tenures.size() || shard >= tenures_.size() ||
          tenures[shard] != tenures_[shard]) {
        return false;
      }
    }
  }
  renewed_ = asked;
  term_ = response.term();
  tenures_ = std::move(tenures);
  return true;
}

}  // namespace ballast::replication
