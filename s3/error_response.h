// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "catalog/buckets/buckets.h"
#include "catalog/protocol/request.h"
#include "catalog/protocol/response.h"
#include "catalog/protocol/s3_error.h"
#include "catalog/protocol/target.h"
#include "s3/api/options.h"

namespace ballast::s3 {

class DiscardingSink : public ResponseSink {
 public:
  absl::Status Write(absl::Span<const absl::string_view>) override { return absl::OkStatus(); }
  bool KeepsAlive() override { return true; }
};

enum class ErrorFormat { kS3, kSts, kWebsite };

// Reports a request's failure to its client, unless the response has begun, and logs failures of the store.
void SendError(const Request& request, const absl::Status& status, const std::string& request_id,
               ErrorFormat format, Response& response);

// `error` with the elements that Amazon's and MinIO's documents take from the request, unless it has them.
absl::Status WithRequestElements(absl::Status error, const Request& request, const ObjectName& name,
                                 const Query& query, absl::string_view region);

// Requests for the pages of static websites (docs/s3/websites.md).

// The bucket is named by BUCKET.DOMAIN for a website domain, or else by the whole host name. InvalidURI.
absl::StatusOr<ObjectName> ParseWebsiteName(const Request& request, const EndpointOptions& options);

// Runs an anonymous GetObject or HeadObject in the website's bucket, with the checks of any other.
using AnonymousRead =
    absl::FunctionRef<absl::Status(const Request&, const std::string& key, Response&)>;

// Sends the page, a redirect or the error document. If it fails, the caller sends the error.
absl::Status ServeWebsitePage(const Request& request, const Bucket& bucket, const std::string& key,
                              absl::string_view origin, AnonymousRead read, Response& response);

}  // namespace ballast::s3
