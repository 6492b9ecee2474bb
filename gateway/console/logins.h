// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "gateway/console/login_limiter.h"
#include "gateway/console/login_table.h"
#include "gateway/s3/api/rights.h"
#include "gateway/s3/http/request.h"
#include "gateway/s3/http/response.h"
#include "gateway/s3/http/s3_error.h"
#include "gateway/s3/policy/evaluator.h"

namespace ballast::s3::console {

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
  absl::StatusOr<Visitor> Verify(const Login& login);
  absl::Status CountAttempt(const Request& request, Response& response);
  void RefundAttempt(const Request& request);
  void Keep(const Login& login, absl::string_view api_path, const Request& request,
            Response& response);

  Rights& rights_;
  absl::Mutex mu_;
  LoginTable table_ ABSL_GUARDED_BY(mu_);
  LoginLimiter limiter_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::s3::console
