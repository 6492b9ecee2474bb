// SPDX-License-Identifier: Apache-2.0
#include "s3/error_response.h"

#include <ranges>
#include <vector>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "catalog/documents/website.h"
#include "catalog/objects/object_facts.h"
#include "catalog/protocol/errors.h"
#include "catalog/protocol/uri_coding.h"
#include "catalog/protocol/xml.h"
#include "common/base/log.h"
#include "common/base/printable.h"
#include "common/base/status_macros.h"
#include "s3/api/access/sts.h"
#include "s3/http/forwarded.h"

namespace ballast::s3 {

namespace {

// An element that repeats a header or a query parameter.
struct RepeatedParameter {
  absl::string_view code;
  const char* element;
  absl::string_view parameter;
};

constexpr RepeatedParameter kRepeatedParameters[] = {
    {"EntityTooLarge", "ProposedSize", "content-length"},
    {"InvalidDigest", "Content-MD5", "content-md5"},
    {"InvalidPart", "UploadId", "uploadId"},
    {"InvalidPartNumber", "PartNumberRequested", "partNumber"},
    {"InvalidPartOrder", "UploadId", "uploadId"},
    {"InvalidRange", "RangeRequested", "range"},
    {"InvalidRange", "RangeRequested", "x-amz-copy-source-range"},
    {"InvalidStorageClass", "StorageClassRequested", "x-amz-storage-class"},
    {"NoSuchUpload", "UploadId", "uploadId"},
    {"NoSuchVersion", "VersionId", "versionId"},
};

std::string WebsiteErrorPage(const S3Error& error, absl::string_view message,
                             absl::string_view request_id) {
  const std::string title = absl::StrCat(error.http_status, " ", error.name);
  return absl::StrCat("<!doctype html>\n<html lang=\"en\">\n<title>", title, "</title>\n<h1>",
                      title, "</h1>\n<ul>\n<li>Code: ", error.name, "</li>\n<li>Message: ",
                      absl::StrReplaceAll(message, {{"&", "&amp;"}, {"<", "&lt;"}, {">", "&gt;"}}),
                      "</li>\n<li>RequestId: ", request_id, "</li>\n</ul>\n</html>\n");
}

}  // namespace

absl::Status WithRequestElements(absl::Status error, const Request& request, const ObjectName& name,
                                 const Query& query, absl::string_view region) {
  const std::string code = ErrorOf(error).name;
  const auto own = ElementsOf(error);
  const auto add = [&](absl::string_view element, absl::string_view text) {
    if (!text.empty() && !std::ranges::contains(own | std::views::keys, element)) {
      error = WithElement(std::move(error), element, text);
    }
  };
  add("BucketName", name.bucket);
  add("Key", name.key);
  add("Region", region);
  for (const RepeatedParameter& row : kRepeatedParameters) {
    if (row.code == code)
      add(row.element, request.Find(row.parameter).value_or(query.Get(row.parameter)));
  }
  if (code == kMethodNotAllowed.name) {
    add("Method", request.method);
    add("ResourceType", !name.key.empty() ? "OBJECT" : name.bucket.empty() ? "SERVICE" : "BUCKET");
  }
  return error;
}

void SendError(const Request& request, const absl::Status& status, const std::string& request_id,
               ErrorFormat format, Response& response) {
  const absl::Status shown = ToS3(status);
  const S3Error error = ErrorOf(shown);
  // Without the query, which may hold a signature.
  const absl::string_view path = SplitTarget(request.target).path;
  // A client that goes away is not a failure of the store.
  // Nor is a refusal under load, which would flood the log.
  if (error.http_status >= 500 && !response.failed() && error.name != kSlowDown.name) {
    LogWarning("s3.failed",
               {{"method", request.method},
                {"target", path.substr(0, 200)},
                {"request_id", request_id},
                {"error", status.ToString(absl::StatusToStringMode::kWithNoExtraData)}});
  }
  if (response.begun()) return;
  if (error.http_status == kNotModified.http_status)
    return response.Send(error.http_status).IgnoreError();
  if (error.http_status == kServiceUnavailable.http_status) response.AddHeader("Retry-After", "1");
  const std::string message = PrintableText(shown.message());
  if (format == ErrorFormat::kWebsite) {
    response.AddHeader("Content-Type", "text/html; charset=utf-8");
    response.AddHeader("x-amz-error-code", error.name);
    return response.Send(error.http_status, WebsiteErrorPage(error, message, request_id))
        .IgnoreError();
  }
  response.AddHeader("Content-Type", "application/xml");
  if (format == ErrorFormat::kSts) {
    return response.Send(error.http_status, StsErrorDocument(error, message, request_id))
        .IgnoreError();
  }
  // MinIO's clients read these instead of the body that a response to HEAD lacks.
  if (request.method == "HEAD") {
    response.AddHeader("x-minio-error-code", error.name);
    response.AddHeader("x-minio-error-desc", absl::StrCat("\"", message, "\""));
  }
  pugi::xml_document document;
  const pugi::xml_node root = document.append_child("Error");
  AddText(root, "Code", error.name);
  AddText(root, "Message", message);
  const auto add = [&root](const std::string& name, const std::string& text) {
    const auto is_invalid = [](char c) { return absl::ascii_iscntrl(c) && c != '\t' && c != '\n'; };
    const bool is_valid = IsValidUtf8(text) && absl::c_none_of(text, is_invalid);
    AddText(root, name.c_str(), is_valid ? text : PrintableText(text));
  };
  auto elements = ElementsOf(shown);
  absl::c_sort(elements);
  for (const auto& [name, text] : elements) add(name, text);
  add("Resource", UriDecode(path, Plus::kIsSpace).value_or(std::string(path)));
  add("RequestId", request_id);
  add("HostId", request_id);
  response.Send(error.http_status, ToText(document)).IgnoreError();
}

namespace {

// Policies can depend on these.
constexpr absl::string_view kVisitorHeaders[] = {"referer", "user-agent"};
// These select bytes of the requested page, and do not apply to an error document.
constexpr absl::string_view kSelectingHeaders[] = {
    "if-match", "if-modified-since", "if-none-match", "if-range", "if-unmodified-since", "range"};

class PageRequest {
 public:
  PageRequest(const Request& request, AnonymousRead read, Response& response)
      : request_(request), read_(read), response_(response) {}

  // The object's redirect location, which may be empty.
  absl::StatusOr<std::string> Probe(const std::string& key) const {
    DiscardingSink sink;
    Response head(sink, {.head_only = true});
    if (const absl::Status status = Read("HEAD", key, /*selects=*/false, head); !status.ok())
      return ToS3(status);
    return std::string(head.FindHeader(kRedirectName));
  }

  absl::Status SendObject(const std::string& key) const {
    return Read(request_.method, key, /*selects=*/true, response_);
  }

  absl::Status SendErrorDocument(const std::string& key, int status) const {
    response_.ReplaceOkWith(status);
    return Read(request_.method, key, /*selects=*/false, response_);
  }

  absl::Status SendRedirect(const Redirect& redirect) const {
    response_.AddHeader("Location", redirect.location);
    return response_.Send(redirect.status);
  }

 private:
  absl::Status Read(absl::string_view method, const std::string& key, bool selects,
                    Response& response) const {
    std::vector<HeaderField> headers;
    absl::c_copy_if(request_.headers, std::back_inserter(headers), [&](const HeaderField& one) {
      return absl::c_linear_search(kVisitorHeaders, one.name) ||
             absl::c_linear_search(kForwardingHeaders, one.name) ||
             (selects && absl::c_linear_search(kSelectingHeaders, one.name));
    });
    Request inner = request_;
    inner.method = method;
    inner.headers = headers;
    return read_(inner, key, response);
  }

  const Request& request_;
  const AnonymousRead read_;
  Response& response_;
};

// A second slash at the start would make a browser take the key for a host name.
std::string DirectoryLocation(absl::string_view key) {
  const bool rooted = absl::ConsumePrefix(&key, "/");
  return absl::StrCat(rooted ? "/%2F" : "/", UriEncode(key, Slash::kKept), "/");
}

}  // namespace

absl::StatusOr<ObjectName> ParseWebsiteName(const Request& request,
                                            const EndpointOptions& options) {
  const absl::string_view host = request.Get("host");
  const absl::string_view bucket = BucketOfHost(host, options.website_domains);
  const absl::string_view host_name = absl::StripSuffix(host.substr(0, host.find(':')), ".");
  ObjectName name{absl::AsciiStrToLower(bucket.empty() ? host_name : bucket), ""};
  ASSIGN_OR_RETURN(
      name.key, UriDecode(absl::StripPrefix(SplitTarget(request.target).path, "/"), Plus::kIsPlus));
  return name;
}

absl::Status ServeWebsitePage(const Request& request, const Bucket& bucket, const std::string& key,
                              absl::string_view origin, AnonymousRead read, Response& response) {
  if (request.method != "GET" && request.method != "HEAD") {
    response.AddHeader("Allow", "GET, HEAD");
    return MakeError(kMethodNotAllowed, "a website serves only GET and HEAD");
  }
  if (bucket.website.empty()) return MakeError(kNoSuchWebsite, "the bucket is not a website");
  ASSIGN_OR_RETURN(const Website website, ParseWebsite(bucket.website));
  const PageRequest page(request, read, response);
  if (const auto redirect = website.FindRedirect(key, 0, origin))
    return page.SendRedirect(*redirect);
  const std::string object_key = website.ObjectKey(key);
  const absl::StatusOr<std::string> location = page.Probe(object_key);
  if (location.ok())
    return location->empty() ? page.SendObject(object_key) : page.SendRedirect({301, *location});
  const int status = ErrorOf(location.status()).http_status;
  if (status < 500 && object_key == key && page.Probe(website.ObjectKey(key + "/")).ok())
    return page.SendRedirect({302, DirectoryLocation(key)});
  if (const auto redirect = website.FindRedirect(key, status, origin))
    return page.SendRedirect(*redirect);
  if (status < 500 && !website.error_key.empty()) {
    absl::Status sent = page.SendErrorDocument(website.error_key, status);
    if (response.begun()) return sent;
  }
  return location.status();
}

}  // namespace ballast::s3
