// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "catalog/identity/access_keys.h"
#include "programs/ballast/command.h"
#include "replication/transfer/remote_store.h"

// For a subcommand that runs at the cluster, and needs the S3 endpoint.

namespace ballast::s3 {

// If the store on this machine serves HTTPS, replaces the default URL with its own, and trusts its authority.
absl::Status FollowHttps(client::Command& command, importer::StoreOptions& store);

inline constexpr char kDefaultEndpointUrl[] = "http://127.0.0.1:9000";

// Sets temporary credentials with all rights. They are derived from an existing key and are not stored.
absl::Status StartSession(client::Client& client, absl::Duration lifetime,
                          importer::StoreOptions& store);

// Creates an access key for this process, which the caller removes. Its id names the machine and
// the process, so this also removes the keys that killed imports on this machine left behind.
absl::StatusOr<api::AccessKey> CreateTemporaryKey(client::Command& command);

// Also after an interrupt.
absl::Status RemoveTemporaryKey(client::Command& command, const std::string& id);

}  // namespace ballast::s3
