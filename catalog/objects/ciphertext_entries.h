// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "catalog/keys/envelope.h"
#include "catalog/objects/object_facts.h"
#include "protos/object_info.pb.h"

namespace ballast::s3 {

// No store has the key of an SSE-C object, so it passes between two Ballasts as its stored bytes and the
// metadata entries that describe them (docs/design/replication.md#delivery). Pure.

template <typename Facts>
bool HasCustomerKey(const Facts& facts) {
  return crypto::Envelope::IsCustomer(MetadataOf(facts, kEncryptionName));
}

// Whether the parts of this upload are pieces of such stored bytes. No other upload begins with an ETag.
inline bool IsCiphertextUpload(const v1::UploadInfo& upload) {
  return HasCustomerKey(upload) && !MetadataOf(upload, kEtagName).empty();
}

// Encoded like tags. Requires: HasCustomerKey.
std::string EncodeCiphertextEntries(const v1::ObjectInfo& object);
// InvalidArgument unless they are those of an SSE-C object.
absl::StatusOr<client::MetadataPairs> DecodeCiphertextEntries(absl::string_view text);

// The CRC32C of the plaintext; absent if an encrypted object was stored without one.
std::optional<uint32_t> PlainCrc32cOf(const v1::ObjectInfo& object);

}  // namespace ballast::s3
