// SPDX-License-Identifier: Apache-2.0
#pragma once

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "protos/internal/master_log.pb.h"
#include "services/master/metadata/objects/object_record.h"

// What the masters enforce about encryption at rest. They have no keys, and know ciphertext by its
// metadata entry (catalog/FORMATS.md).

namespace ballast::master {

class Shard;

// ENCRYPTION_REQUIRED if the key's bucket has default encryption.
absl::Status CheckTakesPlaintext(const Shard& shard, absl::string_view key);
// The same if the command would make an unencrypted object or upload.
absl::Status CheckEncrypts(const Shard& shard, const v1::master_log::Command& command);
// The same for a leader, so that a refused value does not reach the log on the disks. A request that
// has a reply already passes, and gets that reply.
absl::Status CheckEncryptsBeforeLogging(const Shard& shard, const v1::master_log::Command& command);

// OBJECT_ENCRYPTED if its stored bytes are not its content.
absl::Status CheckIsPlaintext(const ObjectRecord& object);

}  // namespace ballast::master
