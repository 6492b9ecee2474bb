// SPDX-License-Identifier: Apache-2.0
#include "gateway/replication/replicator.h"

#include <atomic>
#include <cstdint>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "client/client.h"
#include "common/base/uuid.h"
#include "common/env/clock.h"
#include "common/env/periodic_job.h"
#include "common/metrics/samples.h"
#include "common/metrics/source.h"
#include "common/types/unbucketed.h"
#include "gateway/replication/destination_load.h"
#include "gateway/replication/key_sender.h"
#include "gateway/replication/lane.h"
#include "gateway/replication/refilter.h"
#include "gateway/replication/wakeup.h"
#include "gateway/s3/model/buckets.h"
#include "gateway/s3/model/destinations.h"
#include "gateway/s3/model/job_reports.h"
#include "gateway/s3/model/replication_store.h"

namespace ballast::replication {
namespace {

constexpr absl::Duration kBacklogPoll = absl::Seconds(1);
// While the scan for a new target has yet to find its first key.
constexpr absl::Duration kScanPoll = absl::Milliseconds(20);
constexpr uint32_t kScanPollsMax = 8;
constexpr absl::Duration kRulesPoll = absl::Seconds(5);
constexpr absl::Duration kRulesPollWithoutTargets = absl::Minutes(10);
constexpr uint32_t kLanesMax = 32;  // to one destination

}  // namespace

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
  }

  ~Poller() {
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
  const WakeupSubscription wakeup_{job_};
};

Replicator::Replicator(client::Client& client, s3::KeyRingStore& ring)
    : poller_(std::make_unique<Poller>(client, ring)) {}

Replicator::~Replicator() = default;

}  // namespace ballast::replication
