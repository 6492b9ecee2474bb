// SPDX-License-Identifier: Apache-2.0
#include "s3/observe/tracer.h"

#include <cstdint>
#include <nlohmann/json.hpp>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "catalog/protocol/errors.h"
#include "catalog/protocol/s3_error.h"
#include "common/base/byte_units.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "s3/observe/line_queue.h"
#include "s3/observe/request_lines.h"

namespace ballast::s3 {
namespace {

constexpr size_t kSubscriptionsMax = 16;
constexpr size_t kKeptFailuresMax = 1000;
constexpr size_t kTraceQueueBytesMax = MiB(1);
constexpr absl::Duration kTraceBatchInterval = absl::Milliseconds(10);
constexpr absl::Duration kTraceKeepaliveInterval = absl::Seconds(2);
constexpr absl::Duration kTraceAuthorizationInterval = absl::Seconds(2);
constexpr absl::string_view kKeepaliveLine = "{\"event\":\"keepalive\"}\n";

// Clients ask for missing objects all the time, which would displace the refusals.
bool IsKeptFailure(const RequestRecord& record) {
  return !record.error.empty() && record.http_status != 404 && record.operation != kTraceOperation;
}

}  // namespace

bool IsTraceRequest(const Request& request, const ObjectName& name) {
  return name.bucket == ".ballast" && name.key == "trace" && request.method == "GET";
}

absl::Status AuthorizeTrace(const iam::Principal& principal) {
  if (principal.is_store() && !principal.read_only && principal.buckets.empty() &&
      principal.session_policy == nullptr && principal.key_policy == nullptr) {
    return absl::OkStatus();
  }
  return MakeError(kAccessDenied, "a trace needs an unrestricted key of the store's own account");
}

struct Tracer::Subscription {
  explicit Subscription(TraceFilter wanted) : filter(std::move(wanted)) {}

  const TraceFilter filter;
  LineQueue queue{kTraceQueueBytesMax};
};

absl::StatusOr<std::shared_ptr<Tracer::Subscription>> Tracer::Subscribe(const Query& query,
                                                                        Response& response) {
  ASSIGN_OR_RETURN(TraceFilter filter, TraceFilter::Parse(query));
  ASSIGN_OR_RETURN(auto subscription, Subscribe(std::move(filter)));
  response.AddHeader("Content-Type", "application/x-ndjson");
  response.AddHeader("Cache-Control", "no-store");
  response.AddHeader("X-Accel-Buffering", "no");  // for nginx
  response.BeginUnsized(200).IgnoreError();       // Stream notices a failed connection
  return subscription;
}

void Tracer::Stream(const std::shared_ptr<Subscription>& subscription, Response& response,
                    absl::FunctionRef<bool()> authorized) {
  response.MarkInterruptible();
  SteadyTime authorized_until = RealClock().SteadyNow() + kTraceAuthorizationInterval;
  Follow(subscription, [&](absl::string_view lines) {
    if (response.failed() || !response.Write(lines).ok()) return false;
    if (RealClock().SteadyNow() < authorized_until) return true;
    authorized_until = RealClock().SteadyNow() + kTraceAuthorizationInterval;
    return authorized();
  });
  if (!response.failed()) response.End().IgnoreError();
}

absl::StatusOr<std::shared_ptr<Tracer::Subscription>> Tracer::Subscribe(TraceFilter filter,
                                                                        bool recent) {
  auto subscription = std::make_shared<Subscription>(std::move(filter));
  subscription->queue.Push(kKeepaliveLine);  // the head is sent with the first line
  {
    const absl::MutexLock lock(&mu_);
    if (stopped_) return MakeError(kSlowDown, "the endpoint is stopping");
    if (subscriptions_.size() >= kSubscriptionsMax) {
      return MakeError(kSlowDown,
                       absl::StrCat("this endpoint already serves ", kSubscriptionsMax, " traces"));
    }
    for (const Failure& failure : failures_) {
      RequestRecord record;
      record.bucket = failure.bucket;
      record.key = failure.key;
      record.elapsed = failure.elapsed;
      record.http_status = 400;
      if (recent && subscription->filter.Matches(record)) subscription->queue.Push(failure.line);
    }
    subscriptions_.push_back(subscription);
    active_ = true;
  }
  return subscription;
}

void Tracer::Follow(const std::shared_ptr<Subscription>& subscription,
                    absl::FunctionRef<bool(absl::string_view lines)> send) {
  LineQueue& queue = subscription->queue;
  while (true) {
    const std::string lines = queue.Take(kTraceKeepaliveInterval);
    if (!send(lines.empty() ? kKeepaliveLine : lines) || queue.WaitUntilClosed(kTraceBatchInterval))
      break;
  }
  const absl::MutexLock lock(&mu_);
  std::erase(subscriptions_, subscription);
  active_ = !subscriptions_.empty();
}

void Tracer::Stop() {
  const absl::MutexLock lock(&mu_);
  stopped_ = true;
  for (const auto& subscription : subscriptions_) subscription->queue.Close();
}

void Tracer::OnRequest(const RequestRecord& request) {
  if (!active_ && request.entries.empty() && !IsKeptFailure(request)) return;
  std::vector<std::shared_ptr<Subscription>> subscriptions;
  {
    const absl::MutexLock lock(&mu_);
    subscriptions = subscriptions_;
  }
  ForEachLoggedRecord(request, [&](const RequestRecord& record) {
    std::string line;
    if (IsKeptFailure(record)) {
      line = RequestLine(record);
      Failure failure{std::string(record.bucket), std::string(record.key), record.elapsed, line};
      const absl::MutexLock lock(&mu_);
      failures_.push_back(std::move(failure));
      if (failures_.size() > kKeptFailuresMax) failures_.pop_front();
    }
    for (const auto& subscription : subscriptions) {
      if (!subscription->filter.Matches(record)) continue;
      if (line.empty()) line = RequestLine(record);
      subscription->queue.Push(line);
    }
  });
}

absl::StatusOr<TraceFilter> TraceFilter::Parse(const Query& query) {
  TraceFilter filter;
  for (const auto& [name, value] : query.parameters()) {
    if (name == "bucket") {
      filter.bucket = value;
    } else if (name == "prefix") {
      filter.prefix = value;
    } else if (name == "errors") {
      if (!absl::SimpleAtob(value, &filter.errors)) {
        return MakeError(kInvalidArgument, "errors must be true or false");
      }
    } else if (name == "slower-than") {
      if (!absl::ParseDuration(value, &filter.slower_than) ||
          filter.slower_than < absl::ZeroDuration()) {
        return MakeError(kInvalidArgument, "slower-than must be a duration such as 250ms");
      }
    } else {
      return MakeError(kInvalidArgument, absl::StrCat("a trace has no parameter '", name, "'"));
    }
  }
  return filter;
}

bool TraceFilter::Matches(const RequestRecord& record) const {
  const bool failed = record.http_status >= 400 || !record.error.empty();
  return record.operation != kTraceOperation && (bucket.empty() || record.bucket == bucket) &&
         absl::StartsWith(record.key, prefix) && (failed || !errors) &&
         record.elapsed >= slower_than;
}

namespace {

std::string TextField(const nlohmann::ordered_json& line, const char* name) {
  const auto found = line.find(name);
  return found != line.end() && found->is_string() ? found->get<std::string>() : "";
}

uint64_t NumberField(const nlohmann::ordered_json& line, const char* name) {
  const auto found = line.find(name);
  return found != line.end() && found->is_number_unsigned() ? found->get<uint64_t>() : 0;
}

std::string RequestText(const nlohmann::ordered_json& line) {
  std::string text = absl::StrFormat(
      "%3d %8.1f ms %10s  %-15s", NumberField(line, "status"),
      static_cast<double>(NumberField(line, "duration_us")) / 1000,
      FormatBytes(NumberField(line, "received_bytes") + NumberField(line, "sent_bytes")),
      TextField(line, "operation"));
  const std::string key = TextField(line, "key");
  const std::string name = absl::StrCat(TextField(line, "bucket"), key.empty() ? "" : "/", key);
  if (!name.empty()) absl::StrAppend(&text, " ", ShellWord(name));
  absl::StrAppend(&text, " ");
  for (const char* field : {"detail", "error", "access_key", "peer", "id", "reason"}) {
    const std::string value = TextField(line, field);
    if (!value.empty()) absl::StrAppend(&text, " ", field, "=", value);
  }
  return text;
}

}  // namespace

absl::StatusOr<std::string> FormatTraceLine(absl::string_view line,
                                            const TraceOutputOptions& options) {
  auto parsed =
      nlohmann::ordered_json::parse(line.begin(), line.end(), nullptr, /*allow_exceptions=*/false);
  const std::string event = TextField(parsed, "event");
  if (event.empty()) return absl::InvalidArgumentError("the response is not a trace");
  if (event != "request" && event != "lines_lost") return "";
  if (options.json) {
    parsed["endpoint"] = options.endpoint;
    return PrintableLines(parsed.dump()) + "\n";
  }
  const std::string time = TextField(parsed, "time");
  const std::string text =
      absl::StrCat(time.substr(time.find('T') + 1), " ",
                   options.names_endpoint ? options.endpoint + " " : std::string(),
                   event == "request" ? RequestText(parsed)
                                      : absl::StrCat("missed ", NumberField(parsed, "count"),
                                                     " lines: the output is read too slowly"));
  return PrintableText(text) + "\n";
}

}  // namespace ballast::s3
