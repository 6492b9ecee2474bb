// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/strings/string_view.h"

struct evp_cipher_ctx_st;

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
class Gcm {
 public:
  enum class Direction { kEncrypt, kDecrypt };
  explicit Gcm(Direction direction);

  void SetKey(const Key& key);
  void Begin(uint64_t index);
  // `in` and `out` are equal or do not overlap.
  void Update(const char* in, size_t bytes, char* out);
  // Ends an encrypted message and appends its tag to `out`.
  void AppendTag(std::string& out);
  // Ends a decrypted message. If false, its output must not be used.
  [[nodiscard]] bool VerifyTag(absl::string_view tag);

 private:
  std::unique_ptr<evp_cipher_ctx_st, void (*)(evp_cipher_ctx_st*)> context_;
};

// Encrypts a short value under a key that is derived from a new random salt.
std::string Wrap(const Key& key, absl::string_view purpose, absl::string_view plain);
// Absent for another key or purpose, or a changed value.
std::optional<std::string> Unwrap(const Key& key, absl::string_view purpose,
                                  absl::string_view wrapped);

}  // namespace ballast::s3::crypto
