// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/http_api.h"

#include <memory>
#include <nlohmann/json.hpp>
#include <utility>
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "gateway/admin/message_json.h"
#include "gateway/s3/api/request_context.h"
#include "gateway/s3/http/body_reader.h"
#include "gateway/s3/http/s3_error.h"
#include "gateway/s3/model/errors.h"
#include "gateway/s3/policy/evaluator.h"
#include "gateway/s3/router.h"

namespace ballast::admin {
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
  Requester requester;
  requester.origin = origin;
  requester.request_id = std::move(request_id);
  requester.peer = std::string(request.peer);
  requester.user_agent = std::string(request.Get("user-agent"));
  return requester;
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
  Requester requester =
      RequesterOf(request, s3::RequestRecord::Origin::kAdminHttp, service.router().NextRequestId());
  response.AddHeader("Server", "Ballast");
  response.AddHeader("x-amz-request-id", requester.request_id);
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
