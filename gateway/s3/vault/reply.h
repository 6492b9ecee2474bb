// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"

// The JSON bodies of Vault's API. Pure.

namespace ballast::s3::vault {

using Fields = std::map<std::string, std::string>;

std::string RequestBody(const Fields& fields);

// A definite response: success, or the status 400, 403, 404 or 405.
struct Reply {
  int status = 0;
  Fields data;        // the strings of "data"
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
