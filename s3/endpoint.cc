// SPDX-License-Identifier: Apache-2.0
#include "s3/endpoint.h"

#include <utility>

#include "catalog/keys/vault/probe.h"
#include "catalog/records/sealing_keys.h"
#include "catalog/records/storage.h"
#include "client/object/chunk_buffer.h"
#include "client/object/space_wait.h"
#include "client/object/transfer_memory.h"
#include "common/base/status_macros.h"
#include "common/env/periodic_job.h"
#include "common/metrics/samples.h"
#include "common/rpc/retry_policy.h"
#include "common/types/error.h"
#include "protos/findings.pb.h"
#include "s3/api/access/sts.h"
#include "s3/config/config_watch.h"
#include "s3/events/notifier.h"
#include "s3/events/read_events.h"
#include "s3/http/own_certificate.h"
#include "s3/integrations/ldap/directory.h"
#include "s3/lifecycle.h"
#include "s3/observe/request_lines.h"
#include "s3/observe/request_log.h"
#include "s3/observe/request_metrics.h"
#include "s3/observe/usage_meter.h"
#include "s3/operations.h"
#include "s3/router.h"

namespace ballast::s3 {
namespace {

std::vector<absl::string_view> OperationNames() {
  std::vector<absl::string_view> names = {"Health", "Preflight", kGetCallerIdentity,
                                          kTraceOperation, kWebsiteOperation};
  for (const Operation& operation : Operations()) names.push_back(operation.name);
  return names;
}

// It keeps running, because a record that was too large for the metadata may come to fit.
class RecordMigration {
 public:
  explicit RecordMigration(client::Client& client) {
    const JobOptions options{.name = "record_migration", .interval = absl::Hours(1)};
    job_.Start(options, [this, &client]() -> JobResult {
      const absl::StatusOr<size_t> waiting = client::MigrateRecords(client, &stop_);
      if (!waiting.ok() || *waiting == 0) return waiting.status();
      return {absl::OkStatus(), backoff_.Next()};
    });
  }
  ~RecordMigration() { stop_.Cancel(); }

 private:
  Backoff backoff_{absl::Seconds(1), absl::Minutes(1)};
  client::Cancellation stop_;
  PeriodicJob job_;
};

class KeyCheck {
 public:
  explicit KeyCheck(KeyRingStore& ring) {
    job_.Start({.name = "encryption_keys",
                .interval = absl::Minutes(1),
                .remedy = "give every endpoint the same key file and MINIO_KMS_* variables"},
               [this, &ring]() -> JobResult {
                 JobResult result(ring.CheckKeys(&stop_));
                 // An outage of the cluster says nothing about the keys.
                 result.skipped = ReasonOf(result.status) != v1::REASON_UNSPECIFIED ||
                                  IsRetryable(result.status) || stop_.cancelled();
                 result.finding = v1::Finding::CODE_MASTER_KEY_MISSING;
                 return result;
               });
  }
  ~KeyCheck() { stop_.Cancel(); }

 private:
  client::Cancellation stop_;
  PeriodicJob job_;
};

}  // namespace

void PrepareClient(client::ClientOptions& options) {
  constexpr absl::Duration kHeldMax = absl::Seconds(10);
  options.retry.total = options.chunk_read_retry.total = options.chunk_write_retry.total = kHeldMax;
  options.retry.total_if_slow = options.chunk_read_retry.total_if_slow =
      options.chunk_write_retry.total_if_slow = absl::Minutes(2);
  options.retry.space_wait =
      client::SpaceWait::kTimeout;  // masters free space in steps that need it
  const MemoryBudget budget = ProcessMemoryBudget();
  const client::TransferShape shape = client::PlanTransferShape(budget);
  options.stream_chunk_bytes = shape.chunk_bytes;
  // Admitted uploads stay below this, since a third of their cost is for parity.
  options.stream_memory_bytes = budget.transfer_bytes / 4 * 3 + budget.pipeline_bytes;
  options.allocate_ahead_bytes = MiB(64);
  options.puts_in_flight = shape.chunks_in_flight;
  options.extra_puts_in_flight = static_cast<uint32_t>(4 - shape.chunks_in_flight);
  options.prefer_local_replicas = true;
  options.decrypts = true;
  options.widen_pieces = true;
  options.bulk_transport = true;
  options.ordered_piece_bytes = shape.piece_bytes;
  options.gets_in_flight = 1;  // the socket's buffer is sent while the next piece is read
}

struct Endpoint::State {
  State(const EndpointOptions& options_in, client::Client& client)
      : options(options_in),
        migration(client),
        buckets(client),
        notifier(client, options.region),
        read_events(client, notifier),
        router(options, client, buckets),
        lifecycle(client, buckets, options.lifecycle_interval) {
    router.AddObserver(traffic);
    if (options.process != nullptr) {
      configuration =
          std::make_unique<config::Watcher>(client, *options.process, notifier, read_events);
      router.AddObserver(*configuration);
      ldap_settings = configuration->Subscribe(
          [this](const config::Settings& settings, const std::string& authorities) {
            router.rights().directory().OnSettings(settings, authorities);
          });
      vault_settings = configuration->Subscribe(
          [this](const auto& settings, const auto& pem) { vault_job.Configure(settings, pem); });
    }
    router.Attach(read_events, configuration.get());
    if (options.request_metrics) router.AddObserver(request_metrics.emplace(OperationNames()));
    if (options.counts_usage) {
      router.AddObserver(usage_meter.emplace(client, options.request_metrics));
    }
  }

  absl::Status OpenLog(RequestLog::Kind kind, const std::string& path) {
    if (path.empty()) return absl::OkStatus();
    ASSIGN_OR_RETURN(auto log, RequestLog::Open(kind, path));
    router.AddObserver(*logs.emplace_back(std::move(log)));
    return absl::OkStatus();
  }

  const EndpointOptions options;
  std::vector<std::unique_ptr<RequestLog>> logs;
  TrafficHistory traffic;
  std::optional<RequestMetrics> request_metrics;
  std::optional<UsageMeter> usage_meter;
  RecordMigration migration;
  Buckets buckets;
  Notifier notifier;
  ReadEvents read_events;
  std::unique_ptr<config::Watcher> configuration;
  Router router;
  config::Watcher::Subscription ldap_settings;
  Lifecycle lifecycle;
  KeyCheck key_check{router.key_ring()};
  vault::Refresher vault_job{router.key_ring()};
  config::Watcher::Subscription vault_settings;
  metrics::Source admission_metrics{[this](metrics::Samples& samples) {
    if (!options.request_metrics) return;
    router.admission().Collect(samples);
    router.rate_limiter().Collect(samples);
  }};
  std::unique_ptr<Server> server;  // its threads use all of the above
  std::unique_ptr<Server> website_server;
  std::optional<metrics::Source> metrics_source;
};

absl::StatusOr<std::unique_ptr<Endpoint>> Endpoint::Start(const EndpointOptions& options,
                                                          client::Client& client) {
  client.metadata().ExpectManyWrites();
  auto state = std::make_unique<State>(options, client);
  RETURN_IF_ERROR(state->OpenLog(RequestLog::Kind::kAccess, options.access_log));
  if (options.audit_log != options.access_log) {  // which has all of its lines
    RETURN_IF_ERROR(state->OpenLog(RequestLog::Kind::kAudit, options.audit_log));
  }
  if (options.http.tls.has_value() && options.http.tls->own != nullptr) {
    ASSIGN_OR_RETURN(const auto keys, client::SealingKeys(client).Fetch());
    if (keys.current.empty())
      return absl::InvalidArgumentError("--tls needs a secured cluster; run 'ballast secure'");
    options.http.tls->own->UseSealingKey(keys.current);
  }
  ASSIGN_OR_RETURN(
      state->server,
      Server::Start(options.http, [raw = state.get()](const Request& request, Response& response) {
        raw->router.Handle(request, response);
      }));
  state->router.port() = state->server->port();
  if (options.website_http.has_value()) {
    const auto handle = [raw = state.get()](const Request& request, Response& response) {
      raw->router.HandleWebsite(request, response);
    };
    ASSIGN_OR_RETURN(state->website_server, Server::Start(*options.website_http, handle));
  }
  state->metrics_source.emplace([server = state->server.get()](metrics::Samples& samples) {
    samples.Gauge("ballast_transfer_buffer_bytes", "Large buffers that transfers hold.",
                  client::StreamMemory::in_use_bytes());
    samples.Counter("ballast_transfer_spooled_bytes_total",
                    "Uploaded bytes that were spooled to disk.",
                    client::ChunkBuffer::spooled_bytes());
    if (const auto expiry = server->CertificateExpiry())
      AddCertificateExpiry(samples, "s3", *expiry);
  });
  return std::unique_ptr<Endpoint>(new Endpoint(std::move(state)));
}

Endpoint::Endpoint(std::unique_ptr<State> state) : state_(std::move(state)) {}
Endpoint::~Endpoint() { Stop(absl::ZeroDuration()); }

int Endpoint::port() const { return state_->server->port(); }
int Endpoint::website_port() const {
  return state_->website_server == nullptr ? 0 : state_->website_server->port();
}
Router& Endpoint::router() { return state_->router; }
TrafficHistory& Endpoint::traffic() { return state_->traffic; }
UsageMeter* Endpoint::usage_meter() {
  return state_->usage_meter.has_value() ? &*state_->usage_meter : nullptr;
}

std::vector<Drainable*> Endpoint::drainables() {
  if (state_->website_server == nullptr) return {&state_->server->drainable()};
  return {&state_->server->drainable(), &state_->website_server->drainable()};
}

void Endpoint::StopQueueing() {
  state_->router.admission().Stop();
  state_->router.rights().directory().Stop();
}

void Endpoint::Stop(absl::Duration grace) {
  StopQueueing();
  state_->router.tracer().Stop();
  if (state_->website_server != nullptr) state_->website_server->Stop(grace);
  state_->server->Stop(grace);
  if (state_->usage_meter.has_value()) state_->usage_meter->Stop();
}

}  // namespace ballast::s3
