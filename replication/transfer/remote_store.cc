// SPDX-License-Identifier: Apache-2.0
#include "replication/transfer/remote_store.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "catalog/objects/replicas.h"
#include "catalog/protocol/uri_coding.h"
#include "catalog/protocol/xml.h"
#include "common/base/check.h"
#include "common/base/status_macros.h"
#include "common/env/clock.h"
#include "s3/auth/signature_v4.h"
#include "s3/body/checksum.h"

namespace ballast::s3::importer {
namespace {

constexpr char kSigningAlgorithm[] = "AWS4-HMAC-SHA256";
constexpr size_t kQuotedBytesMax = 300;

absl::string_view HostOfUrl(absl::string_view url) {
  if (!absl::ConsumePrefix(&url, "http://") && !absl::ConsumePrefix(&url, "https://")) return "";
  return absl::StripSuffix(url, "/");
}

absl::StatusCode CodeOfHttpStatus(int status) {
  if (status == 403) return absl::StatusCode::kPermissionDenied;
  if (status == 404) return absl::StatusCode::kNotFound;
  if (status == 409 || status == 412) return absl::StatusCode::kAborted;
  if (status == 405 || status == 501) return absl::StatusCode::kUnimplemented;
  const bool passes =
      status == 407 || status == 408 || status == 429 || (status >= 500 && status != 507);
  return passes ? absl::StatusCode::kUnavailable : absl::StatusCode::kInvalidArgument;
}

// Wasabi and Amazon send these with a status below 500.
bool IsTransientCode(absl::string_view code) {
  return code == "RequestTimeout" || code == "RequestRateLimitExceeded" ||
         code == "ConnectionClosed" || code == "IncompleteBody" || code == "SlowDown" ||
         absl::StrContains(code, "Throttl");
}

// Empty unless it is a request on a bucket for which replication needs a right of its own.
std::string BucketOperationOf(const StoreRequest& request) {
  if (request.bucket.empty() || !request.key.empty()) return "";
  const bool puts = request.method == "PUT";
  for (const auto& [name, value] : request.query) {
    if (name == "versioning") return puts ? "PutBucketVersioning" : "GetBucketVersioning";
    if (name == "object-lock")
      return puts ? "PutObjectLockConfiguration" : "GetObjectLockConfiguration";
    if (name == "acl") return puts ? "PutBucketAcl" : "GetBucketAcl";
    if (name == "versions") return "ListObjectVersions";
    if (name == "list-type") return "ListObjectsV2";
  }
  return puts && request.query.empty() ? "CreateBucket" : "";
}

// With what an administrator needs to correct the address or the key's rights.
absl::Status ExplainedRefusal(absl::string_view store, const StoreRequest& request,
                              const HttpResponse& response, absl::string_view body) {
  absl::Status refusal = RefusalOf(store, response.status(), body);
  std::string hint;
  const auto add = [&hint](absl::string_view label, const std::string& value) {
    if (!value.empty())
      absl::StrAppend(&hint, hint.empty() ? "" : ", ", label, value.substr(0, kQuotedBytesMax));
  };
  if (response.status() / 100 == 3) {
    add("endpoint ", RootText(body, "Endpoint"));
    add("region ", HeaderOf(response.headers(), "x-amz-bucket-region"));
  }
  if (ErrorCodeOf(refusal) == "AccessDenied") add("request ", BucketOperationOf(request));
  if (response.status() == 407) add("", "the proxy needs other credentials");
  if (hint.empty()) return refusal;
  const absl::Status explained(refusal.code(), absl::StrCat(refusal.message(), " (", hint, ")"));
  return WithHttpStatus(WithErrorCode(explained, ErrorCodeOf(refusal)), response.status());
}

std::string PathOf(const StoreRequest& request) {
  if (!request.admin_route.empty()) return absl::StrCat("/minio/admin/v3/", request.admin_route);
  std::string path = absl::StrCat("/", UriEncode(request.bucket, Slash::kEncoded));
  if (!request.key.empty()) absl::StrAppend(&path, "/", UriEncode(request.key, Slash::kKept));
  return path;
}

std::string CanonicalQuery(QueryPairs query) {
  for (auto& parameter : query) parameter.second = UriEncode(parameter.second, Slash::kEncoded);
  std::sort(query.begin(), query.end());
  return absl::StrJoin(query, "&", absl::PairFormatter("="));
}

}  // namespace

// Quotes only the code and the message: other elements may repeat the request's headers.
absl::Status RefusalOf(absl::string_view store, int status, absl::string_view body) {
  const std::string code = RootText(body, "Code").substr(0, kQuotedBytesMax);
  const std::string message = RootText(body, "Message").substr(0, kQuotedBytesMax);
  absl::Status error(IsTransientCode(code)    ? absl::StatusCode::kUnavailable
                     : code == "Unauthorized" ? absl::StatusCode::kPermissionDenied
                                              : CodeOfHttpStatus(status),
                     absl::StrCat(store, ": HTTP ", status, code.empty() ? "" : " ", code,
                                  message.empty() ? "" : ": ", message));
  return WithHttpStatus(WithErrorCode(std::move(error), code), status);
}

std::string TargetOf(const StoreRequest& request) {
  const std::string query = CanonicalQuery(request.query);
  return absl::StrCat(PathOf(request), query.empty() ? "" : "?", query);
}

absl::Status CheckStoreUrl(absl::string_view what, absl::string_view url) {
  const absl::string_view host = HostOfUrl(url);
  const auto allowed = [](char c) {
    return absl::ascii_isalnum(c) || absl::StrContains("-._:[]", c);
  };
  if (!host.empty() && std::all_of(host.begin(), host.end(), allowed)) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(
      what, " must be http://HOST[:PORT] or https://HOST[:PORT], without credentials or a path"));
}

absl::Status CheckProxyUrl(absl::string_view what, absl::string_view url) {
  if (CheckStoreUrl(what, SplitProxyUrl(url).url).ok()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat(what, " must be http[s]://[USER:PASSWORD@]HOST[:PORT]"));
}

RemoteStore::RemoteStore(StoreOptions options, uint32_t retries, const client::Cancellation& cancel)
    : Store(retries, cancel),
      options_(std::move(options)),
      http_({options_.name, options_.ca_file, options_.is_source || options_.use_proxy,
             options_.certificates, options_.probe_url, options_.proxy}),
      region_(options_.region) {}

HttpRequest RemoteStore::Sign(const StoreRequest& request, const std::string& region) const {
  ++requests_;
  const std::string path = PathOf(request);
  const std::string query = CanonicalQuery(request.query);
  HttpRequest http{.method = request.method,
                   .url = absl::StrCat(absl::StripSuffix(options_.url, "/"), path,
                                       query.empty() ? "" : "?", query),
                   .headers = request.headers,
                   .body = request.stream,
                   .body_bytes = request.stream_bytes,
                   .at_most_once = request.at_most_once,
                   .silence_max = request.silence_max};
  if (request.stream == nullptr && (request.method == "PUT" || request.method == "POST")) {
    http.body_bytes = request.document.size();
    http.body = [text = request.document, sent = false]() mutable {
      return std::exchange(sent, true) ? absl::string_view() : absl::string_view(text);
    };
  }
  if (!request.document.empty()) {
    http.headers["content-md5"] =
        absl::Base64Escape(ComputeChecksum(ChecksumKind::kMd5, request.document));
  }
  const std::string time =
      absl::FormatTime("%Y%m%dT%H%M%SZ", RealClock().WallNow(), absl::UTCTimeZone());
  const std::string payload = request.stream != nullptr
                                  ? "UNSIGNED-PAYLOAD"
                                  : absl::BytesToHexString(Sha256(request.document));
  http.headers["host"] = std::string(HostOfUrl(options_.url));
  if (options_.replicates) http.headers.emplace(kReplicationHeader, "true");
  http.headers["x-amz-date"] = time;
  http.headers["x-amz-content-sha256"] = payload;
  if (!options_.session_token.empty())
    http.headers["x-amz-security-token"] = options_.session_token;
  std::string lines;
  std::string names;
  for (const auto& [name, value] : http.headers) {
    absl::StrAppend(&lines, name, ":",
                    absl::StrJoin(absl::StrSplit(value, ' ', absl::SkipEmpty()), " "), "\n");
    absl::StrAppend(&names, names.empty() ? "" : ";", name);
  }
  const CredentialV4 credential{options_.key_id, time.substr(0, 8), region, "s3"};
  const std::string hash = Sha256(absl::StrCat(request.method, "\n", path, "\n", query, "\n", lines,
                                               "\n", names, "\n", payload));
  http.headers["authorization"] =
      absl::StrCat(kSigningAlgorithm, " Credential=", options_.key_id, "/", credential.Scope(),
                   ", SignedHeaders=", names, ", Signature=",
                   SignTextV4(DeriveKeyV4(options_.secret, credential), kSigningAlgorithm, time,
                              credential.Scope(), absl::BytesToHexString(hash)));
  // Tells a Ballast that the ACLs are meant. It is not signed, because proxies may change it.
  http.headers.emplace("user-agent", "ballast");
  return http;
}

absl::StatusOr<std::unique_ptr<HttpResponse>> RemoteStore::Send(const StoreRequest& request) {
  return Exchange(request, CurrentRegion());
}

absl::StatusOr<std::unique_ptr<HttpResponse>> RemoteStore::Exchange(const StoreRequest& request,
                                                                    const std::string& region) {
  if (request.method == "GET" || request.method == "HEAD") RETURN_IF_ERROR(AwaitPause());
  auto response = http_.Send(Sign(request, region), request.is_cleanup ? nullptr : &cancel());
  if (response.ok()) NoteRetryAfter(**response);
  return response;
}

std::string RemoteStore::CurrentRegion() {
  const absl::MutexLock lock(&mu_);
  return region_;
}

absl::StatusOr<std::unique_ptr<HttpResponse>> RemoteStore::OpenAdminRoute(
    const StoreRequest& request) {
  ASSIGN_OR_RETURN(std::unique_ptr<HttpResponse> response,
                   http_.Send(Sign(request, /*region=*/""), &cancel()));
  if (response->status() != 200) return RefusalOf(options_.name, response->status(), "");
  // In another store, this path is an object that whoever may write to a bucket "minio" can supply.
  if (response->headers().contains("etag") || response->headers().contains("last-modified")) {
    return absl::UnimplementedError(absl::StrCat(options_.name, ": it has no admin API"));
  }
  return response;
}

absl::StatusOr<std::unique_ptr<HttpResponse>> RemoteStore::Open(const StoreRequest& request) {
  CHECK(!options_.is_source || request.method == "GET" || request.method == "HEAD");
  if (!request.admin_route.empty()) return OpenAdminRoute(request);
  for (bool may_repeat = request.stream == nullptr;; may_repeat = false) {
    const std::string region = CurrentRegion();
    ASSIGN_OR_RETURN(std::unique_ptr<HttpResponse> response, Exchange(request, region));
    if (response->status() / 100 == 2) return response;
    const std::string body = ReadWholeBody(*response).value_or("");
    const std::string wanted = RootText(body, "Region");
    if (!may_repeat || response->status() != 400 || wanted.empty() || wanted == region) {
      return ExplainedRefusal(options_.name, request, *response, body);
    }
    const absl::MutexLock lock(&mu_);
    region_ = wanted;
  }
}

std::string RootText(absl::string_view xml, const char* child) {
  pugi::xml_document document;
  document.load_buffer(xml.data(), xml.size());
  return TextOf(document.document_element(), child);
}

KeyLister::KeyLister(Store& store, std::string bucket, std::string prefix, bool versions,
                     size_t page_entries)
    : store_(store), versions_(versions) {
  request_.bucket = std::move(bucket);
  request_.query = {{versions ? "versions" : "list-type", versions ? "" : "2"},
                    {"prefix", std::move(prefix)},
                    {"encoding-type", "url"},
                    {"max-keys", absl::StrCat(page_entries)}};
}

absl::Status KeyLister::ReadPage() {
  ASSIGN_OR_RETURN(const StoreReply reply,
                   store_.CallWithRetries(request_.With("GET", page_.next)));
  ASSIGN_OR_RETURN(ListingPage page, ParseListingPage(reply.body, versions_, merge_by_time_));
  if (!page.next.empty() && page.next == page_.next) {
    return absl::InvalidArgumentError("the listing does not advance");
  }
  page_ = std::move(page);
  position_ = 0;
  started_ = true;
  return absl::OkStatus();
}

absl::StatusOr<std::optional<KeyHistory>> KeyLister::Next() {
  KeyHistory found;
  std::set<std::string> ids;  // a page may repeat entries of the one before
  while (true) {
    if (position_ == page_.entries.size()) {
      if (started_ && page_.next.empty()) break;
      RETURN_IF_ERROR(ReadPage());
      continue;
    }
    const ListedEntry& listed = page_.entries[position_];
    if (found.history.empty()) found.key = listed.key;
    if (listed.key != found.key) break;
    if (ids.insert(listed.entry.version_id).second) found.history.push_back(listed.entry);
    ++position_;
  }
  if (found.history.empty()) return std::nullopt;
  std::reverse(found.history.begin(), found.history.end());
  return found;
}

absl::StatusOr<History> KeyLister::First(const std::string& key) {
  // A key sorts before all others that start with it.
  ASSIGN_OR_RETURN(std::optional<KeyHistory> first, Next());
  return first.has_value() && first->key == key ? std::move(first->history) : History();
}

}  // namespace ballast::s3::importer
