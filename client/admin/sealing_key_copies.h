// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>

#include "absl/status/status.h"
#include "client/client.h"
#include "protos/findings.pb.h"

// Which sealing keys the operator has copied off the store's disks (docs/internals/formats/security_directory.md).

namespace ballast::client {

// Durable on return, and repeatable.
absl::Status RecordSealingKeyCopy(Client& client, const std::string& key_id);

// The advice to copy the current key. Absent if there is no key, a copy is recorded, or a call fails.
std::optional<v1::Finding> FindUncopiedSealingKey(Client& client, Cancellation* cancel);

}  // namespace ballast::client
