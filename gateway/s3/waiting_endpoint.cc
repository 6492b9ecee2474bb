// SPDX-License-Identifier: Apache-2.0
#include "gateway/s3/waiting_endpoint.h"

#include "gateway/s3/model/errors.h"
#include "gateway/s3/model/target.h"

namespace ballast::s3 {
namespace {

void RespondWhileWaiting(const Request& request, Response& response) {
  if (SplitTarget(request.target).path == "/minio/health/live") {
    return response.Send(200).IgnoreError();
  }
  response.AddHeader("Content-Type", "application/xml");
  response.AddHeader("Retry-After", "1");
  response
      .Send(kServiceUnavailable.http_status,
            "<Error><Code>ServiceUnavailable</Code><Message>this node waits for a majority of its "
            "cluster; its log names the other machines</Message></Error>\n")
      .IgnoreError();
}

}  // namespace

void WaitingEndpoint::Show() {
  if (server_ != nullptr) return;
  if (auto started = Server::Start(options_, RespondWhileWaiting); started.ok()) {
    server_ = *std::move(started);
  }
}

}  // namespace ballast::s3
