// SPDX-License-Identifier: Apache-2.0
#include "s3/router.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/cleanup/cleanup.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "catalog/buckets/views.h"
#include "catalog/config/standby_role.h"
#include "catalog/documents/cors.h"
#include "catalog/objects/object_facts.h"
#include "catalog/objects/replicas.h"
#include "catalog/policy/pattern.h"
#include "catalog/protocol/errors.h"
#include "client/master/writer_scope.h"
#include "common/base/byte_units.h"
#include "common/base/check.h"
#include "common/base/ip_network.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/env/memory_budget.h"
#include "common/types/error.h"
#include "common/types/limits.h"
#include "common/types/objects/key.h"
#include "s3/api/access/permissions.h"
#include "s3/api/access/sts.h"
#include "s3/api/buckets/settings.h"
#include "s3/api/objects/put.h"
#include "s3/api/objects/replicas.h"
#include "s3/auth/sessions.h"
#include "s3/body/form_upload.h"
#include "s3/body/payload.h"
#include "s3/error_response.h"
#include "s3/events/read_events.h"
#include "s3/http/connection_limits.h"
#include "s3/http/counting_reader.h"
#include "s3/observe/request_lines.h"

namespace ballast::s3 {

// What the router has learned of one request.
struct Router::Exchange {
  Request request;
  Response& response;
  const absl::Time begun;
  const Caller* const console_caller;  // null unless the console sent the request
  AdmissionTicket& ticket;
  Throttle* throttle = nullptr;  // null for the store itself
  absl::string_view operation = "Unknown";
  ObjectName name = {};
  Query query = {};
  ErrorFormat format = ErrorFormat::kS3;
  std::string detail = "";      // for the logs
  bool of_application = false;  // from a client of S3 that is not one of Ballast's programs
  const Dialect* dialect = &Dialect::Amazon();
  std::vector<HeaderField> signed_headers = {};  // those of `request`, if others were dropped
  // Set by Admit.
  std::string access_key_id = "";
  iam::Principal principal = {};
  const iam::Action* action = nullptr;
  Bucket bucket = {};
  std::vector<EntryOutcome> entries = {};
  std::shared_ptr<Tracer::Subscription> trace = nullptr;
};

namespace {

constexpr size_t kDiscardedBytesMax = KiB(64);

absl::Status CheckObjectName(const ObjectName& name) {
  if (name.key.empty()) return absl::OkStatus();
  if (name.bucket.empty()) {
    return WithCause(MakeError(kInvalidBucketName, "the path has no bucket name"), "no bucket");
  }
  if (!IsValidUtf8(name.key) || absl::StrContains(name.key, '\0')) {
    return MakeError(kInvalidArgument, "a key must be valid UTF-8 without NUL");
  }
  // Other clients of the cluster can store somewhat longer keys than S3 does.
  return name.bucket.size() + 1 + name.key.size() > kKeyBytesMax ? CheckKey(name)
                                                                 : absl::OkStatus();
}

// Verifies the body of an operation that takes none.
absl::Status DiscardBody(const Operation& operation, const Request& request, const Caller& caller) {
  if (request.content_length == 0) return absl::OkStatus();
  // The checksums of a copy describe its source.
  std::vector<HeaderField> headers(request.headers.begin(), request.headers.end());
  std::erase_if(headers, [](const HeaderField& header) { return IsChecksumName(header.name); });
  Request of_body = request;
  of_body.headers = headers;
  ASSIGN_OR_RETURN(const auto payload, Payload::Open(of_body, caller));
  ASSIGN_OR_RETURN(const std::string body, ReadAll(*payload, kDiscardedBytesMax));
  if (!body.empty() && operation.variant == Operation::Variant::kCopy) {
    return MakeError(kInvalidRequest, "a copy must not have a body");
  }
  return absl::OkStatus();
}

bool IsOfReplication(const Call& call) {
  return !call.received.Get(kReplicationHeader).empty() &&
         IsAllowedByIdentity(call, "s3:ReplicateObject", {call.bucket, call.name.key});
}

// For the write fence. The records that a read or an object's write changes are only bookkeeping.
v1::Writer WriterOf(const Operation& operation, const Call& call) {
  if (operation.method == "GET" || operation.method == "HEAD") return v1::WRITER_UNSPECIFIED;
  return IsOfReplication(call) ? v1::WRITER_STORE : WriterOfOperation(operation, call.principal);
}

// The write fence refuses the writes. The store itself and its peer still read, for the return.
absl::Status CheckReadIsCurrent(const Operation& operation, const Call& call) {
  const bool of_store =
      call.caller.access_key_id.empty() && call.principal.account == iam::kStoreAccount;
  if (of_store || IsOfReplication(call)) return absl::OkStatus();
  if (operation.variant == Operation::Variant::kCopy) {
    const absl::string_view source = absl::StripPrefix(call.received.Get("x-amz-copy-source"), "/");
    return CheckNotReplaced(call.client, source.substr(0, source.find('/')));
  }
  const bool reads_objects = operation.resource == Resource::kObject
                                 ? call.action.reads()
                                 : absl::StartsWith(operation.action, "s3:ListBucket");
  return reads_objects ? CheckNotReplaced(call.client, call.bucket.name) : absl::OkStatus();
}

absl::Status RunHandler(const Operation& operation, Call& call) {
  RETURN_IF_ERROR(CheckReadIsCurrent(operation, call));
  const client::WriterScope writer(WriterOf(operation, call));
  if (client::WriterScope::Current() == v1::WRITER_STORE && operation.method != "POST" &&
      operation.name != "AbortMultipartUpload" && !call.received.Get(kReplicationHeader).empty()) {
    RETURN_IF_ERROR(CheckNotPromoted(call));
  }
  RETURN_IF_ERROR(AdmitUnbucketed(call, operation.name));
  RETURN_IF_ERROR(CheckExpectedOwner(call.arguments, param::kExpectedOwner, call.bucket));
  if (operation.body == Operation::Body::kNone && operation.method != "GET" &&
      operation.method != "HEAD") {
    RETURN_IF_ERROR(DiscardBody(operation, call.request, call.caller));
  }
  if (operation.method == "GET" && operation.resource == Resource::kBucket &&
      HasBucketState(operation.subresource)) {
    AddState(call, call.bucket);
  }
  absl::Status status = operation.handler(call);
  if (ReasonOf(status) == v1::REASON_ENCRYPTION_REQUIRED) {
    // The record and the masters disagree. Once they agree, the client's next attempt succeeds.
    RETURN_IF_ERROR(call.buckets.ResendRules(call.bucket.name));
    return MakeError(kServiceUnavailable,
                     "the bucket's default encryption has just changed; send the request again");
  }
  return status;
}

// For reading the credentials in a body. All such requests have one share.
absl::Status EnterUnauthenticated(AdmissionTicket& ticket) {
  return ticket.Repeat([&ticket] { return ticket.Enter({}); });
}

// MinIO's admin clients sign with an empty region. Any other request can be for a bucket named "minio".
bool IsAdminRequest(const Request& request) {
  return absl::StartsWith(request.target, "/.ballast/admin/") ||
         ((absl::StartsWith(request.target, "/minio/admin/v") ||
           absl::StartsWith(request.target, "/minio/kms/v")) &&
          (absl::StrContains(request.Get("authorization"), "//s3/aws4_request") ||
           absl::StrContains(request.Get("user-agent"), "madmin-go")));
}

// Null unless the request is for one of Amazon's services that tools expect beside S3.
const char* AdviceForOtherService(const Request& request, absl::string_view path) {
  if (absl::StartsWith(path, "/v20180820/") && request.Find("x-amz-account-id").has_value()) {
    return "Ballast has no S3 Control API; use S3's own operations. For OpenTofu's aws provider, "
           "set "
           "skip_requesting_account_id = true";
  }
  if (request.method != "POST" || path != "/") return nullptr;
  const absl::string_view authorization = request.Get("authorization");
  if (absl::StrContains(authorization, "/iam/aws4_request"))
    return "Ballast has no IAM API; use 'ballast user', 'ballast policy' or 'ballast apply'";
  if (absl::StrContains(authorization, "/kms/aws4_request"))
    return "Ballast has no KMS API; use 'ballast encryption'";
  if (absl::StrContains(authorization, "/sqs/aws4_request") ||
      absl::StrContains(authorization, "/sns/aws4_request"))
    return "Ballast has no queues; for events, use 'ballast integration add'";
  return nullptr;
}

std::string OriginOf(const Request& request) {
  const bool tls = request.over_tls || request.Get("x-forwarded-proto") == "https";
  return absl::StrCat(tls ? "https://" : "http://", PrintableText(request.Get("host")));
}

// Sessions cost nothing to create, so they count as their access key or OpenID subject.
std::string FairShareOf(const Call& call) {
  if (call.principal.anonymous()) return absl::StrCat("bucket ", call.bucket.name);
  if (!call.principal.in_session) return call.caller.access_key_id;
  const absl::StatusOr<Session> session = ReadSessionToken(call.caller.session_token);
  return session.ok() && !absl::StartsWith(session->parent_id, kProviderParent)
             ? session->parent_id
             : absl::StrCat("user ", call.principal.account);
}

// Without the framing of AWS; absent if it is unknown.
std::optional<uint64_t> BodyBytesOf(const Request& request) {
  if (uint64_t bytes = 0; !request.content_length.has_value() &&
                          absl::StartsWith(request.Get("x-amz-content-sha256"), "STREAMING-") &&
                          absl::SimpleAtoi(request.Get("x-amz-decoded-content-length"), &bytes)) {
    return bytes;
  }
  return request.content_length;
}

// Downloads and copies enter again when they have found their object, and listings if they are long.
Work WorkOfHead(const Operation& operation, const Request& request) {
  using enum Operation::Body;
  if (operation.subresource == "events") return {Work::Kind::kListener};
  if (absl::StartsWith(operation.name, "List")) return ListingWork();
  if (operation.body == kDocument && request.body != nullptr) return XmlWork(BodyBytesOf(request));
  if (operation.body != kContent && operation.body != kForm) return {};
  return {operation.subresource.empty() ? Work::Kind::kUpload : Work::Kind::kUploadPart,
          BodyBytesOf(request)};
}

// Every request has a copy of its bucket, and these documents can have a MiB together. Only the
// operations on them need their text; the others can still tell whether the bucket has one.
void DropOtherDocuments(const Operation& operation, Bucket& bucket) {
  const auto drop = [&operation](absl::string_view subresource, std::string& text) {
    if (operation.subresource != subresource && !text.empty()) std::string("<omitted/>").swap(text);
  };
  drop("cors", bucket.cors);
  drop("lifecycle", bucket.lifecycle);
  drop("website", bucket.website);
}

void RemovePolicyAndQuota(Bucket& bucket) {
  auto access = std::make_shared<iam::BucketAccess>(*bucket.access);
  access->policy = nullptr;
  bucket.access = std::move(access);
  bucket.quota_bytes = 0;
}

}  // namespace

Router::Router(const EndpointOptions& options, client::Client& client, Buckets& buckets)
    : options_(options),
      client_(client),
      buckets_(buckets),
      rights_(client),
      quotas_(client),
      key_ring_(client, KeyFilesOf(options)),
      authenticator_({.allow_v2 = options.allow_v2, .domains = options.domains},
                     [this](absl::string_view id, absl::string_view token) {
                       return rights_.SecretOf(id, token);
                     }),
      health_(client, options.node_id),
      next_request_id_(absl::ToUnixNanos(RealClock().WallNow())) {}

void Router::Handle(const Request& request, Response& response) {
  const absl::string_view host = request.Get("host");
  const bool of_website = !BucketOfHost(host, options_.website_domains).empty();
  const bool of_metrics = IsMetricsRequest(request);
  if ((of_metrics || IsAdminRequest(request)) && !of_website &&
      BucketOfHost(host, options_.domains).empty()) {
    response.AddHeader("x-amz-id-2", NextRequestId());
    if (ReplacesMinio()) AddHeadersOfMinio(response);
    response.AddHeader("Vary", "Origin");
    const Handler* const admin = of_metrics ? metrics_ : admin_;
    return admin != nullptr ? HandleDocument(request, response, *admin)
                            : response.Send(kServiceUnavailable.http_status).IgnoreError();
  }
  Run(request, nullptr, of_website, response);
}

void Router::HandleWebsite(const Request& request, Response& response) {
  Run(request, nullptr, /*of_website=*/true, response);
}

void Router::HandleAs(const std::string& access_key_id, const Request& request,
                      Response& response) {
  Caller caller;
  caller.access_key_id = access_key_id;
  caller.region = options_.region;
  caller.signed_at = RealClock().WallNow();
  Run(request, &caller, /*of_website=*/false, response);
}

bool Router::ReplacesMinio() {
  if (const std::optional<bool> known = replaces_minio_) return *known;
  const absl::StatusOr<bool> read = buckets_.ReplacesMinio();
  if (read.ok()) replaces_minio_ = *read;
  return read.value_or(false);
}

// Some apply to the whole host, so no single bucket decides on them.
void Router::AddHeadersOfMinio(Response& response) {
  const int limit = ThreadsMaxOf(options_.http);
  response.AddHeader("Accept-Ranges", "bytes");
  response.AddHeader("Strict-Transport-Security", "max-age=31536000; includeSubDomains");
  response.AddHeader("Vary", "Accept-Encoding");
  response.AddHeader("X-Content-Type-Options", "nosniff");
  response.AddHeader("X-Xss-Protection", "1; mode=block");
  response.AddHeader("X-Ratelimit-Limit", absl::StrCat(limit));
  response.AddHeader("X-Ratelimit-Remaining", absl::StrCat(std::max(limit - running_, 0)));
}

std::string Router::NextRequestId() {
  return absl::AsciiStrToUpper(absl::StrCat(absl::Hex(next_request_id_++, absl::kZeroPad16)));
}

void Router::Observe(const RequestRecord& record) {
  for (RequestObserver* const observer : observers_) observer->OnRequest(record);
}

void Router::Run(const Request& received, const Caller* console_caller, bool of_website,
                 Response& response) {
  const SteadyTime started = RealClock().SteadyNow();
  const iam::RequestBudget budget;
  const std::string id = NextRequestId();
  response.AddHeader("Server", "Ballast");
  response.AddHeader("x-amz-request-id", id);
  response.AddHeader("x-amz-id-2", id);
  AdmissionTicket ticket(admission_, [socket = received.socket] { return HasPeerClosed(socket); });
  ticket.SetSocket(received.socket);
  Throttle throttle(rate_limiter_, [&ticket](absl::Duration delay) { return ticket.Delay(delay); });
  response.SetObserver(&ticket);
  CountingReader body(received.body, &ticket);
  Request request = received;
  request.body = &body;
  Exchange exchange{request, response, RealClock().WallNow(), console_caller, ticket, &throttle};
  std::string error;
  ++running_;
  absl::Status status = of_website ? DispatchWebsite(exchange) : Dispatch(exchange);
  --running_;
  ticket.Finish(status.ok());
  response.SetObserver(nullptr);
  if (!status.ok()) {
    status = WithRequestElements(exchange.dialect->Translate(exchange.operation, ToS3(status)),
                                 request, exchange.name, exchange.query, options_.region);
    SendError(request, status, id, exchange.format, response);
    if (response.status() != kNotModified.http_status) error = ErrorOf(status).name;
    // An unknown id is not logged: it may be a secret in the wrong field.
    for (const auto& [name, text] : ElementsOf(status)) {
      if (name == "AWSAccessKeyId" && error == kSignatureDoesNotMatch.name)
        exchange.detail = "access key " + text;
    }
  }
  using Origin = RequestRecord::Origin;
  RequestRecord record;
  record.id = id;
  record.origin = console_caller == nullptr ? Origin::kS3 : Origin::kConsole;
  record.begun = exchange.begun;
  record.elapsed = RealClock().SteadyNow() - started;
  record.method = request.method;
  record.operation = exchange.operation;
  record.bucket = exchange.name.bucket;
  record.key = exchange.name.key;
  record.version_id = exchange.query.Get("versionId");
  record.detail = exchange.detail;
  record.http_status = response.status();
  record.error = error;
  if (!error.empty()) record.reason = status.message();
  record.received_bytes = body.bytes();
  record.sent_bytes = response.sent_body_bytes();
  record.peer = request.peer;
  record.user_agent = request.Get("user-agent");
  record.access_key_id = exchange.access_key_id;
  record.account = exchange.principal.account;
  record.entries = exchange.entries;
  record.principal = &exchange.principal;
  record.found_bucket = &exchange.bucket;
  Observe(record);
  // A trace is recorded when it starts, and does not count as a request in flight.
  if (exchange.trace != nullptr) StreamTrace(exchange);
}

// Is repeated while the trace runs, so that it ends with its key or session.
absl::Status Router::AdmitTrace(Exchange& exchange) {
  ASSIGN_OR_RETURN(const Caller caller,
                   authenticator_.Authenticate(exchange.request, exchange.begun));
  exchange.access_key_id = caller.access_key_id;
  ASSIGN_OR_RETURN(exchange.principal, rights_.Identify(caller.access_key_id, caller.session_token,
                                                        RealClock().WallNow()));
  return AuthorizeTrace(exchange.principal);
}

void Router::StreamTrace(Exchange& exchange) {
  tracer_.Stream(exchange.trace, exchange.response, [&] {
    // A failure of the cluster is no reason to end it.
    const absl::Status status = AdmitTrace(exchange);
    return status.ok() || ErrorOf(ToS3(status)).http_status >= 500;
  });
}

absl::Status Router::DispatchWebsite(Exchange& exchange) {
  exchange.operation = kWebsiteOperation;
  exchange.format = ErrorFormat::kWebsite;
  const Request& request = exchange.request;
  ASSIGN_OR_RETURN(exchange.name, ParseWebsiteName(request, options_));
  const auto cors = AddCorsHeaders(exchange);
  if (request.method == "OPTIONS") return cors.ok() ? exchange.response.Send(*cors) : cors.status();
  ASSIGN_OR_RETURN(exchange.bucket, buckets_.Find(exchange.name.bucket));
  const Bucket& bucket = exchange.bucket;
  const auto read = [&](const Request& inner, const std::string& key,
                        Response& response) -> absl::Status {
    Exchange one{inner, response, exchange.begun, nullptr, exchange.ticket, exchange.throttle};
    one.name = {bucket.name, key};
    RETURN_IF_ERROR(CheckObjectName(one.name));
    ASSIGN_OR_RETURN(const Operation* const operation, Route(inner, one.name, one.query));
    return one.ticket.Repeat([&] { return Serve(one, *operation, Caller()); });
  };
  return ServeWebsitePage(request, bucket, exchange.name.key, OriginOf(request), read,
                          exchange.response);
}

absl::Status Router::Dispatch(Exchange& exchange) {
  const Request& request = exchange.request;
  const RawTarget target = SplitTarget(request.target);
  const bool of_console = exchange.console_caller != nullptr;
  ASSIGN_OR_RETURN(
      exchange.name,
      ParseObjectName(target.path, of_console ? "" : request.Get("host"), options_.domains));
  ASSIGN_OR_RETURN(exchange.query, ParseQuery(target.query));
  if (const auto check = FindHealthRoute(request, exchange.name, exchange.query)) {
    exchange.operation = "Health";
    // A probe must not wait for the metadata.
    if (replaces_minio_.load().value_or(false)) AddHeadersOfMinio(exchange.response);
    if (request.draining && *check != HealthRoute::kLive &&
        exchange.query.Get("maintenance") != "true") {
      exchange.response.AddHeader("Cache-Control", "no-store");
      return exchange.response.Send(kServiceUnavailable.http_status, "this server is stopping\n");
    }
    return health_.Respond(*check, exchange.query, exchange.response);
  }
  if (!of_console && IsTraceRequest(request, exchange.name)) {
    exchange.operation = kTraceOperation;
    exchange.name = {};
    RETURN_IF_ERROR(AdmitTrace(exchange));
    ASSIGN_OR_RETURN(exchange.trace, tracer_.Subscribe(exchange.query, exchange.response));
    return absl::OkStatus();
  }
  if (!of_console) {
    exchange.of_application = !IsSentByBallast(request);  // whose keys must stay as they are
    const bool as_minio = exchange.of_application && ReplacesMinio();
    if (as_minio) exchange.dialect = &Dialect::Minio();
    const auto cors = AddCorsHeaders(exchange);
    if (as_minio) AddHeadersOfMinio(exchange.response);
    if (request.method == "OPTIONS") {
      exchange.operation = "Preflight";
      return cors.ok() ? exchange.response.Send(*cors) : cors.status();
    }
  }
  if (const char* const advice = AdviceForOtherService(request, target.path)) {
    exchange.format = ErrorFormat::kSts;
    return MakeError(kNotImplemented, advice);
  }
  const absl::StatusOr<const Operation*> operation = Route(request, exchange.name, exchange.query);
  if (operation.ok()) {
    exchange.operation = (*operation)->name;
    const Operation::Body body = (*operation)->body;
    if (body == Operation::Body::kForm || body == Operation::Body::kQuery) {
      if (of_console) return MakeError(kMethodNotAllowed, "send this request to the S3 port");
      return body == Operation::Body::kForm ? ServeForm(exchange, **operation)
                                            : ServeSts(exchange, **operation);
    }
  }
  // After a wait, keys and buckets are read again, but times are still judged by `begun`.
  return exchange.ticket.Repeat([&]() -> absl::Status {
    ASSIGN_OR_RETURN(const Caller caller, Authenticate(exchange));
    RETURN_IF_ERROR(operation.status());
    RETURN_IF_ERROR(CheckObjectName(exchange.name));
    return Serve(exchange, **operation, caller);
  });
}

absl::StatusOr<Caller> Router::Authenticate(Exchange& exchange) {
  if (exchange.console_caller != nullptr) return *exchange.console_caller;
  absl::StatusOr<Caller> caller = authenticator_.Authenticate(exchange.request, exchange.begun);
  // A page may send its own site's token with every request.
  const bool has_token =
      !caller.ok() && absl::StartsWith(exchange.request.Get("authorization"), "Bearer ");
  if (!has_token && CauseOf(caller.status()) != "unsigned header") return caller;
  exchange.signed_headers = WithoutUnsignedHeaders(exchange.request);
  if (has_token) {
    std::erase_if(exchange.signed_headers,
                  [](const HeaderField& one) { return one.name == "authorization"; });
  }
  exchange.request.headers = exchange.signed_headers;
  return authenticator_.Authenticate(exchange.request, exchange.begun);
}

// Finds the principal and the bucket. A key that is restricted to other buckets does not learn whether
// this one exists.
absl::Status Router::Admit(Exchange& exchange, const Operation& operation, const Caller& caller) {
  const std::string& name = exchange.name.bucket;
  exchange.access_key_id = caller.access_key_id;
  ASSIGN_OR_RETURN(exchange.principal,
                   rights_.Identify(caller.access_key_id, caller.session_token, exchange.begun));
  RETURN_IF_ERROR(ThrottleUser(exchange));
  exchange.action = iam::FindAction(operation.action);
  CHECK(exchange.action != nullptr) << operation.action;
  const auto check_limits = [&](const std::string& bucket) {
    const auto denial = iam::CheckKeyLimits(exchange.principal, *exchange.action, bucket);
    return denial.has_value() ? DenialOf(exchange.principal, *denial) : absl::OkStatus();
  };
  if (operation.resource == Resource::kService || operation.action == "s3:CreateBucket") {
    exchange.bucket.name = name;
    exchange.bucket.owner = std::string(iam::OwnerOfNewBucket(exchange.principal));
    return check_limits(name);
  }
  // Operations on objects are frequent, and the guard of a write makes up for the cache. Parts have
  // no guard, and the uploads of a deleted bucket exist until they have been aborted.
  const bool cached =
      operation.resource == Resource::kObject && operation.subresource != param::kUploadId.name;
  absl::StatusOr<Bucket> found =
      FindReadable(buckets_, name, cached ? Freshness::kRecent : Freshness::kCurrent);
  if (!found.ok()) {
    if (ErrorOf(ToS3(found.status())).http_status == kServiceUnavailable.http_status)
      return found.status();
    RETURN_IF_ERROR(check_limits(ParseViewName(name).value_or(ViewName{name}).bucket));
    if (!exchange.dialect->hides_missing_buckets || !caller.anonymous()) return found.status();
    return MakeError(
        exchange.request.target == "/minio" ? ErrorCode{"AllAccessDisabled", 403} : kAccessDenied,
        "access denied: the request is not signed");
  }
  exchange.bucket = *std::move(found);
  if (exchange.bucket.from_minio && exchange.of_application) exchange.dialect = &Dialect::Minio();
  RETURN_IF_ERROR(check_limits(exchange.bucket.name));
  const View* const view = exchange.bucket.through.get();
  return view == nullptr ? absl::OkStatus() : CheckAllowedInView(operation, *view);
}

absl::Status Router::Serve(Exchange& exchange, const Operation& operation, const Caller& caller) {
  RETURN_IF_ERROR(Admit(exchange, operation, caller));
  if (absl::StartsWith(exchange.name.key, "/")) {
    ASSIGN_OR_RETURN(exchange.name.key,
                     ResolveKey(*exchange.dialect, client_, exchange.bucket, exchange.name.key));
  }
  const bool lists = operation.method == "GET" && operation.resource != Resource::kObject &&
                     !exchange.dialect->ignores_other_cursors;
  const absl::StatusOr<Arguments> arguments =
      operation.handler
          ? Arguments::Parse(operation.parameters, exchange.request, exchange.query,
                             operation.subresource, lists)
          : MakeError(kNotImplemented, absl::StrCat(operation.method, " ?", operation.subresource,
                                                    " is not implemented"));
  absl::Status status = Invoke(exchange, operation, FormCaller{caller}, arguments, nullptr);
  if (status.ok() || !ShowsSnapshot(exchange.bucket) || !exchange.action->reads() ||
      ReasonOf(status) != v1::REASON_INVALID_ARGUMENT || exchange.response.begun()) {
    return status;
  }
  // The masters do not know the cached snapshot: it was removed, or its name is another's now.
  RETURN_IF_ERROR(buckets_.FindCurrent(exchange.bucket.name).status());
  RETURN_IF_ERROR(Admit(exchange, operation, caller));
  return Invoke(exchange, operation, FormCaller{caller}, arguments, nullptr);
}

absl::Status Router::ServeSts(Exchange& exchange, const Operation& operation) {
  exchange.format = ErrorFormat::kSts;
  const Request& request = exchange.request;
  RETURN_IF_ERROR(EnterUnauthenticated(exchange.ticket));
  ASSIGN_OR_RETURN(const std::string body, ReadAll(*request.body, kStsBodyBytesMax));
  const absl::StatusOr<Query> given =
      ParseQuery(absl::StrCat(SplitTarget(request.target).query, "&", body));
  if (given.ok() && given->Get("Action") == kAssumeRoleWithWebIdentity) {
    exchange.operation = kAssumeRoleWithWebIdentity;
    return AssumeRoleWithWebIdentity(request, *given, exchange.begun, rights_, exchange.principal,
                                     exchange.detail, exchange.response);
  }
  exchange.ticket.Finish(/*succeeded=*/false);
  if (given.ok() && given->Get("Action") == kAssumeRoleWithLdapIdentity) {
    exchange.operation = kAssumeRoleWithLdapIdentity;
    return AssumeRoleWithLdapIdentity(request, *given, exchange.begun, rights_, exchange.principal,
                                      exchange.detail, exchange.response);
  }
  return exchange.ticket.Repeat([&]() -> absl::Status {
    ASSIGN_OR_RETURN(const Caller caller,
                     authenticator_.AuthenticateSts(request, body, exchange.begun));
    ASSIGN_OR_RETURN(exchange.query, given);
    RETURN_IF_ERROR(Admit(exchange, operation, caller));
    if (exchange.query.Get("Action") == kGetCallerIdentity) {
      exchange.operation = kGetCallerIdentity;
      return GetCallerIdentity(exchange.principal, exchange.response);
    }
    return Invoke(exchange, operation, FormCaller{caller}, Arguments(), nullptr);
  });
}

absl::Status Router::ServeForm(Exchange& exchange, const Operation& operation) {
  // The headers describe the form as a whole, and its fields describe the object.
  ASSIGN_OR_RETURN(const Arguments envelope, Arguments::Parse(BodyParameters(), exchange.request,
                                                              exchange.query, "", /*lists=*/false));
  RETURN_IF_ERROR(EnterUnauthenticated(exchange.ticket));
  const Caller nobody;
  ASSIGN_OR_RETURN(const auto body, Payload::Open(envelope.AsHeadersOf(exchange.request), nobody));
  ASSIGN_OR_RETURN(const auto form, FormUpload::Open(exchange.request, *body));
  exchange.ticket.Finish(/*succeeded=*/false);
  return exchange.ticket.Repeat([&]() -> absl::Status {
    ASSIGN_OR_RETURN(
        const FormCaller caller,
        authenticator_.AuthenticateForm(form->fields(), exchange.name.bucket, exchange.begun));
    RETURN_IF_ERROR(Admit(exchange, operation, caller.caller));
    std::vector<FormField> fields(form->fields().begin(), form->fields().end());
    for (FormField& field : fields) {
      if (field.name != param::kFormKey.name) continue;
      ASSIGN_OR_RETURN(field.value,
                       ResolveKey(*exchange.dialect, client_, exchange.bucket, field.value));
    }
    const auto arguments = Arguments::ParseForm(operation.parameters, fields);
    absl::Status status = Invoke(exchange, operation, caller, arguments, form.get());
    if (arguments.ok())
      exchange.name.key = std::string(arguments->Text(param::kFormKey));  // to log
    return status;
  });
}

// A caller without permission gets AccessDenied even if the parameters are invalid.
absl::Status Router::Invoke(Exchange& exchange, const Operation& operation,
                            const FormCaller& caller, const absl::StatusOr<Arguments>& parsed,
                            BodyReader* file) {
  const Arguments none;
  const Arguments& arguments = parsed.ok() ? *parsed : none;
  const Request request = arguments.AsHeadersOf(exchange.request);
  const iam::Action* const action = arguments.Has(param::kAnyVersionId)
                                        ? iam::FindAction(operation.action, /*names_version=*/true)
                                        : exchange.action;
  const std::string origin = OriginOf(exchange.request);
  Call call{.request = request,
            .arguments = arguments,
            .received = exchange.request,
            .subresource = operation.subresource,
            .action = *action,
            .response = exchange.response,
            .name = exchange.name,
            .caller = caller.caller,
            .principal = exchange.principal,
            .bucket = exchange.bucket,
            .begun_unix_ms = static_cast<uint64_t>(absl::ToUnixMillis(exchange.begun)),
            .origin = origin,
            .client = client_,
            .buckets = buckets_,
            .rights = rights_,
            .quotas = quotas_,
            .key_ring = key_ring_,
            .options = options_,
            .file = file,
            .file_limits = {caller.file_bytes_min, caller.file_bytes_max},
            .sts_parameters = exchange.format == ErrorFormat::kSts ? &exchange.query : nullptr};
  call.throttle = exchange.throttle;
  call.dialect = exchange.dialect;
  call.of_application = exchange.of_application;
  // Policies can depend on what the bodies of these operations say.
  const bool by_body = operation.subresource == "delete" ||
                       (operation.method == "PUT" && (operation.subresource == "retention" ||
                                                      operation.subresource == "legal-hold"));
  RETURN_IF_ERROR(AuthorizeOperation(call, by_body));
  if (parsed.ok()) RETURN_IF_ERROR(AwaitTurn(exchange, operation, call));
  const absl::Status status = parsed.ok() ? RunHandler(operation, call) : parsed.status();
  if (!status.ok() && call.throttle != nullptr && ErrorOf(status).name == kAccessDenied.name) {
    call.throttle->RefundBuckets();
  }
  if (status.ok() && call.accessed.has_value() && read_events_ != nullptr)
    read_events_->OnAccess(call, operation.name);
  exchange.entries = std::move(call.entries);
  return ConcealFailure(call, status);
}

RateLimiter::Options Router::RateLimiterOptions() {
  // Several times what a waiting connection takes, because the queue has the same budget.
  constexpr uint64_t kBytesPerWaiter = KiB(512);
  RateLimiter::Options limiter;
  // A request may wait for its user, then for its bucket, and then in the queue.
  limiter.delay_max = options_.admission.deadline * 2 / 5;
  limiter.waiters_max =
      std::min<size_t>(ThreadsMaxOf(options_.http) / 8,
                       ProcessMemoryBudget().waiting_connection_bytes / kBytesPerWaiter);
  limiter.look_up = [this](LimitScope scope, const std::string& name) -> std::optional<RateLimits> {
    if (scope == LimitScope::kUser) {
      const absl::StatusOr<iam::Principal> user = rights_.IdentifyUser(name);
      return user.ok() ? std::optional(user->limits) : std::nullopt;
    }
    const absl::StatusOr<Bucket> bucket = buckets_.Find(name);
    return bucket.ok() ? std::optional(bucket->limits()) : std::nullopt;
  };
  // A server that stops lets transfers finish at full speed.
  limiter.sleep = [this](absl::Duration delay) { admission_.AwaitStop(delay); };
  return limiter;
}

absl::Status Router::ThrottleUser(Exchange& exchange) {
  Throttle* const throttle = exchange.throttle;
  exchange.ticket.SetPacer([throttle](uint64_t bytes) { throttle->Pace(bytes); },
                           [throttle] { return throttle->PieceBytes(); });
  return throttle->Admit(LimitScope::kUser, exchange.principal.account, exchange.principal.limits);
}

void Router::HandleDocument(const Request& request, Response& response, const Handler& handler) {
  if (request.content_length.value_or(UINT64_MAX) <= kSmallBodyBytesMax) {
    return handler(request, response);
  }
  AdmissionTicket ticket(admission_, [socket = request.socket] { return HasPeerClosed(socket); });
  ticket.SetSocket(request.socket);
  ticket.Open(absl::StrCat("host ", HostOfAddress(request.peer)));
  if (!ticket.Repeat([&] { return ticket.Enter(JsonWork(request.content_length)); }).ok()) {
    response.AddHeader("Retry-After", "1");
    return response.Send(kSlowDown.http_status).IgnoreError();
  }
  CountingReader body(request.body, &ticket);
  Request admitted = request;
  admitted.body = &body;
  response.SetObserver(&ticket);
  handler(admitted, response);
  response.SetObserver(nullptr);
}

absl::Status Router::AwaitTurn(Exchange& exchange, const Operation& operation, Call& call) {
  AdmissionTicket& ticket = exchange.ticket;
  call.ticket = &ticket;
  DropOtherDocuments(operation, exchange.bucket);
  if (!ticket.is_open()) {  // once for a request, however often it is repeated
    ticket.Open(FairShareOf(call));
  }
  return ticket.Enter(WorkOfHead(operation, exchange.request));
}

absl::StatusOr<int> Router::AddCorsHeaders(Exchange& exchange) {
  const Request& request = exchange.request;
  const bool preflight = request.method == "OPTIONS";
  const bool has_default =
      !options_.cors_origins.empty() && exchange.format != ErrorFormat::kWebsite;
  // Otherwise a cache could answer a script with the response that an image element got.
  if (has_default) exchange.response.AddHeader("Vary", "Origin");
  const absl::string_view origin = request.Get("origin");
  const absl::string_view method =
      request.Find("access-control-request-method").value_or(preflight ? "" : request.method);
  if (origin.empty() || method.empty() || (exchange.name.bucket.empty() && !has_default)) {
    if (!preflight || exchange.dialect->answers_plain_options) return 200;
    return MakeError({"BadRequest", 400},
                     "OPTIONS requires a bucket, Origin and Access-Control-Request-Method");
  }
  std::string rules;
  if (!exchange.name.bucket.empty()) {
    const auto bucket = FindReadable(buckets_, exchange.name.bucket, Freshness::kRecent);
    // A page may create a bucket. One that cannot be read may have stricter rules than the default.
    if (bucket.ok()) {
      rules = bucket->cors;
    } else if (!has_default || ErrorOf(ToS3(bucket.status())).http_status != 404) {
      return bucket.status();
    }
  }
  const bool by_default = has_default && rules.empty();
  const absl::string_view wanted = request.Get("access-control-request-headers");
  const auto headers = by_default
                           ? DefaultCorsHeaders(options_.cors_origins, origin, wanted, preflight)
                           : CorsHeaders(rules, origin, method, wanted);
  if (headers.empty()) return MakeError(kAccessDenied, "no CORS rule allows this request");
  exchange.response.RemoveHeader("Vary");
  for (const auto& [name, value] : headers) exchange.response.AddHeader(name, value);
  return by_default ? 204 : 200;
}

absl::Status Router::Delegate(const Delegated& delegated,
                              std::function<absl::Status(Call&)> handler) {
  const absl::Span<const Operation> table = Operations();
  const auto* const row =
      absl::c_find_if(table, [&](const Operation& one) { return one.name == delegated.operation; });
  CHECK(row != table.end()) << delegated.operation;
  Operation operation = *row;
  operation.handler = std::move(handler);
  const iam::RequestBudget budget;
  DiscardingSink sink;
  Response response(sink, {});
  response.AddHeader("x-amz-request-id", delegated.request_id);
  std::optional<AdmissionTicket> own;
  AdmissionTicket& ticket =
      delegated.ticket != nullptr ? *delegated.ticket : own.emplace(admission_, nullptr);
  Exchange exchange{delegated.request, response, RealClock().WallNow(), nullptr, ticket};
  exchange.name = delegated.name;
  const absl::Cleanup report_bucket = [&] {
    if (delegated.found_bucket != nullptr) *delegated.found_bucket = std::move(exchange.bucket);
  };
  if (delegated.caller != nullptr) {
    ASSIGN_OR_RETURN(exchange.query, ParseQuery(delegated.request.target));
    Throttle throttle(rate_limiter_,
                      [&ticket](absl::Duration delay) { return ticket.Delay(delay); });
    exchange.throttle = &throttle;
    const absl::Cleanup detach = [&ticket] { ticket.SetPacer(nullptr); };
    return ticket.Repeat([&] { return Serve(exchange, operation, *delegated.caller); });
  }
  exchange.principal.account = std::string(iam::kStoreAccount);
  exchange.action = iam::FindAction(operation.action);
  return ticket.Repeat([&]() -> absl::Status {
    if (delegated.names_bucket) {
      ASSIGN_OR_RETURN(exchange.bucket,
                       FindReadable(buckets_, exchange.name.bucket, Freshness::kRecent));
      RemovePolicyAndQuota(exchange.bucket);
    }
    return Invoke(exchange, operation, FormCaller(), Arguments(), nullptr);
  });
}

}  // namespace ballast::s3
