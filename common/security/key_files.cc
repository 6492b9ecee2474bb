// SPDX-License-Identifier: Apache-2.0
#include "common/security/key_files.h"

#include <cstdlib>
#include <utility>

#include "absl/strings/cord.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "absl/synchronization/mutex.h"
#include "common/base/byte_units.h"
#include "common/base/crc.h"
#include "common/security/crypto.h"

namespace ballast::security {
namespace {

constexpr char kSecretWrappedTitle[] = "ballast sealing key, format 2\n";
constexpr char kServiceWrappedTitle[] = "ballast sealing key, format 3\n";
constexpr char kPrivateKeyTitle[] = "ballast private key, format 1\n";
constexpr char kLockedPayload[] = "ballast/locked-file";

std::string WithWrappedKey(const std::string& head, const std::string& plain) {
  return WithChecksum(absl::StrCat(head, absl::Base64Escape(WrapStoredKey(plain)), "\n"));
}

}  // namespace

std::string WithChecksum(const std::string& body) {
  return body + absl::StrFormat("crc32c %08x\n", ComputeCrc32c(body).value);
}

std::optional<absl::string_view> VerifiedBody(absl::string_view text, absl::string_view title) {
  absl::string_view body = text.substr(0, text.rfind("crc32c "));
  if (WithChecksum(std::string(body)) != text || !absl::ConsumePrefix(&body, title)) {
    return std::nullopt;
  }
  return body;
}

std::string WrappedSealingKeyText(const std::string& key) {
  const std::string origin = WrappingOrigin();
  if (origin == kSecretKeyOrigin) return WithWrappedKey(kSecretWrappedTitle, key);
  return WithWrappedKey(absl::StrCat(kServiceWrappedTitle, origin, "\n", SealingKeyId(key), "\n"),
                        key);
}

std::string WrappedPrivateKeyText(const std::string& pem) {
  return WithWrappedKey(absl::StrCat(kPrivateKeyTitle, WrappingOrigin(), "\n"), pem);
}

std::optional<WrappedFile> ParseWrappedFile(absl::string_view text) {
  std::vector<std::string> lines;
  const auto has_form = [&](const char* title, size_t count) {
    lines = absl::StrSplit(VerifiedBody(text, title).value_or(""), '\n', absl::SkipEmpty());
    return lines.size() == count;
  };
  WrappedFile file;
  if (has_form(kSecretWrappedTitle, 1)) {
    file.origin = kSecretKeyOrigin;
  } else if (has_form(kServiceWrappedTitle, 3)) {
    file.origin = lines[0];
    file.sealing_key_id = lines[1];
  } else if (has_form(kPrivateKeyTitle, 2)) {
    file.origin = lines[0];
    file.is_private_key = true;
  } else {
    return std::nullopt;
  }
  if (!absl::Base64Unescape(lines.back(), &file.wrapped)) return std::nullopt;
  return file;
}

bool IsSealingKeyFileName(absl::string_view name) {
  return name == "sealing.key" ||
         (absl::StartsWith(name, "sealing-") && absl::EndsWith(name, ".key"));
}

std::vector<WrappedFile> ListWrappedFiles(FileSystem& fs, const std::string& directory) {
  std::vector<WrappedFile> files;
  for (const std::string& name : ListOrNone(fs, directory)) {
    if (!IsSealingKeyFileName(name) && name != "key.pem" && name != "next-key.pem") continue;
    const std::string path = JoinPath(directory, name);
    if (auto file = ParseWrappedFile(ReadFile(fs, path, KiB(64)).value_or(""))) {
      files.emplace_back(*std::move(file)).path = path;
    }
  }
  return files;
}

absl::Status LockedFileError(const WrappedFile& file) {
  const std::string why =
      file.origin != kSecretKeyOrigin
          ? "its key is wrapped by Vault"
          : absl::StrCat("MINIO_KMS_SECRET_KEY ",
                         WrappingKeyId().empty() ? "is not set" : "holds another key",
                         "; set it to the value that this store last ran with, or to change it, "
                         "give that value to 'ballastd --previous-kms-secret-key'");
  absl::Status status =
      absl::FailedPreconditionError(absl::StrCat(file.path, " is encrypted, and ", why));
  status.SetPayload(kLockedPayload, absl::Cord());
  return status;
}

bool IsLockedFileError(const absl::Status& status) {
  return status.GetPayload(kLockedPayload).has_value();
}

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
