// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "client/client.h"

// The named policies of the directory's users and groups. They are one record, so that a user in
// hundreds of groups costs one read. Thread-safe. Failure: the client's, and DATA_LOSS.

namespace ballast::s3::ldap {

inline constexpr char kMappingsKey[] = ".ballast/s3/ldap/policies";

struct Mapping {
  std::string dn;                     // normalized
  std::vector<std::string> policies;  // sorted; unknown names are ignored

  bool operator==(const Mapping&) const = default;
};
using MappingTable = std::map<std::string, Mapping>;  // by DnKey

struct Mappings {
  MappingTable users;
  MappingTable groups;

  bool operator==(const Mappings&) const = default;
};

// The DN's entry, which is added if it is missing. INVALID_ARGUMENT.
absl::StatusOr<Mapping*> MappingOf(MappingTable& table, absl::string_view dn);

std::string EncodeMappings(const Mappings& mappings);
absl::StatusOr<Mappings> DecodeMappings(absl::string_view text);

absl::StatusOr<Mappings> ReadMappings(client::Client& client);
// Writes the result of `change` if it differs, with sorted policies and without empty entries.
// Repeats that if another writer was faster.
absl::Status ChangeMappings(client::Client& client,
                            absl::FunctionRef<absl::Status(Mappings&)> change);

}  // namespace ballast::s3::ldap
