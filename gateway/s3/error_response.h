// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/status.h"
#include "gateway/s3/http/request.h"
#include "gateway/s3/http/response.h"

namespace ballast::s3 {

enum class ErrorFormat { kS3, kSts, kWebsite };

// Reports a request's failure to its client, unless the response has begun, and logs failures of the store.
void SendError(const Request& request, const absl::Status& status, const std::string& request_id,
               ErrorFormat format, Response& response);

}  // namespace ballast::s3
