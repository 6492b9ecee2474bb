// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "admin/console/login_table.h"
#include "catalog/policy/evaluator.h"
#include "catalog/protocol/request.h"
#include "catalog/protocol/response.h"
#include "catalog/protocol/s3_error.h"
#include "client/client.h"
#include "s3/api/access/rights.h"
#include "s3/auth/login_limiter.h"

namespace ballast::s3::console {

using LoginLimiter = s3::LoginLimiter;

inline constexpr ErrorCode kLoginRequired{"LoginRequired", 401};
inline constexpr ErrorCode kWrongKey{"InvalidCredentials", 401};

// Who sent a request to the console, with the key's present rights.
struct Visitor {
  Login login;
  std::string secret;
  iam::Principal principal;
  bool verified = true;  // false: `principal` is the last known one, and `secret` is empty
};

// Logs users in and out, and finds the user of a request by its cookie. Logins are kept in memory.
// Thread-safe; `rights` outlives it.
class Logins {
 public:
  explicit Logins(Rights& rights) : rights_(rights) {}

  // Adds the cookie to `response`. Status 401 for a wrong key or secret, and 429 after too many.
  absl::StatusOr<Visitor> LogIn(const std::string& access_key_id, const std::string& secret,
                                const Request& request, Response& response);
  // The same for a user of the directory. An access key with its secret, as a browser may fill in,
  // is treated as in LogIn and never reaches the directory. Sets `detail` for the audit log.
  absl::StatusOr<Visitor> LogInAtDirectory(const std::string& name, const std::string& password,
                                           const Request& request, std::string& detail,
                                           Response& response);
  // The same for a key that was made for a login at an OpenID provider. `api_path` is where the browser
  // finds /api.
  absl::StatusOr<Visitor> Begin(const client::AccessKey& key, const std::string& openid_name,
                                absl::string_view api_path, const Request& request,
                                Response& response);
  void LogOut(const Request& request, Response& response);
  // kLoginRequired, also within a second after the key was removed, expired or changed.
  // With `for_status`, a login that is in use outlasts an outage of the metadata, as not verified: the
  // console must be able to show that outage.
  absl::StatusOr<Visitor> Find(const Request& request, bool for_status);

 private:
  absl::StatusOr<Visitor> Verify(Login login);
  absl::Status CountAttempt(const Request& request, Response& response);
  void RefundAttempt(const Request& request);
  // Verifies the login, keeps it, and adds its cookie to `response`.
  absl::StatusOr<Visitor> Open(const Login& login, absl::string_view api_path,
                               const Request& request, Response& response);

  Rights& rights_;
  absl::Mutex mu_;
  LoginTable table_ ABSL_GUARDED_BY(mu_);
  LoginLimiter limiter_ ABSL_GUARDED_BY(mu_);
};

// Logins at OpenID providers (console/README.md#api). A login in progress is kept only in a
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
