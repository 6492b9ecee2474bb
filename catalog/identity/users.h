// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "client/client.h"
#include "common/types/objects/rate_limits.h"

namespace ballast::client {

// An account of the S3 endpoint, which owns access keys, buckets and objects.
struct User {
  std::string name;  // also the canonical id that ACLs show
  std::string display_name;
  std::string email;
  bool creates_buckets = false;
  std::string policy;  // JSON, not interpreted here; empty: none
  uint64_t created_unix_ms = 0;
  uint64_t generation = 0;  // of the record that was read
  bool disabled = false;
  bool manages_keys = false;
  bool minio_rules = false;                // see iam::Principal
  std::vector<std::string> policies = {};  // named ones, sorted; unknown names are ignored
  std::vector<std::string> groups = {};    // likewise
  // Of a user whom the login at an OpenID provider created.
  std::string provider = "";
  std::string subject = "";
  uint64_t login_unix_ms = 0;                                   // of the latest one
  std::map<std::string, std::vector<std::string>> claims = {};  // by lower-case name, for jwt: keys
  // How many removed users had the name before. It is part of stored owners and grants.
  uint32_t incarnation = 0;
  RateLimits limits = {};

  bool operator==(const User&) const = default;
};

// 1 to 128 letters, digits and -_.@+$, the first a letter or digit.
bool IsUserName(absl::string_view name);

// Also true for the further names that a user with MinIO's rules can have.
bool CanBeUser(absl::string_view name);

// INVALID_ARGUMENT for a name, display name or email address that Users::Create refuses.
absl::Status ValidateUser(const User& user);

// The cluster's users: one small object each, below kReservedPrefix, as JSON. Every read is current.
// Thread-safe. Failure: Client's, and NOT_FOUND for a user who does not exist.
class Users {
 public:
  explicit Users(Client& client) : client_(client) {}

  // ALREADY_EXISTS if the name or the email address is taken. INVALID_ARGUMENT.
  absl::StatusOr<User> Create(User wanted);
  // The same for a caller who has seen that no key names this user, which saves a listing of all keys.
  absl::StatusOr<User> CreateWithoutKeys(User wanted);
  absl::StatusOr<User> Find(const std::string& name);
  // By name.
  absl::StatusOr<std::vector<User>> List();
  // Reads the user, lets `change` edit all but the name, and writes the record if it differs. Repeats that
  // if the user was changed meanwhile. Enabling a user first ends the sessions of the user's keys.
  // INVALID_ARGUMENT, and the error of `change`.
  absl::StatusOr<User> Change(const std::string& name,
                              absl::FunctionRef<absl::Status(User&)> change);
  // Also removes the user's access keys, and adds the user to RemovedUsers.
  absl::Status Remove(const std::string& name);

 private:
  absl::Status CheckEmailFree(const User& user);
  absl::Status Write(const User& user);
  absl::Status RemoveKeys(const std::string& name);

  Client& client_;
};

struct RemovedUser {
  uint32_t incarnation = 0;
  uint64_t removed_unix_ms = 0;  // 0: at another store
};

// The last removed user of each name, so that the next one gets another User::incarnation.
// Thread-safe. Failure: Client's.
class RemovedUsers {
 public:
  explicit RemovedUsers(Client& client) : client_(client) {}

  // Neither field of a record ever decreases.
  absl::Status Add(const std::string& name, const RemovedUser& user);
  // DATA_LOSS if the name's record is damaged.
  absl::StatusOr<uint32_t> NextIncarnation(const std::string& name);
  // Without damaged records.
  absl::StatusOr<std::map<std::string, RemovedUser>> List();

 private:
  Client& client_;
};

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

// The cluster's groups of users: one small object each, below kReservedPrefix. Every read is current.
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
