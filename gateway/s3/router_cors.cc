// SPDX-License-Identifier: Apache-2.0
#include <string>

#include "gateway/s3/model/cors.h"
#include "gateway/s3/model/errors.h"
#include "gateway/s3/model/views.h"
#include "gateway/s3/router.h"
#include "gateway/s3/router_exchange.h"

namespace ballast::s3 {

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
    if (!preflight) return 200;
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

}  // namespace ballast::s3
