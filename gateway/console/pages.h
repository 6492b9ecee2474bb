// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "gateway/s3/http/request.h"
#include "gateway/s3/http/response.h"

namespace ballast::s3::console {

// Sends the file of the web application at `path`; the build links them into the program. NOT_FOUND.
absl::Status SendPage(absl::string_view path, const Request& request, Response& response);

// Sends 503 with a page that shows `reason` as text, and reloads once the API is available.
absl::Status SendWaitingPage(absl::string_view reason, Response& response);

}  // namespace ballast::s3::console
