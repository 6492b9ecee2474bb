// SPDX-License-Identifier: Apache-2.0
#include "replication/core/reservation.h"

#include "common/base/byte_units.h"
#include "common/types/limits.h"
#include "common/types/objects/events.h"
#include "common/types/objects/history.h"

namespace ballast::replication {
namespace {

constexpr absl::Duration kRenewalInterval = absl::Seconds(1);

constexpr uint64_t kLargeKeyBytesMin = MiB(4);
constexpr size_t kQueuedKeysMax = 256;  // the request's limit bounds the fresh small ones
constexpr absl::Duration kSweepPause = absl::Seconds(1);
constexpr size_t kCursorFramingBytes = 32;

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

size_t QueueOf(const v1::PendingKey& key) {
  uint64_t bytes = 0;
  for (const v1::PendingKey::Entry& entry : key.entries()) {
    if (!entry.only_attributes()) bytes += entry.object().size_bytes();
  }
  return (bytes >= kLargeKeyBytesMin ? kLargeQueue : kSmallQueue) +
         (key.failures() > 0 ? kRetryQueue : 0);
}

FetchCursors::Positions::value_type FetchCursors::PositionOf(const v1::PendingKey& key) {
  const bool retried = key.failures() > 0;
  return {{key.shard(), retried}, {retried ? key.retry_unix_ms() : key.since_unix_ms(), key.key()}};
}

FetchCursors::Kind FetchCursors::NextKind(const QueueLengths& queued, SteadyTime now) const {
  if (!left_[0] && !left_[1]) return Kind::kHead;
  if (kind_ != Kind::kTail) return Kind::kTail;
  const bool runs_low = (left_[0] && queued[kLargeQueue] <= kQueuedKeysMax / 2) ||
                        (left_[1] && queued[kLargeQueue + kRetryQueue] <= kQueuedKeysMax / 2);
  // With rare fetches a sweep is always due, and must not starve the large keys.
  if (runs_low && (now < next_sweep_ || swept_since_head_)) return Kind::kHead;
  return now < next_sweep_ ? Kind::kTail : Kind::kSweep;
}

void FetchCursors::FillRequest(const QueueLengths& queued, SteadyTime now,
                               v1::FetchPendingKeysRequest& request) {
  kind_ = NextKind(queued, now);
  if (kind_ != Kind::kTail) swept_since_head_ = kind_ == Kind::kSweep;
  if (kind_ == Kind::kHead) return;
  if (kind_ == Kind::kSweep) next_sweep_ = now + kSweepPause;
  size_t bytes = request.ByteSizeLong();
  for (const auto& [queue, position] : kind_ == Kind::kTail ? tail_ : sweep_) {
    bytes += position.second.size() + kCursorFramingBytes;
    if (bytes > kMessageBytesMax) break;
    v1::FetchPendingKeysRequest::Cursor& cursor = *request.add_cursors();
    cursor.set_shard(queue.first);
    cursor.set_retries(queue.second);
    cursor.set_unix_ms(position.first);
    cursor.set_key(position.second);
  }
}

void FetchCursors::Filter(QueueLengths queued, v1::FetchPendingKeysResponse& response) {
  bool is_before_tail = false;
  if (kind_ != Kind::kHead) {
    for (const v1::PendingKey& key : response.keys()) {
      const auto [queue, position] = PositionOf(key);
      is_before_tail |= position < tail_[queue];
      (kind_ == Kind::kTail ? tail_ : sweep_)[queue] = position;
    }
  }
  if (kind_ == Kind::kTail) is_catching_up_ = !response.keys().empty();

  google::protobuf::RepeatedPtrField<v1::PendingKey> fetched;
  fetched.Swap(response.mutable_keys());
  for (v1::PendingKey& key : fetched) {
    const size_t queue = QueueOf(key);
    const size_t retried = queue / kRetryQueue;
    const bool is_full = queued[queue] >= kQueuedKeysMax;
    if (queue % kRetryQueue == kLargeQueue &&
        (is_full || (kind_ != Kind::kHead && left_[retried]))) {
      left_[retried] = left_in_sweep_[retried] = true;
    } else if (queue == kSmallQueue + kRetryQueue && is_full) {
      OnReleased(key);
    } else {
      ++queued[queue];
      *response.add_keys() = std::move(key);
    }
  }

  if (kind_ != Kind::kSweep || is_before_tail) return;
  sweep_.clear();
  left_ = std::exchange(left_in_sweep_, {});
  if (!left_[0] && !left_[1]) *this = {};
}

void FetchCursors::OnReleased(const v1::PendingKey& key) {
  if (tail_.empty() || QueueOf(key) % kRetryQueue == kLargeQueue) return;
  auto [queue, position] = PositionOf(key);
  if (!position.second.empty()) position.second.pop_back();  // sorts before the key
  tail_[queue] = std::min(tail_[queue], position);
}

}  // namespace ballast::replication
