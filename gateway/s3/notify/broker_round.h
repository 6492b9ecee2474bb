// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "protos/events.pb.h"

namespace ballast::s3 {

// Decides which of the fetched events are published together, and what the masters are told. Pure.
//
// Guarantees: a change is published only after the broker has confirmed the earlier ones of its key.
// Reads have no order. A refused message holds back only its key; any other failure ends the round.
class BrokerRound {
 public:
  using Events = std::vector<const v1::Event*>;

  // `events` outlive it, and those of a key are in order.
  explicit BrokerRound(Events events) : waiting_(std::move(events)) {}

  // Makes the first batch a single event, so that a broker that is still failing gets few duplicates.
  // `position` chooses it.
  void StartWithOne(uint64_t position) { first_ = position; }

  // Empty when the round is over. `elapsed` counts from the response to the fetch.
  const Events& NextBatch(absl::Duration elapsed);
  // One for each event of that batch, as BrokerSender returns them.
  void OnResults(absl::Span<const absl::Status> results);

  const Events& delivered() const { return delivered_; }
  // The events whose keys the masters should delay. An outage only has its error recorded, so that the backlog
  // drains at full speed afterwards: with one fresh key, or with the `retries` if that error `is_news`.
  Events FailuresToRecord(bool retries, bool is_news) const;
  // OK unless an event has failed.
  const absl::Status& error() const { return error_; }
  // Nothing was delivered, and no particular event is the cause.
  bool IsOutage() const { return unavailable_ && delivered_.empty(); }

 private:
  Events waiting_;
  Events batch_;
  Events delivered_;
  Events failed_;
  std::optional<uint64_t> first_;
  absl::Status error_;
  bool unavailable_ = false;
};

// The wait before the next fetch, after a round of `events`, and so many `failed_rounds` in a row.
absl::Duration BrokerPause(int events, int failed_rounds);

}  // namespace ballast::s3
