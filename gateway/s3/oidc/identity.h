// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "gateway/s3/oidc/json_fields.h"
#include "gateway/s3/oidc/provider.h"
#include "gateway/s3/policy/evaluator.h"

// What the verified claims of a token mean to the store. Pure.

namespace ballast::s3::oidc {

struct Identity {
  std::string subject;
  // Sorted. They may include names that the store does not know.
  std::vector<std::string> policies = {};
  std::vector<std::string> groups = {};
  // For jwt: keys, by lower-case name: the short standard claims, and those of the provider's conditions.
  std::map<std::string, std::vector<std::string>> claims = {};

  bool operator==(const Identity&) const = default;
};

// AccessDenied if a condition of the provider does not hold.
absl::StatusOr<Identity> IdentityOf(const Provider& provider, const Json& claims);
// Removes the policies and groups that `principal`, which was made from `identity`, does not have.
// AccessDenied if it has no policy.
absl::Status KeepKnownNames(const Provider& provider, const iam::Principal& principal,
                            Identity& identity);
// For the audit log.
std::string DescribeSubject(absl::string_view provider, absl::string_view subject);
// A name for people, in one line of at most 256 bytes.
std::string DisplayNameOf(const Identity& identity);

// One line.
std::string EncodeIdentity(const Identity& identity);
std::optional<Identity> DecodeIdentity(absl::string_view text);

}  // namespace ballast::s3::oidc
