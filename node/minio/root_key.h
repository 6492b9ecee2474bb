// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/admin/access_keys.h"
#include "client/public/client.h"
#include "node/start/provisioning.h"

// The access key that MINIO_ROOT_USER and MINIO_ROOT_PASSWORD describe. A record says which key that is,
// and what each node's variables were at its last start (docs/internals/formats/start_records.md).

namespace ballast::standalone {

// If this node's variables have changed, creates or updates the key, and removes the previous root key.
// A node whose variables are as before never undoes another node's change, and does not bring back a
// removed key. After a failure or a crash, the next call with the same variables completes the change.
// `node` is Store::NodeKey. The age of `disks` identifies the first key of an earlier release.
absl::StatusOr<ProvisionedKey> ProvisionRootKey(client::Client& client,
                                                const client::AccessKey& root,
                                                const std::string& node,
                                                const std::vector<std::string>& disks);

// The key that an earlier start has made the root key; empty if there is none.
absl::StatusOr<std::string> RecordedRootKeyId(client::Client& client);

// Precedes a store's first key, so that it is not taken for the root key of an earlier release. Idempotent.
absl::Status BeginRootKeyRecord(client::Client& client);

}  // namespace ballast::standalone
