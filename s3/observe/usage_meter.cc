// SPDX-License-Identifier: Apache-2.0
#include "s3/observe/usage_meter.h"

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>
#include <vector>

#include "absl/strings/str_split.h"
#include "catalog/buckets/buckets.h"
#include "catalog/buckets/stored_access.h"
#include "catalog/policy/evaluator.h"
#include "catalog/records/job_reports.h"
#include "client/client.h"
#include "client/master/retry_loop.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/security/crypto.h"
#include "s3/observe/request_lines.h"

namespace ballast::s3 {
namespace {

// Half of what a crash may lose, so that one attempt may fail.
constexpr absl::Duration kUsageFlushInterval = absl::Seconds(30);
constexpr absl::Duration kLastUsageFlushTimeout = absl::Seconds(1);
// Limits the memory while the ledger takes no writes. Later requests count in the last of these hours.
constexpr size_t kWaitingUsageHoursMax = 24;

// Sessions cost nothing to create, so they count as the access key that started them, if any.
absl::string_view ChargedKeyOf(const RequestRecord& record) {
  const iam::Principal& principal = *record.principal;
  if (principal.anonymous() || principal.by_password) return "";
  return principal.in_session ? principal.session_key_id : record.access_key_id;
}

usage::Traffic TrafficOf(const RequestRecord& record) {
  usage::Traffic traffic;
  traffic.set_requests(1);
  traffic.set_client_errors(record.http_status / 100 == 4 ? 1 : 0);
  traffic.set_server_errors(record.http_status >= 500 ? 1 : 0);
  traffic.set_received_bytes(record.received_bytes);
  traffic.set_sent_bytes(record.sent_bytes);
  return traffic;
}

const std::string& JoinCounterKey(absl::string_view operation, absl::string_view name,
                                  absl::string_view owner, std::string& key) {
  key.assign(operation.data(), operation.size()).push_back('\0');
  key.append(name.data(), name.size()).push_back('\0');
  return key.append(owner.data(), owner.size());
}

std::array<std::string, 3> SplitCounterKey(const std::string& key) {
  std::vector<std::string> parts = absl::StrSplit(key, absl::MaxSplits('\0', 2));
  return {std::move(parts[0]), std::move(parts[1]), std::move(parts[2])};
}

}  // namespace

UsageMeter::UsageMeter(client::Client& client, bool exports_metrics) : client_(client) {
  uint64_t id = 0;
  std::memcpy(&id, security::RandomBytes(sizeof(id)).data(), sizeof(id));
  writer_.set_id(id);
  writer_.set_batch(1);
  if (exports_metrics) source_.emplace([this](metrics::Samples& samples) { Collect(samples); });
  job_.Start({.name = "usage", .interval = kUsageFlushInterval, .first_delay = kUsageFlushInterval},
             [this] { return Run(); });
}

void UsageMeter::OnRequest(const RequestRecord& record) {
  if (record.principal == nullptr || record.operation == "Health" ||
      record.operation == "Preflight" || record.operation == kTraceOperation) {
    return;
  }
  const usage::Traffic traffic = TrafficOf(record);
  const int64_t hour = usage::kHourly.IntervalAt(record.begun + record.elapsed);
  const Bucket& bucket = *record.found_bucket;
  const absl::MutexLock lock(&mu_);
  Tables<Counters>& counters = recent_[hour];
  usage::AddTraffic(
      traffic,
      counters.keys[JoinCounterKey("", ChargedKeyOf(record), record.principal->id(), key_)]);
  if (bucket.generation == 0) return;  // it has no record
  usage::AddTraffic(
      traffic,
      counters.buckets[JoinCounterKey(record.operation, bucket.name, OwnerOf(bucket), key_)]);
}

void UsageMeter::Stop() {
  if (stop_.cancelled()) return;
  stop_.Cancel();
  job_.Stop();
  const client::RetryScope retries(client_.metadata().limits(), kLastUsageFlushTimeout);
  if (const absl::Status status = Flush(usage::Ledger(client_, nullptr)); !status.ok()) {
    LogInfo("usage.not_stored", {{"error", status.message()}});
  }
}

JobResult UsageMeter::Run() {
  const usage::Ledger ledger(client_, &stop_);
  absl::Status status = Flush(ledger);
  const absl::Time now = RealClock().WallNow();
  if (status.ok() && usage::kHourly.IntervalAt(now) != begun_hour_) {
    status = ledger.BeginHour(now);
    if (status.ok()) status = ForgetDeletedBuckets();
    if (status.ok()) begun_hour_ = usage::kHourly.IntervalAt(now);
  }
  JobResult result = ResultOfRecordJob(status);
  result.has_own_finding |= absl::IsResourceExhausted(status);  // a full store
  return result;
}

void UsageMeter::Gather() {
  absl::ReleasableMutexLock lock(&mu_);
  const std::map<int64_t, Tables<Counters>> recent = std::exchange(recent_, {});
  lock.Release();
  for (const auto& [hour, counters] : recent) {
    Batch& batch =
        waiting_.size() < kWaitingUsageHoursMax ? waiting_[hour] : waiting_.rbegin()->second;
    for (const auto& [key, traffic] : counters.keys) {
      const auto [operation, name, owner] = SplitCounterKey(key);
      usage::AddTraffic(traffic, *usage::RowOf(batch.keys, name, owner).mutable_traffic());
    }
    for (const auto& [key, traffic] : counters.buckets) {
      const auto [operation, name, owner] = SplitCounterKey(key);
      usage::AddTraffic(traffic, *usage::RowOf(batch.buckets, name, owner).mutable_traffic());
      usage::AddTraffic(traffic, totals_[name][operation]);
    }
  }
}

absl::Status UsageMeter::Flush(const usage::Ledger& ledger) {
  for (bool is_last = false; !is_last;) {
    {
      const absl::MutexLock lock(&sums_mu_);
      Gather();
      is_last = sending_.empty();
      if (is_last) sending_.swap(waiting_);
    }
    for (; !sending_.empty(); sending_.erase(sending_.begin())) {
      const auto& [hour, batch] = *sending_.begin();
      const absl::Time time = usage::kHourly.BeginOf(hour);
      RETURN_IF_ERROR(ledger.Add(usage::kBucketSeries, time, writer_, batch.buckets));
      RETURN_IF_ERROR(ledger.Add(usage::kKeySeries, time, writer_, batch.keys));
      writer_.set_batch(writer_.batch() + 1);
    }
  }
  return absl::OkStatus();
}

absl::Status UsageMeter::ForgetDeletedBuckets() {
  ASSIGN_OR_RETURN(std::vector<std::string> names, Buckets(client_, &stop_).ListNames());
  std::ranges::sort(names);
  const absl::MutexLock lock(&sums_mu_);
  std::erase_if(totals_, [&names](const auto& entry) {
    return !std::ranges::binary_search(names, entry.first);
  });
  return absl::OkStatus();
}

void UsageMeter::Collect(metrics::Samples& samples) {
  const absl::MutexLock lock(&sums_mu_);
  Gather();
  for (const auto& [bucket, operations] : totals_) {
    usage::Traffic sum;
    for (const auto& [operation, traffic] : operations) {
      usage::AddTraffic(traffic, sum);
      const std::pair<const char*, uint64_t> outcomes[] = {
          {"ok", traffic.requests() - traffic.client_errors() - traffic.server_errors()},
          {"4xx", traffic.client_errors()},
          {"5xx", traffic.server_errors()}};
      for (const auto& [code, count] : outcomes) {
        if (count == 0) continue;
        samples.Counter("ballast_bucket_requests_total", "Finished requests.", count,
                        {{"bucket", bucket}, {"operation", operation}, {"code", code}});
      }
    }
    const metrics::Labels labels = {{"bucket", bucket}};
    samples.Counter("ballast_bucket_received_bytes_total", "Bytes of request bodies.",
                    sum.received_bytes(), labels);
    samples.Counter("ballast_bucket_sent_bytes_total", "Bytes of response bodies.",
                    sum.sent_bytes(), labels);
  }
}

}  // namespace ballast::s3
