// SPDX-License-Identifier: Apache-2.0
#include "replication/delivery/replicator.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <iterator>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "catalog/buckets/buckets.h"
#include "catalog/buckets/replication_store.h"
#include "catalog/config/destinations.h"
#include "catalog/protocol/errors.h"
#include "catalog/records/job_reports.h"
#include "client/client.h"
#include "client/public/cancellation.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/base/steady_time.h"
#include "common/base/uuid.h"
#include "common/env/clock.h"
#include "common/env/periodic_job.h"
#include "common/env/steady_condition.h"
#include "common/metrics/samples.h"
#include "common/rpc/retry_policy.h"
#include "common/types/ids.h"
#include "common/types/objects/buckets.h"
#include "common/types/objects/history.h"
#include "protos/replication.pb.h"
#include "replication/core/key_stores.h"
#include "replication/core/reservation.h"
#include "replication/delivery/key_sender.h"
#include "replication/delivery/source_versions.h"

namespace ballast::replication {
namespace {

// Lanes read the rules every second, and acknowledge nothing that they decided under other ones.
constexpr absl::Duration kLanesNoticeRules = absl::Seconds(3);

constexpr absl::Duration kBacklogPoll = absl::Seconds(1);
// While the scan for a new target has yet to find its first key.
constexpr absl::Duration kScanPoll = absl::Milliseconds(20);
constexpr uint32_t kScanPollsMax = 8;
constexpr absl::Duration kRulesPoll = absl::Seconds(5);
constexpr absl::Duration kRulesPollWithoutTargets = absl::Minutes(10);
constexpr uint32_t kLanesMax = 32;  // to one destination

absl::Status ResendSkipped(client::Client& client, const std::string& bucket,
                           const s3::ReplicationTarget& target, client::Cancellation& cancel) {
  for (SourceKeys keys(client, bucket, cancel);;) {
    ASSIGN_OR_RETURN(const std::vector<v1::ObjectInfo> entries, keys.Next());
    if (entries.empty()) return absl::OkStatus();
    const KeyRules rules = RulesOfKey(entries.front().key(), target, "", RemoteTraits());
    std::vector<uint64_t> generations;
    for (const v1::ObjectInfo& object : entries) {
      const SourceEntry entry(object, rules);
      if (entry.was_delivered()) generations.clear();  // older versions cannot be inserted
      if (entry.receipt != nullptr && entry.receipt->skipped() && entry.remote_version_id.empty() &&
          entry.version.selection != Selection::kSkip) {
        generations.push_back(object.generation());
      }
    }
    RETURN_IF_ERROR(ResendEntries(client, target.id, entries.front().key(), generations, cancel));
  }
}

absl::Status Refilter(client::Client& client, s3::Buckets& buckets, const std::string& bucket,
                      const s3::ReplicationTarget& target, client::Cancellation& cancel) {
  const absl::Time changed = absl::FromUnixMillis(static_cast<int64_t>(target.refiltered_unix_ms));
  cancel.WaitFor(kLanesNoticeRules - absl::AbsDuration(RealClock().WallNow() - changed));
  RETURN_IF_ERROR(ResendSkipped(client, bucket, target, cancel));
  return s3::ChangeReplication(buckets, bucket, [&](const s3::Bucket&, s3::Replication& now) {
    for (s3::ReplicationTarget& one : now.targets) {
      if (one == target) one.refiltered_unix_ms = 0;
    }
    return absl::OkStatus();
  });
}

// For each target whose filters have changed, makes the entries pending that the earlier filters left out and the
// present ones select. It then clears the target's `refiltered_unix_ms`. Idempotent. Failure: as the client's.
absl::Status ResendNewlySelected(client::Client& client, s3::Buckets& buckets,
                                 client::Cancellation& cancel) {
  ASSIGN_OR_RETURN(const std::vector<s3::Bucket> replicated, s3::ListReplicable(buckets, {}));
  absl::Status status;
  for (const s3::Bucket& bucket : replicated) {
    const auto replication = s3::ParseReplication(bucket.replication).value_or(s3::Replication());
    for (const s3::ReplicationTarget& target : replication.targets) {
      if (target.refiltered_unix_ms == 0) continue;
      status.Update(Refilter(client, buckets, bucket.name, target, cancel));
    }
  }
  return status;
}

// The jobs that WakeReplicators wakes.
constinit absl::Mutex pollers_mu(absl::kConstInit);
constinit std::vector<PeriodicJob*> pollers ABSL_GUARDED_BY(pollers_mu);

}  // namespace

// Delivers the pending keys that one master group has for one target. Its own thread fetches and acknowledges
// them in batches and renews the reservation, while other threads send them. Large keys and keys that have
// failed have threads of their own, so they delay no others.
//
// Guarantees: a key is sent under rules that were read after it was fetched, and by one thread at a time. No write
// is begun or continued unless the reservation was renewed in the last seconds.
class Lane {
 public:
  // Everything outlives the lane.
  struct Context {
    KeySender::Context sender;
    s3::Buckets& buckets;
    GroupId group;
    uint64_t caller;
    bool retries_at_once = false;  // the destination has changed since keys may have failed
  };

  Lane(const Context& context, const s3::Destination& destination, Binding binding);

  // Once. Returns when there has been nothing to do for a while, another endpoint has the reservation, the
  // destination has to be left alone, the settings have changed too much, or after Cancel.
  void Run();
  // From any thread.
  void Cancel();

 private:
  struct Task {
    v1::PendingKey key;
    std::shared_ptr<const Binding> binding;
  };
  // Of small or large keys, at their first attempt or a later one.
  struct Queue {
    std::deque<Task> tasks;
    size_t senders = 0;
  };
  struct Sender {
    std::thread thread;
    std::atomic<bool> done = false;
  };
  struct Finished {
    v1::PendingKey key;
    std::shared_ptr<const Binding> binding;  // that it was sent under
    std::optional<KeySender::Acknowledgement> acknowledgement;
  };

  // False if the lane has to end.
  bool Fetch(size_t limit);
  QueueLengths CountQueued();
  bool RefreshBinding();
  size_t FetchLimit(bool may_begin_keys);
  // Returns whether any key had finished.
  bool Acknowledge(client::Cancellation* cancel);
  void StartSenders();
  size_t SendersMax(size_t queue) const;
  void RunSender(size_t queue);
  absl::Status AwaitReservation();
  bool IsTargetRemoved();
  void End();

  const Context context_;
  const uint64_t destination_generation_;
  client::Cancellation cancel_;
  KeySender sender_;

  // Of the lane's own thread.
  std::shared_ptr<const Binding> binding_;
  Reservation reservation_;  // with the keys that are not yet acknowledged
  FetchCursors cursors_;
  std::list<Sender> senders_;
  SteadyTime refreshed_;
  std::optional<SteadyTime> fetched_keys_;

  absl::Mutex mu_;
  SteadyCondition progressed_;
  SteadyCondition reserved_;
  std::array<Queue, 4> queues_ ABSL_GUARDED_BY(mu_);
  std::vector<Finished> finished_ ABSL_GUARDED_BY(mu_);
  bool finished_large_ ABSL_GUARDED_BY(mu_) = false;  // such a key is worth a batch of its own
  SteadyTime writable_until_ ABSL_GUARDED_BY(mu_);
  std::atomic<bool> interrupted_ = false;  // a request may still be in flight
};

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
  for (ballast::Backoff poll(kPollMin, kPollMax); !cancel_.cancelled();) {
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
    if (progressed || reservation_.key_count() > keys_before || cursors_.is_catching_up())
      poll.Reset();
    const absl::MutexLock lock(&mu_);
    progressed_.WaitFor(mu_, poll.Next(), [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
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

class Replicator::Poller {
 public:
  Poller(client::Client& client, s3::KeyRingStore& ring)
      : client_(client),
        ring_(ring),
        buckets_(client),
        metrics_([this](metrics::Samples& samples) { AddMetrics(samples); }) {
    rules_job_.Start({.name = "replication_rules",
                      .interval = kRulesPollWithoutTargets,
                      .first_delay = kRulesPollWithoutTargets},
                     [this] {
                       absl::Status status = s3::EnforceStoreRules(client_, buckets_);
                       status.Update(ResendNewlySelected(client_, buckets_, stop_));
                       return s3::ResultOfRecordJob(status);
                     });
    job_.Start({.name = "replication", .interval = kBacklogPoll, .first_delay = kBacklogPoll},
               [this] { return Poll(); });
    const absl::MutexLock lock(&pollers_mu);
    pollers.push_back(&job_);
  }

  ~Poller() {
    {
      const absl::MutexLock lock(&pollers_mu);
      std::erase(pollers, &job_);
    }
    stop_.Cancel();
    job_.Stop();
    rules_job_.Stop();
    for (auto& [id, running] : lanes_) running.lane->Cancel();
    for (auto& [id, running] : lanes_) running.thread.join();
  }

 private:
  using LaneId = std::pair<uint64_t, GroupId>;  // with the target
  struct RunningLane {
    std::unique_ptr<Lane> lane;
    std::thread thread;
    std::atomic<bool> done = false;
  };
  struct Target {
    std::unique_ptr<TargetState> state;
    uint64_t destination_generation = 0;
    uint64_t started_round = 0;  // of its latest lane
    std::map<GroupId, uint64_t>
        lane_generations;  // of the destination, in each group's latest lane
  };
  struct Work {
    LaneId id;
    std::string bucket;
    bool has_keys;
    bool is_first_copy;
  };
  // What one round has read of a destination.
  struct Opened {
    absl::StatusOr<s3::Destination> destination;
    absl::Duration pause;
    bool is_crowded = false;
  };

  JobResult Poll() {
    ++round_;
    for (auto it = lanes_.begin(); it != lanes_.end();) {
      const bool done = it->second.done;
      if (done) it->second.thread.join();
      it = done ? lanes_.erase(it) : std::next(it);
    }
    std::vector<Work> work;
    absl::Status status = ReadBacklogs(work);
    const SteadyTime now = RealClock().SteadyNow();
    const bool checks_rules = !work.empty() && now > rules_checked_ + kRulesPoll;
    if (checks_rules && !stop_.cancelled()) {
      rules_job_.Wake();
      rules_checked_ = now;
    }
    const bool awaits_scan =
        absl::c_any_of(work, [](const Work& one) { return one.is_first_copy && !one.has_keys; });
    scan_polls_ = awaits_scan ? scan_polls_ + 1 : 0;
    StartLanes(std::move(work), checks_rules);
    return {std::move(status),
            awaits_scan && scan_polls_ <= kScanPollsMax ? kScanPoll : kBacklogPoll};
  }

  // Adds one for each target of each group that responds, also without pending keys.
  absl::Status ReadBacklogs(std::vector<Work>& work) {
    const auto groups = client_.metadata().routing().Groups();
    absl::Status status = groups.status();
    v1::GetReplicationBacklogRequest request;
    request.set_may_be_stale(true);
    for (const GroupId group : groups.value_or(std::vector<GroupId>())) {
      const auto response = client_.metadata().Ask<v1::GetReplicationBacklogResponse>(
          client::Target(group), request,
          {&stop_, client::RetryLimits{.total = absl::Seconds(2), .tries_max = 4}});
      status.Update(response.status());
      if (!response.ok()) continue;
      for (const auto& backlog : response->backlogs()) {
        work.push_back({{backlog.target(), group},
                        backlog.bucket(),
                        backlog.keys() != 0,
                        backlog.first_copy()});
      }
    }
    if (status.ok()) ForgetOtherTargets(work);
    return status;
  }

  void ForgetOtherTargets(const std::vector<Work>& work) {
    std::set<uint64_t> used;
    for (const Work& one : work) used.insert(one.id.first);
    for (const auto& [id, running] : lanes_) used.insert(id.first);
    std::erase_if(targets_, [&](const auto& entry) { return !used.contains(entry.first); });
  }

  void StartLanes(std::vector<Work> work, bool checks_idle_targets) {
    std::erase_if(work, [&](const Work& one) {
      return lanes_.contains(one.id) ||
             (!one.has_keys && !checks_idle_targets && targets_.contains(one.id.first));
    });
    for (const Work& one : work) targets_.try_emplace(one.id.first);
    absl::c_stable_sort(work, [&](const Work& a, const Work& b) {
      return targets_[a.id.first].started_round < targets_[b.id.first].started_round;
    });
    std::map<std::string, Opened> opened;
    for (const Work& one : work) {
      if (stop_.cancelled()) return;
      // A cached record may be older than a new target.
      const absl::StatusOr<s3::Bucket> bucket =
          one.has_keys && targets_[one.id.first].state == nullptr ? buckets_.FindCurrent(one.bucket)
                                                                  : buckets_.Find(one.bucket);
      std::optional<Binding> binding;
      if (bucket.ok()) binding = FindBinding(*bucket, one.id.first);
      if (binding.has_value()) StartLane(one, *std::move(binding), opened);
    }
    const absl::MutexLock lock(&mu_);
    for (auto& [name, load] : loads_)
      load.is_crowded = opened.contains(name) && opened[name].is_crowded;
  }

  void StartLane(const Work& work, Binding binding, std::map<std::string, Opened>& opened) {
    const std::string name = binding.target.destination;
    DestinationLoad& load = LoadOf(name);
    Target& target = targets_[work.id.first];
    if (target.state == nullptr) {
      target.state =
          std::make_unique<TargetState>(absl::StrCat(name, "/", binding.target.remote_bucket));
    }
    const bool prepares = binding.target.from_all && binding.bucket.name != kUnbucketed &&
                          target.state->prepared < NeedsOf(binding.bucket);
    if (!work.has_keys && (!prepares || target.started_round == round_)) return;
    if (!opened.contains(name)) {
      opened[name] = {s3::Destinations(client_).Open(name), load.availability.Pause()};
    }
    const absl::StatusOr<s3::Destination>& destination = opened[name].destination;
    if (!destination.ok()) return load.availability.OnFailure(destination.status());
    if (const uint64_t before =
            std::exchange(target.destination_generation, destination->generation);
        before != 0 && before != destination->generation) {
      load.availability.OnSuccess();  // the new settings get an attempt at once
      load.pause->End();
      target.state->availability.OnSuccess();
      target.state->prepared = BucketNeeds::kNothing;
    }
    load.bytes_per_second = destination->bandwidth_bytes_per_second;
    // The destination's failures may be those of another bucket, so each target gets its own attempt.
    const Availability& own = target.state->availability;
    if (own.failing() && own.Pause() + opened[name].pause > absl::ZeroDuration()) return;
    if (load.lanes >= kLanesMax) {
      opened[name].is_crowded = true;
      return;
    }
    target.started_round = round_;
    RunningLane& running = lanes_[work.id];
    const uint64_t previous =
        std::exchange(target.lane_generations[work.id.second], destination->generation);
    const Lane::Context context{{client_, ring_, load, *target.state},
                                buckets_,
                                work.id.second,
                                caller_,
                                previous != 0 && previous != destination->generation};
    running.lane = std::make_unique<Lane>(context, *destination, std::move(binding));
    ++load.lanes;
    try {
      running.thread = std::thread([&running, &load] {
        running.lane->Run();
        --load.lanes;
        running.done = true;
      });
    } catch (const std::system_error&) {  // out of threads: the keys wait for the next round
      --load.lanes;
      lanes_.erase(work.id);
    }
  }

  DestinationLoad& LoadOf(const std::string& name) {
    const absl::MutexLock lock(&mu_);
    return loads_.try_emplace(name, name).first->second;
  }

  void AddMetrics(metrics::Samples& samples) {
    const absl::MutexLock lock(&mu_);
    for (const auto& [name, load] : loads_) {
      const metrics::Labels labels = {{"destination", name}};
      samples.Counter("ballast_replication_sent_bytes_total",
                      "Bytes of objects that this endpoint has sent, with failed attempts.",
                      load.sent_bytes.load(), labels);
      samples.Counter("ballast_replication_sent_keys_total",
                      "Pending keys that this endpoint has finished.", load.sent_keys.load(),
                      labels);
      samples.Gauge("ballast_replication_destination_up",
                    "0 from a network error or 5xx response until the next delivery.",
                    load.availability.failing() ? 0 : 1, labels);
    }
  }

  client::Client& client_;
  s3::KeyRingStore& ring_;
  const uint64_t caller_ = MakeSeed() | 1;
  s3::Buckets buckets_;
  client::Cancellation stop_;

  absl::Mutex mu_;
  std::map<std::string, DestinationLoad> loads_ ABSL_GUARDED_BY(mu_);  // none is ever erased

  // Of the polling thread.
  uint64_t round_ = 0;
  uint64_t scan_polls_ = 0;  // in a row
  SteadyTime rules_checked_ = RealClock().SteadyNow();
  std::map<uint64_t, Target> targets_;
  std::map<LaneId, RunningLane> lanes_;

  const metrics::Source metrics_;
  PeriodicJob rules_job_;
  PeriodicJob job_;
};

Replicator::Replicator(client::Client& client, s3::KeyRingStore& ring)
    : poller_(std::make_unique<Poller>(client, ring)) {}

Replicator::~Replicator() = default;

void WakeReplicators() {
  const absl::MutexLock lock(&pollers_mu);
  for (PeriodicJob* job : pollers) job->Wake();
}

}  // namespace ballast::replication
