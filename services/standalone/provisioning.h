// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/access_keys.h"
#include "client/client.h"

// The access key and the buckets that ballastd's options ask for. Both functions run at every start,
// write only what differs, and never remove anything.

namespace ballast::standalone {

// What may be printed about the key. It never holds a supplied secret.
struct ProvisionedKey {
  std::string id;                // empty: the store has keys, and the options select none
  std::string generated_secret;  // empty unless this start generated it
  std::string note;              // what the operator should know; may be empty
};

// Creates the key if its id is new or the store has none, and otherwise applies a changed secret.
// A secret without an id applies to the store's only key, provided that key is unrestricted.
absl::StatusOr<ProvisionedKey> ProvisionKey(client::Client& client,
                                            const client::AccessKey& wanted);

// Creates the missing buckets. INVALID_ARGUMENT: an invalid name; none is created then.
absl::Status ProvisionBuckets(client::Client& client, const std::vector<std::string>& names);

}  // namespace ballast::standalone
