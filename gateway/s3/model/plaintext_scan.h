// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/admin/findings.h"
#include "client/client.h"

// Counts the objects that buckets had before they got default encryption
// (docs/s3/encryption.md#unencrypted-objects). After an upgrade, it also gives the masters these defaults.

namespace ballast::s3 {

inline constexpr absl::Duration kPlaintextScanInterval = absl::Minutes(1);
inline constexpr int64_t kPlaintextScanKeys = 10'000;

// Continues the scan, which all endpoints share through one record, by about `keys_max` keys if that is
// due. Returns the time until it is due again.
absl::StatusOr<absl::Duration> AdvancePlaintextScan(client::Client& client, absl::Time now,
                                                    int64_t keys_max, client::Cancellation* cancel);

// One for each bucket, from the scan and from a look at the first keys of the first buckets. What cannot
// be read is left out.
client::Findings FindPlaintextInEncryptedBuckets(client::Client& client,
                                                 client::Cancellation* cancel);

}  // namespace ballast::s3
