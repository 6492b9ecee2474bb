// SPDX-License-Identifier: Apache-2.0
#include "common/metrics/samples.h"

#include <prometheus/text_serializer.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <utility>

#include "common/base/check.h"
#include "common/env/clock.h"

namespace ballast::metrics {

void Samples::Merge(const std::vector<prometheus::MetricFamily>& families) {
  for (const prometheus::MetricFamily& family : families) {
    if (family.metric.empty()) continue;
    auto& series = FamilyOf(family.type, family.name, family.help).metric;
    series.insert(series.end(), family.metric.begin(), family.metric.end());
  }
}

prometheus::MetricFamily& Samples::FamilyOf(prometheus::MetricType type, absl::string_view name,
                                            absl::string_view help) {
  for (prometheus::MetricFamily& family : families_) {
    if (family.name == name) {
      CHECK(family.type == type) << name;
      return family;
    }
  }
  families_.push_back({std::string(name), std::string(help), type, {}});
  return families_.back();
}

prometheus::ClientMetric& Samples::Append(prometheus::MetricType type, absl::string_view name,
                                          absl::string_view help, const Labels& labels) {
  prometheus::ClientMetric& series = FamilyOf(type, name, help).metric.emplace_back();
  series.label = common_;
  series.label.insert(series.label.end(), labels.begin(), labels.end());
  return series;
}

Sampler::Sampler(std::string job_name, std::function<absl::Status(Samples&)> measure)
    : measure_(std::move(measure)), due_(RealClock().SteadyNow()) {
  job_.Start({.name = std::move(job_name),
              .interval = absl::InfiniteDuration(),
              .first_delay = absl::InfiniteDuration()},
             [this] { return Run(); });
}

void Sampler::Refresh(absl::Duration timeout) {
  const absl::MutexLock lock(&mu_);
  if (due_.has_value() && !(RealClock().SteadyNow() < *due_)) {
    due_.reset();
    job_.Wake();
  }
  finished_.WaitFor(mu_, timeout, [this] {
    mu_.AssertReaderHeld();
    return due_.has_value();
  });
}

void Sampler::AddTo(Samples& samples) {
  const absl::MutexLock lock(&mu_);
  samples.Merge(latest_.families());
}

JobResult Sampler::Run() {
  constexpr int kPauseFactor = 20;
  const SteadyTime begin = RealClock().SteadyNow();
  Samples samples;
  JobResult result(measure_(samples), absl::InfiniteDuration());
  result.has_own_finding = true;  // an outage or an unreadable record
  const SteadyTime end = RealClock().SteadyNow();
  const absl::MutexLock lock(&mu_);
  latest_ = result.status.ok() ? std::move(samples) : Samples();
  due_ = end + std::min((end - begin) * kPauseFactor, absl::Seconds(30));
  finished_.NotifyAll();
  return result;
}

std::string RenderText() { return prometheus::TextSerializer().Serialize(CollectAll()); }

// Shared by a source, its queued task and the scrapes in flight, any of which may end first.
class Source::Entry : public std::enable_shared_from_this<Entry> {
 public:
  Entry(std::string name, Executor* executor, Collect collect)
      : name_(std::move(name)), executor_(executor), collect_(std::move(collect)) {}

  const std::string& name() const { return name_; }

  // Starts a collection unless one is pending, and returns its number.
  uint64_t Request() {
    absl::ReleasableMutexLock lock(&mu_);
    const uint64_t round = finished_ + 1;
    if (closed_ || std::exchange(pending_, true)) return round;
    if (executor_ != nullptr) {
      // Under the lock, because the executor may end as soon as Close returns.
      executor_->Post([self = shared_from_this()] { self->Run(); });
    } else {
      lock.Release();
      Run();
    }
    return round;
  }

  // Null after the timeout. A closed source has no samples.
  std::shared_ptr<const Samples> Await(uint64_t round, absl::Duration timeout) {
    absl::MutexLock lock(&mu_);
    const auto done = [&] {
      mu_.AssertReaderHeld();
      return closed_ || finished_ >= round;
    };
    if (!changed_.WaitFor(mu_, timeout, done)) return nullptr;
    return closed_ ? std::make_shared<const Samples>() : latest_;
  }

  void Close() {
    absl::MutexLock lock(&mu_);
    closed_ = true;
    changed_.NotifyAll();
    mu_.Await(absl::Condition(&idle_));
  }

 private:
  void Run() {
    {
      absl::MutexLock lock(&mu_);
      if (closed_) return;
      idle_ = false;
    }
    auto samples = std::make_shared<Samples>();
    collect_(*samples);
    absl::MutexLock lock(&mu_);
    latest_ = std::move(samples);
    ++finished_;
    pending_ = false;
    idle_ = true;
    changed_.NotifyAll();
  }

  const std::string name_;
  Executor* const executor_;  // null: collects on the caller's thread
  const Collect collect_;

  absl::Mutex mu_;
  SteadyCondition changed_;
  bool closed_ ABSL_GUARDED_BY(mu_) = false;
  bool pending_ ABSL_GUARDED_BY(mu_) = false;  // queued or running
  bool idle_ ABSL_GUARDED_BY(mu_) = true;      // collect_ is not running
  uint64_t finished_ ABSL_GUARDED_BY(mu_) = 0;
  std::shared_ptr<const Samples> latest_ ABSL_GUARDED_BY(mu_);
};

namespace {

using Entries = std::vector<std::shared_ptr<Source::Entry>>;

struct SourceList {
  absl::Mutex mu;
  Entries entries ABSL_GUARDED_BY(mu);
};

// Never destroyed: a scrape may be in flight while the process exits.
SourceList& AllSources() {
  static auto* const list = new SourceList;
  return *list;
}

std::shared_ptr<Source::Entry> Register(std::shared_ptr<Source::Entry> entry) {
  SourceList& list = AllSources();
  absl::MutexLock lock(&list.mu);
  list.entries.push_back(entry);
  return entry;
}

Entries Registered() {
  SourceList& list = AllSources();
  absl::MutexLock lock(&list.mu);
  return list.entries;
}

}  // namespace

Source::Source(Collect collect)
    : entry_(Register(std::make_shared<Entry>("", nullptr, std::move(collect)))) {}

Source::Source(std::string name, Executor& executor, Collect collect)
    : entry_(Register(std::make_shared<Entry>(std::move(name), &executor, std::move(collect)))) {}

Source::~Source() {
  entry_->Close();
  SourceList& list = AllSources();
  absl::MutexLock lock(&list.mu);
  std::erase(list.entries, entry_);
}

std::vector<prometheus::MetricFamily> CollectAll(absl::Duration timeout) {
  const Entries entries = Registered();
  std::vector<uint64_t> rounds;
  rounds.reserve(entries.size());
  for (const auto& entry : entries) rounds.push_back(entry->Request());

  const SteadyTime begun = RealClock().SteadyNow();
  Samples all;
  std::map<std::string, bool> failed;
  for (size_t i = 0; i < entries.size(); ++i) {
    const auto samples = entries[i]->Await(rounds[i], timeout - (RealClock().SteadyNow() - begun));
    if (samples != nullptr) all.Merge(samples->families());
    if (!entries[i]->name().empty()) failed[entries[i]->name()] |= samples == nullptr;
  }
  for (const auto& [name, timed_out] : failed) {
    all.Gauge("ballast_collector_success", "Whether the component reported its metrics in time.",
              !timed_out, {{"collector", name}});
  }
  return std::move(all).families();
}

}  // namespace ballast::metrics
