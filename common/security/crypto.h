// SPDX-License-Identifier: Apache-2.0
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace ballast::security {

// Hashes, random bytes and authenticated encryption. All texts are raw bytes. Thread-safe.

inline constexpr size_t kSealingKeyBytes = 32;

std::string RandomBytes(size_t count);
std::string Sha256(absl::string_view data);
std::string HmacSha256(absl::string_view key, absl::string_view data);
// Takes the same time wherever the texts differ.
bool SecretsEqual(absl::string_view a, absl::string_view b);
// 32 bytes from a secret that a person chose; deliberately slow (PBKDF2).
std::string StretchSecret(absl::string_view secret);

// 16 hexadecimal digits that name a sealing key in public; also its fingerprint as the master key of SSE-S3.
std::string SealingKeyId(absl::string_view key);

// AES-256-GCM: a random nonce, the ciphertext and the tag. `context` is authenticated, so a sealed
// text cannot be moved to another place. Requires: a key of kSealingKeyBytes.
std::string Seal(absl::string_view key, absl::string_view context, absl::string_view plain);
// DATA_LOSS: another key or context, or a changed text.
absl::StatusOr<std::string> Unseal(absl::string_view key, absl::string_view context,
                                   absl::string_view sealed);

// AES-GCM over a series of messages. All strings are raw bytes. Concurrency: none.
class AesGcm {
 public:
  static constexpr size_t kKeyBytes = 32;
  static constexpr size_t kNonceBytes = 12;
  static constexpr size_t kTagBytes = 16;
  enum class Direction { kEncrypt, kDecrypt };

  class Engine {
   public:
    virtual ~Engine() = default;
    virtual void SetKey(absl::string_view key) = 0;
    virtual void Begin(absl::string_view nonce, absl::string_view context) = 0;
    virtual void Update(const char* in, size_t bytes, char* out) = 0;
    // Writes the tag of an encrypted message, or says whether it is that of a decrypted one.
    virtual bool Finish(char* tag) = 0;
  };
  static std::unique_ptr<Engine> MakeOpenSslEngine(Direction direction);
  // Several times as fast as OpenSSL before 3.1. Null if the processor lacks VAES or AVX-512.
  // Only programs that link `vector_gcm` have this function.
  [[gnu::weak]] static std::unique_ptr<Engine> MakeVectorEngine(Direction direction);

  // With the fastest engine.
  explicit AesGcm(Direction direction);
  explicit AesGcm(std::unique_ptr<Engine> engine) : engine_(std::move(engine)) {}

  // Of kKeyBytes for AES-256, or half as many for AES-128.
  void SetKey(absl::string_view key);
  // A key must never encrypt two messages with one nonce. `context` is authenticated, not encrypted.
  void Begin(absl::string_view nonce, absl::string_view context = "");
  // `in` and `out` are equal or do not overlap.
  void Update(const char* in, size_t bytes, char* out);
  // These two end an encrypted message.
  void WriteTag(char* out);
  void AppendTag(std::string& out);
  // Ends a decrypted message. If false, its output must not be used.
  [[nodiscard]] bool VerifyTag(absl::string_view tag);

 private:
  std::unique_ptr<Engine> engine_;
};

}  // namespace ballast::security
