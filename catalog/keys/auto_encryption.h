// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "catalog/buckets/buckets.h"
#include "catalog/keys/key_files.h"
#include "client/client.h"
#include "client/health/findings.h"

namespace ballast::s3 {

// The store's rule that every bucket has default encryption (docs/s3/encryption.md#encrypt-all-buckets). It
// acts through the buckets' records. Failure: the client's.

inline constexpr char kAutoEncryptionDefault[] =
    R"(<ServerSideEncryptionConfiguration xmlns="http://s3.amazonaws.com/doc/2006-03-01/"><Rule>)"
    "<ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256</SSEAlgorithm>"
    "</ApplyServerSideEncryptionByDefault></Rule></ServerSideEncryptionConfiguration>";

// For a record that is about to be stored: adds the default if the rule is on.
absl::Status ApplyAutoEncryption(client::Client& client, Bucket& bucket);

// On return, no endpoint stores an unencrypted object. Idempotent, and finishes an interrupted call.
// Fails as KeyRingStore, and changes nothing, if the rule is off and there is no master key.
// The default is SSE-KMS if `files` or Vault has a named key, and else SSE-S3.
absl::Status EnableAutoEncryption(client::Client& client, const KeyFiles& files);
// Buckets keep their defaults. Idempotent.
absl::Status DisableAutoEncryption(client::Client& client);

// Counts the objects that buckets had before they got default encryption
// (docs/s3/encryption.md#encrypt-existing-objects). After an upgrade, it also gives the masters these defaults.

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
