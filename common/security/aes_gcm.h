// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <memory>
#include <string>

#include "absl/strings/string_view.h"

struct evp_cipher_ctx_st;

namespace ballast::security {

// AES-256-GCM over a series of messages. All strings are raw bytes. Concurrency: none.
class AesGcm {
 public:
  static constexpr size_t kKeyBytes = 32;
  static constexpr size_t kNonceBytes = 12;
  static constexpr size_t kTagBytes = 16;
  enum class Direction { kEncrypt, kDecrypt };

  explicit AesGcm(Direction direction);

  void SetKey(absl::string_view key);
  // A key must never encrypt two messages with one nonce. `context` is authenticated, not encrypted.
  void Begin(absl::string_view nonce, absl::string_view context = "");
  // `in` and `out` are equal or do not overlap.
  void Update(const char* in, size_t bytes, char* out);
  // Ends an encrypted message and appends its tag to `out`.
  void AppendTag(std::string& out);
  // Ends a decrypted message. If false, its output must not be used.
  [[nodiscard]] bool VerifyTag(absl::string_view tag);

 private:
  std::unique_ptr<evp_cipher_ctx_st, void (*)(evp_cipher_ctx_st*)> context_;
};

}  // namespace ballast::security
