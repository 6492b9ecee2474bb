// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "gateway/s3/crypto/cipher.h"

namespace ballast::s3::crypto {

// An object's data key, wrapped by a key of the ring (SSE-S3) or by the client's key (SSE-C).
class Envelope {
 public:
  static Envelope ForRing(const Key& data_key, absl::string_view ring_key_id, const Key& ring_key);
  static Envelope ForCustomer(const Key& data_key, const Key& customer_key);
  // DATA_LOSS: damaged, or written by a newer release.
  static absl::StatusOr<Envelope> Parse(absl::string_view text);

  // Of an encoded envelope, without parsing it.
  static bool IsCustomer(absl::string_view text);

  std::string Encode() const;
  bool is_customer() const { return ring_key_id_.empty(); }
  const std::string& ring_key_id() const { return ring_key_id_; }
  // Absent unless `key` is the one that wrapped it.
  std::optional<Key> Open(const Key& key) const;

 private:
  std::string ring_key_id_;
  std::string wrapped_;
};

}  // namespace ballast::s3::crypto
