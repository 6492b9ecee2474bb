// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/status.h"
#include "client/client.h"
#include "gateway/admin/service.h"
#include "gateway/console/logins.h"
#include "gateway/console/openid_logins.h"
#include "gateway/console/options.h"
#include "gateway/s3/endpoint.h"
#include "gateway/s3/http/request.h"
#include "gateway/s3/http/response.h"

namespace ballast::s3::console {

// Responds to the requests on the console's port (docs/internals/protocols/console_api.md). Thread-safe. `endpoint`
// and `client` outlive it.
class Routes {
 public:
  Routes(ConsoleOptions options, Endpoint& endpoint, client::Client& client);

  void Handle(const Request& request, Response& response);
  // Ends the commands that are waiting.
  void Cancel() { admin_.Stop(); }

 private:
  struct Exchange;

  absl::Status Dispatch(Exchange& exchange);
  absl::Status DispatchApi(Exchange& exchange);
  absl::Status HandleLogin(Exchange& exchange);
  absl::Status HandleCallback(Exchange& exchange);
  absl::Status HandleS3(Exchange& exchange);
  absl::Status HandleShare(Exchange& exchange);
  absl::StatusOr<admin::Requester> RequesterFor(const admin::Method& method, Exchange& exchange);
  absl::Status HandleAdmin(Exchange& exchange, absl::string_view name);
  absl::Status HandleTraffic(Exchange& exchange);
  absl::Status HandleMetrics(Exchange& exchange) const;
  absl::Status SendSession(Exchange& exchange) const;
  std::string S3Url(const Request& request) const;

  const ConsoleOptions options_;
  Endpoint& endpoint_;
  Logins logins_;
  OpenIdLogins openid_;
  admin::Service admin_;
};

}  // namespace ballast::s3::console
