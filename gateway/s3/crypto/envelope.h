// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "gateway/s3/crypto/cipher.h"

namespace ballast::s3::crypto {

inline constexpr absl::string_view kKmsArnPrefix = "arn:aws:kms:";

// What a request chooses under SSE-KMS.
struct KmsChoice {
  std::string key_id = "";   // a name, with or without kKmsArnPrefix; empty: the default key
  std::string context = "";  // a JSON object in base64, or empty

  std::string name() const;
  bool operator==(const KmsChoice&) const = default;
};

// An object's data key, wrapped by a key of the ring (SSE-S3), a named key (SSE-KMS) or the client's
// key (SSE-C).
class Envelope {
 public:
  static Envelope ForRing(const Key& data_key, absl::string_view ring_key_id, const Key& ring_key);
  static Envelope ForCustomer(const Key& data_key, const Key& customer_key);
  // Requires: `choice` names a key, and its context has no space.
  static Envelope ForKms(const Key& data_key, const KmsChoice& choice, const Key& named_key);
  // DATA_LOSS: damaged, or written by a newer release.
  static absl::StatusOr<Envelope> Parse(absl::string_view text);

  // Of an encoded envelope, without parsing it.
  static bool IsCustomer(absl::string_view text);
  // Absent unless it is a valid envelope of SSE-KMS.
  static std::optional<KmsChoice> KmsOf(absl::string_view text);

  std::string Encode() const;
  bool is_customer() const { return ring_key_id_.empty(); }
  const std::optional<KmsChoice>& kms() const { return kms_; }
  // The fingerprint of the ring key or named key.
  const std::string& ring_key_id() const { return ring_key_id_; }
  // Absent unless `key` is the one that wrapped it.
  std::optional<Key> Open(const Key& key) const;

 private:
  std::string ring_key_id_;
  std::string wrapped_;
  std::optional<KmsChoice> kms_;
};

}  // namespace ballast::s3::crypto
