// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "client/client.h"
#include "client/master/metadata_client.h"
#include "protos/events.pb.h"

namespace ballast::s3 {

// Decides which of the fetched events are sent to a webhook, and when. Pure.
//
// Guarantees: an event counts as delivered only after a 2xx response. An event is not sent while an
// earlier one of its key is in flight or has failed. A receiver that rejects some events still gets the
// others; one that is unavailable ends the round.
class DeliveryRound {
 public:
  static constexpr size_t kInFlightMax = 8;
  // Together they are shorter than a reservation at the masters.
  static constexpr absl::Duration kStartsWithin = absl::Seconds(5);
  static constexpr absl::Duration kRequestTimeout = absl::Seconds(10);

  // `events` are by shard and sequence. If the masters record failures, they delay each key's retry, so
  // a status of 502 to 504 need not end the round: one event may be its cause.
  explicit DeliveryRound(std::vector<v1::Event> events, bool records_failures = false);

  // Starts at this event, modulo their number, so that those which use up a round's time are not
  // always first. Requires: no key has two events.
  void StartAt(uint64_t position);

  // The event to send now, if any. It lives as long as the round, which is over when this returns null
  // and nothing is in flight.
  const v1::Event* Next(absl::Duration elapsed);
  // `http_status` is 0 if the receiver was not reached.
  void OnResponse(const v1::Event& event, int http_status);

  size_t in_flight() const { return in_flight_; }
  const std::vector<const v1::Event*>& delivered() const { return delivered_; }
  // Empty unless failures are recorded.
  const std::vector<const v1::Event*>& failed() const { return failed_; }
  // Whether the next fetch of fresh keys has other events, which the receiver may accept.
  bool SetsFailuresAside() const { return !failed_.empty() && !unavailable_; }

 private:
  const std::vector<v1::Event> events_;
  const bool records_failures_;
  std::list<const v1::Event*> waiting_;
  std::set<std::string> blocked_keys_;
  std::vector<const v1::Event*> delivered_;
  std::vector<const v1::Event*> failed_;
  size_t in_flight_ = 0;
  bool unavailable_ = false;
};

inline bool AcceptsEvent(int http_status) { return http_status >= 200 && http_status < 300; }

// The wait after so many rounds in a row that delivered nothing. The longest outlasts a reservation, so
// that another endpoint can try.
absl::Duration DeliveryBackoff(int failed_rounds);

// For background calls: a group that does not respond is asked again in the next round.
inline client::CallControl EventCallControl(client::Cancellation* cancel) {
  return {cancel, client::RetryLimits{.total = absl::Seconds(2), .tries_max = 4}};
}

// Removes fetched events from the group's queues for `target`, and moves the keys of the `failed` ones to the lane of
// retries. Makes no call if there are none.
absl::Status AcknowledgeEvents(client::Client& client, GroupId group, const std::string& target,
                               const std::vector<const v1::Event*>& events,
                               const std::vector<const v1::Event*>& failed, absl::string_view error,
                               const client::CallControl& control);

struct Webhook;

// The JSON body that reports one event (docs/s3/notifications.md#write-a-receiver). Pure.
std::string EventBody(const v1::Event& event, absl::string_view region, bool aws_format);

// The same for a webhook. The sequencers of one from MinIO's settings are above those that MinIO sent.
std::string EventBodyFor(const Webhook& webhook, const v1::Event& event, absl::string_view region);
// An event for which EventBodyFor gives `entry`.
v1::Event AuditEvent(std::string entry, std::string request_id, absl::Time time);
// The record for a broker, with such sequencers.
std::string BrokerEventBody(const v1::Event& event, absl::string_view region);

// The same in MinIO's format, without what a listing would not show: content type and user metadata.
std::string EventBodyWithoutMetadata(const v1::Event& event, absl::string_view region);

}  // namespace ballast::s3
