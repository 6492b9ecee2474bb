// SPDX-License-Identifier: Apache-2.0
#include "s3/events/notifier.h"

#include <algorithm>
#include <cstddef>
#include <iterator>

#include "catalog/config/destinations.h"
#include "catalog/documents/notification_rules.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/base/uuid.h"
#include "common/types/error.h"
#include "common/types/objects/events.h"
#include "s3/events/broker_worker.h"
#include "s3/events/delivery_round.h"
#include "s3/events/webhook_sender.h"

namespace ballast::s3 {
namespace {

constexpr absl::Duration kIdlePoll = absl::Seconds(1);
constexpr absl::Duration kBusyPoll = absl::Milliseconds(100);
constexpr int kBusyPolls = 100;  // after each delivery
// If more retries fail in one round, the receiver is taken to be down.
constexpr size_t kIsolatedFailuresMax = 64;

absl::Status PausedWebhookError() {
  return absl::FailedPreconditionError("it is disabled or no longer configured");
}

}  // namespace

Notifier::Notifier(client::Client& client, std::string region)
    : client_(client),
      region_(std::move(region)),
      caller_(MakeSeed()),
      webhooks_(client),
      brokers_(client, region_) {
  job_.Start({.name = "notifications", .interval = kIdlePoll, .first_delay = kIdlePoll},
             [this] { return Poll(); });
}

Notifier::~Notifier() {
  stop_.Cancel();
  job_.Stop();
  for (auto& [id, worker] : workers_) worker.thread.join();
}

void Notifier::SetAuditWebhooks(std::map<std::string, Webhook> webhooks) {
  const absl::MutexLock lock(&mu_);
  audit_webhooks_ = std::move(webhooks);
}

absl::StatusOr<Webhook> Notifier::OpenWebhook(const std::string& target) {
  if (IsAuditTarget(target)) {
    const absl::MutexLock lock(&mu_);
    if (audit_webhooks_.contains(target)) return audit_webhooks_.at(target);
  } else if (auto webhook = webhooks_.Open(target); !webhook.ok() || !webhook->paused) {
    return webhook;
  }
  return PausedWebhookError();
}

JobResult Notifier::Poll() {
  for (auto it = workers_.begin(); it != workers_.end();) {
    const bool done = it->second.done;
    if (done) it->second.thread.join();
    it = done ? workers_.erase(it) : std::next(it);
  }
  brokers_.CloseIdle();
  const auto groups = client_.metadata().routing().Groups();
  absl::Status status = groups.status();
  for (const GroupId group : groups.value_or(std::vector<GroupId>())) {
    status.Update(StartWorkers(group));
  }
  busy_polls_ = delivered_.exchange(false) ? kBusyPolls : std::max(busy_polls_ - 1, 0);
  return {status, busy_polls_ > 0 ? kBusyPoll : kIdlePoll};
}

absl::Status Notifier::StartWorkers(GroupId group) {
  v1::GetEventBacklogRequest request;
  request.set_qualified(true);
  const auto response = client_.metadata().Ask<v1::GetEventBacklogResponse>(
      client::Target(group), request, EventCallControl(&stop_));
  if (!response.ok() || response->backlogs().empty()) return response.status();
  if (absl::Status confirmed = CheckConfirmed(client_, &stop_); !confirmed.ok()) {
    return absl::IsFailedPrecondition(confirmed) ? absl::OkStatus() : confirmed;
  }
  for (const auto& backlog : response->backlogs()) {
    if (IsBrokerTarget(TargetOfQueue(backlog.target()))) {
      for (uint32_t slice = 0; slice < kEventSlices; ++slice) {
        if (((backlog.fresh_slices() >> slice) & 1) == 0) continue;
        RETURN_IF_ERROR(
            StartWorker(group, backlog.target(), v1::FetchEventsRequest::LANE_FRESH, slice));
      }
    } else if (!backlog.all_failing()) {
      RETURN_IF_ERROR(StartWorker(group, backlog.target(), v1::FetchEventsRequest::LANE_FRESH));
    }
    if (backlog.retry_due()) {
      RETURN_IF_ERROR(StartWorker(group, backlog.target(), v1::FetchEventsRequest::LANE_RETRIES));
    }
  }
  return absl::OkStatus();
}

absl::Status Notifier::StartWorker(GroupId group, const std::string& queue, Lane lane,
                                   std::optional<uint32_t> slice) {
  Worker& worker = workers_[{group, queue, lane, slice}];
  if (worker.thread.joinable()) return absl::OkStatus();
  v1::FetchEventsRequest fetch;
  fetch.set_target(queue);
  fetch.set_caller(caller_);
  fetch.set_lane(lane);
  if (slice.has_value()) fetch.set_slice(*slice);
  try {
    worker.thread = std::thread([this, &worker, group, fetch] {
      const std::string target = TargetOfQueue(fetch.target());
      // A kind of a later release is left to its endpoints.
      if (IsEventTargetName(target) || (IsAuditTarget(target) && OpenWebhook(target).ok()))
        DeliverToWebhook(group, fetch);
      if (IsBrokerTarget(target) && DeliverToBroker(client_, brokers_, group, fetch, stop_))
        delivered_ = true;
      worker.done = true;
    });
  } catch (const std::system_error&) {  // out of threads: the events wait for the next round
    workers_.erase({group, queue, lane, slice});
    return absl::ResourceExhaustedError("cannot start a thread");
  }
  return absl::OkStatus();
}

void Notifier::DeliverToWebhook(GroupId group, const v1::FetchEventsRequest& fetch) {
  const std::string target = TargetOfQueue(fetch.target());
  const bool retries = fetch.lane() == v1::FetchEventsRequest::LANE_RETRIES;
  WebhookSender sender;
  int failed_rounds = 0;
  for (absl::Duration pause; !stop_.WaitFor(pause);) {
    const auto fetched = client_.metadata().Ask<v1::FetchEventsResponse>(
        client::Target(group), fetch, EventCallControl(&stop_));
    if (!fetched.ok() || fetched->events().empty()) return;
    DeliveryRound round({fetched->events().begin(), fetched->events().end()},
                        fetched->records_failures());
    if (retries) round.StartAt(MakeSeed());
    const absl::StatusOr<Webhook> webhook = OpenWebhook(target);
    absl::Status status = webhook.status();
    if (status == PausedWebhookError()) return;
    std::vector<const v1::Event*> finished;
    if (webhook.ok()) {
      status = sender.Send(*webhook, region_, round, stop_);
      finished = round.delivered();
    } else if (ReasonOf(status) == v1::REASON_OBJECT_NOT_FOUND) {
      for (const v1::Event& event : fetched->events()) finished.push_back(&event);
      LogWarning("s3.events_discarded", {{"removed_webhook", target}, {"events", finished.size()}});
      status = absl::OkStatus();
    }
    // Not cancellable, so that a clean stop does not repeat what was delivered.
    const absl::Status acknowledged =
        AcknowledgeEvents(client_, group, fetch.target(), finished, round.failed(),
                          status.message(), EventCallControl(nullptr));
    status.Update(acknowledged);
    if (acknowledged.ok() && (!finished.empty() || (!retries && round.SetsFailuresAside()))) {
      failed_rounds = 0;
      pause = finished.empty() ? kBusyPoll : BrokerPause(fetched->events_size(), 0);
      delivered_ = true;
    } else if (acknowledged.ok() && retries && round.failed().size() <= kIsolatedFailuresMax &&
               std::ssize(round.failed()) == fetched->events_size()) {
      // The masters delay each of these keys. A long pause here would delay other keys' retries.
      pause = std::min(DeliveryBackoff(++failed_rounds), kIdlePoll);
      LogWarning("s3.webhook_failed", {{"webhook", target}, {"error", status.message()}});
    } else if (!stop_.cancelled()) {
      failed_rounds = std::min(failed_rounds + 1, 100);
      pause = DeliveryBackoff(failed_rounds);
      LogWarning("s3.webhook_failed", {{"webhook", target},
                                       {"error", status.message()},
                                       {"retry_in", absl::FormatDuration(pause)}});
    }
  }
}

}  // namespace ballast::s3
