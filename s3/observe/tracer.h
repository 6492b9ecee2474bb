// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "catalog/policy/evaluator.h"
#include "catalog/protocol/request.h"
#include "catalog/protocol/response.h"
#include "catalog/protocol/target.h"
#include "s3/observe/request_record.h"

namespace ballast::s3 {

// The requests that a trace shows: those that satisfy all conditions. Pure.
struct TraceFilter {
  std::string bucket;  // empty: any
  std::string prefix;  // of the key
  bool errors = false;
  absl::Duration slower_than;

  // From the parameters bucket, prefix, errors and slower-than. InvalidArgument for any other.
  static absl::StatusOr<TraceFilter> Parse(const Query& query);

  // Never matches a request for a trace.
  bool Matches(const RequestRecord& record) const;
};

// Whether it is GET /.ballast/trace. No bucket can have that name.
bool IsTraceRequest(const Request& request, const ObjectName& name);
// AccessDenied unless the principal is the store's account, without any restriction.
absl::Status AuthorizeTrace(const iam::Principal& principal);

// Streams the lines of finished requests to a limited number of subscribers. Each has its own
// bounded queue, so a slow one affects neither requests nor other subscribers. Thread-safe.
class Tracer final : public RequestObserver {
 public:
  struct Subscription;

  // Begins the response; requests that finish from now on are queued. The caller must
  // pass the result to Stream. InvalidArgument for a bad filter, SlowDown if there is no room.
  absl::StatusOr<std::shared_ptr<Subscription>> Subscribe(const Query& query, Response& response);
  // Sends lines until the client leaves, `authorized` returns false, or Stop is called.
  void Stream(const std::shared_ptr<Subscription>& subscription, Response& response,
              absl::FunctionRef<bool()> authorized);
  // The same two without HTTP. `send` also gets a keepalive line now and then, and returns false to end.
  // With `recent`, the lines of the latest failed requests come first.
  absl::StatusOr<std::shared_ptr<Subscription>> Subscribe(TraceFilter filter, bool recent = false);
  void Follow(const std::shared_ptr<Subscription>& subscription,
              absl::FunctionRef<bool(absl::string_view lines)> send);

  // Ends all streams and refuses new ones.
  void Stop();

  void OnRequest(const RequestRecord& request) override;

 private:
  struct Failure {
    std::string bucket;
    std::string key;
    absl::Duration elapsed;
    std::string line;
  };

  absl::Mutex mu_;
  std::deque<Failure> failures_ ABSL_GUARDED_BY(mu_);  // oldest first
  std::vector<std::shared_ptr<Subscription>> subscriptions_ ABSL_GUARDED_BY(mu_);
  bool stopped_ ABSL_GUARDED_BY(mu_) = false;
  std::atomic<bool> active_ = false;  // !subscriptions_.empty()
};

struct TraceOutputOptions {
  std::string endpoint;  // the URL that the lines come from
  bool json = false;
  bool names_endpoint = false;  // in text; JSON always does
};

// What `ballast trace` prints for a line of the stream: one line, or nothing for a keepalive.
// INVALID_ARGUMENT if it is no line of a trace. Pure.
absl::StatusOr<std::string> FormatTraceLine(absl::string_view line,
                                            const TraceOutputOptions& options);

}  // namespace ballast::s3
