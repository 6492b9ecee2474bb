// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "client/client.h"

namespace ballast::client {

// Gives named policies to its members. They are listed in User::groups, so that a request reads no list of members.
struct UserGroup {
  std::string name;
  bool disabled = false;
  std::vector<std::string> policies = {};  // sorted
  uint64_t created_unix_ms = 0;
  uint64_t generation = 0;  // of the record that was read

  bool operator==(const UserGroup&) const = default;
};

// INVALID_ARGUMENT unless it is one line of 1 to 128 bytes without commas.
absl::Status ValidateGroupName(absl::string_view name);

// The cluster's groups of users: one small object each, below kReservedPrefix. Nothing is cached.
// Thread-safe. Failure: Client's, and NOT_FOUND.
class UserGroups {
 public:
  explicit UserGroups(Client& client) : client_(client) {}

  // As Users::Change. With `create`, a group that does not exist begins empty.
  absl::StatusOr<UserGroup> Change(const std::string& name, bool create,
                                   absl::FunctionRef<void(UserGroup&)> change);
  // The same, but `change` may refuse, and then nothing is stored. A new group has generation 0.
  absl::StatusOr<UserGroup> TryChange(const std::string& name, bool create,
                                      absl::FunctionRef<absl::Status(UserGroup&)> change);
  absl::StatusOr<UserGroup> Find(absl::string_view name);
  // By name.
  absl::StatusOr<std::vector<UserGroup>> List();
  absl::Status Remove(const std::string& name);

 private:
  Client& client_;
};

}  // namespace ballast::client
