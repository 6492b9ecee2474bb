// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "catalog/buckets/bucket.h"
#include "catalog/keys/envelope.h"
#include "catalog/keys/frames.h"
#include "catalog/keys/key_ring_store.h"
#include "catalog/objects/object_facts.h"
#include "client/client.h"
#include "s3/api/arguments.h"
#include "s3/api/call.h"
#include "s3/api/options.h"

namespace ballast::s3 {

// What a request says about encryption, and the keys that follow from it (docs/s3/encryption.md).

struct Call;

namespace param {

inline constexpr Parameter kSse{"x-amz-server-side-encryption", kHeader};
inline constexpr Parameter kSseKmsKey{"x-amz-server-side-encryption-aws-kms-key-id", kHeader};
inline constexpr Parameter kSseKmsContext{"x-amz-server-side-encryption-context", kHeader};
inline constexpr Parameter kSseBucketKey{"x-amz-server-side-encryption-bucket-key-enabled", kHeader,
                                         kChoice, "true false"};
inline constexpr Parameter kSseCustomerAlgorithm{"x-amz-server-side-encryption-customer-algorithm",
                                                 kHeader};
inline constexpr Parameter kSseCustomerKey{"x-amz-server-side-encryption-customer-key", kHeader};
inline constexpr Parameter kSseCustomerKeyMd5{"x-amz-server-side-encryption-customer-key-md5",
                                              kHeader};
inline constexpr Parameter kSseSourceAlgorithm{
    "x-amz-copy-source-server-side-encryption-customer-algorithm", kHeader};
inline constexpr Parameter kSseSourceKey{"x-amz-copy-source-server-side-encryption-customer-key",
                                         kHeader};
inline constexpr Parameter kSseSourceKeyMd5{
    "x-amz-copy-source-server-side-encryption-customer-key-md5", kHeader};

}  // namespace param

// The encryption headers that the operation with this name understands.
Parameters EncryptionParameters(absl::string_view operation);

// The master keys of an endpoint. A key file that cannot be used is logged; only requests that need it fail.
KeyFiles KeyFilesOf(const EndpointOptions& options);

// The key of one object or upload. Where it is optional, absent means "not encrypted".
struct DataKey {
  crypto::Key key;
  bool is_customer;      // SSE-C; otherwise SSE-S3 or SSE-KMS
  std::string envelope;  // the value of kEncryptionName
};

// For a new object or upload, as the request or else the bucket's default asks.
//   InvalidArgument, InvalidRequest; kms:KeyNotFound; NotImplemented in a store without such keys;
//   ServiceUnavailable if this endpoint lacks the master key
absl::StatusOr<std::optional<DataKey>> NewDataKey(Call& call);
// Whether a copy may keep the ciphertext: both use SSE-S3, or the same KMS key and context.
bool MayShareDataKey(const DataKey& source, const DataKey& copy);
// The key of such a copy.
absl::StatusOr<DataKey> SharedDataKey(Call& call, const DataKey& source);

enum class KeyUse {
  kContent,     // to read or write bytes
  kCopySource,  // the same, by the x-amz-copy-source-* headers
  kMetadata,    // only SSE-C needs a key for this; otherwise the result is absent
  kIfGiven,     // the same, and SSE-C also gives absent if the request has no key
};
// For an existing object or upload whose kEncryptionName entry is `envelope`, which may be empty.
// InvalidRequest if the request's key is missing, wrong or not called for; otherwise as NewDataKey.
absl::StatusOr<std::optional<DataKey>> OpenDataKey(Call& call, absl::string_view envelope,
                                                   KeyUse use);

// The headers that name an object's mode, and its KMS key and context.
client::MetadataPairs EncryptionHeaders(absl::string_view envelope);
// Adds the response's encryption headers. Requires: the request's key was checked.
void DescribeEncryption(Call& call, absl::string_view envelope);

// GuardOf, which also keeps a write that is not `encrypted` out of a bucket that has gained a default.
client::WriteGuard GuardOfContent(Call& call, bool encrypted);
// The key for a new part of the upload. Errors as OpenDataKey and CheckUploadEncryption.
absl::StatusOr<std::optional<DataKey>> OpenPartKey(Call& call, const v1::UploadInfo& upload);
// InvalidRequest for an unencrypted upload in a bucket that has gained a default.
absl::Status CheckUploadEncryption(const Call& call, const v1::UploadInfo& upload);

// Connects the bytes and digests of objects to their data keys (catalog/FORMATS.md).

// `plain`, which is read once, as one segment. `part_number` is 0 outside an upload.
std::unique_ptr<client::Source> MakeEncryptingSource(std::unique_ptr<client::Source> plain,
                                                     const DataKey& key, uint32_t part_number);

// For a range of the plaintext, which must be within the object. DATA_LOSS.
absl::StatusOr<std::unique_ptr<crypto::Decryptor>> OpenDecryptor(client::Client& client,
                                                                 const v1::ObjectInfo& object,
                                                                 const DataKey& key,
                                                                 const client::ByteRange& range);

// The same range for a reader that pulls. Without `key` the object is not encrypted.
absl::StatusOr<std::unique_ptr<BodyReader>> OpenPlaintext(client::Client& client,
                                                          const v1::ObjectInfo& object,
                                                          const std::optional<DataKey>& key,
                                                          const client::ByteRange& range);

// The ETag of bytes with this MD5. Under SSE-C it is a keyed digest.
std::string EtagOfMd5(absl::string_view md5, const std::optional<DataKey>& key);

// Under SSE-C, moves the checksums into one encrypted entry.
void SealChecksums(const std::optional<DataKey>& key, client::MetadataPairs& metadata);
// The entries that SealChecksums removed; none without `key`. DATA_LOSS.
absl::StatusOr<client::MetadataPairs> UnsealChecksums(const std::optional<DataKey>& key,
                                                      absl::string_view sealed);
// Adds them to this copy of an object or part.
template <typename Facts>
absl::Status RevealChecksums(const std::optional<DataKey>& key, Facts& facts) {
  const auto entries = UnsealChecksums(key, MetadataOf(facts, kSealedChecksumsName));
  if (entries.ok()) client::AddMetadata(*entries, facts);
  return entries.status();
}

// As NewDataKey, for a write that no S3 request describes. Requires: the bucket has default encryption.
absl::StatusOr<DataKey> NewDataKeyOfBucket(KeyRingStore& ring, const Bucket& bucket);

}  // namespace ballast::s3
