// SPDX-License-Identifier: Apache-2.0
#include "admin/console/routes.h"

#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <fstream>
#include <optional>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "admin/console/object_headers.h"
#include "admin/message_json.h"
#include "admin/methods/buckets/undo.h"
#include "admin/methods/identity/effective_rights.h"
#include "catalog/protocol/errors.h"
#include "catalog/protocol/target.h"
#include "catalog/protocol/xml.h"
#include "client/object/versions.h"
#include "common/base/byte_units.h"
#include "common/base/ip_network.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/cli/command_line.h"
#include "common/env/clock.h"
#include "common/env/sockets/tcp_socket.h"
#include "common/metrics/samples.h"
#include "common/security/crypto.h"
#include "s3/auth/signature_v4.h"
#include "s3/integrations/ldap/directory.h"
#include "s3/integrations/oidc/provider.h"
#include "s3/observe/request_metrics.h"

namespace ballast::s3::console {
namespace {

bool ShowsProxy(const Request& request) {
  return request.from_trusted_proxy || request.http10 ||
         absl::c_any_of(request.headers, [](const HeaderField& header) {
           return header.name == "forwarded" || header.name == "via" ||
                  header.name == "x-real-ip" || absl::StartsWith(header.name, "x-forwarded-");
         });
}

// Reads the file, because getpwnam would load the host's libraries into a program that brings its own.
bool IsPrometheusUser(uid_t user) {
  std::ifstream accounts("/etc/passwd");
  for (std::string line; std::getline(accounts, line);) {
    if (absl::StartsWith(line, absl::StrCat("prometheus:x:", user, ":"))) return true;
  }
  return false;
}

// Whether the request comes from this machine and not through a proxy on it. A proxy need not add any header, so
// the connection must also belong to root, to this process's user or to the user "prometheus".
bool IsLocalScraper(const Request& request) {
  const absl::string_view address = AddressOfPeer(request.peer);
  if (ShowsProxy(request) || (!absl::StartsWith(address, "127.") && address != "::1")) return false;
  const std::optional<uid_t> user = PeerUserOf(request.socket);
  return user.has_value() && (*user == 0 || *user == ::geteuid() || IsPrometheusUser(*user));
}

constexpr int64_t kShareSecondsMax = int64_t{7} * 24 * 3600;
constexpr char kCsrfHeader[] = "x-ballast-csrf";

bool IsRead(const Request& request) { return request.method == "GET" || request.method == "HEAD"; }

// Pages on the S3 port are users' content. They have another origin but the same site, so a browser
// sends the cookie with their requests.
absl::Status CheckSameOrigin(const Request& request) {
  const absl::string_view site = request.Get("sec-fetch-site");
  if (site == "cross-site" || site == "same-site" ||
      (!IsRead(request) && request.Get(kCsrfHeader).empty())) {
    return MakeError(kAccessDenied, "the request does not come from the console's page");
  }
  return absl::OkStatus();
}

// In XML, which the client will show.
absl::Status RefuseS3Client(absl::string_view s3_url, Response& response) {
  pugi::xml_document document;
  const pugi::xml_node root = document.append_child("Error");
  AddText(root, "Code", kInvalidRequest.name);
  AddText(root, "Message", "this is the console; S3 is at " + PrintableText(s3_url));
  response.AddHeader("Content-Type", "application/xml");
  return response.Send(kInvalidRequest.http_status, ToText(document));
}

absl::Status SendLoginMethods(Rights& rights, Response& response) {
  const auto directory = rights.directory().FindSettings();
  return SendJson({{"directory", directory.ok() && *directory != nullptr}}, response);
}

// Decides which pages the console shows.
std::string RoleOf(const admin::Grant& grant) {
  const auto may = [&grant](absl::string_view action) {
    return iam::EvaluateAdmin(*grant.principal, action, grant.context).allowed;
  };
  if (grant.key == api::Access::KEY_UNRESTRICTED) return "admin";
  if (grant.key == api::Access::KEY_READ_ONLY) return "viewer";
  if (may("admin:*")) return "admin";
  return may("admin:ServerInfo") ? "viewer" : "user";
}

void AddIsolationHeaders(Response::Headers& headers) {
  headers.emplace_back("X-Content-Type-Options", "nosniff");
  headers.emplace_back("Cross-Origin-Resource-Policy", "same-origin");
  headers.emplace_back("Referrer-Policy", "no-referrer");
  headers.emplace_back("X-Frame-Options", "DENY");
}

constexpr size_t kJsonBytesMax = KiB(64);

absl::Status Send(int http_status, const nlohmann::json& body, Response& response) {
  response.AddHeader("Content-Type", "application/json");
  response.AddHeader("Cache-Control", "no-store");
  return response.Send(http_status,
                       body.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace));
}

}  // namespace

struct Routes::Exchange {
  const Request& request;
  Response& response;
  const RawTarget target;
  const std::string id;
  Visitor visitor = {};
  bool audited = false;  // by the admin service
  // For the logs. A request without an operation is not recorded here.
  std::string operation = "";
  std::string detail = "";
  ObjectName object = {};
};

Routes::Routes(ConsoleOptions options, Endpoint& endpoint, client::Client& client)
    : options_(std::move(options)),
      endpoint_(endpoint),
      client_(client),
      archives_(endpoint.router()),
      logins_(endpoint.router().rights()),
      openid_(logins_, endpoint.router().rights(), client),
      admin_(client, absl::StrSplit(options_.cluster, ','), endpoint.router()) {}

void Routes::Handle(const Request& request, Response& response) {
  const SteadyTime started = RealClock().SteadyNow();
  RequestRecord record;
  record.begun = RealClock().WallNow();
  const std::string id = endpoint_.router().NextRequestId();
  response.AddHeader("x-amz-request-id", id);
  response.FilterHeaders(AddIsolationHeaders);
  Exchange exchange{request, response, SplitTarget(request.target), id};
  const absl::Status status = Dispatch(exchange);
  const S3Error error = status.ok() ? S3Error() : SendJsonError(status, response);
  if (exchange.audited) return;
  if (exchange.operation.empty() && error.name == kAccessDenied.name) {
    exchange.operation = "ConsoleRequest";
    exchange.detail = std::string(exchange.target.path);
  }
  if (exchange.operation.empty()) return;
  record.id = id;
  record.origin = RequestRecord::Origin::kConsole;
  record.elapsed = RealClock().SteadyNow() - started;
  record.method = request.method;
  record.operation = exchange.operation;
  record.bucket = exchange.object.bucket;
  record.key = exchange.object.key;
  record.detail = exchange.detail;
  record.administrative = true;
  record.http_status = response.status();
  record.error = error.name;
  if (error.http_status != 400) record.reason = status.message();  // that could quote the body
  record.sent_bytes = response.sent_body_bytes();
  record.peer = request.peer;
  record.user_agent = request.Get("user-agent");
  record.access_key_id = exchange.visitor.login.access_key_id;
  record.account = exchange.visitor.principal.account;
  endpoint_.router().Observe(record);
}

absl::Status Routes::Dispatch(Exchange& exchange) {
  const Request& request = exchange.request;
  if (absl::StartsWith(exchange.target.path, "/api/")) return DispatchApi(exchange);
  if (absl::StartsWith(request.Get("authorization"), "AWS")) {
    return RefuseS3Client(S3Url(request), exchange.response);
  }
  if (!IsRead(request)) return MakeError(kMethodNotAllowed, "use GET");
  if (exchange.target.path == "/metrics") return HandleMetrics(exchange);
  if (exchange.target.path != oidc::kCallbackPath)
    return SendPage(exchange.target.path, request, exchange.response);
  // Finish responds in any case, so a failure only reaches the audit log.
  exchange.operation = "ConsoleLogin";
  ASSIGN_OR_RETURN(exchange.visitor, openid_.Finish(request, exchange.detail, exchange.response));
  return absl::OkStatus();
}

absl::Status Routes::DispatchApi(Exchange& exchange) {
  const Request& request = exchange.request;
  const std::string route = absl::StrCat(request.method, " ", exchange.target.path);
  RETURN_IF_ERROR(CheckSameOrigin(request));
  if (route == "GET /api/login")
    return SendLoginMethods(endpoint_.router().rights(), exchange.response);
  if (route == "POST /api/login") return HandleLogin(exchange);
  if (route == "GET /api/openid") return openid_.SendProviders(request, exchange.response);
  if (route == "POST /api/openid") return openid_.Start(request, exchange.response);
  absl::string_view method = route;
  const bool is_admin_call = absl::ConsumePrefix(&method, "POST /api/admin/");
  const bool for_status = is_admin_call || route == "GET /api/session" ||
                          route == "GET /api/traffic" || route == "POST /api/logout";
  ASSIGN_OR_RETURN(exchange.visitor, logins_.Find(request, for_status));
  if (!IsRead(request) &&
      !security::SecretsEqual(request.Get(kCsrfHeader), exchange.visitor.login.csrf)) {
    return MakeError(kAccessDenied, "the page belongs to another login; reload it");
  }
  if (exchange.target.path == "/api/s3") return HandleS3(exchange);
  if (route == "GET /api/session") return SendSession(exchange);
  if (route == "GET /api/traffic") return HandleTraffic(exchange);
  if (route == "GET /api/rights") return HandleRights(exchange);
  if (route == "GET /api/zip" || route == "POST /api/zip")
    return archives_.Handle(exchange.visitor.login, request, exchange.response);
  if (is_admin_call) return HandleAdmin(exchange, method);
  if (route == "POST /api/share") return HandleShare(exchange);
  if (route != "POST /api/logout") return absl::NotFoundError("there is no such route");
  exchange.operation = "ConsoleLogout";
  logins_.LogOut(request, exchange.response);
  if (exchange.visitor.verified) openid_.End(exchange.visitor.login);
  return SendJson(nlohmann::json::object(), exchange.response);
}

absl::Status Routes::HandleLogin(Exchange& exchange) {
  exchange.operation = "ConsoleLogin";
  ASSIGN_OR_RETURN(const nlohmann::json body, ReadJsonObject(exchange.request));
  if (body.contains("username")) {
    ASSIGN_OR_RETURN(const std::string name, StringField(body, "username"));
    ASSIGN_OR_RETURN(const std::string password, StringField(body, "password"));
    ASSIGN_OR_RETURN(exchange.visitor,
                     logins_.LogInAtDirectory(name, password, exchange.request, exchange.detail,
                                              exchange.response));
    return SendSession(exchange);
  }
  ASSIGN_OR_RETURN(const std::string id, StringField(body, "access_key"));
  ASSIGN_OR_RETURN(const std::string secret, StringField(body, "secret_key"));
  const absl::StatusOr<Visitor> visitor =
      logins_.LogIn(id, secret, exchange.request, exchange.response);
  // An unknown id is not logged: it may be a secret in the wrong field.
  if (ErrorOf(visitor.status()).name == kWrongKey.name &&
      endpoint_.router().rights().ExpiryOf(id).ok()) {
    exchange.detail = "access key " + id;
  }
  ASSIGN_OR_RETURN(exchange.visitor, visitor);
  return SendSession(exchange);
}

absl::Status Routes::SendSession(Exchange& exchange) const {
  const Visitor& visitor = exchange.visitor;
  const iam::Principal& principal = visitor.principal;
  const admin::Grant grant = admin::GrantOf(principal, exchange.request);
  nlohmann::json methods = nlohmann::json::object();
  for (int i = 0; i < admin::Method::Service().method_count(); ++i) {
    const admin::Method method(*admin::Method::Service().method(i));
    if (const auto reach = admin::ReachOf(method, grant); reach.ok())
      methods[method.name()] = *reach == admin::Reach::kOwnKeys ? "own" : "all";
  }
  return SendJson(
      {{"access_key", visitor.login.access_key_id},
       {"account", visitor.principal.account},
       {"role", RoleOf(grant)},
       {"csrf", visitor.login.csrf},
       {"version", VersionText()},
       {"s3_url", S3Url(exchange.request)},
       {"read_only", visitor.principal.read_only},
       {"buckets", visitor.principal.buckets},
       {"manages_keys", principal.manages_keys && !principal.narrowed()},
       {"creates_buckets", MayCreateBuckets(principal, RealClock().WallNow(), grant.context)},
       {"methods", methods},
       {"openid_name", visitor.login.openid_name},
       {"directory_name", visitor.login.directory_name}},
      exchange.response);
}

std::string Routes::S3Url(const Request& request) const {
  if (!options_.public_url.empty()) return options_.public_url;
  const absl::string_view host = HostOfAddress(request.Get("host"));
  return absl::StrCat(request.over_tls ? "https://" : "http://", host, ":", options_.s3_port);
}

absl::Status Routes::HandleS3(Exchange& exchange) {
  ASSIGN_OR_RETURN(const Query query, ParseQuery(exchange.target.query));
  Request inner = exchange.request;
  inner.target = query.Get("target");
  if (!absl::StartsWith(inner.target, "/")) {
    return MakeError(kInvalidRequest, "'target' must begin with a slash");
  }
  // Policies that refuse presigned URLs do not mean the console.
  std::vector<HeaderField> headers = {{"authorization", "console"}};
  for (const HeaderField& header : inner.headers) {
    // A browser adds the last two by itself, and they would become an upload's metadata.
    const bool of_browser = header.name == "authorization" || header.name == "cookie" ||
                            header.name == "cache-control" || header.name == "pragma";
    if (!of_browser) headers.push_back(header);
  }
  inner.headers = headers;
  ASSIGN_OR_RETURN(const ObjectName name, ParseObjectName(SplitTarget(inner.target).path, "", {}));
  exchange.response.RemoveHeader("x-amz-request-id");
  exchange.response.FilterHeaders(
      [key = name.key, preview = query.Get("inline") == "1"](Response::Headers& all) {
        ConfineObjectHeaders(key, preview, all);
        AddIsolationHeaders(all);
      });
  endpoint_.router().HandleAs(exchange.visitor.login.access_key_id, inner, exchange.response);
  return absl::OkStatus();
}

// What the pages offer in a bucket. A right counts if it applies to some of the keys.
absl::Status Routes::HandleRights(Exchange& exchange) {
  ASSIGN_OR_RETURN(const Query query, ParseQuery(exchange.target.query));
  ASSIGN_OR_RETURN(const Bucket bucket,
                   endpoint_.router().buckets().FindCurrent(std::string(query.Get("bucket"))));
  const iam::Principal& principal = exchange.visitor.principal;
  const admin::Grant grant = admin::GrantOf(principal, exchange.request);
  nlohmann::json rights = {
      {"actions", AllowedChanges(principal, bucket, RealClock().WallNow(), grant.context)}};
  const api::UndeleteRequest undelete;
  const auto reach = admin::ReachOf(admin::Method::Of(undelete), grant);
  if (reach.ok() && (*reach == admin::Reach::kStore ||
                     (*reach == admin::Reach::kUsers
                          ? admin::AuthorizeRequest(undelete, bucket.name, grant)
                          : admin::AuthorizeOwnersUndo(grant, bucket, /*is_deleted=*/false))
                         .ok())) {
    ASSIGN_OR_RETURN(const auto history, client::History(client_).Get({bucket.name}));
    rights["undo"] = nlohmann::json(admin::ToJson(admin::UndoStateOf(bucket, history[0])));
  }
  return SendJson(rights, exchange.response);
}

// The link has the rights of the key when it is used, so none are checked here.
absl::Status Routes::HandleShare(Exchange& exchange) {
  exchange.operation = "ConsoleShare";
  ASSIGN_OR_RETURN(const nlohmann::json body, ReadJsonObject(exchange.request));
  ShareLink link;
  ASSIGN_OR_RETURN(link.bucket, StringField(body, "bucket"));
  ASSIGN_OR_RETURN(link.key, StringField(body, "key"));
  ASSIGN_OR_RETURN(link.version_id, StringField(body, "version_id"));
  exchange.object = {link.bucket, link.key};
  const auto seconds = body.find("expires_s");
  if (seconds == body.end() || !seconds->is_number_unsigned() || seconds->get<uint64_t>() == 0 ||
      seconds->get<uint64_t>() > kShareSecondsMax) {
    return MakeError(kInvalidRequest, "a link is valid for 1 second to 7 days");
  }
  if (link.bucket.empty() || link.key.empty()) {
    return MakeError(kInvalidRequest, "a link needs a bucket and a key");
  }
  link.s3_url = S3Url(exchange.request);
  link.region = options_.region;
  link.access_key_id = exchange.visitor.login.access_key_id;
  link.secret = exchange.visitor.secret;
  link.signed_at = RealClock().WallNow();
  ASSIGN_OR_RETURN(const absl::Time key_expires,
                   endpoint_.router().rights().ExpiryOf(link.access_key_id));
  link.valid_for = std::min(absl::Seconds(seconds->get<int64_t>()),
                            absl::Floor(key_expires - link.signed_at, absl::Seconds(1)));
  exchange.detail = absl::StrCat("valid for ", absl::FormatDuration(link.valid_for));
  return SendJson({{"url", PresignedUrl(link)},
                   {"expires_unix_ms", absl::ToUnixMillis(link.signed_at + link.valid_for)}},
                  exchange.response);
}

absl::Status Routes::HandleAdmin(Exchange& exchange, absl::string_view name) {
  ASSIGN_OR_RETURN(const admin::Method method, admin::Method::Named(name));
  ASSIGN_OR_RETURN(const std::string body, admin::ReadRequestBody(exchange.request));
  if (!method.access().during_outage() && !exchange.visitor.verified) {
    ASSIGN_OR_RETURN(exchange.visitor, logins_.Find(exchange.request, /*for_status=*/false));
  }
  admin::Requester requester =
      admin::RequesterOf(exchange.request, RequestRecord::Origin::kConsole, exchange.id);
  requester.grant = admin::GrantOf(exchange.visitor.principal, exchange.request);
  requester.access_key_id = exchange.visitor.login.access_key_id;
  requester.account = exchange.visitor.principal.account;
  requester.recheck = [this, &exchange, method]() -> absl::Status {
    ASSIGN_OR_RETURN(const Visitor visitor, logins_.Find(exchange.request, /*for_status=*/true));
    return admin::Authorize(method, admin::GrantOf(visitor.principal, exchange.request));
  };
  exchange.audited = true;
  return admin::ServeJsonCall(admin_, method, requester, body, exchange.response);
}

absl::Status Routes::HandleTraffic(Exchange& exchange) {
  if (RoleOf(admin::GrantOf(exchange.visitor.principal, exchange.request)) == "user") {
    return MakeError(kAccessDenied,
                     "this needs a key of the store's own account, or admin:ServerInfo");
  }
  nlohmann::json samples = nlohmann::json::array();
  for (const TrafficHistory::Sample& sample : endpoint_.traffic().Samples(RealClock().WallNow())) {
    samples.push_back({{"unix_ms", absl::ToUnixMillis(sample.begun)},
                       {"requests", sample.totals.requests},
                       {"errors", sample.totals.errors},
                       {"received_bytes", sample.totals.received_bytes},
                       {"sent_bytes", sample.totals.sent_bytes},
                       {"p50_ms", sample.p50_ms ? nlohmann::json(*sample.p50_ms) : nullptr},
                       {"p99_ms", sample.p99_ms ? nlohmann::json(*sample.p99_ms) : nullptr}});
  }
  return SendJson({{"interval_s", TrafficHistory::kIntervalSeconds}, {"samples", samples}},
                  exchange.response);
}

absl::Status Routes::HandleMetrics(Exchange& exchange) const {
  const std::string& token = options_.metrics_token;
  const bool allowed = token.empty() ? IsLocalScraper(exchange.request)
                                     : security::SecretsEqual(exchange.request.Get("authorization"),
                                                              "Bearer " + token);
  if (!allowed) {
    return MakeError(
        kAccessDenied,
        "send the value of --metrics-token as a bearer token, or use --metrics-address");
  }
  exchange.response.AddHeader("Content-Type", "text/plain; version=0.0.4; charset=utf-8");
  return exchange.response.Send(200, metrics::RenderText());
}

absl::StatusOr<nlohmann::json> ReadJsonObject(const Request& request) {
  ASSIGN_OR_RETURN(const std::string text, ReadAll(*request.body, kJsonBytesMax));
  absl::StatusOr<nlohmann::json> body = admin::ParseJson(text);
  if (!body.ok()) return MakeError(kInvalidRequest, body.status().message());
  if (!body->is_object()) return MakeError(kInvalidRequest, "the body must be a JSON object");
  return body;
}

absl::StatusOr<std::string> StringField(const nlohmann::json& object, const char* name) {
  const auto found = object.find(name);
  if (found == object.end() || found->is_null()) return std::string();
  if (found->is_string()) return found->get<std::string>();
  return MakeError(kInvalidRequest, absl::StrCat("'", name, "' must be a string"));
}

absl::Status SendJson(const nlohmann::json& body, Response& response) {
  return Send(200, body, response);
}

S3Error SendJsonError(const absl::Status& status, Response& response) {
  S3Error error = admin::HttpErrorOf(status);
  if (!response.begun()) {
    const nlohmann::json body = {{"error", error.name},
                                 {"message", PrintableText(status.message())}};
    Send(error.http_status, body, response).IgnoreError();
  }
  return error;
}

}  // namespace ballast::s3::console
