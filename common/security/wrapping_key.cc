// SPDX-License-Identifier: Apache-2.0
#include "common/security/wrapping_key.h"

#include <cstdlib>
#include <utility>
#include <vector>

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
  WrappingKey secret ABSL_GUARDED_BY(mu) = ParseSecretKey(WrappingKeyVariable());
  std::vector<WrappingKey> others ABSL_GUARDED_BY(mu);
  WrappingKey writing ABSL_GUARDED_BY(mu);
  bool is_chosen ABSL_GUARDED_BY(mu) = false;

  void Offer(const WrappingKey& key) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu) {
    if (!is_chosen && writing.key.empty()) writing = key;
  }
};

WrappingState& Wrapping() {
  static auto* const state = new WrappingState();
  return *state;
}

WrappingKey WritingKey() {
  WrappingState& state = Wrapping();
  const absl::MutexLock lock(&state.mu);
  return state.writing;
}

}  // namespace

WrappingKey ParseSecretKey(absl::string_view kms_secret_key) {
  std::string key;
  const bool valid =
      absl::Base64Unescape(kms_secret_key.substr(kms_secret_key.find(':') + 1), &key);
  if (!valid || key.size() != AesGcm::kKeyBytes) return {};
  return {kSecretKeyOrigin, key};
}

void SetWrappingKey(absl::string_view kms_secret_key) {
  WrappingState& state = Wrapping();
  const absl::MutexLock lock(&state.mu);
  state.secret = ParseSecretKey(kms_secret_key);
  state.others.clear();
  state.writing = {};
  state.is_chosen = false;
}

std::string WrappingKeyId() {
  WrappingState& state = Wrapping();
  const absl::MutexLock lock(&state.mu);
  return state.secret.key.empty() ? "" : SealingKeyId(state.secret.key);
}

void StartWrapping() {
  WrappingState& state = Wrapping();
  const absl::MutexLock lock(&state.mu);
  state.Offer(state.secret);
}

void AddUnwrappingKey(WrappingKey key) {
  WrappingState& state = Wrapping();
  const absl::MutexLock lock(&state.mu);
  state.others.push_back(std::move(key));
}

void ChooseWrappingKey(WrappingKey key) {
  WrappingState& state = Wrapping();
  const absl::MutexLock lock(&state.mu);
  state.writing = std::move(key);
  state.is_chosen = true;
}

bool IsWrappingChosen() {
  WrappingState& state = Wrapping();
  const absl::MutexLock lock(&state.mu);
  return state.is_chosen;
}

std::string WrappingOrigin() { return WritingKey().origin; }

bool IsWrapping() { return !WritingKey().key.empty(); }

std::string WrapStoredKey(absl::string_view plain) {
  const std::string key = WritingKey().key;
  std::string wrapped =
      HmacSha256(HmacSha256(key, kWrappingNoncePurpose), plain).substr(0, AesGcm::kNonceBytes);
  AesGcm gcm(AesGcm::Direction::kEncrypt);
  gcm.SetKey(HmacSha256(key, kWrappingPurpose));
  gcm.Begin(wrapped);
  wrapped.resize(AesGcm::kNonceBytes + plain.size());
  gcm.Update(plain.data(), plain.size(), wrapped.data() + AesGcm::kNonceBytes);
  gcm.AppendTag(wrapped);
  return wrapped;
}

std::optional<std::string> UnwrapStoredKey(absl::string_view wrapped) {
  WrappingState& state = Wrapping();
  const absl::MutexLock lock(&state.mu);
  std::vector<WrappingKey> keys = state.others;
  keys.insert(keys.end(), {state.writing, state.secret});
  for (const WrappingKey& one : keys) {
    if (one.key.empty()) continue;
    absl::StatusOr<std::string> plain = Unseal(HmacSha256(one.key, kWrappingPurpose), "", wrapped);
    if (!plain.ok()) continue;
    state.Offer(one);
    return *std::move(plain);
  }
  return std::nullopt;
}

}  // namespace ballast::security
