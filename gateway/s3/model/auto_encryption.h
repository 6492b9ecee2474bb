// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/status.h"
#include "client/client.h"
#include "gateway/s3/model/buckets.h"
#include "gateway/s3/model/key_files.h"

// The store's rule that every bucket has default encryption (docs/s3/encryption.md#all-buckets). It
// acts through the buckets' records. Failure: the client's.

namespace ballast::s3 {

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
absl::Status EnableAutoEncryption(client::Client& client, const std::string& key_file);
// Buckets keep their defaults. Idempotent.
absl::Status DisableAutoEncryption(client::Client& client);

}  // namespace ballast::s3
