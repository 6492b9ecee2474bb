// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/observe/tracer.h"

#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "gateway/s3/http/s3_error.h"
#include "gateway/s3/observe/line_queue.h"
#include "gateway/s3/observe/request_lines.h"
#include "gateway/s3/observe/trace_filter.h"

namespace ballast::s3 {
namespace {

constexpr size_t kSubscriptionsMax = 16;
constexpr size_t kTraceQueueBytesMax = MiB(1);
constexpr absl::Duration kTraceBatchInterval = absl::Milliseconds(10);
constexpr absl::Duration kTraceKeepaliveInterval = absl::Seconds(2);
constexpr absl::Duration kTraceAuthorizationInterval = absl::Seconds(2);
constexpr absl::string_view kKeepaliveLine = "{\"event\":\"keepalive\"}\n";
constexpr ErrorCode kNoRoomForTrace{"SlowDown", 503};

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

absl::StatusOr<std::shared_ptr<Tracer::Subscription>> Tracer::Subscribe(TraceFilter filter) {
  auto subscription = std::make_shared<Subscription>(std::move(filter));
  subscription->queue.Push(kKeepaliveLine);  // the head is sent with the first line
  {
    const absl::MutexLock lock(&mu_);
    if (stopped_) return MakeError(kNoRoomForTrace, "the endpoint is stopping");
    if (subscriptions_.size() >= kSubscriptionsMax) {
      return MakeError(kNoRoomForTrace,
                       absl::StrCat("this endpoint already serves ", kSubscriptionsMax, " traces"));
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
  if (!active_) return;
  std::vector<std::shared_ptr<Subscription>> subscriptions;
  {
    const absl::MutexLock lock(&mu_);
    subscriptions = subscriptions_;
  }
  ForEachLoggedRecord(request, [&](const RequestRecord& record) {
    std::string line;
    for (const auto& subscription : subscriptions) {
      if (!subscription->filter.Matches(record)) continue;
      if (line.empty()) line = RequestLine(record);
      subscription->queue.Push(line);
    }
  });
}

}  // namespace ballast::s3
