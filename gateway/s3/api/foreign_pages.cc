// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/api/foreign_pages.h"

#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "gateway/s3/model/cors.h"
#include "gateway/s3/policy/clients.h"

namespace ballast::s3 {
namespace {

constexpr char kAllowOriginHeader[] = "Access-Control-Allow-Origin";

bool IsFromUnnamedOrigin(const Call& call) {
  if (call.response.FindHeader(kAllowOriginHeader).empty() || !call.bucket.cors.empty())
    return false;
  const absl::string_view origin = call.received.Get("origin");
  if (absl::EndsWithIgnoreCase(origin, absl::StrCat("://", call.received.Get("host"))))
    return false;
  std::vector<std::string> named = call.options.cors_origins;
  std::erase_if(named, [](const std::string& pattern) {
    return pattern == "*" || absl::EndsWith(pattern, "://*");
  });
  return DefaultCorsHeaders(named, origin, "", /*preflight=*/false).empty();
}

}  // namespace

iam::Decision EvaluateFor(const Call& call, iam::AccessRequest request) {
  if (!iam::NeedsContext(request.principal, request.access) || !IsFromUnnamedOrigin(call))
    return iam::Evaluate(std::move(request));
  const iam::Decision of_browser = iam::Evaluate(request);
  if (!of_browser.allowed) return of_browser;
  iam::AddUnknownClient(request.context);
  const iam::Decision of_page = iam::Evaluate(std::move(request));
  const bool reads = call.received.method == "GET" || call.received.method == "HEAD";
  // A stream has sent its headers already.
  if (of_page.allowed || !reads || call.response.begun()) return of_page;
  for (const char* name :
       {kAllowOriginHeader, "Access-Control-Allow-Credentials", "Access-Control-Expose-Headers"}) {
    call.response.RemoveHeader(name);
  }
  return of_browser;
}

}  // namespace ballast::s3
