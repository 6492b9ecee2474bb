// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "catalog/buckets/buckets.h"
#include "client/client.h"
#include "s3/admission/admission.h"
#include "s3/admission/rate_limiter.h"
#include "s3/api/access/rights.h"
#include "s3/api/objects/encryption.h"
#include "s3/api/options.h"
#include "s3/auth/authenticator.h"
#include "s3/health.h"
#include "s3/observe/request_record.h"
#include "s3/observe/tracer.h"
#include "s3/operations.h"

namespace ballast::s3 {

class ReadEvents;
namespace config {
class Watcher;
}  // namespace config

inline constexpr absl::string_view kWebsiteOperation = "Website";

// Takes each request through the same steps: find its operation, authenticate, authorize, parse the
// parameters, wait for its turn, call the handler, and report any failure as an S3 error.
//
// Thread-safe. Everything that it is given outlives it.
class Router {
 public:
  Router(const EndpointOptions& options, client::Client& client, Buckets& buckets);

  void Handle(const Request& request, Response& response);
  // For the port that serves only websites.
  void HandleWebsite(const Request& request, Response& response);
  // For the console, which has authenticated the key itself. The request is path-style.
  void HandleAs(const std::string& access_key_id, const Request& request, Response& response);

  // A request of another protocol, which authenticates, responds and logs by itself.
  struct Delegated {
    absl::string_view operation;  // a name in the table of operations
    absl::string_view request_id;
    Request request;  // its target is only a query string
    ObjectName name;
    const Caller* caller = nullptr;     // null: the store itself, which no policy or quota binds
    bool names_bucket = true;           // false, only without a caller: `name` is not looked up
    AdmissionTicket* ticket = nullptr;  // for a caller that reports its waits for the client
    Bucket* found_bucket = nullptr;     // if not null, receives RequestRecord::found_bucket
  };
  // Admits and authorizes it like any other, and then runs `handler` in place of the operation's own.
  // A handler that calls Call::AwaitTurn may be run again.
  absl::Status Delegate(const Delegated& delegated, std::function<absl::Status(Call&)> handler);

  // `handler` gets the requests below /.ballast/admin/ from now on. It outlives the last request.
  using Handler = std::function<void(const Request&, Response&)>;
  void ServeAdmin(const Handler& handler) { admin_ = &handler; }
  // The same for MinIO's metrics paths.
  void ServeMetrics(const Handler& handler) { metrics_ = &handler; }
  // For a handler that parses its body, perhaps before it knows the caller. Runs it once the memory
  // for that is free, or responds with 503. A small body does not wait.
  void HandleDocument(const Request& request, Response& response, const Handler& handler);

  // `observer` sees every finished request. Call it before the first request.
  void AddObserver(RequestObserver& observer) { observers_.push_back(&observer); }
  // Also before the first request. `configuration` may be null.
  void Attach(ReadEvents& read_events, config::Watcher* configuration) {
    read_events_ = &read_events;
    configuration_ = configuration;
  }
  config::Watcher* configuration() { return configuration_; }
  void Observe(const RequestRecord& record);
  std::string NextRequestId();
  const std::string& region() const { return options_.region; }
  Admission& admission() { return admission_; }
  const RateLimiter& rate_limiter() const { return rate_limiter_; }
  Buckets& buckets() { return buckets_; }
  Rights& rights() { return rights_; }
  KeyRingStore& key_ring() { return key_ring_; }
  HealthChecks& health() { return health_; }
  const EndpointOptions& options() const { return options_; }
  // On which the endpoint listens; 0 until it does.
  std::atomic<int>& port() { return port_; }
  Tracer& tracer() { return tracer_; }
  Authenticator& authenticator() { return authenticator_; }

 private:
  struct Exchange;

  void Run(const Request& received, const Caller* console_caller, bool of_website,
           Response& response);
  absl::Status DispatchWebsite(Exchange& exchange);
  absl::Status Dispatch(Exchange& exchange);
  // As Buckets::ReplacesMinio, which changes only with a start. It is read until that succeeds.
  bool ReplacesMinio();
  void AddHeadersOfMinio(Response& response);
  absl::StatusOr<Caller> Authenticate(Exchange& exchange);
  absl::Status AdmitTrace(Exchange& exchange);
  void StreamTrace(Exchange& exchange);
  // Returns the HTTP status for a preflight request; browsers enforce CORS on all others.
  absl::StatusOr<int> AddCorsHeaders(Exchange& exchange);
  absl::Status Admit(Exchange& exchange, const Operation& operation, const Caller& caller);
  absl::Status Serve(Exchange& exchange, const Operation& operation, const Caller& caller);
  absl::Status ServeForm(Exchange& exchange, const Operation& operation);
  absl::Status ServeSts(Exchange& exchange, const Operation& operation);
  RateLimiter::Options RateLimiterOptions();
  // Applies the user's rate limits. Those of a bucket apply once an action on it is allowed.
  static absl::Status ThrottleUser(Exchange& exchange);
  // The one place where a request waits before its body is read. It has been authorized.
  absl::Status AwaitTurn(Exchange& exchange, const Operation& operation, Call& call);
  absl::Status Invoke(Exchange& exchange, const Operation& operation, const FormCaller& caller,
                      const absl::StatusOr<Arguments>& parsed, BodyReader* file);

  const EndpointOptions& options_;
  std::atomic<int> port_ = 0;
  client::Client& client_;
  Buckets& buckets_;
  Rights rights_;
  Quotas quotas_;
  KeyRingStore key_ring_;
  Authenticator authenticator_;
  HealthChecks health_;
  Tracer tracer_;
  std::vector<RequestObserver*> observers_ = {&tracer_};
  ReadEvents* read_events_ = nullptr;
  config::Watcher* configuration_ = nullptr;
  std::atomic<const Handler*> admin_ = nullptr;
  std::atomic<const Handler*> metrics_ = nullptr;
  std::atomic<uint64_t> next_request_id_;
  std::atomic<std::optional<bool>> replaces_minio_;
  std::atomic<int> running_ = 0;  // requests
  Admission admission_{options_.admission, static_cast<size_t>(ThreadsMaxOf(options_.http))};
  RateLimiter rate_limiter_{RateLimiterOptions(), *options_.rate_limit_clock};
};

}  // namespace ballast::s3
