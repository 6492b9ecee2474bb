// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/endpoint.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "client/access_keys.h"
#include "common/base/log.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "common/types/error.h"
#include "gateway/s3/api/call.h"
#include "gateway/s3/api/rights.h"
#include "gateway/s3/health.h"
#include "gateway/s3/lifecycle.h"
#include "gateway/s3/model/cors.h"
#include "gateway/s3/model/errors.h"
#include "gateway/s3/model/xml.h"

namespace ballast::s3 {
namespace {

// What requests that change something may name. All else is a sub-resource that is not built, or that nobody
// had thought of yet: without its name, `DELETE /bucket?analytics` would be the end of the bucket.
constexpr const char* kKnownToWrites[] = {
    "acl",       "AWSAccessKeyId", "cors",     "delete",  "Expires",   "lifecycle", "partNumber",
    "Signature", "tagging",        "uploadId", "uploads", "versionId", "x-id",
};

// Sub-resources that are not built, for reads, where other names are of no importance ("?v=12").
constexpr const char* kNotBuilt[] = {
    "abac",
    "accelerate",
    "analytics",
    "annotation",
    "attributes",
    "encryption",
    "intelligent-tiering",
    "inventory",
    "legal-hold",
    "logging",
    "metrics",
    "notification",
    "object-lock",
    "policy",
    "ownershipControls",
    "policyStatus",
    "publicAccessBlock",
    "renameObject",
    "replication",
    "requestPayment",
    "restore",
    "retention",
    "select",
    "session",
    "torrent",
    "versioning",
    "website",
    "metadataTable",
    "metadataConfiguration",
    "metadataInventoryTable",
    "metadataJournalTable",
};

// What only callers with a key may read, also of buckets that everybody may read.
constexpr const char* kSettings[] = {"acl",     "cors",     "lifecycle", "location",
                                     "tagging", "uploadId", "uploads"};

bool IsRead(absl::string_view method) { return method == "GET" || method == "HEAD"; }

absl::Status Refuse(absl::string_view text) { return MakeError(kAccessDenied, text); }

// Of a presigned URL: its signature, and headers that went into it.
bool IsOfSignature(const QueryParameter& parameter) {
  return absl::StartsWithIgnoreCase(parameter.name, "x-amz-");
}

// NotImplemented for what is asked of us and not built.
absl::Status CheckBuilt(const Request& request, const Query& query) {
  RETURN_IF_ERROR(CheckProtection(request));
  for (const QueryParameter& parameter : query.parameters()) {
    const auto is_it = [&](const char* name) { return parameter.name == name; };
    const bool built =
        IsRead(request.method)
            ? std::none_of(std::begin(kNotBuilt), std::end(kNotBuilt), is_it)
            : IsOfSignature(parameter) ||
                  std::any_of(std::begin(kKnownToWrites), std::end(kKnownToWrites), is_it);
    if (!built)
      return MakeError(kNotImplemented, absl::StrCat("'", parameter.name, "' is not there"));
  }
  return absl::OkStatus();
}

// The handlers of these settings treat every method that they do not know as a write.
absl::Status CheckMethodOfSetting(absl::string_view method, const Query& query) {
  for (const absl::string_view setting : {"acl", "cors", "lifecycle", "tagging"}) {
    const bool allowed =
        method == "GET" || method == "PUT" || (method == "DELETE" && setting != "acl");
    if (!allowed && query.Has(setting)) {
      return MakeError(kMethodNotAllowed, absl::StrCat("'", setting, "' has no such method"));
    }
  }
  return absl::OkStatus();
}

void SendError(const Request& request, const absl::Status& status, Response& response) {
  const absl::Status shown = ToS3(status);
  const S3Error error = ErrorOf(shown);
  if (error.http_status >= 500) {
    LogWarning("s3.failed", {{"method", request.method},
                             {"target", request.target.substr(0, 200)},
                             {"error", status.ToString()}});
  }
  if (error.http_status == 304) {
    response.Send(304).IgnoreError();
    return;
  }
  pugi::xml_document document;
  pugi::xml_node root = document.append_child("Error");
  AddText(root, "Code", error.name);
  AddText(root, "Message", shown.message());
  AddText(root, "Resource", SplitTarget(request.target).path);
  response.AddHeader("Content-Type", "application/xml");
  response.Send(error.http_status, ToText(document)).IgnoreError();
}

}  // namespace

void PrepareClient(client::ClientOptions& options) {
  constexpr absl::Duration kHeldMax = absl::Seconds(10);
  options.retry.total = options.chunk_read_retry.total = options.chunk_write_retry.total = kHeldMax;
  options.stream_chunk_bytes = MiB(4);
  options.stream_memory_bytes = MiB(24);
  options.puts_in_flight = 2;
  options.ordered_piece_bytes = MiB(1);
  options.gets_in_flight = 1;  // the socket's buffer is sent while the next piece is read
}

struct Endpoint::State {
  State(const EndpointOptions& options_in, client::Client& client_in)
      : options(options_in),
        client(client_in),
        keys(client),
        rights(keys),
        buckets(client),
        authenticator({.allow_v2 = options.allow_v2, .domains = options.domains},
                      [this](absl::string_view id) -> std::optional<std::string> {
                        auto key = keys.Find(id);
                        return key.ok() ? std::optional(std::move(key->secret)) : std::nullopt;
                      }),
        health(client),
        lifecycle(client, buckets) {}

  void Handle(const Request& request, Response& response) {
    response.AddHeader("Server", "Ballast");
    const absl::Status status = Answer(request, response);
    if (!status.ok() && !response.begun()) {
      SendError(request, status, response);
    }
  }

  absl::Status Answer(const Request& request, Response& response) {
    const RawTarget target = SplitTarget(request.target);
    ASSIGN_OR_RETURN(ObjectName name,
                     ParseObjectName(target.path, request.Get("host"), options.domains));
    ASSIGN_OR_RETURN(Query query, ParseQuery(target.query));
    if (const auto route = FindHealthRoute(request, name, query); route.has_value()) {
      return health.Respond(*route, query, response);
    }
    const absl::string_view origin = request.Get("origin");
    if (!name.bucket.empty() && !origin.empty()) {
      const bool asks = request.method == "OPTIONS";
      const auto bucket = buckets.Find(name.bucket);
      const auto allowed =
          bucket.ok()
              ? CorsHeaders(bucket->cors, origin,
                            asks ? request.Get("access-control-request-method") : request.method,
                            request.Get("access-control-request-headers"))
              : std::vector<std::pair<std::string, std::string>>();
      for (const auto& [header, value] : allowed) response.AddHeader(header, value);
      if (asks) return allowed.empty() ? Refuse("no rule allows this") : response.Send(200);
    }
    // A form brings its signature in its fields.
    const bool is_form = request.method == "POST" && !name.bucket.empty() && name.key.empty() &&
                         !query.Has("delete");
    Caller caller;
    if (!is_form) {
      ASSIGN_OR_RETURN(caller, authenticator.Authenticate(request, RealClock().WallNow()));
    }
    const bool creates =
        request.method == "PUT" && name.key.empty() &&
        std::all_of(query.parameters().begin(), query.parameters().end(), IsOfSignature);
    Bucket bucket;
    if (!name.bucket.empty()) {
      auto found = buckets.Find(name.bucket);
      if (!found.ok() && !(creates && ErrorOf(found.status()).name == kNoSuchBucket.name)) {
        return caller.anonymous() && !is_form ? Refuse("sign the request") : found.status();
      }
      if (found.ok()) bucket = *std::move(found);
    }
    if (!is_form) {
      RETURN_IF_ERROR(Allow(request, caller, name, query, bucket));
    }
    Call call{.request = request,
              .response = response,
              .name = std::move(name),
              .query = std::move(query),
              .caller = std::move(caller),
              .bucket = std::move(bucket),
              .client = client,
              .buckets = buckets,
              .options = options};
    return is_form ? PostForm(call, authenticator, rights) : Run(call);
  }

  // Whether the caller may do this, and read what is to be copied.
  absl::Status Allow(const Request& request, const Caller& caller, const ObjectName& name,
                     const Query& query, const Bucket& bucket) {
    const bool writes = !IsRead(request.method);
    if (caller.anonymous()) {
      const bool asks_of_settings = std::any_of(std::begin(kSettings), std::end(kSettings),
                                                [&](const char* x) { return query.Has(x); });
      return Rights::CheckAnonymous(writes || asks_of_settings, bucket);
    }
    RETURN_IF_ERROR(rights.Check(caller, writes, name.bucket));
    if (const auto source = request.Find("x-amz-copy-source"); source.has_value()) {
      ASSIGN_OR_RETURN(const ObjectName from, ParseCopySource(*source));
      return rights.Check(caller, /*writes=*/false, from.bucket);
    }
    return absl::OkStatus();
  }

  absl::Status Run(Call& call) {
    const absl::string_view method = call.request.method;
    if (call.name.bucket.empty()) {
      return method == "GET" ? ListBuckets(call, rights)
                             : MakeError(kMethodNotAllowed, "name a bucket");
    }
    RETURN_IF_ERROR(CheckMethodOfSetting(method, call.query));
    ASSIGN_OR_RETURN(const bool answered, TryProperties(call));
    if (answered) return absl::OkStatus();
    RETURN_IF_ERROR(CheckBuilt(call.request, call.query));
    return call.name.key.empty() ? RunOnBucket(call, method) : RunOnObject(call, method);
  }

  static absl::Status RunOnBucket(Call& call, absl::string_view method) {
    if (method == "GET" && call.query.Has("versions")) return ListVersions(call);
    if (method == "GET") return call.query.Has("uploads") ? ListUploads(call) : ListObjects(call);
    if (method == "HEAD") return HeadBucket(call);
    if (method == "PUT") return CreateBucket(call);
    if (method == "DELETE") return DeleteBucket(call);
    if (method == "POST" && call.query.Has("delete")) return DeleteObjects(call);
    return MakeError(kMethodNotAllowed, "buckets have no such method");
  }

  static absl::Status RunOnObject(Call& call, absl::string_view method) {
    const Query& query = call.query;
    RETURN_IF_ERROR(CheckVersion(query.Get("versionId")));
    if (query.Has("tagging")) return ObjectTagging(call);
    if (method == "GET" && query.Has("uploadId")) return ListParts(call);
    if (IsRead(method)) return GetObject(call);
    if (method == "PUT") {
      if (query.Has("uploadId")) return PutPart(call);
      return call.request.Find("x-amz-copy-source").has_value() ? CopyObject(call)
                                                                : PutObject(call);
    }
    if (method == "DELETE") return query.Has("uploadId") ? AbortUpload(call) : DeleteObject(call);
    if (method == "POST" && query.Has("uploads")) return CreateUpload(call);
    if (method == "POST" && query.Has("uploadId")) return CompleteUpload(call);
    return MakeError(kMethodNotAllowed, "objects have no such method");
  }

  const EndpointOptions options;
  client::Client& client;
  client::AccessKeys keys;
  Rights rights;
  Buckets buckets;
  Authenticator authenticator;
  HealthChecks health;
  Lifecycle lifecycle;
  std::unique_ptr<Server> server;  // last: its threads use all of the others
};

absl::StatusOr<std::unique_ptr<Endpoint>> Endpoint::Start(const EndpointOptions& options,
                                                          client::Client& client) {
  auto state = std::make_unique<State>(options, client);
  ASSIGN_OR_RETURN(
      state->server,
      Server::Start(options.http, [raw = state.get()](const Request& request, Response& response) {
        raw->Handle(request, response);
      }));
  return std::unique_ptr<Endpoint>(new Endpoint(std::move(state)));
}

Endpoint::Endpoint(std::unique_ptr<State> state) : state_(std::move(state)) {}
Endpoint::~Endpoint() = default;

int Endpoint::port() const { return state_->server->port(); }
void Endpoint::Stop(absl::Duration grace) { state_->server->Stop(grace); }

}  // namespace ballast::s3
