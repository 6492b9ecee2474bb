// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <nlohmann/json.hpp>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "gateway/s3/http/request.h"
#include "gateway/s3/http/response.h"
#include "gateway/s3/http/s3_error.h"

// The JSON bodies of the console's requests and responses. Malformed input is InvalidRequest.

namespace ballast::s3::console {

absl::StatusOr<nlohmann::json> ReadJsonObject(const Request& request);
// Empty if it is absent or null.
absl::StatusOr<std::string> StringField(const nlohmann::json& object, const char* name);

absl::Status SendJson(const nlohmann::json& body, Response& response);
// Returns the error's code and status. Sends nothing if the response has begun.
S3Error SendJsonError(const absl::Status& status, Response& response);

}  // namespace ballast::s3::console
