// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/notify/broker_worker.h"

#include <string>
#include <utility>

#include "common/base/uuid.h"
#include "common/env/clock.h"
#include "gateway/s3/model/event_targets.h"
#include "gateway/s3/notify/acknowledge.h"

namespace ballast::s3 {
namespace {

// Best effort, since a reservation also expires.
void ReleaseEvents(client::Client& client, GroupId group, v1::FetchEventsRequest request) {
  request.set_releases(true);
  client.metadata()
      .Ask<v1::FetchEventsResponse>(client::Target(group), request, EventCallControl(nullptr))
      .IgnoreError();
}

}  // namespace

bool DeliverToBroker(client::Client& client, BrokerPool& pool, GroupId group,
                     const v1::FetchEventsRequest& fetch, client::Cancellation& stop) {
  const std::string target = TargetOfQueue(fetch.target());
  const bool retries = fetch.lane() == v1::FetchEventsRequest::LANE_RETRIES;
  bool delivered = false;
  int failed_rounds = 0;
  bool starts_with_one = false;
  absl::Status previous;
  for (absl::Duration pause; !stop.WaitFor(pause);) {
    const auto fetched = client.metadata().Ask<v1::FetchEventsResponse>(
        client::Target(group), fetch, EventCallControl(&stop));
    if (stop.cancelled()) break;
    if (!fetched.ok() || fetched->events().empty()) return delivered;
    BrokerRound round(
        BrokerRound::Events(fetched->events().pointer_begin(), fetched->events().pointer_end()));
    if (starts_with_one) round.StartWithOne(MakeSeed());
    pool.Publish(target, round, RealClock().SteadyNow(), stop);
    const bool is_news = std::exchange(previous, round.error()) != round.error();
    // Not cancellable, so that a clean stop does not repeat what was delivered.
    const absl::Status acknowledged = AcknowledgeEvents(
        client, group, fetch.target(), round.delivered(),
        stop.cancelled() ? BrokerRound::Events() : round.FailuresToRecord(retries, is_news),
        round.error().message(), EventCallControl(nullptr));
    delivered |= !round.delivered().empty();
    failed_rounds = round.delivered().empty() || !acknowledged.ok() ? failed_rounds + 1 : 0;
    // An occasional full batch finds the events that a partly working broker takes.
    starts_with_one = round.IsOutage() && failed_rounds % 4 != 0;
    // Another endpoint may be able to reach the broker.
    if (round.IsOutage()) ReleaseEvents(client, group, fetch);
    pause = BrokerPause(fetched->events_size(), failed_rounds);
  }
  ReleaseEvents(client, group, fetch);
  return delivered;
}

}  // namespace ballast::s3
