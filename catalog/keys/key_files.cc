// SPDX-License-Identifier: Apache-2.0
#include "catalog/keys/key_files.h"

#include <cstdlib>

#include "absl/algorithm/container.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "common/base/byte_units.h"
#include "common/base/status_macros.h"
#include "common/env/files/file_system.h"

namespace ballast::s3 {
namespace {

constexpr char kSecretKeyVariable[] = "MINIO_KMS_SECRET_KEY";

absl::StatusOr<std::string> ReadKeyText(const std::string& path) {
  return ReadFile(PosixFileSystem(), path, KiB(64));
}

std::string NamedKeyPurpose(const std::string& label) { return "named key " + label; }

}  // namespace

KeyFiles KeyFiles::Given(std::string file_name, std::vector<crypto::FileKey> keys) {
  KeyFiles files(std::move(file_name), "");
  files.given_ = std::move(keys);
  return files;
}

absl::StatusOr<std::vector<crypto::FileKey>> KeyFiles::Keys() const {
  absl::StatusOr<std::vector<crypto::FileKey>> keys = given_;
  if (given_.empty() && !path_.empty()) {
    const absl::StatusOr<std::string> text = ReadKeyText(path_);
    keys = text.ok() ? crypto::ParseFileKeys(*text) : text.status();
  }
  if (!keys.ok()) {
    return absl::FailedPreconditionError(
        absl::StrCat("cannot use the encryption key file ", path_, ": ", keys.status().message()));
  }
  if (const auto key = crypto::ParseNamedKey(secret_key_)) keys->push_back(*key);
  return keys;
}

absl::Status KeyFiles::Lacks(absl::string_view need) const {
  if (empty()) {
    return absl::FailedPreconditionError(
        absl::StrCat(need, "; name its file with --encryption-key-file, or start the server with ",
                     kSecretKeyVariable));
  }
  return absl::FailedPreconditionError(absl::StrCat(
      need, ", which is not in ", path_, !path_.empty() && has_secret_key() ? " or " : "",
      has_secret_key() ? kSecretKeyVariable : ""));
}

absl::StatusOr<std::vector<std::string>> KeyFiles::Names() const {
  ASSIGN_OR_RETURN(const std::vector<crypto::FileKey> keys, Keys());
  std::vector<std::string> names;
  if (const auto key = crypto::ParseNamedKey(secret_key_)) names.push_back(key->name);
  for (const crypto::FileKey& key : keys) {
    if (!key.name.empty() && !absl::c_linear_search(names, key.name)) names.push_back(key.name);
  }
  return names;
}

absl::StatusOr<std::string> KeyFiles::Wrap(const std::string& master, const std::string& label,
                                           const crypto::Key& key) const {
  ASSIGN_OR_RETURN(const std::vector<crypto::FileKey> keys, Keys());
  for (const crypto::FileKey& one : keys) {
    if (one.name != master) continue;
    return absl::Base64Escape(crypto::Wrap(one.key, NamedKeyPurpose(label), key.Reveal()));
  }
  return Lacks(absl::StrCat("SSE-KMS needs the key '", master, "'"));
}

absl::StatusOr<crypto::Key> KeyFiles::Unwrap(const std::string& master, const std::string& label,
                                             const std::string& wrapped) const {
  ASSIGN_OR_RETURN(const std::vector<crypto::FileKey> keys, Keys());
  std::string bytes;
  if (!absl::Base64Unescape(wrapped, &bytes)) {
    return absl::DataLossError(absl::StrCat("the stored KMS key '", label, "' is damaged"));
  }
  bool has_name = false;
  for (const crypto::FileKey& one : keys) {
    if (one.name != master) continue;
    has_name = true;
    const auto plain = crypto::Unwrap(one.key, NamedKeyPurpose(label), bytes);
    if (const auto key = crypto::Key::FromBytes(plain.value_or(""))) return *key;
  }
  return Lacks(absl::StrCat("SSE-KMS needs ", has_name ? "another value of " : "", "the key '",
                            master, "'"));
}

absl::StatusOr<std::string> ReadKmsSecretKey(std::string value, const std::string& path) {
  if (value.empty()) {
    if (path.empty()) return "";
    absl::StatusOr<std::string> text = ReadKeyText(path);
    if (absl::IsNotFound(text.status()) && path.front() != '/') {
      text = ReadKeyText("/run/secrets/" + path);
    }
    // MinIO's image always sets this name.
    if (absl::IsNotFound(text.status()) && path == "kms_master_key") return "";
    if (!text.ok()) {
      return absl::InvalidArgumentError(
          absl::StrCat(kSecretKeyVariable, "_FILE: ", text.status().message()));
    }
    value = *std::move(text);
  }
  if (crypto::ParseNamedKey(value).has_value())
    return std::string(absl::StripAsciiWhitespace(value));
  return absl::InvalidArgumentError(
      absl::StrCat(kSecretKeyVariable, " must be NAME:KEY, with a key of 32 bytes in base64"));
}

absl::StatusOr<std::string> KmsSecretKeyOfEnvironment() {
  const auto read = [](const char* name) {
    return std::string(absl::NullSafeStringView(std::getenv(name)));
  };
  return ReadKmsSecretKey(read(kSecretKeyVariable), read("MINIO_KMS_SECRET_KEY_FILE"));
}

}  // namespace ballast::s3
