// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "protos/findings.pb.h"

namespace ballast::client {

// A secret as it is stored, encrypted with a sealing key.
struct SealedSecret {
  std::string noun;  // of its owner, such as "access key"; the plural has an "s"
  std::string name;
  std::string context;  // as for security::Unseal
  std::string sealed;
  std::string key_id = {};  // empty: the record does not name its key
};

// The finding about what none of `sealing_keys` decrypts, if there is any. `ring_key_id` names the
// sealing key that wraps the key ring of SSE-S3, and is empty if none does. Pure.
std::optional<v1::Finding> AssessSealingKeys(const std::vector<SealedSecret>& secrets,
                                             const std::string& ring_key_id,
                                             const std::vector<std::string>& sealing_keys);

}  // namespace ballast::client
