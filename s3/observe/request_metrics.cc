// SPDX-License-Identifier: Apache-2.0
#include "s3/observe/request_metrics.h"

#include <algorithm>
#include <cmath>

namespace ballast::s3 {
namespace {

constexpr char kUnknownOperationLabel[] = "Unknown";

constexpr double kBinsPerDoubling = 4;

}  // namespace

RequestMetrics::RequestMetrics(const std::vector<absl::string_view>& operations)
    : requests_(prometheus::BuildCounter()
                    .Name("ballast_s3_requests_total")
                    .Help("Finished requests, by HTTP status.")
                    .Register(registry_)),
      durations_(prometheus::BuildHistogram()
                     .Name("ballast_s3_request_duration_seconds")
                     .Help("Time from the request's head to the end of the response.")
                     .Register(registry_)),
      received_bytes_(prometheus::BuildCounter()
                          .Name("ballast_s3_received_bytes_total")
                          .Help("Bytes of request bodies.")
                          .Register(registry_)),
      sent_bytes_(prometheus::BuildCounter()
                      .Name("ballast_s3_sent_bytes_total")
                      .Help("Bytes of response bodies.")
                      .Register(registry_)),
      source_([this](metrics::Samples& samples) { samples.Merge(registry_.Collect()); }) {
  for (const absl::string_view name : operations) {
    operations_.emplace(name, std::make_unique<LazySeries>());
  }
  operations_.emplace(kUnknownOperationLabel, std::make_unique<LazySeries>());
}

std::unique_ptr<RequestMetrics::Series> RequestMetrics::MakeSeries(const std::string& operation) {
  const prometheus::Labels labels = {{"operation", operation}};
  const prometheus::Histogram::BucketBoundaries seconds = {
      0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 10, 60};
  return std::unique_ptr<Series>(new Series{durations_.Add(labels, seconds),
                                            received_bytes_.Add(labels), sent_bytes_.Add(labels)});
}

void RequestMetrics::OnRequest(const RequestRecord& record) {
  if (record.administrative) return;
  auto found = operations_.find(record.operation);
  if (found == operations_.end()) found = operations_.find(kUnknownOperationLabel);
  const std::string& operation = found->first;
  LazySeries& lazy = *found->second;
  absl::call_once(lazy.once, [&] { lazy.series = MakeSeries(operation); });
  Series& series = *lazy.series;

  const int status =
      record.http_status >= kStatusMin && record.http_status <= kStatusMax ? record.http_status : 0;
  std::atomic<prometheus::Counter*>& slot = series.requests_by_status[status];
  prometheus::Counter* requests = slot.load(std::memory_order_acquire);
  if (requests == nullptr) {
    // Threads that race here get the same counter.
    requests = &requests_.Add({{"operation", operation}, {"code", std::to_string(status)}});
    slot.store(requests, std::memory_order_release);
  }
  requests->Increment();
  series.duration.Observe(absl::ToDoubleSeconds(record.elapsed));
  if (record.received_bytes > 0) {
    series.received_bytes.Increment(static_cast<double>(record.received_bytes));
  }
  if (record.sent_bytes > 0) series.sent_bytes.Increment(static_cast<double>(record.sent_bytes));
}

void TrafficHistory::OnRequest(const RequestRecord& record) {
  if (record.administrative || record.operation == "Health") return;
  const int64_t number = absl::ToUnixSeconds(record.begun + record.elapsed) / kIntervalSeconds;
  const double microseconds = std::max(1.0, absl::ToDoubleMicroseconds(record.elapsed));
  const size_t bin =
      std::min(kBins - 1, static_cast<size_t>(std::log2(microseconds) * kBinsPerDoubling));
  const absl::MutexLock lock(&mu_);
  Interval& interval = ring_[static_cast<size_t>(number) % ring_.size()];
  if (interval.number != number) {
    interval = Interval();
    interval.number = number;
  }
  ++interval.totals.requests;
  if (record.http_status >= 500) ++interval.totals.errors;
  interval.totals.received_bytes += record.received_bytes;
  interval.totals.sent_bytes += record.sent_bytes;
  ++interval.latencies[bin];
}

double TrafficHistory::PercentileMs(const Interval& interval, double fraction) {
  const double rank = fraction * static_cast<double>(interval.totals.requests);
  size_t bin = 0;
  for (double seen = interval.latencies[0]; seen < rank && bin + 1 < kBins;) {
    seen += interval.latencies[++bin];
  }
  return std::exp2((static_cast<double>(bin) + 0.5) / kBinsPerDoubling) / 1000;
}

std::vector<TrafficHistory::Sample> TrafficHistory::Samples(absl::Time now) const {
  const int64_t current = absl::ToUnixSeconds(now) / kIntervalSeconds;
  std::vector<Sample> samples;
  samples.reserve(kIntervals);
  const absl::MutexLock lock(&mu_);
  for (int64_t number = current - static_cast<int64_t>(kIntervals); number < current; ++number) {
    Sample& sample = samples.emplace_back();
    sample.begun = absl::FromUnixSeconds(number * kIntervalSeconds);
    const Interval& interval = ring_[static_cast<size_t>(number) % ring_.size()];
    if (interval.number != number || interval.totals.requests == 0) continue;
    sample.totals = interval.totals;
    sample.p50_ms = PercentileMs(interval, 0.5);
    sample.p99_ms = PercentileMs(interval, 0.99);
  }
  return samples;
}

}  // namespace ballast::s3
