// SPDX-License-Identifier: Apache-2.0
#include "gateway/replication/lane.h"

#include <algorithm>
#include <iterator>
#include <system_error>
#include <utility>

#include "absl/algorithm/container.h"
#include "client/client.h"
#include "common/base/byte_units.h"
#include "common/env/clock.h"
#include "common/types/history.h"
#include "gateway/replication/source_keys.h"
#include "gateway/s3/model/errors.h"

namespace ballast::replication {
namespace {

// By queue, of all lanes to a destination; each lane may have one.
constexpr size_t kSendersMax[] = {48, 8, 24, 4};

constexpr size_t kQueuedSmallKeys = 512;
constexpr size_t kTrialKeys = 32;  // until the destination has shown that it works
constexpr size_t kBatchKeys = 192;
constexpr size_t kBatchBytesMax = KiB(768);
static_assert(kQueuedSmallKeys <= kPendingKeysMax);

constexpr absl::Duration kPollMin = absl::Milliseconds(40);
constexpr absl::Duration kPollMax = absl::Milliseconds(250);
constexpr absl::Duration kLinger = absl::Seconds(5);
constexpr absl::Duration kTurn = absl::Seconds(10);  // while other lanes wait to run
constexpr absl::Duration kShortPause = absl::Seconds(1);
constexpr absl::Duration kRefresh = absl::Seconds(1);  // of the rules

client::CallControl BriefControl(client::Cancellation* cancel) {
  // A call that cannot be cancelled delays a shutdown.
  return {cancel, client::RetryLimits{.total = absl::Seconds(cancel == nullptr ? 2 : 5)}};
}

}  // namespace

Lane::Lane(const Context& context, const s3::Destination& destination, Binding binding)
    : context_(context),
      destination_generation_(destination.generation),
      sender_(context.sender, destination, binding, cancel_, [this] { return AwaitReservation(); }),
      binding_(std::make_shared<const Binding>(std::move(binding))) {}

void Lane::Cancel() {
  cancel_.Cancel();
  const absl::MutexLock lock(&mu_);
  progressed_.NotifyAll();
  reserved_.NotifyAll();
}

void Lane::Run() {
  const KeySender::Context& shared = context_.sender;
  // A bucket without objects is part of a copy of the whole store, too.
  if (binding_->target.from_all && shared.state.prepared < NeedsOf(binding_->bucket)) {
    sender_.Prepare(*binding_);
  }
  if (context_.retries_at_once) {
    // If it fails, the keys are retried when they are due.
    RetryFailingKeys(shared.client, context_.group, binding_->target.id, cancel_).IgnoreError();
  }
  const SteadyTime begun = RealClock().SteadyNow();
  for (absl::Duration poll = kPollMin; !cancel_.cancelled();) {
    const bool progressed = Acknowledge(&cancel_);
    const SteadyTime now = RealClock().SteadyNow();
    const bool crowded = shared.load.is_crowded;
    const bool winds_down = sender_.Pause() > kShortPause || (crowded && now > begun + kTurn);
    if (winds_down && reservation_.key_count() == 0) break;
    const size_t keys_before = reservation_.key_count();
    const size_t limit = FetchLimit(!winds_down);
    if ((limit != 0 || reservation_.IsRenewalDue(now)) && !Fetch(limit)) break;
    if (reservation_.key_count() == 0 &&
        (crowded || !fetched_keys_.has_value() || now > *fetched_keys_ + kLinger)) {
      break;
    }
    StartSenders();
    poll = progressed || reservation_.key_count() > keys_before || cursors_.is_catching_up()
               ? kPollMin
               : std::min(poll * 2, kPollMax);
    const absl::MutexLock lock(&mu_);
    progressed_.WaitFor(mu_, poll, [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
      return finished_.size() >= kBatchKeys || finished_large_ || cancel_.cancelled();
    });
  }
  End();
}

size_t Lane::FetchLimit(bool may_begin_keys) {
  const KeySender::Context& shared = context_.sender;
  if (!may_begin_keys || sender_.Pause() > absl::ZeroDuration()) return 0;
  const bool is_trial = shared.state.availability.failing();
  const size_t wanted = is_trial ? kTrialKeys : kQueuedSmallKeys;
  const absl::MutexLock lock(&mu_);
  const size_t queued = queues_[kSmallQueue].tasks.size();
  return queued > wanted * 3 / 4 ? 0 : std::min(wanted - queued, reservation_.Room());
}

QueueLengths Lane::CountQueued() {
  QueueLengths lengths{};
  const absl::MutexLock lock(&mu_);
  for (size_t i = 0; i < lengths.size(); ++i) lengths[i] = queues_[i].tasks.size();
  return lengths;
}

bool Lane::Fetch(size_t limit) {
  v1::FetchPendingKeysRequest request;
  request.set_target(binding_->target.id);
  request.set_caller(context_.caller);
  request.set_limit(static_cast<uint32_t>(limit));
  reservation_.FillRequest(request);
  const SteadyTime asked = RealClock().SteadyNow();
  if (limit != 0) cursors_.FillRequest(CountQueued(), asked, request);
  auto response = context_.sender.client.metadata().Ask<v1::FetchPendingKeysResponse>(
      client::Target(context_.group), request, BriefControl(&cancel_));
  const SteadyTime now = RealClock().SteadyNow();
  if (!response.ok()) return reservation_.key_count() != 0 && !reservation_.HasLapsed(now);
  if (!reservation_.Renew(*response, asked, now)) return false;
  if (limit != 0) cursors_.Filter(CountQueued(), *response);
  if ((!response->keys().empty() || (fetched_keys_.has_value() && asked > refreshed_ + kRefresh)) &&
      !RefreshBinding()) {
    return false;
  }
  const absl::MutexLock lock(&mu_);
  writable_until_ = reservation_.writable_until();
  reserved_.NotifyAll();
  for (v1::PendingKey& key : *response->mutable_keys()) {
    const size_t queue = QueueOf(key);
    if (!reservation_.Add(key)) continue;
    fetched_keys_ = asked;
    if (binding_->target.from_all) sender_.journal().Add(key);
    queues_[queue].tasks.push_back({std::move(key), binding_});
  }
  return true;
}

bool Lane::RefreshBinding() {
  const SteadyTime now = RealClock().SteadyNow();
  const absl::StatusOr<s3::Bucket> bucket = context_.buckets.FindCurrent(binding_->bucket.name);
  if (!bucket.ok()) return false;
  if (bucket->generation != binding_->bucket.generation) {
    std::optional<Binding> binding = FindBinding(*bucket, binding_->target.id);
    if (!binding.has_value() || binding->target.destination != binding_->target.destination ||
        binding->target.remote_bucket != binding_->target.remote_bucket) {
      return false;
    }
    binding_ = std::make_shared<const Binding>(*std::move(binding));
  }
  const auto destination =
      s3::Destinations(context_.sender.client).Describe(binding_->target.destination);
  refreshed_ = now;
  return destination.ok() && destination->generation == destination_generation_;
}

bool Lane::Acknowledge(client::Cancellation* cancel) {
  std::vector<Finished> finished;
  {
    const absl::MutexLock lock(&mu_);
    finished.swap(finished_);
    finished_large_ = false;
  }
  for (size_t next = 0; next < finished.size();) {
    v1::AcknowledgePendingKeysRequest request;
    request.set_target(binding_->target.id);
    for (size_t bytes = 0; next < finished.size() && bytes < kBatchBytesMax &&
                           static_cast<size_t>(request.keys_size()) < kPendingKeysMax;
         ++next) {
      reservation_.Remove(finished[next].key.key());
      cursors_.OnReleased(finished[next].key);
      // What other filters have left out is decided again, and what they sent is found at the destination.
      if (!finished[next].acknowledgement.has_value() ||
          finished[next].binding->target.rules != binding_->target.rules) {
        continue;
      }
      bytes += finished[next].acknowledgement->ByteSizeLong();
      *request.add_keys() = *std::move(finished[next].acknowledgement);
    }
    if (request.keys().empty()) continue;
    // If it fails, the keys are fetched again, and found at the destination.
    const absl::Status status =
        context_.sender.client.metadata()
            .Ask<v1::AcknowledgePendingKeysResponse>(client::Target(context_.group), request,
                                                     BriefControl(cancel))
            .status();
    if (!status.ok() && !cancel_.cancelled()) context_.sender.state.availability.OnFailure(status);
  }
  return !finished.empty();
}

size_t Lane::SendersMax(size_t queue) const {
  return std::max<size_t>(kSendersMax[queue] / std::max<uint32_t>(context_.sender.load.lanes, 1),
                          1);
}

void Lane::StartSenders() {
  senders_.remove_if([](Sender& sender) {
    if (!sender.done) return false;
    sender.thread.join();
    return true;
  });
  for (size_t queue = 0; queue < std::size(kSendersMax); ++queue) {
    size_t count = 0;
    {
      const absl::MutexLock lock(&mu_);
      const size_t allowed = SendersMax(queue);
      count = std::min(queues_[queue].tasks.size(),
                       allowed - std::min(allowed, queues_[queue].senders));
      queues_[queue].senders += count;
    }
    for (; count > 0; --count) {
      Sender& sender = senders_.emplace_back();
      try {
        sender.thread = std::thread([this, &sender, queue] {
          RunSender(queue);
          sender.done = true;
        });
      } catch (const std::system_error&) {  // out of threads: the keys wait for the next round
        senders_.pop_back();
        const absl::MutexLock lock(&mu_);
        --queues_[queue].senders;
      }
    }
  }
}

void Lane::RunSender(size_t queue) {
  while (true) {
    Task task;
    {
      const absl::MutexLock lock(&mu_);
      Queue& own = queues_[queue];
      if (own.tasks.empty() || own.senders > SendersMax(queue) || cancel_.cancelled()) {
        --own.senders;
        return;
      }
      task = std::move(own.tasks.front());
      own.tasks.pop_front();
    }
    Finished finished{std::move(task.key), task.binding, std::nullopt};
    const absl::Duration pause = sender_.Pause();
    if (pause == absl::ZeroDuration() || (pause <= kShortPause && !cancel_.WaitFor(pause))) {
      finished.acknowledgement = sender_.Send(finished.key, *task.binding);
      if (cancel_.cancelled() && !finished.acknowledgement.has_value()) interrupted_ = true;
    }
    const absl::MutexLock lock(&mu_);
    finished_large_ |= queue == kLargeQueue && finished.acknowledgement.has_value();
    finished_.push_back(std::move(finished));
    if (finished_.size() == kBatchKeys || finished_large_) progressed_.NotifyAll();
  }
}

absl::Status Lane::AwaitReservation() {
  const absl::MutexLock lock(&mu_);
  reserved_.WaitFor(mu_, absl::InfiniteDuration(), [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    return RealClock().SteadyNow() < writable_until_ || cancel_.cancelled();
  });
  return cancel_.cancelled() ? absl::CancelledError("interrupted") : absl::OkStatus();
}

bool Lane::IsTargetRemoved() {
  const absl::StatusOr<s3::Bucket> bucket = context_.buckets.FindCurrent(binding_->bucket.name);
  if (!bucket.ok()) return s3::ErrorOf(bucket.status()).name == s3::kNoSuchBucket.name;
  const absl::StatusOr<s3::Replication> replication = s3::ParseReplication(bucket->replication);
  return replication.ok() && absl::c_none_of(replication->targets, [this](const auto& target) {
           return target.id == binding_->target.id && !target.rules.empty();
         });
}

void Lane::End() {
  if (!cancel_.cancelled() && reservation_.key_count() != 0) {
    {
      const absl::MutexLock lock(&mu_);
      writable_until_ = {};  // the reservation may be lost, and the lookup may take a while
    }
    if (IsTargetRemoved()) sender_.AbandonUploads();
  }
  Cancel();
  for (Sender& sender : senders_) sender.thread.join();
  Acknowledge(nullptr);
  // The destination may yet execute an interrupted write, so the next endpoint has to wait.
  if (!reservation_.granted() || interrupted_) return;
  v1::FetchPendingKeysRequest release;
  release.set_target(binding_->target.id);
  release.set_caller(context_.caller);
  release.set_releases(true);
  context_.sender.client.metadata()
      .Ask<v1::FetchPendingKeysResponse>(client::Target(context_.group), release,
                                         BriefControl(nullptr))
      .IgnoreError();  // else it expires
}

}  // namespace ballast::replication
