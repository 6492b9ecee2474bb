// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <nlohmann/json.hpp>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "admin/console/archives.h"
#include "admin/console/console.h"
#include "admin/console/logins.h"
#include "admin/service.h"
#include "catalog/protocol/request.h"
#include "catalog/protocol/response.h"
#include "catalog/protocol/s3_error.h"
#include "client/client.h"
#include "s3/endpoint.h"

namespace ballast::s3::console {

// Responds to the requests on the console's port (console/README.md#api). Thread-safe. `endpoint`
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
  absl::Status HandleRights(Exchange& exchange);
  absl::Status HandleShare(Exchange& exchange);
  absl::StatusOr<admin::Requester> RequesterFor(const admin::Method& method, Exchange& exchange);
  absl::Status HandleAdmin(Exchange& exchange, absl::string_view name);
  absl::Status HandleTraffic(Exchange& exchange);
  absl::Status HandleMetrics(Exchange& exchange) const;
  absl::Status SendSession(Exchange& exchange) const;
  std::string S3Url(const Request& request) const;

  const ConsoleOptions options_;
  Endpoint& endpoint_;
  client::Client& client_;
  Archives archives_;
  Logins logins_;
  OpenIdLogins openid_;
  admin::Service admin_;
};

// The JSON bodies of the console's requests and responses. Malformed input is InvalidRequest.

absl::StatusOr<nlohmann::json> ReadJsonObject(const Request& request);
// Empty if it is absent or null.
absl::StatusOr<std::string> StringField(const nlohmann::json& object, const char* name);

absl::Status SendJson(const nlohmann::json& body, Response& response);
// Returns the error's code and status. Sends nothing if the response has begun.
S3Error SendJsonError(const absl::Status& status, Response& response);

}  // namespace ballast::s3::console
