// SPDX-License-Identifier: Apache-2.0
#include "common/security/wrapping_key.h"

#include <atomic>
#include <cstdlib>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/synchronization/mutex.h"
#include "common/base/byte_units.h"
#include "common/env/file_system.h"
#include "common/security/aes_gcm.h"
#include "common/security/crypto.h"

namespace ballast::security {
namespace {

constexpr char kWrappingPurpose[] = "ballast sealing key";
constexpr char kWrappingNoncePurpose[] = "ballast sealing key nonce";

std::string ParseWrappingKey(absl::string_view text) {
  std::string key;
  const bool valid = absl::Base64Unescape(text.substr(text.find(':') + 1), &key);
  return valid && key.size() == AesGcm::kKeyBytes ? key : "";
}

std::string WrappingKeyVariable() {
  if (const char* text = std::getenv("MINIO_KMS_SECRET_KEY"); text != nullptr && *text != 0)
    return text;
  const char* const path = std::getenv("MINIO_KMS_SECRET_KEY_FILE");
  if (path == nullptr) return "";
  const auto read = [](const std::string& file) {
    return ReadFile(PosixFileSystem(), file, KiB(4));
  };
  const absl::StatusOr<std::string> text = read(path);
  return text.ok() ? *text : read(JoinPath("/run/secrets", path)).value_or("");
}

struct WrappingState {
  absl::Mutex mu;
  std::string key ABSL_GUARDED_BY(mu) = ParseWrappingKey(WrappingKeyVariable());
  std::atomic<bool> wraps = false;
};

WrappingState& Wrapping() {
  static auto* const state = new WrappingState();
  return *state;
}

std::string WrappingKey() {
  WrappingState& state = Wrapping();
  const absl::MutexLock lock(&state.mu);
  return state.key;
}

}  // namespace

void SetWrappingKey(absl::string_view kms_secret_key) {
  WrappingState& state = Wrapping();
  const absl::MutexLock lock(&state.mu);
  state.key = ParseWrappingKey(kms_secret_key);
  state.wraps = false;
}

std::string WrappingKeyId() {
  const std::string key = WrappingKey();
  return key.empty() ? "" : SealingKeyId(key);
}

void StartWrapping() { Wrapping().wraps = !WrappingKey().empty(); }

bool IsWrapping() { return Wrapping().wraps; }

std::string WrapStoredKey(absl::string_view sealing_key) {
  const std::string key = WrappingKey();
  std::string wrapped = HmacSha256(HmacSha256(key, kWrappingNoncePurpose), sealing_key)
                            .substr(0, AesGcm::kNonceBytes);
  AesGcm gcm(AesGcm::Direction::kEncrypt);
  gcm.SetKey(HmacSha256(key, kWrappingPurpose));
  gcm.Begin(wrapped);
  wrapped.resize(AesGcm::kNonceBytes + sealing_key.size());
  gcm.Update(sealing_key.data(), sealing_key.size(), wrapped.data() + AesGcm::kNonceBytes);
  gcm.AppendTag(wrapped);
  return wrapped;
}

std::optional<std::string> UnwrapStoredKey(absl::string_view wrapped) {
  const std::string key = WrappingKey();
  if (key.empty()) return std::nullopt;
  absl::StatusOr<std::string> plain = Unseal(HmacSha256(key, kWrappingPurpose), "", wrapped);
  if (!plain.ok()) return std::nullopt;
  StartWrapping();
  return *std::move(plain);
}

}  // namespace ballast::security
