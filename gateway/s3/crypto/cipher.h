// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/strings/string_view.h"
#include "common/security/aes_gcm.h"

// The primitives of docs/internals/formats/encrypted_object.md. All strings are raw bytes.

namespace ballast::s3::crypto {

inline constexpr size_t kKeyBytes = 32;
inline constexpr size_t kSaltBytes = 16;
inline constexpr size_t kTagBytes = 16;

std::string RandomBytes(size_t count);

// A 256-bit secret. It cannot be printed or logged by accident, and is wiped when it is destroyed.
class Key {
 public:
  static Key Random();
  // Absent unless there are exactly kKeyBytes.
  static std::optional<Key> FromBytes(absl::string_view bytes);

  Key(const Key&) = default;
  Key& operator=(const Key&) = default;
  ~Key();

  // HMAC-SHA256 of `purpose`, a zero byte and `salt`.
  Key Derive(absl::string_view purpose, absl::string_view salt) const;
  // 16 hexadecimal digits that identify the key without revealing it.
  std::string Fingerprint() const;
  absl::string_view Reveal() const { return {bytes_.data(), bytes_.size()}; }

 private:
  Key() = default;
  std::array<char, kKeyBytes> bytes_ = {};
};

// AES-256-GCM over a series of messages. A message's nonce is its index, so a key must encrypt only
// one series. Concurrency: none.
class Gcm : private security::AesGcm {
 public:
  using AesGcm::AesGcm;
  using AesGcm::AppendTag;
  using AesGcm::Direction;
  using AesGcm::Update;
  using AesGcm::VerifyTag;

  void SetKey(const Key& key) { AesGcm::SetKey(key.Reveal()); }
  void Begin(uint64_t index);
};

// Encrypts a short value under a key that is derived from a new random salt.
std::string Wrap(const Key& key, absl::string_view purpose, absl::string_view plain);
// Absent for another key or purpose, or a changed value.
std::optional<std::string> Unwrap(const Key& key, absl::string_view purpose,
                                  absl::string_view wrapped);

}  // namespace ballast::s3::crypto
