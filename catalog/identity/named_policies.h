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

// A policy that users and groups can have attached.
struct NamedPolicy {
  std::string name;
  std::string text;  // JSON, not interpreted here
  bool built_in = false;
  uint64_t created_unix_ms = 0;
  uint64_t updated_unix_ms = 0;
  uint64_t generation = 0;  // of the record that was read
};

// INVALID_ARGUMENT unless it is 1 to 128 printable ASCII characters without spaces and commas.
absl::Status ValidatePolicyName(absl::string_view name);

// The cluster's named policies: one small object each, below kReservedPrefix. A stored policy hides the built-in
// one with its name. Every read is current. Thread-safe. Failure: Client's, and NOT_FOUND.
class NamedPolicies {
 public:
  explicit NamedPolicies(Client& client) : client_(client) {}

  // Creates or replaces it. Writes nothing if it has this text.
  absl::StatusOr<NamedPolicy> Put(const std::string& name, const std::string& text);
  // The same, unless `check` refuses the policy that would be replaced. An absent one has no text.
  absl::StatusOr<NamedPolicy> PutIf(const std::string& name, const std::string& text,
                                    absl::FunctionRef<absl::Status(const NamedPolicy&)> check);
  absl::StatusOr<NamedPolicy> Find(absl::string_view name);
  // By name.
  absl::StatusOr<std::vector<NamedPolicy>> List();
  // FAILED_PRECONDITION for a built-in one.
  absl::Status Remove(const std::string& name);

 private:
  Client& client_;
};

}  // namespace ballast::client
