// SPDX-License-Identifier: Apache-2.0
#include "s3/waiting_endpoint.h"

#include "absl/strings/str_cat.h"
#include "catalog/protocol/errors.h"
#include "catalog/protocol/target.h"
#include "common/base/status_macros.h"

namespace ballast::s3 {
namespace {

void RespondWhileWaiting(const char* message, const Request& request, Response& response) {
  if (SplitTarget(request.target).path == "/minio/health/live") {
    return response.Send(200).IgnoreError();
  }
  response.AddHeader("Content-Type", "application/xml");
  response.AddHeader("Retry-After", "1");
  response
      .Send(kServiceUnavailable.http_status,
            absl::StrCat("<Error><Code>ServiceUnavailable</Code><Message>", message,
                         "</Message></Error>\n"))
      .IgnoreError();
}

}  // namespace

void WaitingEndpoint::Show() {
  Show("this machine waits for a majority of its cluster; its log names the other machines")
      .IgnoreError();
}

absl::StatusOr<int> WaitingEndpoint::Show(const char* message) {
  message_ = message;
  if (server_ == nullptr) {
    const auto respond = [this](const Request& request, Response& response) {
      RespondWhileWaiting(message_, request, response);
    };
    ASSIGN_OR_RETURN(server_, Server::Start(options_, respond));
  }
  return server_->port();
}

}  // namespace ballast::s3
