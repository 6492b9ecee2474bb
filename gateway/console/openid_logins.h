// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "client/client.h"
#include "gateway/console/logins.h"
#include "gateway/s3/api/rights.h"
#include "gateway/s3/http/request.h"
#include "gateway/s3/http/response.h"

namespace ballast::s3::console {

// Logins at OpenID providers (docs/internals/protocols/console_api.md). A login in progress is kept only in a
// sealed cookie, so strangers cannot fill the server's memory. Thread-safe; its arguments outlive it.
class OpenIdLogins {
 public:
  OpenIdLogins(Logins& logins, Rights& rights, client::Client& client);

  // Sends the providers, and the reason if this browser's login has just failed.
  absl::Status SendProviders(const Request& request, Response& response);
  // Sends the URL at which the login continues.
  absl::Status Start(const Request& request, Response& response);
  // Handles the browser's return, and redirects it to the console whatever the result. Sets `detail` for the
  // audit log.
  absl::StatusOr<Visitor> Finish(const Request& request, std::string& detail, Response& response);
  // Removes the key of a login that has ended, if it was made for that.
  void End(const Login& login);

 private:
  absl::StatusOr<Visitor> Redeem(const Request& request, std::string& detail, Response& response);

  Logins& logins_;
  Rights& rights_;
  client::Client& client_;
  const std::string cookie_key_;
};

}  // namespace ballast::s3::console
