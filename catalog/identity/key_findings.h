// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/string_view.h"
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

// The secret in the record that is stored under the reserved `key`, without its noun and name; absent if it has none.
std::optional<SealedSecret> SealedSecretIn(absl::string_view key, absl::string_view record);

// Selects, while records are listed, a few that show whether a sealing key is missing. Every write of a record seals
// it with the current key, so a key that is lost or replaced affects the oldest or the newest of them.
class SecretSampler {
 public:
  void Add(const std::string& name, const std::string& kind, uint64_t written_unix_ms);
  // The oldest and the newest of each kind.
  std::set<std::string> Names() const;

 private:
  using Written = std::pair<uint64_t, std::string>;  // time and name
  std::map<std::string, std::pair<Written, Written>> span_by_kind_;
};

// The finding about what none of `sealing_keys` decrypts, if there is any. `ring_key_id` names the
// sealing key that wraps the key ring of SSE-S3, and is empty if none does. Pure.
std::optional<v1::Finding> AssessSealingKeys(const std::vector<SealedSecret>& secrets,
                                             const std::string& ring_key_id,
                                             const std::vector<std::string>& sealing_keys);

}  // namespace ballast::client
