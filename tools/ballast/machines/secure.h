// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/types/role.h"
#include "protos/admin_machines.pb.h"
#include "tools/ballast/command.h"

namespace ballast::client {

// The default for clients and administrators, whose certificates are not renewed automatically.
inline constexpr absl::Duration kUserCredentialsLifetime = absl::Hours(24 * 365);

struct SecureOptions {
  bool prepare = false;                 // stop while plain text is still accepted
  bool force = false;                   // go on without servers that do not respond
  std::string out;                      // directory for the operator's credentials; may be empty
  absl::Duration certificate_lifetime;  // zero: unchanged
};

// Takes the cluster through the security modes while it serves. It can be interrupted and repeated.
absl::Status SecureCluster(Command& command, const SecureOptions& options);

// Names the disks that do not have the current keys, if the cluster responds.
void NoteIncompleteDisks(Command& command);

struct CredentialsOptions {
  std::string out;
  Role role = Role::kClient;
  std::string name;
  absl::Duration valid;  // zero: the cluster's certificate lifetime
};

// Writes credentials to `options.out`. If it holds a key already, that key's certificate is renewed.
absl::StatusOr<api::Credential> IssueCredentialsInto(Command& command,
                                                     const CredentialsOptions& options);

}  // namespace ballast::client
