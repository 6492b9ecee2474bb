// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "gateway/s3/crypto/envelope.h"
#include "gateway/s3/model/object_facts.h"

// No store has the key of an SSE-C object, so it passes between two Ballasts as its stored bytes and the
// metadata entries that describe them (docs/internals/protocols/delivery.md#sse-c). Pure.

namespace ballast::s3 {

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

}  // namespace ballast::s3
