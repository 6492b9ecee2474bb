// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/notify/notifier.h"

#include <algorithm>

#include "common/base/log.h"
#include "common/base/uuid.h"
#include "common/types/error.h"
#include "gateway/s3/notify/acknowledge.h"
#include "gateway/s3/notify/delivery_round.h"
#include "gateway/s3/notify/webhook_sender.h"

namespace ballast::s3 {
namespace {

constexpr absl::Duration kIdlePoll = absl::Seconds(1);
constexpr absl::Duration kBusyPoll = absl::Milliseconds(100);
constexpr int kBusyPolls = 100;  // after each delivery

// A group that does not respond is asked again at the next poll.
client::CallControl BriefControl(client::Cancellation* cancel) {
  return {cancel, client::RetryLimits{.total = absl::Seconds(2), .tries_max = 4}};
}

}  // namespace

Notifier::Notifier(client::Client& client, std::string region)
    : client_(client), region_(std::move(region)), caller_(MakeSeed()), webhooks_(client) {
  job_.Start({.name = "notifications", .interval = kIdlePoll, .first_delay = kIdlePoll},
             [this] { return Poll(); });
}

Notifier::~Notifier() {
  stop_.Cancel();
  job_.Stop();
  for (auto& [id, worker] : workers_) worker.thread.join();
}

JobResult Notifier::Poll() {
  for (auto it = workers_.begin(); it != workers_.end();) {
    const bool done = it->second.done;
    if (done) it->second.thread.join();
    it = done ? workers_.erase(it) : std::next(it);
  }
  const auto groups = client_.metadata().routing().Groups();
  absl::Status status = groups.status();
  for (const GroupId group : groups.value_or(std::vector<GroupId>())) {
    status.Update(StartWorkers(group));
  }
  busy_polls_ = delivered_.exchange(false) ? kBusyPolls : std::max(busy_polls_ - 1, 0);
  return {status, busy_polls_ > 0 ? kBusyPoll : kIdlePoll};
}

absl::Status Notifier::StartWorkers(GroupId group) {
  const auto response = client_.metadata().Ask<v1::GetEventBacklogResponse>(
      client::Target(group), v1::GetEventBacklogRequest(), BriefControl(&stop_));
  if (!response.ok()) return response.status();
  for (const auto& backlog : response->backlogs()) {
    Worker& worker = workers_[{group, backlog.target()}];
    if (worker.thread.joinable()) continue;
    try {
      worker.thread = std::thread([this, &worker, group, target = backlog.target()] {
        RunWorker(group, target);
        worker.done = true;
      });
    } catch (const std::system_error&) {  // out of threads: the events wait for the next round
      workers_.erase({group, backlog.target()});
      return absl::ResourceExhaustedError("cannot start a thread");
    }
  }
  return absl::OkStatus();
}

void Notifier::RunWorker(GroupId group, const std::string& target) {
  v1::FetchEventsRequest fetch;
  fetch.set_target(target);
  fetch.set_caller(caller_);
  WebhookSender sender;
  int failed_rounds = 0;
  do {
    const auto fetched = client_.metadata().Ask<v1::FetchEventsResponse>(
        client::Target(group), fetch, BriefControl(&stop_));
    if (!fetched.ok() || fetched->events().empty()) return;
    DeliveryRound round({fetched->events().begin(), fetched->events().end()});
    const absl::StatusOr<Webhook> webhook = webhooks_.Open(target);
    absl::Status status = webhook.status();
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
        AcknowledgeEvents(client_, group, target, finished, BriefControl(nullptr));
    status.Update(acknowledged);
    failed_rounds = finished.empty() || !acknowledged.ok() ? std::min(failed_rounds + 1, 100) : 0;
    if (failed_rounds == 0) {
      delivered_ = true;
    } else if (!stop_.cancelled()) {
      LogWarning("s3.webhook_failed",
                 {{"webhook", target},
                  {"error", status.message()},
                  {"retry_in", absl::FormatDuration(DeliveryBackoff(failed_rounds))}});
    }
  } while (
      !stop_.WaitFor(failed_rounds == 0 ? absl::ZeroDuration() : DeliveryBackoff(failed_rounds)));
}

}  // namespace ballast::s3
