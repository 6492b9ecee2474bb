// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "gateway/s3/api/call.h"
#include "gateway/s3/api/encryption.h"
#include "gateway/s3/crypto/frames.h"
#include "gateway/s3/model/object_facts.h"

// Connects the bytes and digests of objects to their data keys (docs/internals/formats/encrypted_object.md).

namespace ballast::s3 {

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

}  // namespace ballast::s3
