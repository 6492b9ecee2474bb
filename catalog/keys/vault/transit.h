// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "catalog/keys/vault/settings.h"

namespace ballast::s3::vault {

class Session;

// Vault refused the login of an AppRole. It locks the role for all nodes after five refusals.
bool IsAppRoleRefusal(const absl::Status& status);

// A client of the transit engine of Vault or OpenBao. It logs in on demand, and again when its token
// is refused. It caches no key and has no thread.
//
// Concurrency: thread-safe. Each HTTP request blocks for at most 5 seconds.
// Failure: messages name the entry and the setting to check, and hold no secret.
//   UNAVAILABLE          no response, a certificate that is not trusted, or Vault is sealed
//   PERMISSION_DENIED    the credentials or the policy
//   FAILED_PRECONDITION  the key is missing or unsuitable, or does not open the ciphertext
class Transit {
 public:
  // Calls end soon after `cancelled`, which may be null, returns true.
  explicit Transit(Settings settings, std::function<bool()> cancelled = nullptr);
  ~Transit();

  const Settings& settings() const;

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
  const std::unique_ptr<Session> session_;
};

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

}  // namespace ballast::s3::vault
