// SPDX-License-Identifier: Apache-2.0
#include "admin/objects/services.h"

#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "admin/contract.h"
#include "admin/minio/handlers.h"
#include "admin/objects/object_service.h"
#include "catalog/config/overload.h"
#include "catalog/keys/auto_encryption.h"
#include "catalog/protocol/errors.h"
#include "catalog/protocol/request.h"
#include "catalog/protocol/response.h"
#include "catalog/protocol/s3_error.h"
#include "common/base/byte_units.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/base/steady_time.h"
#include "common/cli/stop_signal.h"
#include "common/env/clock.h"
#include "common/env/memory_budget.h"
#include "common/env/semaphore.h"
#include "common/rpc/server/grpc_server.h"
#include "common/rpc/trust/process_security.h"
#include "common/rpc/trust/rpc_roles.h"
#include "common/types/error.h"
#include "protos/admin_options.pb.h"
#include "s3/auth/sessions.h"
#include "s3/observe/request_record.h"

namespace ballast::gateway_rpc {
namespace {

// admin::Service has lower limits of its own.
constexpr size_t kAdminThreadsMax = 256;

// A call can hold three messages of the largest size besides what its transfer buffers.
size_t ObjectCallsMax() {
  constexpr uint64_t kBytesPerCall = MiB(32);
  return std::clamp<uint64_t>(ProcessMemoryBudget().usable_bytes / kBytesPerCall, 8, 1024);
}

// A waiting call holds its thread's stack and the 64 KiB that HTTP/2 lets its caller send unasked.
size_t WaitingObjectCallsMax() {
  return std::min<uint64_t>(ProcessMemoryBudget().rpc_buffer_bytes / KiB(512), 2048);
}

// Leaves threads to authenticate new calls while the queue is full.
size_t ObjectThreadsMax() { return 2 * ObjectCallsMax() + WaitingObjectCallsMax(); }

// A call with a false claim ends before it uses the share.
std::string ClaimedShareOf(BlockingCall& call) {
  std::string key = call.Header(kAccessKeyMetadata);
  if (!s3::IsSessionId(key)) return key;
  const auto session = s3::ReadSessionToken(call.Header("ballast-session-token"));
  return session.ok() ? session->parent_id + session->identity : key;
}

absl::Status CheckOptionalClusterId(BlockingCall& call, const client::Client& client) {
  return call.Header(kClusterIdMetadata).empty()
             ? absl::OkStatus()
             : CheckClusterId(call.context(), client.cluster().cluster_id());
}

api::Access::Role DeclaredRoleOf(Role role) {
  switch (role) {
    case Role::kClient:
      return api::Access::ROLE_CLIENT;
    case Role::kNode:
      return api::Access::ROLE_NODE;
    case Role::kAdministrator:
      return api::Access::ROLE_ADMINISTRATOR;
    case Role::kNone:
      break;
  }
  return api::Access::ROLE_UNSPECIFIED;
}

admin::Requester RequesterOf(BlockingCall& call, s3::Router& router) {
  const Caller caller = CallerOf(call.context());
  admin::Requester requester;
  requester.origin = s3::RequestRecord::Origin::kGrpc;
  requester.grant.role = DeclaredRoleOf(caller.role);
  requester.request_id = router.NextRequestId();
  requester.account = caller.principal_id.empty()
                          ? (GetProcessSecurity().accepts_anyone ? "plain text" : "local user")
                          : absl::StrCat(RoleName(caller.role), " ", caller.principal_id);
  const std::string peer = call.context().peer();
  requester.peer =
      absl::StrReplaceAll(peer.substr(peer.find(':') + 1), {{"%5B", "["}, {"%5D", "]"}});
  requester.user_agent = call.Header("user-agent");
  return requester;
}

absl::Status HandleAndLogObjectCall(client::Client& client, s3::Router& router, BlockingCall& call,
                                    absl::FunctionRef<absl::Status()> await_turn) {
  const SteadyTime started = RealClock().SteadyNow();
  ObjectCallSummary summary{.requester = RequesterOf(call, router)};
  absl::Status status = HandleObjectCall(client, router, call, summary, await_turn);
  if (summary.operation.empty()) return status;
  const s3::S3Error error = status.ok() ? s3::S3Error{"", 200} : admin::HttpErrorOf(status);
  const std::pair<absl::string_view, absl::string_view> name =
      absl::StrSplit(summary.key, absl::MaxSplits('/', 1));
  s3::RequestRecord record =
      admin::RecordOf(summary.requester, RealClock().SteadyNow() - started, error);
  record.method = summary.method;
  record.operation = summary.operation;
  record.bucket = name.first;
  record.key = name.second;
  record.received_bytes = summary.received_bytes;
  record.sent_bytes = summary.sent_bytes;
  record.principal = &summary.principal;
  record.found_bucket = &summary.found_bucket;
  router.Observe(record);
  return status;
}

absl::Status HandleInTurn(client::Client& client, s3::Router& router, BlockingCall& call,
                          CallShares& shares, absl::Duration queue_deadline) {
  const std::string share = ClaimedShareOf(call);
  const bool is_transfer = call.method().name() == "Put" || call.method().name() == "Get";
  const SteadyTime deadline = RealClock().SteadyNow() + queue_deadline;
  const auto has_ended = [&] { return call.cancel().cancelled() || router.admission().stopped(); };
  bool entered = false;
  const absl::Cleanup leave = [&] {
    if (entered) shares.Leave(share, is_transfer);
  };
  return HandleAndLogObjectCall(client, router, call, [&]() -> absl::Status {
    entered = shares.Enter(share, is_transfer,
                           [&] { return has_ended() || RealClock().SteadyNow() >= deadline; });
    if (entered) return absl::OkStatus();
    if (!has_ended()) s3::NoteOverload(RealClock().SteadyNow());
    return s3::MakeError(s3::kSlowDown, "too many calls are running; retry later");
  });
}

absl::Status HandleAdminCall(admin::Service& service, BlockingCall& call) {
  const admin::Method method(call.method());
  admin::Requester requester = RequesterOf(call, service.router());
  // The port's gate admits only local users to a method that has a rule of its own for them.
  const MethodRule* const rule =
      FindMethodRule(absl::StrCat("/", call.method().service()->full_name(), "/", method.name()));
  if (rule->audience == Audience::kLocalUser) requester.grant.role = api::Access::ROLE_LOCAL_USER;
  ASSIGN_OR_RETURN(requester.timeout, admin::ParseTimeout(call.Header(admin::kTimeoutHeader)));
  if (const std::string text = call.Header(admin::kControllerTimeoutHeader); !text.empty()) {
    ASSIGN_OR_RETURN(requester.controller_timeout, admin::ParseTimeout(text));
  }
  return service.Run(
      method, requester,
      [&call](admin::Message& request) { return call.ReadOnly(request, admin::kRequestBytesMax); },
      &call.cancel(), [&call](const admin::Message& response) { return call.Write(response); });
}

constexpr absl::Duration kDrainPoll = absl::Milliseconds(20);
constexpr absl::Duration kDrainLoggedAfter = absl::Seconds(2);
constexpr absl::Duration kLastResponsesGrace = absl::Seconds(2);
constexpr absl::Duration kGraceAfterTimeout = absl::Milliseconds(200);

std::vector<s3::Drainable*> ListPorts(s3::Endpoint& endpoint, Services& services,
                                      s3::Drainable* console) {
  std::vector<s3::Drainable*> ports = endpoint.drainables();
  ports.push_back(&services.drainable());
  if (console != nullptr) ports.push_back(console);
  return ports;
}

}  // namespace

Services::Services()
    : admin_rpcs_(admin::Method::Service(), kAdminThreadsMax),
      object_rpcs_(ObjectServiceDescriptor(), ObjectThreadsMax()) {}

void Services::Start(client::Client& client, const std::vector<std::string>& controllers,
                     s3::Endpoint& endpoint, bool http, absl::Duration queue_deadline) {
  admin::Service& service = admin_.emplace(client, controllers, endpoint.router());
  const SteadyTime started = RealClock().SteadyNow();
  http_handler_ = [&service, http, started](const s3::Request& request, s3::Response& response) {
    if (absl::StartsWith(request.target, admin::minio::kPathPrefix) ||
        absl::StartsWith(request.target, admin::minio::kKmsPathPrefix)) {
      admin::minio::HandleRequest(service, http, RealClock().SteadyNow() - started, request,
                                  response);
    } else {
      admin::HandleHttpRequest(service, http, request, response);
    }
  };
  endpoint.router().ServeAdmin(http_handler_);
  minio_metrics_.emplace(service, client, endpoint.port(), http);
  metrics_handler_ = [this](const s3::Request& request, s3::Response& response) {
    minio_metrics_->Handle(request, response);
  };
  endpoint.router().ServeMetrics(metrics_handler_);
  settings_sender_.emplace(client);
  replicator_.emplace(client, endpoint.router().key_ring());
  copy_checker_.emplace(client, endpoint.router().key_ring());
  replication_metrics_.emplace(client);
  source_reporter_.emplace(client);
  plaintext_scan_.Start({.name = "plaintext_scan",
                         .interval = s3::kPlaintextScanInterval,
                         .first_delay = s3::kPlaintextScanInterval},
                        [this, &client] {
                          const absl::StatusOr<absl::Duration> pause = s3::AdvancePlaintextScan(
                              client, RealClock().WallNow(), s3::kPlaintextScanKeys, &stop_scan_);
                          return JobResult(pause.status(),
                                           pause.value_or(s3::kPlaintextScanInterval));
                        });
  admin_rpcs_.Start([&client, &service](BlockingCall& call) {
    RETURN_IF_ERROR(CheckOptionalClusterId(call, client));
    return HandleAdminCall(service, call);
  });
  const auto shares = std::make_shared<CallShares>(ObjectCallsMax(), WaitingObjectCallsMax());
  object_rpcs_.Start(
      [&client, &service, shares, queue_deadline](BlockingCall& call) -> absl::Status {
        RETURN_IF_ERROR(CheckOptionalClusterId(call, client));
        return HandleInTurn(client, service.router(), call, *shares, queue_deadline);
      });
}

void Services::Stop(absl::Duration grace) {
  admin_rpcs_.Stop(absl::ZeroDuration());
  if (admin_.has_value()) admin_->Stop();
  object_rpcs_.Stop(grace);
  if (minio_metrics_.has_value()) minio_metrics_->Stop();
  stop_scan_.Cancel();
  plaintext_scan_.Stop();
  copy_checker_.reset();
  replicator_.reset();
  settings_sender_.reset();
  replication_metrics_.reset();
  source_reporter_.reset();
}

GracefulStop::GracefulStop(const s3::EndpointFlags& flags, s3::Endpoint& endpoint,
                           Services& services, s3::Drainable* console)
    : drain_({.delay = flags.shutdown_delay, .timeout = flags.shutdown_timeout},
             ListPorts(endpoint, services, console)) {}

bool GracefulStop::Poll() { return drain_.Advance(RealClock().SteadyNow()).ended; }

GracefulStop::Outcome GracefulStop::Await(const std::function<void()>& before_waiting) {
  const SteadyTime began = RealClock().SteadyNow();
  bool waited = false;
  bool logged = false;
  while (!IsStopRequested()) {
    const SteadyTime now = RealClock().SteadyNow();
    const s3::Drain::Progress progress = drain_.Advance(now);
    if (progress.ended) {
      if (progress.in_flight == 0) return {progress.deadline, kLastResponsesGrace};
      LogWarning("shutdown.requests_interrupted",
                 {{"requests", progress.in_flight}, {"fix", "raise --shutdown-timeout"}});
      return {progress.deadline, kGraceAfterTimeout};
    }
    if (!std::exchange(waited, true)) before_waiting();
    if (progress.in_flight > 0 && now - began >= kDrainLoggedAfter &&
        !std::exchange(logged, true)) {
      LogWarning("shutdown.waiting",
                 {{"requests", progress.in_flight},
                  {"seconds_max", absl::ToInt64Seconds(progress.deadline - now)},
                  {"hint", "a second signal stops at once"}});
    }
    Semaphore().WaitFor(kDrainPoll);
  }
  return {began, kLastResponsesGrace};
}

}  // namespace ballast::gateway_rpc
