// SPDX-License-Identifier: Apache-2.0
#include "admin/service.h"

#include <algorithm>
#include <memory>
#include <nlohmann/json.hpp>

#include "absl/algorithm/container.h"
#include "absl/cleanup/cleanup.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "admin/message_json.h"
#include "admin/methods/call.h"
#include "catalog/buckets/views.h"
#include "catalog/policy/evaluator.h"
#include "catalog/protocol/errors.h"
#include "client/credentials.h"
#include "client/master/retry_loop.h"
#include "client/public/options.h"
#include "common/base/status_macros.h"
#include "common/base/steady_time.h"
#include "common/env/clock.h"
#include "common/rpc/peers/shardctl_client.h"
#include "common/types/error.h"
#include "protos/admin_config.pb.h"
#include "protos/admin_integrations.pb.h"
#include "protos/admin_machines.pb.h"
#include "protos/admin_options.pb.h"
#include "protos/admin_s3.pb.h"
#include "protos/admin_views.pb.h"
#include "protos/errors.pb.h"
#include "s3/api/access/permissions.h"

namespace ballast::admin {
namespace {

constexpr int kRunningCallsMax = 64;
constexpr absl::Duration kCallTimeoutMax = absl::Minutes(10);
// Nothing interrupts a call to the controllers by the shared client.
constexpr absl::Duration kReadControllerTimeout = absl::Seconds(5);
constexpr size_t kLoggedRequestBytesMax = 1900;  // leaves space for OutcomeDetail in a log line
constexpr absl::Duration kRecheckInterval = absl::Seconds(1);

// These use only the store's records, which the endpoint's own client may change. Connecting another client, and
// opening its sessions, would take longer than the change.
constexpr absl::string_view kRecordMethods[] = {
    "AssignBucket", "AttachPolicies",    "CreateBucket",     "CreateKey",
    "CreateUser",   "ExportIdentities",  "ImportIdentities", "PutNamedPolicy",
    "PutUserGroup", "RemoveBucket",      "RemoveKey",        "RemovePolicy",
    "RemoveUser",   "RemoveNamedPolicy", "RemoveUserGroup",  "SetBucketLimits",
    "SetPolicy",    "SetQuota",          "SetUserLimits",    "UpdateKey",
    "UpdateUser"};

// What the audit log must know of a response.
std::string OutcomeDetail(const Message& response) {
  if (const auto* key = As<api::AccessKey>(response); key != nullptr && key->has_secret())
    return "created " + key->id();
  if (const auto* issued = As<api::IssueCredentialsResponse>(response))
    return "issued " + issued->credential().id();
  if (const auto* change = As<api::ChangeConfigResponse>(response))
    return "changed " + absl::StrJoin(change->changed(), " ");
  if (const auto* put = As<api::PutIntegrationResponse>(response))
    return "keys: " + absl::StrJoin(put->changed_keys(), " ");
  return "";
}

// A view belongs to the bucket that it shows. One that cannot be read needs the right to all buckets.
std::string BucketToAuthorize(client::Client& client, const Message& request) {
  const auto* const removal = As<api::RemoveViewRequest>(request);
  if (removal == nullptr) return BucketOfRequest(request);
  const auto record = s3::Buckets(client).FindRecord(removal->name(), s3::Freshness::kCurrent);
  if (!record.ok()) return "";
  const absl::StatusOr<s3::View> view = s3::ViewOfRecord(*record);
  return view.ok() ? view->of.bucket : "";
}

}  // namespace

absl::StatusOr<absl::Duration> ParseTimeout(absl::string_view milliseconds) {
  uint32_t value = 0;
  if (milliseconds.empty()) return Requester::kTimeoutDefault;
  if (!absl::SimpleAtoi(milliseconds, &value))
    return InvalidArgument(absl::StrCat(kTimeoutHeader, " must be a whole number"));
  return std::min(absl::Milliseconds(value), kCallTimeoutMax);
}

absl::Status BlameServer(const absl::Status& status) {
  return absl::IsUnauthenticated(status)
             ? absl::UnavailableError("this machine is locked out of its cluster; call another")
             : status;
}

s3::S3Error HttpErrorOf(const absl::Status& status) {
  if (s3::S3Error error = s3::ErrorOf(status); error.http_status != 500) return error;
  if (ReasonOf(status) == v1::REASON_WRITES_PAUSED) return {"ServiceUnavailable", 503};
  switch (status.code()) {
    case absl::StatusCode::kInvalidArgument:
    case absl::StatusCode::kOutOfRange:
      return {"InvalidArgument", 400};
    case absl::StatusCode::kNotFound:
      return {"NotFound", 404};
    case absl::StatusCode::kAlreadyExists:
    case absl::StatusCode::kFailedPrecondition:
    case absl::StatusCode::kAborted:
      return {"Conflict", 409};
    case absl::StatusCode::kPermissionDenied:
    case absl::StatusCode::kUnauthenticated:
      return {"AccessDenied", 403};
    case absl::StatusCode::kUnavailable:
    case absl::StatusCode::kDeadlineExceeded:
    case absl::StatusCode::kCancelled:
      return {"ServiceUnavailable", 503};
    case absl::StatusCode::kResourceExhausted:
      return ReasonOf(status) == v1::REASON_OVERLOADED ? s3::S3Error{"SlowDown", 429}
                                                       : s3::S3Error{"StorageFull", 507};
    case absl::StatusCode::kUnimplemented:
      return {"NotImplemented", 501};
    default:
      return {"InternalError", 500};
  }
}

s3::RequestRecord RecordOf(const Requester& requester, absl::Duration elapsed,
                           const s3::S3Error& error) {
  s3::RequestRecord record;
  record.id = requester.request_id;
  record.origin = requester.origin;
  record.begun = RealClock().WallNow() - elapsed;
  record.elapsed = elapsed;
  record.http_status = error.http_status;
  record.error = error.name;
  record.peer = requester.peer;
  record.user_agent = requester.user_agent;
  record.access_key_id = requester.access_key_id;
  record.account = requester.account;
  return record;
}

absl::Status Service::Run(const Method& method, const Requester& requester, ReadRequest read,
                          client::Cancellation* cancel, Emit emit) {
  const SteadyTime started = RealClock().SteadyNow();
  const std::unique_ptr<Message> request = method.NewRequest();
  // The one response of a change is held back, so that the log has its outcome even if the caller has left.
  std::unique_ptr<Message> held;
  bool logged = false;
  const auto log = [&](const absl::Status& outcome) {
    if (std::exchange(logged, true)) return;
    std::string detail = RedactedText(*request);
    if (detail.size() > kLoggedRequestBytesMax)
      detail = detail.substr(0, kLoggedRequestBytesMax) + "...";
    if (const std::string more = held == nullptr ? "" : OutcomeDetail(*held); !more.empty())
      absl::StrAppend(&detail, detail.empty() ? "" : " ", more);
    Audit(requester, "ballast " + method.access().command(), detail,
          RealClock().SteadyNow() - started, outcome, method.name());
  };
  SteadyTime checked = started;
  const auto send = [&](const Message& response) -> absl::Status {
    if (method.audited() && !method.streams()) {
      held = method.NewResponse();
      held->CopyFrom(response);
      return absl::OkStatus();
    }
    if (method.access().effect() == api::Access::EFFECT_READ_SECRETS) log(absl::OkStatus());
    if (method.streams() && requester.recheck &&
        RealClock().SteadyNow() - checked > kRecheckInterval) {
      RETURN_IF_ERROR(requester.recheck());
      checked = RealClock().SteadyNow();
    }
    return emit(response);
  };

  const absl::StatusOr<Reach> reach = ReachOf(method, requester.grant);
  absl::Status status = reach.status();
  if (status.ok()) status = read(*request);
  if (status.ok() && *reach == Reach::kUsers)
    status = AuthorizeRequest(*request, BucketToAuthorize(client_, *request), requester.grant);
  if (status.ok()) status = Execute(method, requester, *reach, *request, cancel, send);
  // A script's next request can rely on the change.
  if (status.ok() && method.audited()) router_.rights().Forget();
  if (absl::IsCancelled(status) && stop_.cancelled())
    status = absl::UnavailableError("the server is stopping");
  if (method.audited() || absl::IsPermissionDenied(status)) log(status);
  return status.ok() && held != nullptr ? emit(*held) : status;
}

absl::Status Service::Execute(const Method& method, const Requester& requester, Reach reach,
                              const Message& request, client::Cancellation* cancel, Emit emit) {
  std::atomic<int>& running = method.audited() ? changes_ : reads_;
  const absl::Cleanup done = [&running] { --running; };
  const bool is_probe = request.GetDescriptor() == api::DescribeRequest::descriptor();
  if (++running > kRunningCallsMax && !is_probe) {
    return MakeError(v1::REASON_OVERLOADED,
                     "too many administrative calls are running; retry later");
  }
  client::Cancellation stop;
  const client::Cancellation::Hook on_stop(&stop_, [&stop] { stop.Cancel(); });
  const client::Cancellation::Hook on_cancel(cancel, [&stop] { stop.Cancel(); });

  // A change has the caller's time limit. One of the cluster has a client with an administrator's certificate.
  client::ClientOptions options;
  std::unique_ptr<client::Client> own;
  std::optional<client::RetryScope> retries;
  if (absl::c_linear_search(kRecordMethods, method.name())) {
    retries.emplace(client_.metadata().limits(), requester.timeout);
  } else if (method.audited()) {
    options.cluster = controllers_;
    options.cluster_id = client_.cluster().cluster_id();
    options.credentials_directory = "";
    options.decrypts = true;
    options.retry.total = requester.timeout;
    options.connect_timeout = requester.controller_timeout.value_or(requester.timeout);
    if (method.access().role() >= api::Access::ROLE_ADMINISTRATOR)
      options.dial = client::AdministratorDialer(controllers_, options.cluster_id);
    ASSIGN_OR_RETURN(own, client::Client::Connect(options, &stop));
  }
  const client::Cancellation::Hook interrupt(own == nullptr ? nullptr : &stop,
                                             [&own] { own->controller().Shutdown(); });
  Call call{.client = own == nullptr ? client_ : *own,
            .cancel = stop,
            .timeout = requester.timeout,
            .controllers = controllers_,
            .dial = options.dial,
            .may_change_reserved_keys = requester.grant.role != api::Access::ROLE_CLIENT,
            .tracer = &router_.tracer()};
  call.reach = reach;
  call.is_brief = requester.is_brief;
  call.key_ring = &router_.key_ring();
  call.configuration = router_.configuration();
  call.endpoint = &router_.options();
  call.s3_port = router_.port();
  call.region = router_.region();
  call.grant = requester.grant;
  call.account = requester.account;
  call.access_key_id = requester.access_key_id;
  if (own == nullptr) call.controller_timeout = std::min(requester.timeout, kReadControllerTimeout);
  return RunMethod(call, request, emit);
}

void Service::Audit(const Requester& requester, const std::string& operation,
                    const std::string& detail, absl::Duration elapsed, const absl::Status& outcome,
                    absl::string_view admin_method) {
  const s3::S3Error error = outcome.ok() ? s3::S3Error{"", 200} : HttpErrorOf(outcome);
  s3::RequestRecord record = RecordOf(requester, elapsed, error);
  record.method = "POST";
  record.operation = operation;
  record.admin_method = admin_method;
  record.detail = detail;
  // Other messages can quote a secret of the request.
  if (error.http_status == 403) record.reason = outcome.message();
  record.administrative = true;
  router_.Observe(record);
}

namespace {

void AddJsonHeaders(const char* content_type, s3::Response& response) {
  response.AddHeader("Content-Type", content_type);
  response.AddHeader("Cache-Control", "no-store");
}

// An outage of the metadata must not look like a wrong key.
absl::Status AuthenticationError(const absl::Status& status) {
  if (s3::ErrorOf(status).http_status >= 500) {
    return absl::UnavailableError(
        absl::StrCat("the access key cannot be read: ", status.message()));
  }
  return absl::UnauthenticatedError(status.message());
}

absl::Status AuthenticateRequester(s3::Router& router, const s3::Request& request,
                                   const std::string& body, absl::string_view name,
                                   Requester& requester) {
  const auto caller =
      router.authenticator().AuthenticateWithBody(request, body, RealClock().WallNow());
  if (!caller.ok()) return AuthenticationError(caller.status());
  const absl::StatusOr<s3::iam::Principal> principal =
      router.rights().Identify(caller->access_key_id, caller->session_token, RealClock().WallNow());
  if (!principal.ok()) return AuthenticationError(principal.status());
  requester.access_key_id = caller->access_key_id;
  requester.account = principal->account;
  requester.grant = GrantOf(*principal, request);
  requester.recheck = RecheckOf(router, request, *caller, std::string(name));
  return absl::OkStatus();
}

absl::Status DispatchHttp(Service& service, const s3::Request& request, Requester& requester,
                          s3::Response& response) {
  absl::string_view name = request.target;
  if (!absl::ConsumePrefix(&name, kHttpPrefix))
    return absl::NotFoundError(absl::StrCat("the admin API is below ", kHttpPrefix));
  if (name == "openapi.json" && request.method == "GET") {
    AddJsonHeaders("application/json", response);
    return response.Send(200, OpenApiDocument());
  }
  if (request.method != "POST") return s3::MakeError(s3::kMethodNotAllowed, "use POST");
  ASSIGN_OR_RETURN(const std::string body, ReadRequestBody(request));
  RETURN_IF_ERROR(AuthenticateRequester(service.router(), request, body, name, requester));
  ASSIGN_OR_RETURN(const Method method, Method::Named(name));
  ASSIGN_OR_RETURN(requester.timeout, ParseTimeout(request.Get(kTimeoutHeader)));
  return ServeJsonCall(service, method, requester, body, response);
}

}  // namespace

Grant GrantOf(const s3::iam::Principal& principal, const s3::Request& request) {
  Grant grant{.key = KeyOf(principal),
              .principal = std::make_shared<s3::iam::Principal>(principal)};
  s3::iam::AddTimeKeys(RealClock().WallNow(), grant.context);
  s3::AddConnectionKeys(request, grant.context);
  return grant;
}

std::function<absl::Status()> RecheckOf(s3::Router& router, const s3::Request& request,
                                        const s3::Caller& caller, const std::string& name) {
  return [&router, &request, caller, name] {
    const absl::StatusOr<s3::iam::Principal> now =
        router.rights().Identify(caller.access_key_id, caller.session_token, RealClock().WallNow());
    const bool lost = now.ok() ? !Authorize(*Method::Named(name), GrantOf(*now, request)).ok()
                               : absl::IsUnauthenticated(AuthenticationError(now.status()));
    return lost ? absl::PermissionDeniedError("the access key is no longer valid")
                : absl::OkStatus();
  };
}

Requester RequesterOf(const s3::Request& request, s3::RequestRecord::Origin origin,
                      std::string request_id) {
  return {.origin = origin,
          .request_id = std::move(request_id),
          .peer = std::string(request.peer),
          .user_agent = std::string(request.Get("user-agent"))};
}

Requester BeginHttpCall(Service& service, const s3::Request& request, s3::Response& response) {
  const std::string id = service.router().NextRequestId();
  response.AddHeader("Server", "Ballast");
  response.AddHeader("x-amz-request-id", id);
  return RequesterOf(request, s3::RequestRecord::Origin::kAdminHttp, id);
}

absl::StatusOr<std::string> ReadRequestBody(const s3::Request& request) {
  const absl::Status too_large =
      s3::MakeError({"EntityTooLarge", 413}, "the request is larger than 1 MiB");
  if (request.content_length.value_or(0) > kRequestBytesMax) return too_large;
  absl::StatusOr<std::string> body = s3::ReadAll(*request.body, kRequestBytesMax);
  if (s3::ErrorOf(body.status()).name == s3::kEntityTooLarge.name) return too_large;
  return body;
}

absl::Status ServeJsonCall(Service& service, const Method& method, const Requester& requester,
                           absl::string_view body, s3::Response& response) {
  const auto read = [body](Message& request) -> absl::Status {
    if (body.empty()) return absl::OkStatus();
    ASSIGN_OR_RETURN(const nlohmann::json json, ParseJson(body, kRequestValuesMax));
    return FromJson(json, UnknownFields::kReject, request);
  };
  const auto send_line = [&response](const char* name, Json value) {
    if (!response.begun()) {
      AddJsonHeaders("application/x-ndjson", response);
      response.AddHeader("X-Accel-Buffering", "no");  // for nginx
      response.MarkInterruptible();
      RETURN_IF_ERROR(response.BeginUnsized(200));
    }
    Json line;
    line[name] = std::move(value);
    return response.Write(JsonText(line) + "\n");
  };
  const auto send = [&](const Message& message) {
    if (method.streams()) {
      return send_line("result", ToJson(message)).ok()
                 ? absl::OkStatus()
                 : absl::CancelledError("the caller has left");
    }
    AddJsonHeaders("application/json", response);
    return response.Send(200, JsonText(ToJson(message)) + "\n");
  };
  absl::Status status = BlameServer(service.Run(method, requester, read, nullptr, send));
  if (!method.streams() || response.failed() || (!status.ok() && !response.begun())) return status;
  RETURN_IF_ERROR(status.ok() ? send_line("done", true)
                              : send_line("error", ToJson(ToError(status))));
  return response.End();
}

void HandleHttpRequest(Service& service, bool enabled, const s3::Request& request,
                       s3::Response& response) {
  Requester requester = BeginHttpCall(service, request, response);
  const absl::Status status =
      enabled ? DispatchHttp(service, request, requester, response)
              : absl::PermissionDeniedError(
                    "this endpoint's admin API is off; start its server with --admin-api on, or "
                    "run 'ballast' on the store's machine without an endpoint");
  if (status.ok() || response.begun()) return;
  if (!enabled || absl::IsUnauthenticated(status)) {
    service.Audit(requester, "AdminRequest",
                  std::string(request.target.substr(0, request.target.find('?'))),
                  absl::ZeroDuration(), status);
  }
  AddJsonHeaders("application/json", response);
  response
      .Send(HttpErrorOf(status).http_status, JsonText({{"error", ToJson(ToError(status))}}) + "\n")
      .IgnoreError();
}

}  // namespace ballast::admin
