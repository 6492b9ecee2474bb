// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "catalog/keys/vault/settings.h"
#include "client/public/client.h"
#include "common/base/steady_time.h"

namespace ballast::s3 {
class CurlConnections;
}  // namespace ballast::s3

namespace ballast::s3::vault {

// The JSON bodies of Vault's API. Pure.

using Fields = std::map<std::string, std::string>;

// A definite response: success, or the status 400, 403, 404 or 405.
struct Reply {
  int status = 0;
  Fields data;        // the strings of "data", and its numbers except 0
  std::string token;  // of a login or renewal
  absl::Duration lease;
  std::string error;  // one short printable line

  bool ok() const { return status == 200; }
};

// UNAVAILABLE for all other responses, which say nothing about keys or rights. `secrets` are removed
// from the server's text.
absl::StatusOr<Reply> ParseReply(int status, const std::string& body,
                                 const std::vector<std::string>& secrets);

// Vault refused the login of an AppRole. It locks the role for all nodes after five refusals.
bool IsAppRoleRefusal(const absl::Status& status);

// A client of the transit engine of Vault or OpenBao. It logs in on demand, and again when its token
// is refused. It caches no key, has no thread, keeps a connection open and follows no redirect.
//
// Concurrency: thread-safe. Each HTTP request blocks for at most 5 seconds.
// Failure: messages name the entry and the setting to check, and hold no secret.
//   UNAVAILABLE          no response, a certificate that is not trusted, or Vault is sealed
//   PERMISSION_DENIED    the credentials or the policy
//   FAILED_PRECONDITION  the key is missing or unsuitable, or does not open the ciphertext
class Transit {
 public:
  // Calls end soon after `cancelled`, which may be null, returns true.
  // `client` may be null, and outlives it. Through its store, machines share the refusals of an AppRole.
  explicit Transit(Settings settings, client::Client* client = nullptr,
                   std::function<bool()> cancelled = nullptr);
  ~Transit();

  const Settings& settings() const { return settings_; }

  // FAILED_PRECONDITION if the last renewal has shown that the token will end. Does not block.
  absl::Status CheckToken();
  // Whether the key exists and has a suitable type.
  absl::Status CheckKey(const std::string& key);
  // Returns "vault:vN:BASE64", after verifying that it opens with `label`, and only with that. It never
  // creates the key. `label` is not empty, and is sent as associated data and as context.
  absl::StatusOr<std::string> Encrypt(const std::string& key, absl::string_view label,
                                      absl::string_view plaintext);
  absl::StatusOr<std::string> Decrypt(const std::string& key, absl::string_view label,
                                      const std::string& ciphertext);
  // For a ciphertext that another program made without associated data.
  absl::StatusOr<std::string> DecryptWithContext(const std::string& key, absl::string_view context,
                                                 const std::string& ciphertext);
  // Extends the token's lease if a third of it has passed.
  void RenewIfDue();

 private:
  struct Response {
    int status = 0;
    std::string body;
  };
  struct Token {
    std::string value;
    SteadyTime obtained;
    SteadyTime renew_at;
    bool ends = false;  // however often it is renewed, and nothing replaces it
  };
  // The last login, if it failed. The same secret is not tried again before `retry_at`.
  struct Refusal {
    std::string secret;
    absl::Status status;
    absl::Duration pause;
    SteadyTime retry_at;
  };

  // With the entry's name before `text`.
  absl::Status Error(absl::StatusCode code, absl::string_view text) const;
  absl::Status KeyProblem(const std::string& key, absl::string_view problem) const;
  absl::StatusOr<std::string> DecryptWith(const std::string& key, Fields fields,
                                          const std::string& ciphertext);
  absl::StatusOr<Reply> CallEngine(absl::string_view operation, const std::string& key,
                                   const std::optional<Fields>& fields);
  // A GET if `fields` is absent. The result's status is never 403.
  absl::StatusOr<Reply> Call(const std::string& path, const std::optional<Fields>& fields);
  absl::StatusOr<std::string> ReadSecret() const;
  absl::StatusOr<Token> CurrentToken();
  absl::StatusOr<Token> LogIn();
  absl::StatusOr<Reply> Send(const std::string& path, const std::string& token,
                             const std::optional<Fields>& fields);
  // `path` follows "/v1/". It is a GET if `body` is empty. UNAVAILABLE without a complete response.
  absl::StatusOr<Response> Fetch(const std::string& path, const std::string& token,
                                 const std::string& body);
  absl::StatusOr<Response> FetchOn(CurlConnections& connections, const std::string& path,
                                   const std::string& token, const std::string& body);

  const Settings settings_;
  client::Client* const client_;
  const std::function<bool()> cancelled_;
  absl::Mutex mu_;
  std::unique_ptr<CurlConnections> idle_ ABSL_GUARDED_BY(mu_);
  Token token_ ABSL_GUARDED_BY(mu_);
  Refusal refusal_ ABSL_GUARDED_BY(mu_);
};

}  // namespace ballast::s3::vault
