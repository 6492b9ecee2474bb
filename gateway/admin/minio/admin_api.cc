// SPDX-License-Identifier: Apache-2.0
#include "gateway/admin/minio/admin_api.h"

#include <string>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "gateway/admin/http_api.h"
#include "gateway/admin/minio/encrypted_body.h"
#include "gateway/admin/minio/errors.h"
#include "gateway/admin/minio/iam_archive.h"
#include "gateway/admin/minio/routes.h"
#include "gateway/s3/http/body_reader.h"
#include "gateway/s3/router.h"

namespace ballast::admin::minio {
namespace {

// By the head alone, whose signature covers the declared hash of the body.
absl::StatusOr<s3::Caller> Identify(const s3::Request& request, Exchange& exchange) {
  s3::Router& router = exchange.service.router();
  const absl::Time now = RealClock().WallNow();
  ASSIGN_OR_RETURN(s3::Caller caller, router.authenticator().Authenticate(request, now));
  if (caller.anonymous()) return s3::MakeError(s3::kAccessDenied, "the request is not signed");
  ASSIGN_OR_RETURN(const s3::iam::Principal principal,
                   router.rights().Identify(caller.access_key_id, caller.session_token, now));
  exchange.requester.access_key_id = caller.access_key_id;
  exchange.requester.account = principal.account;
  exchange.requester.grant = GrantOf(principal, request);
  return caller;
}

struct Admission {
  const Route* route;
  std::string password;
};

// Fills in `exchange`, with the body as it was sent.
absl::StatusOr<Admission> Admit(const s3::Request& request, absl::string_view path,
                                Exchange& exchange) {
  ASSIGN_OR_RETURN(const s3::Caller caller, Identify(request, exchange));
  ASSIGN_OR_RETURN(exchange.query, s3::ParseQuery(s3::SplitTarget(request.target).query));
  const Route* const route = FindRoute(request.method, path, exchange);
  if (route == nullptr) return RefuseRoute(path);
  exchange.path = path;
  ASSIGN_OR_RETURN(const Method method, Method::Named(route->method));
  exchange.requester.grant.action = std::string(route->action);
  ASSIGN_OR_RETURN(exchange.reach, ReachOf(method, exchange.requester.grant));
  ASSIGN_OR_RETURN(exchange.body, route->Has(kArchiveRequest)
                                      ? s3::ReadAll(*request.body, UploadedArchiveBytesMax())
                                      : ReadRequestBody(request));
  s3::Router& router = exchange.service.router();
  RETURN_IF_ERROR(router.authenticator()
                      .AuthenticateWithBody(request, exchange.body, RealClock().WallNow())
                      .status());
  exchange.requester.recheck = RecheckOf(router, request, caller, method.name());
  ASSIGN_OR_RETURN(std::string password,
                   router.rights().SecretOf(caller.access_key_id, caller.session_token));
  return Admission{route, std::move(password)};
}

absl::Status Serve(const Admission& admission, Exchange& exchange, s3::Response& response) {
  const Route& route = *admission.route;
  if (route.Has(kEncryptedRequest)) {
    absl::StatusOr<std::string> plain = DecryptBody(admission.password, exchange.body);
    RETURN_IF_ERROR(Recode(plain.status(), absl::StatusCode::kInvalidArgument, kBadBody));
    exchange.body = *std::move(plain);
  }
  exchange.reply = &response;
  ASSIGN_OR_RETURN(std::string body, route.handle(exchange));
  if (response.begun()) return absl::OkStatus();
  if (route.Has(kNoContent)) return response.Send(204);
  const char* type = route.Has(kArchiveResponse) ? "application/zip" : "application/json";
  if (route.Has(kEncryptedResponse)) {
    ASSIGN_OR_RETURN(body, EncryptBody(admission.password, body));
    type = "application/octet-stream";
  }
  response.AddHeader("Content-Type", type);
  return response.Send(200, body);
}

absl::Status Dispatch(const s3::Request& request, bool enabled, Exchange& exchange,
                      s3::Response& response) {
  const absl::string_view full_path = s3::SplitTarget(request.target).path;
  absl::string_view path = absl::StripPrefix(full_path, kPathPrefix);
  // Clients repeat the request with the previous version.
  if (!absl::StartsWith(full_path, kKmsPathPrefix) && !absl::ConsumePrefix(&path, "v3/"))
    return s3::MakeError(kVersionMismatch, "this server has version 3 of MinIO's admin API");
  const absl::StatusOr<Admission> admission =
      enabled ? Admit(request, path, exchange)
              : absl::PermissionDeniedError("this endpoint's admin API is off; see --admin-api");
  if (admission.ok()) return Serve(*admission, exchange, response);
  if (HttpErrorOf(admission.status()).http_status == 403) {
    exchange.service.Audit(exchange.requester, "AdminRequest", std::string(full_path),
                           absl::ZeroDuration(), admission.status());
  }
  return admission.status();
}

}  // namespace

AdminApi::AdminApi(Service& service, bool enabled)
    : service_(service), enabled_(enabled), started_(RealClock().SteadyNow()) {}

void AdminApi::Handle(const s3::Request& request, s3::Response& response) const {
  Exchange exchange{.service = service_,
                    .requester = RequesterOf(request, s3::RequestRecord::Origin::kAdminHttp,
                                             service_.router().NextRequestId()),
                    .host = request.Get("host"),
                    .uptime = RealClock().SteadyNow() - started_};
  response.AddHeader("Server", "Ballast");
  response.AddHeader("x-amz-request-id", exchange.requester.request_id);
  response.AddHeader("Cache-Control", "no-store");
  const absl::Status status = Recode(Dispatch(request, enabled_, exchange, response),
                                     absl::StatusCode::kInvalidArgument, kInvalidParameter);
  if (status.ok() || response.begun()) return;
  const s3::S3Error error = HttpErrorOf(status);
  response.AddHeader("Content-Type", "application/json");
  response
      .Send(error.http_status, TextOf({{"Code", error.name},
                                       {"Message", std::string(status.message())},
                                       {"RequestId", exchange.requester.request_id}}))
      .IgnoreError();
}

}  // namespace ballast::admin::minio
